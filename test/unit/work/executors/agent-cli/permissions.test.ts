import { join } from 'node:path';
import { parse } from 'smol-toml';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { slowCommandHook } from '#work/executors/agent-cli/claude-code/slow-commands.ts';
import type { AgentClient, ClientCommand, Environment } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { readCodexSettings } from '#work/executors/agent-cli/codex/settings.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { addWorktree, type Files, writeFiles } from '../../../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';

interface Given {
  /** Lines of the agent file. */
  readonly lines?: readonly string[];
  /** Below the home folder, which has the main checkout `main` and the task's worktree `tree`. */
  files?(home: string): Files;
  readonly variables?: Readonly<Record<string, string>>;
  readonly processEnv?: Environment;
  /** What `opencode debug config` prints. */
  readonly resolved?: object;
}

async function commandOf(client: AgentClient, given: Given, home = ownFolder()): Promise<ClientCommand> {
  const { files, lines = [], processEnv = {}, resolved = {}, variables } = given;
  writeFiles(home, { 'tree/.git': `gitdir: ${home}/main/.git/worktrees/tree\n`, ...files?.(home) });
  return client.command({
    execution: executionOf({ agent: agentWith(...lines), cwd: join(home, 'tree'), worktree: { verify: undefined } }),
    session: { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE },
    processEnv,
    environment: { HOME: home, ...variables },
    earlier: NO_USAGE,
    tempDir: '/call',
    query: async () => JSON.stringify(resolved),
  });
}

describe('Codex', () => {
  const user = (keys: object) => () => ({ '.codex/config.toml': keys });
  const trusting = (home: string, trust_level: string) => ({ projects: { [join(home, 'main')]: { trust_level } } });
  const WRITABLE = { sandbox_mode: 'workspace-write' };

  test.each<Given & { why: string; is: string | undefined }>([
    { why: 'no restrictions', is: 'workspace-write' },
    { why: 'read-only', files: user({ sandbox_mode: 'read-only' }), is: 'read-only' },
    {
      why: 'an empty CODEX_HOME',
      variables: { CODEX_HOME: '' },
      files: user({ sandbox_mode: 'read-only' }),
      is: 'read-only',
    },
    { why: 'the built-in read-only profile', files: user({ default_permissions: ':read-only' }), is: 'read-only' },
    { why: 'a custom profile', files: user({ default_permissions: 'mine' }), is: undefined },
    {
      why: 'a legacy profile',
      files: user({ profile: 'a', profiles: { a: { sandbox_mode: 'read-only' } } }),
      is: 'read-only',
    },
    {
      why: 'an untrusted project',
      files: (home) => ({ '.codex/config.toml': trusting(home, 'untrusted') }),
      is: undefined,
    },
    {
      why: 'the main checkout restricts',
      files: () => ({ 'main/.codex/config.toml': { sandbox_mode: 'read-only' } }),
      is: 'read-only',
    },
    {
      why: 'an unknown project lifts nothing',
      files: () => ({ '.codex/config.toml': { sandbox_mode: 'read-only' }, 'tree/.codex/config.toml': WRITABLE }),
      is: 'read-only',
    },
    {
      why: 'a trusted project decides',
      files: (home) => ({
        '.codex/config.toml': { sandbox_mode: 'read-only', ...trusting(home, 'trusted') },
        'tree/.codex/config.toml': WRITABLE,
      }),
      is: 'workspace-write',
    },
  ])('sandbox: $why', async (given) => {
    const { args } = await commandOf(codex, given);
    expect(args.find((arg) => arg.startsWith('--sandbox='))?.split('=')[1]).toBe(given.is);
  });

  test('the main checkout is found from a worktree that git made', async () => {
    const home = ownFolder();
    addWorktree({ checkout: join(home, 'main'), tree: join(home, 'linked') });
    writeFiles(home, { 'main/.codex/config.toml': { sandbox_mode: 'read-only' } });
    expect(await readCodexSettings(join(home, 'linked'), { HOME: home })).toMatchObject({ sandbox: 'read-only' });
  });

  test.each([
    {
      policy: { exclude: ['MY_*'] },
      is: ['exclude=["CODEX_API_KEY","CODEX_ACCESS_TOKEN","OPENAI_API_KEY","TZ","MY_*"]', 'set.TZ="CET"'],
    },
    {
      policy: { filters: { tz: 'exclude', PATH: 'include' } },
      is: [
        'filters={"CODEX_API_KEY"="exclude","CODEX_ACCESS_TOKEN"="exclude","OPENAI_API_KEY"="exclude","tz"="exclude"}',
      ],
    },
  ])('keeps the hidden variables of $policy', async ({ is, policy }) => {
    const { args } = await commandOf(codex, {
      files: user({ shell_environment_policy: policy }),
      variables: { TZ: 'CET' },
    });
    expect(args.flatMap((arg) => arg.split('--config=shell_environment_policy.')[1] ?? [])).toEqual(is);
  });

  test('switches off what a list of tools omits', async () => {
    const files = user({ mcp_servers: { kept: { command: 'a' }, other: { url: 'b' } } });
    const { args, notices } = await commandOf(codex, { files, lines: ['tools: Read, Edit, mcp__kept'] });
    expect(args.slice(6, -2).map((arg) => arg.replace('--config=', ''))).toEqual([
      'sandbox_workspace_write.network_access=false',
      'web_search="disabled"',
      'agents.enabled=false',
      'features.apps=false',
      'mcp_servers={"other"={enabled=false,url="disabled"}}',
    ]);
    expect(notices).toEqual(['Codex does not support a command allowlist; its sandbox restricts commands instead']);
  });

  test.each<Given & { told: RegExp }>([
    {
      files: user({ default_permissions: 'mine' }),
      lines: ['tools: Read'],
      told: /would replace your permission profile/,
    },
    {
      files: () => ({ '.codex/config.toml': 'key = "secret' }),
      told: /^cannot read the restrictions in \S+config.toml: (?!.*secret)/s,
    },
  ])('is not started: $told', async (given) => {
    await expect(commandOf(codex, given)).rejects.toThrow(given.told);
  });
});

describe('Gemini CLI', () => {
  /** Each path of `--policy`, or the rules in it if it is ours. */
  async function policies(given: Given): Promise<readonly unknown[]> {
    const home = ownFolder();
    const { args, files = {} } = await commandOf(gemini, given, home);
    return args
      .flatMap((arg) => arg.split('--policy=')[1] ?? [])
      .map((path) =>
        path.startsWith('/call/') ? parse(files[path.slice('/call/'.length)] ?? '').rule : path.replace(home, '~'),
      );
  }
  const denied = (toolName: string) => ({ toolName, decision: 'deny', priority: 999 });

  test("the user's policies stand between our deny rules and our allow rules", async () => {
    expect(await policies({ lines: ['tools: Read, Bash(git status), Bash(make:*)'] })).toEqual([
      expect.arrayContaining(['write_file', 'replace', 'web_fetch', 'exit_plan_mode'].map(denied)),
      '~/.gemini/policies',
      [
        { toolName: 'run_shell_command', commandRegex: 'git status"', decision: 'allow', priority: 0 },
        { toolName: 'run_shell_command', commandPrefix: 'make', decision: 'allow', priority: 0 },
      ],
    ]);
  });

  test('keeps policyPaths, and the restrictions of the project without its allow rules', async () => {
    const ask = { toolName: 'replace', decision: 'ask_user', priority: 5 };
    const files = () => ({
      '.gemini/settings.json': '// mine\n{"policyPaths": ["~/a", "$HOME/b.toml"]}',
      'tree/.gemini/settings.json': { tools: { exclude: ['glob'] } },
      'tree/.gemini/policies/p.toml': { rule: [{ ...ask, decision: 'allow' }, ask] },
    });
    expect((await policies({ files })).slice(1)).toEqual([[denied('glob')], [ask], '~/a', '~/b.toml']);
  });

  test('keeps the sandbox and the MCP lists of the project', async () => {
    const files = () => ({
      '.gemini/settings.json': { mcpServers: { a: {}, b: {}, c: {} } },
      'tree/.gemini/settings.json': { tools: { sandbox: 'podman' }, mcp: { allowed: ['a', 'b'], excluded: ['b'] } },
    });
    expect((await commandOf(gemini, { files })).environment).toEqual({
      GEMINI_CLI_TRUST_WORKSPACE: 'false',
      GEMINI_SANDBOX: 'podman',
    });
    expect((await policies({ files })).slice(1, -1)).toEqual(
      ['b', 'c'].map((mcpName) => [{ ...denied('*'), mcpName }]),
    );
  });

  test('finds relative policyPaths and ignore files in the main checkout', async () => {
    const files = (more: Files) => () => ({
      '.gemini/settings.json': {
        policyPaths: ['p.toml'],
        context: { fileFiltering: { customIgnoreFilePaths: ['hidden'] } },
      },
      ...more,
    });
    expect(await policies({ files: files({ 'main/p.toml': { rule: [denied('glob')] } }) })).toContainEqual([
      denied('glob'),
    ]);
    await expect(policies({ files: files({ 'main/hidden': '*.pem' }) })).rejects.toThrow(/^hidden in your checkout/);
  });

  const trust = (levels: (home: string) => object) => (home: string) => ({
    '.gemini/trustedFolders.json': levels(home),
  });

  test.each<Given & { told: RegExp }>([
    {
      files: trust((home) => ({ [home]: 'TRUST_FOLDER', [`${home}/main`]: 'DO_NOT_TRUST' })),
      told: /main as DO_NOT_TRUST/,
    },
    { processEnv: { GEMINI_CLI_TRUST_WORKSPACE: 'false' }, told: /GEMINI_CLI_TRUST_WORKSPACE is false/ },
    { files: () => ({ '.gemini/settings.json': { policyPaths: ['$RULES/a'] } }), told: /requires the variable RULES/ },
    { files: () => ({ '.gemini/settings.json': { policyPaths: ['/a,b'] } }), told: /contains a comma/ },
  ])('is not started: $told', async (given) => {
    await expect(commandOf(gemini, given)).rejects.toThrow(given.told);
  });

  test('works in a trusted project below an untrusted folder', async () => {
    const files = trust((home) => ({ [home]: 'DO_NOT_TRUST', [`${home}/main`]: 'TRUST_FOLDER' }));
    expect((await commandOf(gemini, { files })).args).toContain('--approval-mode=auto_edit');
  });
});

describe('OpenCode', () => {
  const lines = ['tools: Read, Bash(git *)'];

  test.each([
    { why: 'a deny rule inside the list', bash: { 'git push *': 'deny' }, is: ['-*', '+git', '+git *', '-git push *'] },
    { why: 'asking for everything', bash: 'ask', is: ['+git', '+git *', '-*'] },
    {
      why: 'a narrower allow rule',
      bash: { '*': 'deny', 'git log *': 'allow', 'rm *': 'allow' },
      is: ['+git', '+git *', '-*', '+git log *'],
    },
    { why: 'a wider allow rule', bash: { '*': 'deny', 'g*': 'allow' }, is: ['-*', '+git', '+git *'] },
  ])('commands need both permissions: $why', async ({ bash, is }) => {
    const { environment } = await commandOf(openCode, { lines, resolved: { permission: { bash } } });
    const actions = Object.entries(JSON.parse(environment?.OPENCODE_PERMISSION ?? '')['bash*']);
    expect(actions.map(([pattern, action]) => `${action === 'allow' ? '+' : '-'}${pattern}`)).toEqual(is);
  });

  test('the rules for one task do not reach the next', async () => {
    const resolved = { agent: { build: { permission: { read: 'allow' } } } };
    await commandOf(openCode, { lines: ['disallowedTools: Grep'], resolved });
    const { environment } = await commandOf(openCode, { lines: ['disallowedTools: Glob'], resolved });
    expect(environment?.OPENCODE_CONFIG_CONTENT).toContain('glob');
    expect(environment?.OPENCODE_CONFIG_CONTENT).not.toContain('grep');
  });

  test("our rules follow the user's, also those of an agent, and replace none", async () => {
    const permission = { 'edit*': 'allow' };
    const { environment = {} } = await commandOf(openCode, {
      lines: ['disallowedTools: Edit'],
      resolved: { permission, agent: { build: { permission } } },
      variables: {
        OPENCODE_PERMISSION: JSON.stringify(permission),
        OPENCODE_CONFIG_CONTENT: '{"model":"a/b", /* mine */}',
      },
    });
    const ours = { 'edit**': { '*': 'deny' } };
    expect(JSON.parse(environment.OPENCODE_PERMISSION ?? '')).toMatchObject({ ...permission, ...ours });
    expect(JSON.parse(environment.OPENCODE_CONFIG_CONTENT ?? '')).toMatchObject({
      model: 'a/b',
      agent: { build: { permission: ours } },
    });
  });
});

test.each([
  { where: '.claude/settings.json', flags: [] },
  { where: 'main/.claude/settings.local.json', flags: [] },
  { where: 'other/.claude/settings.json', flags: ['--permission-mode=acceptEdits'] },
])('Claude Code with plan mode in $where', async ({ flags, where }) => {
  const { args } = await commandOf(claudeCode, {
    files: () => ({ [where]: { permissions: { defaultMode: 'plan' } } }),
  });
  expect(args.filter((arg) => arg.startsWith('--permission-mode'))).toEqual(flags);
});

describe('restrictions of the main checkout', () => {
  const FORBIDDEN = 'prefix_rule(\n  pattern = ["git", "push"],\n  decision = "forbidden",\n)\n';
  const ALLOWED = 'prefix_rule(pattern=["ls"], decision="allow")\n# prefix_rule(pattern=["rm"], decision="prompt")\n';
  const trusted = (files: Files) => (home: string) => ({
    '.codex/config.toml': { projects: { [join(home, 'main')]: { trust_level: 'trusted' } } },
    ...files,
  });

  describe.each([
    { client: gemini, name: '.geminiignore', content: '# keys\n*.pem\n', harmless: '# none\n\n!a\n' },
    { client: codex, name: '.codex/rules/a.rules', content: ALLOWED + FORBIDDEN, harmless: ALLOWED },
    {
      client: codex,
      name: '.codex/config.toml',
      content: { default_permissions: 'mine' },
      harmless: { model: 'm', mcp_servers: { a: { command: 'a' } } },
    },
    {
      client: codex,
      name: '.codex/config.toml',
      content: { mcp_servers: { a: { disabled_tools: ['b'] } } },
      harmless: { features: { a: true } },
    },
    {
      client: openCode,
      name: 'opencode.jsonc',
      content: { permission: { '*': 'ask', edit: 'allow' } },
      harmless: { permission: 'allow' },
    },
    {
      client: openCode,
      name: '.opencode/opencode.json',
      content: { agent: { build: { permission: { edit: 'deny' } } } },
      harmless: { agent: { review: { permission: { edit: 'deny' } } } },
    },
    {
      client: openCode,
      name: '.opencode/agents/build.md',
      content: '---\npermission:\n  edit: deny\n---\n',
      harmless: '---\nmodel: a/b\n---\nNote: ask\n---\n',
    },
  ])('$client.title and $name', ({ client, content, harmless, name }) => {
    const command = (main: Files[string], tree?: Files[string]) =>
      commandOf(client, {
        files: trusted({ [`main/${name}`]: main, ...(tree === undefined ? {} : { [`tree/${name}`]: tree }) }),
      });

    test.each([undefined, harmless])('park the task if the worktree has %j', async (tree) => {
      await expect(command(content, tree)).rejects.toMatchObject({
        code: 'BAD_INPUT',
        message: expect.stringMatching(`^${name} in your checkout .* copy it to .*/tree/${name} `),
      });
    });

    test('do not park it if the worktree has them, or there are none', async () => {
      await expect(Promise.all([command(content, content), command(harmless)])).resolves.toHaveLength(2);
    });
  });

  test('Codex ignores the rules of a project that is not trusted, also in the checkout', async () => {
    const { args } = await commandOf(codex, { files: () => ({ 'main/.codex/rules/a.rules': FORBIDDEN }) });
    expect(args).toContain('--sandbox=workspace-write');
  });

  test('Codex gets only what is switched off', async () => {
    const config = { web_search: 'disabled', notify: ['run'], features: { off: false, on: true } };
    const usual = await commandOf(codex, {});
    const { args } = await commandOf(codex, { files: trusted({ 'main/.codex/config.toml': config }) });
    expect(args.filter((arg) => !usual.args.includes(arg))).toEqual([
      '--config=web_search="disabled"',
      '--config=features.off=false',
    ]);
  });

  test('OpenCode gets only deny rules, after the commands that the agent may run', async () => {
    const config = {
      tools: { write: false, glob: true },
      mcp: { 'a.b': { enabled: false } },
      plugin: ['run'],
      permission: { bash: { '*': 'allow', 'git push *': 'ask' } },
    };
    const lines = ['tools: Read, Bash(git *)'];
    const { environment } = await commandOf(openCode, { lines, files: () => ({ 'main/opencode.json': config }) });
    expect(Object.entries(JSON.parse(environment?.OPENCODE_PERMISSION ?? '')).slice(-4)).toEqual([
      ['bash*', { '*': 'deny', git: 'allow', 'git *': 'allow' }],
      ['edit**', { '*': 'deny' }],
      ['a_b_*', { '*': 'deny' }],
      ['bash**', { 'git push *': 'deny' }],
    ]);
  });

  describe('Claude Code', () => {
    const settings = {
      permissions: { allow: ['Bash'], deny: ['Read(./.env)', 'Edit(/a)', 'Edit(//b)'], ask: ['Bash(git push *)'] },
      sandbox: { enabled: true, excludedCommands: ['docker'], filesystem: { denyRead: ['~/.ssh', './keys'] } },
      hooks: { Stop: [] },
    };
    /** The settings of every call. */
    const own = {
      disableBundledSkills: true,
      disableSkillShellExecution: true,
      promptCacheTtl: '5m',
      ...slowCommandHook(),
    };
    async function carried(files: Files): Promise<unknown> {
      const home = ownFolder();
      const { args } = await commandOf(claudeCode, { files: () => files }, home);
      const flag = args.find((arg) => arg.startsWith('--settings='));
      return flag && JSON.parse(flag.slice('--settings='.length).replaceAll(home, ''));
    }

    test('gets only restrictions', async () => {
      expect(await carried({ 'main/.claude/settings.json': settings })).toEqual({
        ...own,
        permissions: {
          deny: ['Read(./.env)', 'Edit(//tree/a)', 'Edit(//main/a)', 'Edit(//b)'],
          ask: ['Bash(git push *)'],
        },
        sandbox: {
          enabled: true,
          autoAllowBashIfSandboxed: false,
          network: { deniedDomains: [] },
          filesystem: { denyRead: ['~/.ssh', '/tree/keys', '/main/keys'], denyWrite: [] },
        },
      });
    });

    test.each<{ why: string; files: Files }>([
      {
        why: 'the worktree has them',
        files: { 'main/.claude/settings.json': settings, 'tree/.claude/settings.json': settings },
      },
      { why: 'there are none', files: { 'main/.claude/settings.json': { permissions: { allow: ['Bash'] } } } },
      {
        why: 'the local file switches the sandbox off',
        files: {
          'main/.claude/settings.json': { sandbox: { enabled: true } },
          'main/.claude/settings.local.json': { sandbox: { enabled: false } },
        },
      },
    ])('gets nothing if $why', async ({ files }) => {
      expect(await carried(files)).toEqual(own);
    });
  });
});

test("an empty CLAUDE_CONFIG_DIR keeps the user's restrictions", async () => {
  const files = () => ({ '.claude/settings.json': { permissions: { defaultMode: 'plan' } } });
  const { args } = await commandOf(claudeCode, { files, variables: { CLAUDE_CONFIG_DIR: '' } });
  expect(args.join(' ')).not.toContain('acceptEdits');
});
