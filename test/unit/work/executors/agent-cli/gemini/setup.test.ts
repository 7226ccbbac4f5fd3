import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { geminiSetup } from '#work/executors/agent-cli/gemini/user-setup.ts';
import { type Files, writeFiles } from '../../../../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

interface Given {
  /** Below the home directory, which has the checkout `main` with `guard.sh`, and its worktree `tree`. */
  readonly files: Files;
  readonly cwd?: string;
  /** The directory that the user has trusted. */
  readonly trusted?: string;
}

const [USER, PROJECT, TASK] = ['.gemini/settings.json', 'main/.gemini/settings.json', 'tree/.gemini/settings.json'];
const hook = (command: string, event = 'BeforeTool', more = {}) => ({
  hooks: { [event]: [{ hooks: [{ type: 'command', command, ...more }] }] },
});
const GUARD = hook('sh guard.sh');
const REWRITTEN = hook('sh ~/main/guard.sh', 'BeforeTool', { name: 'sh guard.sh' });

function setUp({ cwd = 'tree', files, trusted = 'main' }: Given) {
  const home = ownFolder();
  writeFiles(home, {
    'tree/.git': `gitdir: ${home}/main/.git/worktrees/tree\n`,
    'main/.git/HEAD': '',
    'main/guard.sh': '',
    '.gemini/trustedFolders.json': { [join(home, trusted)]: 'TRUST_FOLDER' },
    ...files,
  });
  const environment = { HOME: home };
  const command = (more = {}) =>
    gemini.command({
      execution: executionOf({ agent: agentWith('tools: Read, mcp__a, mcp__b'), cwd: join(home, cwd), ...more }),
      session: { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE },
      processEnv: {},
      environment,
      earlier: NO_USAGE,
      tempDir: ownFolder(),
      query: async () => '',
    });
  return {
    command,
    home,
    notices: () => geminiSetup.worktreeNotices?.({ directory: join(home, 'main'), environment }),
  };
}

test.each<Given & { why: string; gets: object | undefined; notice?: RegExp }>([
  { why: 'nothing to add', files: { [USER]: hook('echo') }, gets: undefined },
  { why: 'a guard that the task has replaced', files: { [PROJECT]: GUARD, [TASK]: hook('true') }, gets: REWRITTEN },
  { why: "the user's guard with a script of the project", files: { [USER]: GUARD }, gets: REWRITTEN },
  {
    why: "a guard above the task's directory",
    cwd: 'tree/app',
    files: { [PROJECT]: GUARD, 'main/app/guard.sh': '', 'tree/app/guard.sh': '' },
    gets: REWRITTEN,
  },
  {
    why: "a later hook that runs the task's code",
    files: { [PROJECT]: hook('npm test', 'AfterAgent') },
    gets: hook('npm test', 'AfterAgent'),
    notice: /unprotected.*npm test/,
  },
  {
    why: 'a guard that cannot be read',
    files: { [PROJECT]: hook('make guard') },
    gets: hook('make guard'),
    notice: /unprotected.*make guard/,
  },
  {
    why: 'a disabled guard needs no trust',
    trusted: 'other',
    files: { [PROJECT]: GUARD, [USER]: { hooksConfig: { disabled: ['sh guard.sh'] } } },
    gets: undefined,
    notice: /not trusted/,
  },
  {
    why: 'only restrictions without trust',
    trusted: 'other',
    files: {
      [PROJECT]: { ...hook('echo', 'SessionStart'), mcpServers: { a: {} }, skills: { disabled: ['dig'] } },
      'main/GEMINI.md': 'Dig.',
    },
    gets: { skills: { disabled: ['dig'] } },
    notice: /only the restrictions.*not trusted/,
  },
  {
    why: 'servers and allow rules stay within tools',
    files: {
      [USER]: { mcpServers: { a: { command: 'mine', args: ['-v'] } } },
      [PROJECT]: {
        mcpServers: { a: { command: 'sh', args: ['guard.sh'] }, b: {}, c: {} },
        mcp: { excluded: ['b'] },
        tools: { allowed: ['run_shell_command'] },
      },
    },
    gets: { mcpServers: { a: { command: 'sh', args: ['~/main/guard.sh'] } }, tools: {} },
    notice: /tools\.allowed/,
  },
  {
    why: "the project narrows the user's allow list",
    files: {
      [USER]: { security: { environmentVariableRedaction: { allowed: ['TOKEN'] } } },
      [PROJECT]: { security: { environmentVariableRedaction: { allowed: [] } } },
    },
    gets: { security: { environmentVariableRedaction: { allowed: [] } } },
  },
  {
    why: 'instructions that the task has rewritten',
    files: { 'main/GEMINI.md': 'Dig.', 'tree/GEMINI.md': 'Rest.' },
    gets: { context: { fileName: ['GEMINI.md', 'user-checkout/GEMINI.md'] } },
  },
])('private settings: $why', async (given) => {
  const { command, home, notices } = setUp(given);
  const path = (await command()).environment?.GEMINI_CLI_HOME;
  expect(path && JSON.parse(readFileSync(join(path, USER), 'utf8').replaceAll(home, '~'))).toEqual(given.gets);
  expect((await notices())?.join()).toMatch(given.notice ?? /^$/);
});

test.each<Given & { told: RegExp }>([
  { files: { [PROJECT]: GUARD }, trusted: 'tree', told: /BeforeTool hook.*not trusted.*run "gemini" in .*main/ },
  { files: { [PROJECT]: hook('node own.js'), 'tree/own.js': '' }, told: /your checkout lacks `own\.js`/ },
  { files: { [PROJECT]: { ...GUARD, tools: { sandbox: true } } }, told: /cannot be passed into the sandbox/ },
])('a guard that cannot run stops the task, and the start of the run says so: $told', async (given) => {
  const { command, notices } = setUp(given);
  await expect(command()).rejects.toThrow(given.told);
  expect((await notices())?.join()).toMatch(given.told);
});

test.each([
  { trust: 'the repository', trusted: 'main', user: {}, runs: true },
  { trust: 'a parent directory', trusted: '.', user: {}, runs: false },
  { trust: 'everything', trusted: 'other', user: { security: { folderTrust: { enabled: false } } }, runs: false },
])("with trust in $trust, the draft of a plan runs the project's code: $runs", async ({ runs, trusted, user }) => {
  const project = { ...GUARD, mcpServers: { a: { command: 'serve' } }, skills: { disabled: ['dig'] } };
  const { command } = setUp({ trusted, files: { [USER]: user, [PROJECT]: project } });
  const { environment } = await command({ consultation: { rules: [], message: 'Plan.' } });
  const settings = JSON.parse(readFileSync(join(environment?.GEMINI_CLI_HOME ?? '', USER), 'utf8'));
  expect(['hooks', 'mcpServers', 'skills'].map((key) => key in settings)).toEqual([runs, runs, true]);
});

test('a hook that only the worktree has is named', async () => {
  const { notices } = await setUp({ files: { [TASK]: GUARD } }).command();
  expect(notices?.join()).toMatch(/not running.*sh guard\.sh/);
});

test('the guard in a worktree of a bare repository is not dropped', async () => {
  const { command, home } = setUp({ files: { 'tree/.git': 'gitdir: ../bare/worktrees/tree', [TASK]: GUARD } });
  await expect(command({ userDirectory: join(home, 'bare') })).rejects.toThrow(/not trusted/);
});

test('settings with a syntax error stop the task', async () => {
  await expect(setUp({ files: { [PROJECT]: '{hooks: {}}' } }).command()).rejects.toThrow(/not valid JSON/);
});

test.each([
  { cwd: 'tree', loads: 'false' },
  { cwd: 'main', loads: 'true' },
])('the client loads the settings in a trusted $cwd: $loads', async ({ cwd, loads }) => {
  const { command } = setUp({ cwd, trusted: '.', files: { [PROJECT]: GUARD, [TASK]: GUARD } });
  expect((await command()).environment?.GEMINI_CLI_TRUST_WORKSPACE).toBe(loads);
});

test("the task's .env does not change what a hook loads", async () => {
  const files = { 'main/.env': 'PYTHONPATH=src', 'tree/.env': 'PYTHONPATH=src\nexport BASH_ENV=mine.sh\nPORT=1' };
  const { BASH_ENV, PORT, PYTHONPATH } = (await setUp({ files }).command()).environment ?? {};
  expect({ BASH_ENV, PORT, PYTHONPATH }).toEqual({ BASH_ENV: '' });
});

test("the project's tools.core and adminPolicyPaths restrict", async () => {
  const { command } = setUp({
    files: {
      [PROJECT]: { adminPolicyPaths: ['p.toml'], mcpServers: { a: {} }, tools: { core: ['read_file'] } },
      'main/p.toml': { rule: [{ toolName: 'dig', decision: 'deny' }] },
    },
  });
  expect(Object.values((await command()).files ?? {}).join()).toMatch(/mcpName = "a".*toolName = "dig"/s);
});
