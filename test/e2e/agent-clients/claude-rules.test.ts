/** Checks what we assume about Claude Code's skills, Stop hooks, rules and errors against the client itself. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { fails, says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { runCheckout, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { read, TestRepository } from '../../support/worktree/repository.ts';

/** Runs a task in a worktree of a repository with the files `committed`, whose checkout also has `untracked`. */
async function work(steps, { committed = {}, untracked = {}, ...task } = {}) {
  const [repository, home] = [new TestRepository('OneDrive - shop'), ownFolder()];
  const cwd = join(ownFolder(), 'tree');
  writeFiles(repository.top, committed);
  repository.git('add', '--all');
  repository.git('commit', '--allow-empty', '--message=Start');
  repository.git('worktree', 'add', cwd);
  writeFiles(repository.top, untracked);
  const api = await startClaudeApi(steps, () => undefined);
  const environment = { PATH: process.env.PATH, HOME: home };
  const executor = createClientExecutor(claudeCode, {
    environment: {
      ...environment,
      RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
      RAFT_MANAGER_STRUCTURED_OUTPUT: 'off',
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: 'made-up',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    },
  });
  const checkout = runCheckout({ path: cwd, repository: repository.top });
  const result = await executor.execute(
    executionOf({ prompt: 'Go.', checkout, cwd, environment, userDirectory: repository.top, worktree: {}, ...task }),
  );
  return { cwd, result, seen: JSON.stringify(api.requests.at(-1).body.messages) };
}

test('a skill that the hook delivers gets its arguments like one that the client loads', async () => {
  const body = String.raw`$ARGUMENTS|$0|$1|$5|$ARGUMENTS[2]|$ARGUMENTS[7]|$a|$c|$ab|$a[0]|$1x|$1.00|\$1.00|$01|\$1|\\$1|\$z`;
  const skill = (name, keys) => ({
    [`.claude/skills/${name}/SKILL.md`]: `---\ndescription: A skill.\narguments:\n  - a # first\n  - b\n  - c\n${keys}---\n${name}«${body}»`,
  });
  const calls = ['', 'x y', String.raw`"x y" --m='z w' q\ r`, '$1 $a $&', "it's C:\\x\n*", "'open x"];
  const { seen } = await work(
    [
      ...calls.map((args) => wants(...['plain', 'wide'].map((name) => use('Skill', { skill: name, args })))),
      says('DONE'),
    ],
    { committed: { ...skill('plain', ''), ...skill('wide', 'allowed-tools: Read\n') } },
  );
  expect(seen.match(/gets this skill as text/g)).toHaveLength(calls.length);
  expect(seen.match(/(?<=wide«).*?»/g)).toEqual(seen.match(/(?<=plain«).*?»/g));
});

test('only the Stop hooks that the client counts send the agent back, even if the worktree lacks their script', async () => {
  const hooks = [
    { command: 'sh gone.sh' },
    { command: 'echo no >&2; exit 2', async: true },
    { command: 'sh local.sh' },
  ];
  const { result, seen } = await work(
    [says('DONE'), wants(use('Write', { file_path: 'news', content: 'news' })), says('DONE')],
    {
      committed: {
        '.claude/settings.json': { hooks: { Stop: [{ hooks: hooks.map((one) => ({ type: 'command', ...one })) }] } },
      },
      untracked: { 'local.sh': 'test -e news || { echo Write the news. >&2; exit 2; }' },
    },
  );
  expect(seen).toContain('Write the news.');
  expect(result.outcome).toBe('completed');
});

test('a hook that two settings have runs once in /bin/sh; commands keep their shell, and servers their variables', async () => {
  const hooks = [{ command: 'sh log.sh "$0"' }, { command: 'sh', args: ['log.sh', 'direct'] }];
  const save = 'fs.writeFileSync("key", process.env["api-key"])';
  const server = { type: 'stdio', command: process.execPath, args: ['-e', save], env: { 'api-key': 'given' } };
  const { cwd } = await work(
    [wants(use('Bash', { command: 'git config --file shell is.bash "$BASH_VERSION"' })), says('DONE')],
    {
      agent: agentWith('tools: Bash, mcp__own', `mcpServers: ${JSON.stringify([{ own: server }])}`),
      committed: {
        '.claude/settings.json': { hooks: { Stop: [{ hooks: hooks.map((one) => ({ type: 'command', ...one })) }] } },
        'log.sh': 'echo "$1" >>ran',
      },
    },
  );
  expect(read(cwd, 'ran').trim().split('\n').sort()).toEqual(['/bin/sh', 'direct']);
  expect(read(cwd, 'shell')).toMatch(/bash = \d/);
  expect(read(cwd, 'key')).toBe('given');
});

test('rules with parentheses hold, and a * in verify is no wildcard', async () => {
  const make = (name) => `git config --file '(a or b) ${name}' made.by agent`;
  const names = ['c*', 'cd', 'listed', 'listed but denied'];
  const rule = (name) => JSON.stringify([`Bash(${make(name)})`]);
  const { cwd } = await work([...names.map((name) => wants(use('Bash', { command: make(name) }))), says('DONE')], {
    agent: agentWith(`tools: ${rule('listed*')}`, `disallowedTools: ${rule('*denied')}`),
    worktree: { verify: make('c*') },
  });
  expect(names.filter((name) => existsSync(join(cwd, `(a or b) ${name}`)))).toEqual(['c*', 'listed']);
});

test('an organization on hold pauses the account, and the remedy is not to log in', async () => {
  const refusal = fails(400, 'invalid_request_error', { errorCode: 'organization_on_hold' });
  const { result } = await work(Array(4).fill(refusal));
  expect(result.hold).toMatchObject({ code: 'LOGIN', reason: expect.stringContaining('administrator') });
});
