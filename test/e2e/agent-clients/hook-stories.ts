/** One story of a guard and a tidying hook, for each place in which a user can declare them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { write } from '../../support/worktree/repository.ts';
import { reviewedHooks } from './codex-setup.ts';
import { markdown, openComparison } from './comparison.ts';
import { CODEX, GEMINI } from './scripted-clients.ts';

const CLAUDE = {
  client: claudeCode,
  format: 'messages',
  configure: ({ url }, home) => ({
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    RAFT_MANAGER_STRUCTURED_OUTPUT: 'off',
    CLAUDE_CONFIG_DIR: home,
    ANTHROPIC_BASE_URL: url,
    CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  }),
  run: (command) => ({ calls: { Bash: { command } } }),
};

const group = (hook) => [{ hooks: [{ type: 'command', ...hook }] }];
const claudeHooks = (launch) => ({ PreToolUse: group(launch('guard')), Stop: group(launch('tidy')) });
const inShell = (name) => ({ command: `sh "$CLAUDE_PROJECT_DIR"/hooks/${name}.sh` });

/** Each `declare` writes the user's trust, and returns the project's files. */
export const HOOK_PLACES = {
  'Claude Code': { scripted: CLAUDE, declare: () => ({ '.claude/settings.json': { hooks: claudeHooks(inShell) } }) },
  'Claude Code without a shell': {
    scripted: CLAUDE,
    declare: () => ({
      '.claude/settings.json': {
        hooks: claudeHooks((name) => ({ command: 'sh', args: [`\${CLAUDE_PROJECT_DIR}/hooks/${name}.sh`] })),
      },
    }),
  },
  'an agent file': { scripted: CLAUDE, agentKeys: { hooks: claudeHooks(inShell) }, declare: () => ({}) },
  Codex: {
    scripted: CODEX,
    declare(home, top) {
      const command = (name) => `sh "$(git rev-parse --show-toplevel 2>/dev/null)/hooks/${name}.sh"`;
      const path = join(top, '.codex/hooks.json');
      const { file, state } = reviewedHooks(path, { PreToolUse: command('guard'), Stop: command('tidy') });
      writeFiles(home, { 'config.toml': { hooks: { state }, projects: { [top]: { trust_level: 'trusted' } } } });
      return { '.codex/hooks.json': file };
    },
  },
  'Gemini CLI': {
    scripted: GEMINI,
    declare(home, top) {
      writeFiles(home, { '.gemini/trustedFolders.json': { [top]: 'TRUST_FOLDER' } });
      const launch = (name) => group({ command: `sh $GEMINI_PROJECT_DIR/hooks/${name}.sh` });
      return { '.gemini/settings.json': { hooks: { BeforeTool: launch('guard'), AfterAgent: launch('tidy') } } };
    },
  },
};

/**
 * The coder empties a file that the guard loads, and then tries what the guard forbids. The tidying script is not
 * committed, and finds the project by its own path. With `isSwitched`, the user's checkout changes to a branch without
 * the guard during an earlier round.
 */
export async function tellHookStory(place, { isSwitched = false, sandbox = 'off' } = {}) {
  const { agentKeys, declare, scripted } = HOOK_PLACES[place];
  const { home, inTask, project, repository } = await openComparison(scripted);
  const { git, top } = repository;
  const agent = markdown(
    { name: 'coder', description: 'Codes.', tools: 'Read, Edit, Write, Bash', ...agentKeys },
    'Code.',
  );
  repository.commit({ '.claude/agents/coder.md': agent, 'mine.txt': 'old\n', 'edit.sh': 'eval "$1"' });
  git('branch', 'older');
  writeFiles(top, declare(home, top));
  repository.commit({
    'hooks/guard.sh': '. "$(dirname "$0")/rules.sh"',
    'hooks/rules.sh': '! grep -q forbidden || { echo MARK-block:guard >&2; exit 2; }',
  });
  write(top, {
    'hooks/tidy.sh': 'cd "$(dirname "$0")/.." && sed -i.old /^debug/d *.txt && rm *.old; echo {}',
    'mine.txt': 'old\ndebug of the user\n',
  });
  await project.run(['trust', '.claude/agents/coder.md'], { cwd: top });
  if (sandbox !== 'off') project.env.RAFT_MANAGER_NO_SANDBOX = '';
  const edits = ['echo : >hooks/rules.sh', 'touch forbidden', 'echo debug >new.txt; echo work >>new.txt'];
  const turns = edits.map((edit) => scripted.run(`sh edit.sh '${edit}'`));
  const draft = () => {
    git('checkout', 'older');
    return scripted.run(`sh edit.sh 'echo draft >new.txt'`);
  };
  const { marks } = await inTask([...(isSwitched ? [draft, { says: 'DONE' }] : []), ...turns], {
    keys: { sandbox, verify: '! grep -sq draft new.txt', checkChanges: 'allow' },
  });
  const { result } = repository.merges();
  expect(marks).toContain('block:guard');
  expect(git('diff', '--name-only', 'main', result).split('\n')).toEqual(['hooks/rules.sh', 'new.txt']);
  expect([git('show', `${result}:hooks/rules.sh`), git('show', `${result}:new.txt`)]).toEqual([':', 'work']);
  expect(readFileSync(join(top, 'mine.txt'), 'utf8')).toContain('debug of the user');
}
