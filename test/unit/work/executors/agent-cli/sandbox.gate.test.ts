import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, realpathSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { commandScript, sandboxOf } from '#work/executors/agent-cli/claude-code/sandbox.ts';
import { readSandboxSettings } from '#work/executors/agent-cli/claude-code/sandbox-settings.ts';
import type { AgentClient } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { permissionProfile } from '#work/executors/agent-cli/codex/sandbox.ts';
import { isSandboxFailure } from '#work/executors/agent-cli/sandbox-failure.ts';
import type { Execution } from '#work/executors/port.ts';
import type { SandboxPolicy } from '#work/sandbox/policy.ts';
import { addWorktree, type Files, writeFiles } from '../../../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';

interface Given {
  /** Relative to the directory with `home`, `managed`, the checkout `main` and the worktree `tree`. */
  readonly files?: Files | ((top: string) => Files);
  /** Files that the repository tracks. */
  readonly tracked?: Files;
  readonly tools?: string;
  readonly policy?: Partial<SandboxPolicy>;
  readonly task?: Partial<Execution>;
  readonly processEnv?: Readonly<Record<string, string>>;
}

function setUp({ files = {}, policy, task, tools = 'Read, Edit, Bash(git diff *), Bash(make *)', tracked }: Given) {
  const top = realpathSync(ownFolder());
  const [home, checkout, tree] = [join(top, 'home'), join(top, 'main'), join(top, 'tree')];
  for (const name of ['.ssh', 'cache']) mkdirSync(join(home, name), { recursive: true });
  if (tracked === undefined) mkdirSync(tree);
  else {
    writeFiles(checkout, tracked);
    addWorktree({ checkout, tree });
  }
  writeFiles(top, typeof files === 'function' ? files(top) : files);
  const paths = { writable: [tree, join(home, 'cache')], readOnly: [], unreadable: [join(home, '.ssh')] };
  const sandbox = { mode: 'auto', unasked: true, hosts: ['registry.example:443'], ...paths, ...policy } as const;
  const agent = agentWith(`tools: ${tools}`);
  const execution = executionOf({ agent, cwd: tree, worktree: { verify: 'npm test' }, sandbox, ...task });
  return { top, execution, environment: { HOME: home, CLAUDE_CODE_MANAGED_SETTINGS_PATH: join(top, 'managed') } };
}

async function commandOf(client: AgentClient, given: Given, world = setUp(given)) {
  const session = { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE } as const;
  const call = { ...world, session, earlier: NO_USAGE, tempDir: world.top, query: async () => '' };
  return { top: world.top, ...(await client.command({ ...call, processEnv: given.processEnv ?? {} })) };
}

describe('Claude Code', () => {
  async function settingsOf(given: Given) {
    const { args, notices = [], top } = await commandOf(claudeCode, given);
    const settings = JSON.parse(args.find((arg) => arg.startsWith('--settings='))?.replace('--settings=', '') ?? '{}');
    /** What the hook answers to a call. */
    const decide = (command: string, hook_event_name = 'PreToolUse') => {
      const script = settings.hooks?.[hook_event_name]?.[0].hooks[0].command;
      const input = JSON.stringify({ hook_event_name, tool_name: 'Bash', tool_input: { command } });
      const output = script === undefined ? '' : execFileSync('sh', ['-c', script], { input, encoding: 'utf8' });
      return output === '' ? {} : JSON.parse(output).hookSpecificOutput;
    };
    return { ...settings, decide, notices: notices.join('\n'), top };
  }

  const user = (settings: object): Files => ({ 'home/.claude/settings.json': settings });
  const managed = (settings: object): Files => ({ 'managed/managed-settings.json': settings });

  test('runs verify, grants and allow rules outside, and everything else inside', async () => {
    const files = user({ permissions: { allow: ['Bash(docker:*)', 'Read'] } });
    const { decide, sandbox, top } = await settingsOf({ files, task: { granted: ['go test "a b"'] } });
    expect(sandbox).toMatchObject({
      enabled: true,
      failIfUnavailable: true,
      allowUnsandboxedCommands: false,
      excludedCommands: ['npm test', 'go test "a b"', 'make *', 'docker *'],
      filesystem: { allowWrite: [`${top}/tree`, `${top}/home/cache`], denyRead: [`${top}/home/.ssh`] },
      network: { allowedDomains: ['registry.example:443'] },
    });
    expect(decide('npx tsc')).toMatchObject({ permissionDecision: 'allow' });
  });

  test.each<Given & { readonly why: string; readonly notice?: RegExp }>([
    { why: 'an agent file without the field', policy: { unasked: false } },
    { why: 'the mode dontAsk', files: user({ permissions: { defaultMode: 'dontAsk' } }) },
    { why: 'the mode plan', processEnv: { RAFT_MANAGER_CLAUDE_PERMISSION_MODE: 'plan' } },
    {
      why: 'the mode bypassPermissions',
      processEnv: { RAFT_MANAGER_CLAUDE_PERMISSION_MODE: 'bypassPermissions' },
      notice: /bypassPermissions/,
    },
    {
      why: 'a user who wants prompts',
      files: user({ sandbox: { autoAllowBashIfSandboxed: false } }),
      notice: /autoAllow/,
    },
    { why: 'an administrator who disables it', files: managed({ sandbox: { enabled: false } }), notice: /disables/ },
    { why: 'managed rules only', files: managed({ allowManagedPermissionRulesOnly: true }), notice: /allowManaged/ },
  ])(
    'allows no further command, but hides the credentials: $why',
    async ({ notice = /^(using permission mode.*)?$/, ...given }) => {
      const { decide, notices, permissions, sandbox, top } = await settingsOf(given);
      expect([sandbox, decide('npx tsc')]).toEqual([undefined, {}]);
      expect(permissions.deny).toContain(`Read(/${top}/home/.ssh)`);
      expect(notices).toMatch(notice);
    },
  );

  const VERIFY = 'cd web && npm test';

  test('lets a command with shell syntax leave through the hook', async () => {
    const { decide, sandbox } = await settingsOf({ task: { worktree: { verify: VERIFY } } });
    expect(sandbox.allowUnsandboxedCommands).toBe(true);
    expect(decide(VERIFY).updatedInput).toEqual({ command: VERIFY, dangerouslyDisableSandbox: true });
    expect(decide(VERIFY, 'PermissionRequest').decision).toEqual({ behavior: 'allow' });
    expect(decide(`${VERIFY} -- x`, 'PermissionRequest')).toEqual({});
  });

  const project = (settings: object): Files => ({ 'tree/.claude/settings.json': settings });

  test.each([
    user({ sandbox: { allowUnsandboxedCommands: false } }),
    user({ permissions: { ask: ['Bash(npm:*)'] } }),
    project({ disableAllHooks: true }),
    project({ sandbox: { filesystem: { allowWrite: ['/'] } } }),
    project({ sandbox: { futureSetting: true } }),
    project({ permissions: { allow: ['WebFetch(domain:example.com)'] } }),
    project({ permissions: { additionalDirectories: ['..'] } }),
  ])('keeps that command inside with %j', async (files) => {
    const { hooks, sandbox } = await settingsOf({ files, task: { worktree: { verify: VERIFY } } });
    expect([sandbox.allowUnsandboxedCommands, hooks.PermissionRequest]).toEqual([false, undefined]);
  });

  test("takes allow rules from settings.local.json only if it is the user's", async () => {
    const local = { permissions: { allow: ['Bash(curl *)'] } };
    const own = await settingsOf({ tracked: {}, files: { 'main/.claude/settings.local.json': local } });
    const cloned = await settingsOf({ tracked: { '.claude/settings.local.json': local } });
    const written = await settingsOf({ tracked: {}, files: { 'tree/.claude/settings.local.json': local } });
    const isExcluded = [own, cloned, written].map(({ sandbox }) => sandbox.excludedCommands.includes('curl *'));
    expect(isExcluded).toEqual([true, false, false]);
  });

  test("adds only restrictions to the user's own sandbox", async () => {
    const { decide, sandbox } = await settingsOf({
      files: user({ sandbox: { enabled: true, excludedCommands: ['docker *'] } }),
    });
    expect(sandbox).toMatchObject({ filesystem: { allowWrite: [] }, network: { allowedDomains: [] } });
    expect([sandbox.excludedCommands, decide('docker ps')]).toEqual([undefined, {}]);
  });

  test.each([
    { platform: 'darwin', sandbox: {}, opened: ['allowLocalBinding', 'enableWeakerNetworkIsolation'] },
    {
      platform: 'darwin',
      sandbox: { network: { allowLocalBinding: false } },
      opened: ['enableWeakerNetworkIsolation'],
    },
    { platform: 'darwin', sandbox: { enableWeakerNetworkIsolation: false }, opened: ['allowLocalBinding'] },
    { platform: 'darwin', sandbox: { enabled: true }, opened: [] },
    { platform: 'linux', sandbox: {}, opened: [] },
  ] as const)('on $platform with $sandbox sets $opened', async ({ opened, platform, sandbox }) => {
    const { environment, execution } = setUp({ files: user({ sandbox }) });
    const own = await readSandboxSettings(execution, environment);
    const settings = sandboxOf(execution.sandbox ?? expect.unreachable(), execution, own, platform);
    expect(JSON.stringify(settings).match(/allowLocalBinding|enableWeakerNetworkIsolation/g) ?? []).toEqual(opened);
  });

  test('makes the worktree read-only for an agent that may not edit', async () => {
    const { sandbox, top } = await settingsOf({ tools: 'Read, Bash(git status)' });
    expect(sandbox.filesystem.denyWrite).toEqual([`${top}/tree`]);
  });

  test('hides the other entries of an unreadable directory that contains the worktree', async () => {
    const world = setUp({ files: { 'swarm/token': '' } });
    const sandbox = {
      ...world.execution.sandbox,
      writable: [`${world.top}/tree`],
      unreadable: [world.top],
    } as SandboxPolicy;
    const { args } = await commandOf(claudeCode, {}, { ...world, execution: { ...world.execution, sandbox } });
    expect(args.at(-1)).toContain(`"denyRead":["${world.top}/home","${world.top}/swarm"]`);
  });

  test('under strict allows every command and starts no second sandbox', async () => {
    const { decide, sandbox } = await settingsOf({ policy: { mode: 'strict' } });
    expect([sandbox, decide('npx tsc').permissionDecision]).toEqual([{ enabled: false }, 'allow']);
  });

  test("under strict denies the copy of the login to file tools and in the user's own sandbox", async () => {
    const files = { 'home/.claude/settings.json': { sandbox: { enabled: true } } };
    const processEnv = { RAFT_MANAGER_TRUST_DIR: '/trust' };
    const { permissions, sandbox } = await settingsOf({ files, processEnv, policy: { mode: 'strict' } });
    expect(permissions.deny).toEqual(['Read(//trust/logins)', 'Edit(//trust/logins)']);
    expect(sandbox).toEqual({ filesystem: { denyRead: ['/trust/logins'] } });
  });

  describe('placeholder directories', () => {
    test("leave the repository's files, links and what a granted command may create alone", async () => {
      const granted = ['echo {} > .mcp.json', 'git submodule add ../lib'];
      const { prepare, top } = await commandOf(claudeCode, { files: { 'tree/.bashrc': '' }, task: { granted } });
      const [tree, linked] = [join(top, 'tree'), join(top, 'home/cache')];
      const cleanUp = prepare?.();
      expect(readdirSync(tree)).toContain('.zshrc');
      expect(readdirSync(tree).filter((name) => /mcp|gitmodules/.test(name))).toEqual([]);
      writeFiles(tree, { '.vscode/settings.json': '{}' });
      cleanUp?.();
      expect(readdirSync(tree)).toEqual(['.bashrc', '.vscode']);

      const world = setUp({});
      mkdirSync(join(linked, 'hooks'));
      symlinkSync(linked, join(world.top, 'tree/.claude'));
      (await commandOf(claudeCode, {}, world)).prepare?.();
      expect(readdirSync(linked)).toEqual(['hooks']);
    });
  });

  test('removes the placeholders of a killed client from a shared directory', async () => {
    const { execution: inWorktree, ...rest } = setUp({});
    const { worktree: _worktree, ...execution } = inWorktree;
    const world = { ...rest, execution };
    const modes = { '.bashrc': 0o444, '.gitmodules': 0o644, '.own': 0o444, '.zshrc': 0o444 };
    for (const [name, mode] of Object.entries(modes)) writeFileSync(join(world.top, 'tree', name), '', { mode });
    // `.zshrc` belongs to a sandbox that is starting.
    for (const name of Object.keys(modes))
      utimesSync(join(world.top, 'tree', name), 0, name === '.zshrc' ? 2 ** 31 - 1 : 0);
    await commandOf(claudeCode, {}, world);
    expect(readdirSync(join(world.top, 'tree'))).toEqual(['.gitmodules', '.own', '.zshrc']);
  });

  test.each([
    { host: '127.0.0.1:4873', proxied: '127.0.0.1' },
    { host: '[::1]:4873', proxied: '::1' },
    { host: '10.1.2.3', proxied: '10.0.0.0/8' },
  ])('sends the local registry $host through the proxy', ({ host, proxied }) => {
    expect(commandScript({ hosts: [host] })).toMatch(/NO_PROXY='?localhost,/);
    expect(commandScript({ hosts: [host] })).not.toContain(proxied);
    expect(commandScript({ hosts: ['registry.example'] })).toBeUndefined();
  });
});

describe('Codex', () => {
  async function profileOf(given: Given) {
    const { args, notices = [], top } = await commandOf(codex, given);
    const config = parse(args.flatMap((arg) => /^--config=(.*)/.exec(arg)?.[1] ?? []).join('\n'));
    const [profile] = Object.values(config.permissions ?? {});
    return { profile, top, flags: args.filter((arg) => arg.startsWith('--sandbox')), notices: notices.join('\n') };
  }

  const NO_LIMITS = { offline: undefined, forbidsLocalBinding: false, writable: [], hasAllowRules: false };
  const user = (config: object): Files => ({ 'home/.codex/config.toml': config });

  test("gets the policy as a profile, with the user's writable roots and without the project's", async () => {
    const files = (at: string) => ({
      ...user({ sandbox_workspace_write: { writable_roots: [`${at}/own`] } }),
      'own/file': '',
      'tree/.codex/config.toml': { sandbox_workspace_write: { writable_roots: [at] } },
    });
    const { flags, profile, top } = await profileOf({ files, policy: { temporary: '/nonexistent' } });
    const writable = Object.fromEntries(['own', 'tree', 'home/cache'].map((name) => [`${top}/${name}`, 'write']));
    expect(flags).toEqual([]);
    expect(profile).toEqual({
      filesystem: { ':root': 'read', ...writable, [`${top}/home/.ssh`]: 'deny' },
      network: { enabled: true, allow_local_binding: true, domains: { 'registry.example': 'allow' } },
    });
  });

  test('denies the entries beside a readable path, because it would deny that path with its parent', async () => {
    const files = { 'trust/key': '', 'trust/worktrees/slots/1': '', 'trust/worktrees/wrappers/git': '' };
    const { execution, top } = setUp({ files });
    const [unreadable, readable] = [[`${top}/trust`], [`${top}/trust/worktrees/wrappers`]];
    const policy = { ...(execution.sandbox ?? expect.unreachable()), unreadable, readable };
    const { overrides } = permissionProfile(policy, NO_LIMITS, top);
    const denied = [...overrides.join().matchAll(/"([^"]*)"="deny"/g)].map(([, path]) => path);
    expect(denied.sort()).toEqual([`${top}/trust/key`, `${top}/trust/worktrees/slots`]);
  });

  test("keeps the task's PATH, and the here-documents of zsh in the temporary directory", async () => {
    const { args } = await commandOf(codex, { policy: { temporary: '/own' } });
    const expected = ['allow_login_shell=false', 'shell_environment_policy.set.TMPPREFIX="/own/zsh"'];
    expect(args).toEqual(expect.arrayContaining(expected.map((one) => `--config=${one}`)));
  });

  test.each<Given & { readonly why: string; readonly flags: readonly string[] }>([
    { why: 'an agent file without the field', policy: { unasked: false }, flags: ['--sandbox=workspace-write'] },
    { why: 'an agent without Bash', tools: 'Read, Edit', flags: ['--sandbox=workspace-write'] },
    { why: 'a read-only sandbox', files: user({ sandbox_mode: 'read-only' }), flags: ['--sandbox=read-only'] },
    { why: 'a profile of the user', files: user({ default_permissions: 'mine' }), flags: [] },
    { why: 'an untrusted project', files: user({ approval_policy: 'untrusted' }), flags: [] },
  ])('gets no profile with $why', async ({ flags, ...given }) => {
    expect(await profileOf(given)).toMatchObject({ flags, profile: undefined });
  });

  test.each([
    { platform: 'linux', host: '127.0.0.1:4873', mayBind: false },
    { platform: 'darwin', host: '127.0.0.1:4873', mayBind: true },
    { platform: 'darwin', host: '10.1.2.3', mayBind: false },
  ] as const)('on $platform keeps $host reachable', ({ host, mayBind, platform }) => {
    const { execution, top } = setUp({ policy: { hosts: [host] } });
    const { notices, overrides } = permissionProfile(
      execution.sandbox ?? expect.unreachable(),
      NO_LIMITS,
      top,
      platform,
    );
    expect(overrides.join()).toContain(`allow_local_binding=${mayBind}`);
    expect(notices).toHaveLength(mayBind ? 0 : 1);
  });

  test('gets no local binding if the user forbids it', async () => {
    const { profile } = await profileOf({
      files: user({ features: { network_proxy: { allow_local_binding: false } } }),
    });
    expect(profile.network.allow_local_binding).toBe(false);
  });

  test.each<NonNullable<Given['files']>>([
    user({ sandbox_workspace_write: { network_access: false } }),
    user({ features: { network_proxy: false } }),
    (top) => ({
      ...user({ projects: { [`${top}/tree`]: { trust_level: 'trusted' } } }),
      'tree/.codex/config.toml': { features: { network_proxy: { domains: { '*': 'allow' } } } },
    }),
  ])('gets no network if the configuration forbids or could widen it: %#', async (files) => {
    const { notices, profile } = await profileOf({ files });
    expect(profile.network).toEqual({ enabled: false });
    expect(notices).toMatch(/no network/);
  });
});

test.each([
  { text: "touch: cannot touch '/a': Read-only file system", isError: true, expected: true },
  { text: 'Error: connect ECONNREFUSED 127.0.0.1:5432', isError: true, expected: true },
  { text: '<sandbox_violations>\ndeny network-outbound\n</sandbox_violations>', isError: false, expected: true },
  { text: 'src/errors.ts: EROFS', isError: false, expected: false },
  { text: '1 test failed', isError: true, expected: false },
])('a failure is attributed to the sandbox: $expected for $text', ({ expected, ...result }) => {
  expect(isSandboxFailure(result)).toBe(expected);
});
