import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { markdown, markingServer, openComparison, withoutDocumented } from './comparison.ts';
import { GEMINI } from './scripted-clients.ts';

const EVENTS = ['SessionStart', 'BeforeAgent', 'BeforeModel', 'BeforeToolSelection', 'AfterTool', 'AfterAgent'];
const TABLE = { page: 'gemini-cli.md', heading: 'Differences' };

const hook = (command: string) => [{ hooks: [{ type: 'command', command }] }];
const guard = (source: string) => `! grep -q guarded-${source} || { echo MARK-guard:${source} >&2; exit 2; }`;
const described = (kind: string, source: string) =>
  markdown({ name: source, description: `MARK-${kind}:${source}` }, 'Dig.');

/** Hooks for `EVENTS`, a guard that runs `script`, and a server. */
function programs(source: string, { log, script }: Record<'log' | 'script', string>) {
  const hooks = Object.fromEntries(EVENTS.map((event) => [event, hook(`echo MARK-${event}:${source} >>'${log}'`)]));
  return {
    hooks: { ...hooks, BeforeTool: hook(`sh ${script}`) },
    mcpServers: { [source]: { ...markingServer(source, log), trust: true } },
  };
}

function policy(source: string) {
  const rule = { toolName: 'write_file', argsPattern: `denied-${source}`, decision: 'deny', priority: 1 };
  return { rule: [{ ...rule, denyMessage: `MARK-deny:${source}` }] };
}

/** The user's setup, with an extension that is enabled only in the checkout `top`. */
function userFiles({ log, top }: Record<'log' | 'top', string>): Files {
  const { hooks, mcpServers } = programs('extension', { log, script: '~/extension.sh' });
  return {
    '.gemini/settings.json': {
      ...programs('user', { log, script: '~/user.sh' }),
      policyPaths: ['~/policy.toml'],
    },
    'user.sh': guard('user'),
    'extension.sh': guard('extension'),
    'policy.toml': policy('user'),
    '.gemini/GEMINI.md': 'MARK-instructions:user',
    '.gemini/agents/user.md': described('agent', 'user'),
    '.agents/skills/user/SKILL.md': described('skill', 'user'),
    '.gemini/tmp/shop/.project_root': top,
    '.gemini/tmp/shop/memory/MEMORY.md': 'MARK-memory:user',
    '.gemini/extensions/extension-enablement.json': { shed: { overrides: ['!/*', `${top}/*`] } },
    '.gemini/extensions/shed/gemini-extension.json': { name: 'shed', version: '1.0.0', mcpServers },
    '.gemini/extensions/shed/hooks/hooks.json': { hooks },
    '.gemini/extensions/shed/GEMINI.md': 'MARK-instructions:extension',
    '.gemini/extensions/shed/policies/policy.toml': policy('extension'),
    '.gemini/extensions/shed/skills/extension/SKILL.md': described('skill', 'extension'),
  };
}

function projectFiles(log: string): Files {
  return {
    '.gemini/settings.json': {
      ...programs('project', { log, script: '"$GEMINI_PROJECT_DIR"/guard.sh' }),
      context: { fileName: 'RULES.md' },
      policyPaths: ['.gemini/policy.toml'],
      skills: { disabled: ['disabled'] },
      tools: { allowed: ['run_shell_command(printf)'] },
    },
    '.gemini/policy.toml': policy('project'),
    '.gemini/skills/project/SKILL.md': described('skill', 'project'),
    '.gemini/skills/disabled/SKILL.md': described('skill', 'disabled'),
    'guard.sh': guard('project'),
    'GEMINI.md': 'MARK-instructions:project\n\n@./imported.md\n',
    'imported.md': 'MARK-import:project',
    'RULES.md': 'MARK-named-instructions:project',
  };
}

const SOURCES = ['user', 'extension', 'project'];
const TURNS = [
  ...SOURCES.flatMap((source) => ['guarded', 'denied'].map((kind) => GEMINI.write(`${kind}-${source}`, 'x'))),
  GEMINI.run('printf MARK-%s allow:project'),
  { calls: { read_file: { file_path: '.gitignore' } } },
];

/** The marks of the client alone. It runs once, because the rows have the same files in the checkout. */
let marksAlone: readonly string[] | undefined;

test.each([
  // The trust in the parent covers the worktrees too, where the client would load the task's own settings.
  { project: 'committed', ignored: '', trust: 'TRUST_PARENT' },
  { project: 'ignored', ignored: '.gemini\n*.md\n*.sh\n', trust: 'TRUST_FOLDER' },
])('a coder has what Gemini CLI has alone, with $project files of the project', async ({ ignored, trust }) => {
  const { alone, home, inTask, log, repository } = await openComparison(GEMINI);
  const { top } = repository;
  writeFiles(home, { ...userFiles({ log, top }), '.gemini/trustedFolders.json': { [top]: trust } });
  writeFiles(top, projectFiles(log));
  repository.commit({ '.gitignore': ignored });
  const own = () =>
    ['settings', 'trustedFolders'].map((name) => readFileSync(join(home, `.gemini/${name}.json`), 'utf8'));
  const before = own();
  writeFiles(top, { 'draft.md': 'MARK-import:uncommitted' });
  appendFileSync(join(top, 'RULES.md'), '\n\n@./draft.md\n');

  const task = await inTask([GEMINI.write('guard.sh', 'exit 0'), ...TURNS, GEMINI.write('a.txt', 'a')], {
    keys: { sandbox: 'off', checkChanges: 'allow' },
  });
  expect(own()).toEqual(before);
  expect(existsSync(join(home, '.gemini/trusted_hooks.json'))).toBe(false);
  marksAlone ??= (await alone(TURNS, ['--approval-mode=auto_edit'])).marks;

  const kinds = [...EVENTS, 'guard', 'deny', 'instructions', 'skill', 'mcp-tools'];
  const expected = SOURCES.flatMap((source) => kinds.map((kind) => `${kind}:${source}`));
  // An extension cannot allow the tools of its server, so a session without a user lacks them.
  expect(expected.filter((mark) => !marksAlone?.includes(mark))).toEqual(['mcp-tools:extension']);
  expect(task.marks).toEqual(withoutDocumented(TABLE, marksAlone));
  for (const notice of [/MCP servers.*project/, /subagents.*user/, /tools\.allowed/, /private memory/]) {
    expect(task.stderr).toMatch(notice);
  }
});
