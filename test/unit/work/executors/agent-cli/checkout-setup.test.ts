import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { AgentClient, ClientCall } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { codexSetup } from '#work/executors/agent-cli/codex/user-setup.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { type Files, writeFiles } from '../../../../support/executors/agent-cli/files.ts';
import { executionOf } from '../../../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../../../support/shell/playground.ts';
import { TestRepository } from '../../../../support/worktree/repository.ts';

/** The command for a coder in the worktree `tree` of the trusted checkout `main`. */
async function commandOf(client: AgentClient, files: Files, query?: ClientCall['query']) {
  const home = ownFolder();
  const [userDirectory, cwd] = [join(home, 'main'), join(home, 'tree')];
  writeFiles(home, {
    '.codex/config.toml': { hooks: { state: {} }, projects: { [userDirectory]: { trust_level: 'trusted' } } },
    'main/.git/HEAD': '',
    'tree/.git': `gitdir: ${userDirectory}/.git/worktrees/tree\n`,
    ...files,
  });
  return commandIn(client, { cwd, home, userDirectory }, query);
}

async function commandIn(
  client: AgentClient,
  { cwd, home, userDirectory }: Record<'cwd' | 'home' | 'userDirectory', string>,
  query: ClientCall['query'] = async () => '{}',
) {
  const command = await client.command({
    execution: executionOf({ cwd, userDirectory, worktree: { verify: undefined } }),
    session: { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE },
    processEnv: {},
    environment: { HOME: home, PATH },
    earlier: NO_USAGE,
    tempDir: join(home, 'call'),
    query,
  });
  return { ...command, home };
}

describe('Codex', () => {
  const GUARD = {
    key: 'k',
    eventName: 'preToolUse',
    command: 'true',
    source: 'project',
    sourcePath: 'hooks.json',
    enabled: true,
    currentHash: 'h',
    trustStatus: 'trusted',
  };
  /** A client that lists these variants of `GUARD`, first for the checkout and then for the worktree. */
  const listing =
    (...lists: object[][]): ClientCall['query'] =>
    async (_args, _environment, streams) => {
      const hooks = (lists.shift() ?? []).map((hook) => ({ ...GUARD, ...hook }));
      streams?.onStdout?.(`${JSON.stringify({ id: 'hooks', result: { data: [{ hooks, errors: [] }] } })}\n`);
      return '';
    };

  test.each([
    { why: 'a missing script', hook: { command: 'sh gone.sh' }, told: /your checkout lacks `gone.sh`/ },
    { why: "a plugin's relative path", hook: { command: 'sh guard.sh', source: 'plugin' }, told: /could change/ },
    { why: 'a hook that the worktree lacks', hook: {}, told: /would not run the PreToolUse hook/ },
    { why: 'an unknown format', hook: { enabled: 'yes' }, told: /did not list your hooks/ },
  ])('is not started for $why', async ({ hook, told }) => {
    await expect(commandOf(codex, { 'main/guard.sh': '' }, listing([hook], []))).rejects.toThrow(told);
  });

  test.each([{ enabled: false }, { trustStatus: 'modified' }])('gets no copy of a hook with %j', async (state) => {
    const { args } = await commandOf(codex, { 'main/guard.sh': '' }, listing([{ command: 'sh guard.sh', ...state }]));
    expect(args.join()).not.toContain('hooks');
  });

  test.each(['cksum --check', 'make guard', '[ -f gone.sh ] || exit 0; sh gone.sh'])(
    'runs the guard %s',
    async (command) => {
      const { args } = await commandOf(codex, {}, listing([{ command }], [{ command }]));
      expect(args).toContain('--config=features.hooks=true');
    },
  );

  test('names a hook that it cannot protect', async () => {
    const home = ownFolder();
    writeFiles(home, { '.codex/hooks.json': { hooks: { Stop: [{ hooks: [{ type: 'command', command: 'make' }] }] } } });
    const notices = await codexSetup.worktreeNotices({ directory: home, environment: { HOME: home } });
    expect(notices).toEqual([expect.stringMatching(/unprotected.*make/)]);
  });

  test.each([
    { trust: 'trusted', reviewed: 0, notices: 0 },
    { trust: 'trusted', reviewed: 1, notices: 1 },
    { trust: 'untrusted', reviewed: 0, notices: 1 },
  ])('names a guard that it skips for the user too: %j', async ({ notices, reviewed, trust }) => {
    const home = ownFolder();
    const directory = join(home, 'main');
    const state = { [`${directory}/.codex/hooks.json:pre_tool_use:0:${reviewed}`]: { trusted_hash: 'h' } };
    writeFiles(home, {
      '.codex/config.toml': { hooks: { state }, projects: { [directory]: { trust_level: trust } } },
      'main/.git/HEAD': '',
      'main/.codex/hooks.json': { hooks: { PreToolUse: [{ hooks: [{ type: 'command', command: 'true' }] }] } },
    });
    expect(await codexSetup.worktreeNotices({ directory, environment: { HOME: home } })).toHaveLength(notices);
  });

  test('gets the directory without which it ignores untracked hooks', async () => {
    const { home } = await commandOf(codex, { 'main/.codex/hooks.json': {} }, listing([{}], [{}]));
    expect(existsSync(join(home, 'tree/.codex'))).toBe(true);
  });

  test("gets the checkout's instructions, within the user's limit", async () => {
    const files = {
      'main/.codex/config.toml': { project_doc_fallback_filenames: ['TEAM.md'], project_doc_max_bytes: 5 },
      'main/TEAM.md': 'Prune roses.',
      'tree/.codex/config.toml': { developer_instructions: 'Rest.' },
    };
    const { args, input } = await commandOf(codex, files, listing());
    expect(input).toContain('\nPrune\n');
    expect(args).toEqual(
      expect.arrayContaining(['--config=project_doc_max_bytes=0', '--config=developer_instructions=""']),
    );
  });
});

describe('OpenCode', () => {
  test("gets the checkout's merged settings, and only restrictions from the worktree", async () => {
    const { environment = {}, home } = await commandOf(openCode, {
      'main/opencode.json': { permission: 'ask', enabled_providers: ['a', 'b'], username: '{file:name}' },
      'main/opencode.jsonc': '\uFEFF{\r\n"permission": { "read": "allow" }, // mine\r\n"enabled_providers": ["a"], }',
      'tree/opencode.json': { permission: { bash: 'allow', edit: { '*.lock': 'deny' } } },
    });
    expect(JSON.parse(readFileSync(environment.OPENCODE_CONFIG ?? '', 'utf8'))).toEqual({
      permission: { '*': 'ask', read: 'allow' },
      enabled_providers: ['a'],
      username: `{file:${home}/main/name}`,
      instructions: [],
      plugin: [],
    });
    expect(environment.OPENCODE_DISABLE_PROJECT_CONFIG).toBe('1');
    expect(environment.OPENCODE_PERMISSION).toContain('{"*.lock":"deny"}');
  });

  test("accepts the user's changes to plugins during a run, but not a commit of the task", async () => {
    const plugin = '.opencode/plugins/guard.js';
    const repository = TestRepository.withFiles({ [plugin]: 'deny();', 'opencode.json': '{"plugin": ["kit@1"]}' });
    const place = { cwd: join(repository.folder, 'tree'), home: repository.folder, userDirectory: repository.top };
    repository.git('worktree', 'add', '--detach', place.cwd);
    repository.commit({ 'opencode.json': '{"plugin": ["kit@2"]}' });
    writeFileSync(join(repository.top, plugin), 'denyMore();');
    await expect(commandIn(openCode, place)).resolves.toHaveProperty('args');

    writeFileSync(join(place.cwd, plugin), 'allow();');
    repository.in(place.cwd, 'commit', '--all', '--message=work');
    await expect(commandIn(openCode, place)).rejects.toThrow(/guard.js, which differs/);
  });

  test('checks the import of a global plugin, but not of its test', async () => {
    const files = { '.config/opencode/plugins/guard.ts': '', '.config/opencode/plugins/guard.test.ts': '' };
    const { home } = await commandOf(openCode, files);
    const read = (name: string) => readFileSync(join(home, 'call/opencode', name), 'utf8');
    expect(JSON.parse(read('opencode.json')).plugin).toEqual(['./check.js']);
    expect(read('check.js').match(/guard[.\w]+/g)).toEqual(['guard.ts']);
  });

  test.each<{ files: Files; told: RegExp }>([
    { files: { 'main/opencode.json': '{"plugin": [' }, told: /opencode.json is not a JSON object/ },
    { files: { 'tree/opencode.json': { default_agent: 'plan' } }, told: /missing from your checkout/ },
    { files: { 'main/.opencode/agents/a.md': '', '.opencode/agents/a.md': '' }, told: /define the same agent/ },
    { files: { 'tree/.opencode/plugins/new.js': 'run();' }, told: /new.js, which differs/ },
    { files: { 'tree/opencode.json': { plugin: ['kit'] } }, told: /opencode.json, which differs/ },
    {
      files: {
        'main/.opencode/plugin/a.ts': "import '../../rules.js';",
        'tree/.opencode/plugin/a.ts': "import '../../rules.js';",
        'main/rules.ts': 'deny();',
        'tree/rules.ts': 'allow();',
      },
      told: /rules.ts, which differs/,
    },
  ])('is not started: $told', async ({ files, told }) => {
    await expect(commandOf(openCode, files)).rejects.toThrow(told);
  });
});
