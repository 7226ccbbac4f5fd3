// Also runs with bash as sh: see .ci/bash-as-sh.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { trustFolder } from '#base/state/user-folder.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { clientPolicy } from '#work/executors/agent-cli/confinement/client-policy.ts';
import { LoginCopy } from '#work/executors/agent-cli/confinement/login-copy.ts';
import { receiverOf, shellScript } from '#work/executors/agent-cli/confinement/shell-script.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { UNWRAP } from '#work/executors/agent-cli/gemini/shell.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { mayRead, mayWrite, type SandboxPolicy, sandboxPolicy } from '#work/sandbox/policy.ts';
import { writeFiles } from '../../../../support/executors/agent-cli/files.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../../../support/shell/playground.ts';
import { setUpClient } from './setup.ts';

const POLICY: SandboxPolicy = { mode: 'auto', unasked: true, writable: [], readOnly: [], unreadable: [], hosts: [] };
const session = { kind: 'new', id: 'one', turns: 0, spent: NO_USAGE } as const;

describe('the shell script', () => {
  /** The stand-in for the sandbox sets `WHERE`. */
  function run(command: string, unwrap = ''): string {
    const folder = ownFolder();
    const rules = {
      shell: 'bash',
      unwrap,
      exact: ['printenv WHERE *', 'true; printenv WHERE'],
      prefixes: ['printenv WHERE'],
    };
    const launch = { program: '/bin/sh', args: ['-c', receiverOf(rules)], environment: { WHERE: 'inside' } };
    writeFileSync(join(folder, 'bash'), shellScript(rules, launch, folder), { mode: 0o700 });
    // UID is read-only in bash.
    const env = { PATH: `${folder}:${PATH}`, ODD: `a'b\nEND\n$c`, UID: '1000' };
    return execFileSync('sh', ['-c', 'bash -c "$0" </dev/null; true', command], { env, cwd: '/usr', encoding: 'utf8' });
  }

  test.each(['printenv WHERE', 'printenv WHERE *', 'true; printenv WHERE', "printenv WHERE 'OTHER ONE'"])(
    'runs %j outside',
    (command) => expect(run(command)).toBe(''),
  );

  test.each([
    'printenv WHERE; true',
    'printenv WHERE && true',
    'printenv WHERE \ntrue',
    'printenv WHERE | cat',
    'printenv WHERE $(true)',
    'printenv WHERE `true`',
    'printenv WHERE 2>/dev/null',
    'A=b printenv WHERE',
    'true; printenv WHERE # more',
  ])('confines %j', (command) => expect(run(command)).toBe('inside\n'));

  const ofModel = (command: string): string =>
    `shopt -u extglob; _bgpids_file=/dev/null\n(\n  trap 'jobs -p > "$_bgpids_file"' EXIT\n${command}\n)\n__code=$?\nexit $__code`;

  test.each([
    { why: 'a hook runs outside', command: 'printenv WHERE | cat', says: '' },
    { why: 'so does an allowed command', command: ofModel('printenv WHERE'), says: '' },
    { why: 'another is confined', command: ofModel('printenv WHERE | cat'), says: 'inside\n' },
  ])('for Gemini CLI, $why', ({ command, says }) => expect(run(command, UNWRAP)).toBe(says));

  test('passes the directory and the variables, without itself in PATH', () => {
    expect(run('pwd; printenv ODD; printenv PATH')).toBe(`/usr\na'b\nEND\n$c\n${PATH}\n`);
  });
});

describe('Gemini CLI keeps its allow-list', () => {
  test.each([
    ['without unasked', { sandbox: { ...POLICY, unasked: false } }, {}],
    ['without a sandbox', {}, {}],
    ['for an agent without a shell', { sandbox: POLICY, agent: agentWith('tools: Read, Edit') }, {}],
    ['in plan mode', { sandbox: POLICY, agent: agentWith('permissionMode: plan') }, {}],
    ['with its own sandbox', { sandbox: POLICY }, { GEMINI_SANDBOX: 'docker' }],
  ])('%s', async (_case, changed, variables) => {
    const { calls, execute } = setUpClient(gemini, [{}], variables);
    await execute({ worktree: { verify: 'make' }, ...changed });
    expect(calls()).toHaveLength(1);
    expect(JSON.stringify(calls())).not.toMatch(/allowCommandSubstitution|\/shell:/);
  });
});

test('strict parks a task if Gemini CLI would start its own sandbox', async () => {
  const { execute } = setUpClient(gemini, [], { GEMINI_SANDBOX: 'docker' });
  const result = await execute({ sandbox: { ...POLICY, mode: 'strict' } });
  expect(result).toMatchObject({ next: 'park', reason: expect.stringContaining('turn off GEMINI_SANDBOX') });
});

describe('the policy of a confined client', () => {
  const clientOf = (name: string) => [claudeCode, codex, gemini, openCode].find((one) => one.name === name);

  test.each([
    ['claude-code', '.claude/settings.json', { env: { ANTHROPIC_BASE_URL: 'https://models.example/v1' } }],
    ['codex', '.codex/config.toml', { model_providers: { one: { base_url: 'https://models.example/v1' } } }],
    ['opencode', '.config/opencode/opencode.json', { provider: { one: { options: { baseURL: '{env:URL}/v1' } } } }],
  ])("of %s has the hosts in the user's settings, and not those in the project's", async (client, name, settings) => {
    const [home, cwd] = [ownFolder(), ownFolder()];
    writeFiles(cwd, { [name]: settings, 'opencode.json': settings });
    const request = { cwd, session, user: { HOME: home, URL: 'https://models.example' } };
    expect((await clientOf(client)?.access?.(request))?.hosts).not.toContain('models.example:443');
    writeFiles(home, { [name]: settings });
    expect((await clientOf(client)?.access?.(request))?.hosts).toContain('models.example:443');
  });

  test.each([
    ['codex', '.codex/.credentials.json'],
    ['codex', '.codex/secrets/mcp_oauth.age'],
    ['gemini', 'moved/.gemini/oauth_creds.json'],
    ['gemini', 'moved/.gemini/gemini-credentials.json'],
    ['gemini', 'moved/.gemini/mcp-oauth-tokens.json'],
    ['opencode', '.local/share/opencode/mcp-auth.json'],
  ])('lets %s read %s, which commands cannot', async (client, name) => {
    const [home, cwd] = [ownFolder(), ownFolder()];
    writeFiles(home, { [name]: '{}' });
    const user = { HOME: home, GEMINI_CLI_HOME: join(home, 'moved') };
    const base = sandboxPolicy({ environment: user, mode: 'strict', root: cwd });
    const access = await clientOf(client)?.access?.({ cwd, session, user });
    const { policy } = clientPolicy(base, { access, client, user, copy: undefined, tempDir: ownFolder() });
    expect([base, policy].map((one) => mayRead(one, join(home, name)))).toEqual([false, true]);
  });

  test('keeps credentials hidden and settings read-only if everything is in the home directory', async () => {
    const home = ownFolder();
    writeFiles(home, { '.ssh/id': '', '.claude/projects/one': '', 'config.toml': '' });
    const user = { HOME: home, CODEX_HOME: home };
    const access = await codex.access?.({ cwd: home, session, user });
    const base = { ...POLICY, writable: [home], unreadable: [join(home, '.ssh')] };
    const { policy } = clientPolicy(base, { access, user, client: 'codex', copy: undefined, tempDir: ownFolder() });
    const readable = ['.ssh/id', '.claude/projects/one', 'config.toml'].map((one) => mayRead(policy, join(home, one)));
    expect(readable).toEqual([false, false, true]);
    expect(['config.toml', 'sessions/new'].map((one) => mayWrite(policy, join(home, one)))).toEqual([false, true]);
  });
});

describe('the copy of a login', () => {
  const account = (type: string, token: string): string => JSON.stringify({ one: { type, token } });

  const leftIn = (parent: string): readonly string[] =>
    readdirSync(parent, { recursive: true, encoding: 'utf8' }).filter((name) => !/^login-\w+(\/lock-\d+)?$/.test(name));

  async function open() {
    const home = ownFolder();
    const [path, parent] = [join(home, '.local/share/opencode/auth.json'), join(home, 'copies')];
    writeFiles(home, { '.local/share/opencode/auth.json': account('oauth', 'old'), other: account('oauth', 'other') });
    // Above the highest process id that Linux and macOS assign.
    mkdirSync(join(parent, '4194305-left'), { recursive: true });
    const access = await openCode.access?.({ cwd: home, session, user: { HOME: home } });
    return { home, path, parent, copy: await LoginCopy.open({ ...access?.copied, path }, parent) };
  }

  test('is synchronized in both directions while the client runs, and removed afterwards', async () => {
    const { copy, parent, path } = await open();
    for (const [from, to] of [[copy.path, path] as const, [path, copy.path] as const]) {
      writeFileSync(from, account('oauth', from));
      await vi.waitFor(() => expect(readFileSync(to, 'utf8')).toBe(account('oauth', from)), { timeout: 30_000 });
    }
    writeFileSync(copy.path, account('oauth', 'last'));
    await copy.close();
    expect(readFileSync(path, 'utf8')).toBe(account('oauth', 'last'));
    expect(leftIn(parent)).toEqual([]);
  });

  test('of Claude Code is shared until its last user closes it, and opens no other path', async () => {
    const [home, cwd] = [ownFolder(), ownFolder()];
    const user = { HOME: home };
    const [path, parent] = [join(home, '.claude/.credentials.json'), join(trustFolder(user), 'logins')];
    writeFiles(home, { '.claude/.credentials.json': account('oauth', 'old') });
    const access = await claudeCode.access?.({ cwd, session, user });
    const openCopy = () => LoginCopy.open({ ...access?.copied, path }, parent);
    const first = await openCopy();
    writeFileSync(first.path, account('oauth', 'new'));
    const second = await openCopy();
    await first.close();
    expect([second.path, readFileSync(second.path, 'utf8')]).toEqual([first.path, account('oauth', 'new')]);

    const base = sandboxPolicy({ environment: user, mode: 'strict', root: cwd });
    const needs = { access, user, client: 'claude-code', copy: second.access, tempDir: ownFolder() };
    const { policy } = clientPolicy(base, needs);
    const paths = ['.oauth_refresh.lock', 'plugins/new', '../shared.agreed'].map((name) =>
      join(second.path, '..', name),
    );
    expect(paths.map((one) => mayWrite(policy, one))).toEqual([true, false, false]);
    expect(mayRead(base, second.path)).toBe(false);

    await second.close();
    expect([readFileSync(path, 'utf8'), leftIn(parent)]).toEqual([account('oauth', 'new'), []]);
  });

  test.each<[string, (path: string, home: string) => unknown]>([
    ['half a file', (path) => writeFileSync(path, '{"one":')],
    ['an account that loads configuration', (path) => writeFileSync(path, account('wellknown', 'new'))],
    ['a link', (path, home) => symlinkSync(join(home, 'other'), path)],
    ['a pipe', (path) => execFileSync('sh', ['-c', 'mkfifo "$0"', path])],
    ['no file', () => undefined],
  ])('is not saved if it is %s', async (_case, create) => {
    const { copy, home, path } = await open();
    rmSync(copy.path);
    create(copy.path, home);
    await copy.close();
    expect(readFileSync(path, 'utf8')).toBe(account('oauth', 'old'));
  });

  describe('of Claude Code', () => {
    const accounts = (model: string, mcp: string): string => JSON.stringify({ model, mcp });

    async function openShared() {
      const home = ownFolder();
      const [path, parent] = [join(home, '.claude/.credentials.json'), join(home, 'copies')];
      writeFiles(home, { '.claude/.credentials.json': accounts('old', 'old'), other: accounts('other', 'other') });
      const access = await claudeCode.access?.({ cwd: home, session, user: { HOME: home } });
      const openCopy = () => LoginCopy.open({ ...access?.copied, path }, parent);
      return { home, path, parent, openCopy, copy: await openCopy() };
    }

    test.each(['link', 'directory'])('is restored for other clients if it has become a %s', async (kind) => {
      const { copy, home, path } = await openShared();
      const other = join(home, 'other');
      rmSync(copy.path);
      if (kind === 'link') symlinkSync(other, copy.path);
      else mkdirSync(copy.path);
      const texts = () => [copy.path, path, other].map((one) => readFileSync(one, 'utf8'));
      const expected = ['old', 'old', 'other'].map((token) => accounts(token, token));
      await vi.waitFor(() => expect(texts()).toEqual(expected), { timeout: 30_000 });
      await copy.close();
    });

    test('keeps a refresh although the user has changed another account', async () => {
      const { copy, openCopy, path } = await openShared();
      writeFileSync(copy.path, accounts('new', 'new'));
      writeFileSync(path, accounts('old', 'mine'));
      const [next] = await Promise.all([openCopy(), copy.close()]);
      expect([path, next.path].map((one) => readFileSync(one, 'utf8'))).toEqual(Array(2).fill(accounts('new', 'mine')));
      await next.close();
    });

    test('is saved and removed despite read-only directories', async () => {
      const { copy, home, parent, path } = await openShared();
      writeFileSync(copy.path, accounts('new', 'old'));
      for (const file of [path, copy.path]) chmodSync(join(file, '..'), 0o500);
      await copy.close().finally(() => chmodSync(join(home, '.claude'), 0o700));
      expect([readFileSync(path, 'utf8'), leftIn(parent)]).toEqual([accounts('new', 'old'), []]);
    });

    test('is not made if only managed rules apply', async () => {
      const home = ownFolder();
      writeFiles(home, { 'managed-settings.json': { allowManagedPermissionRulesOnly: true } });
      const user = { HOME: home, CLAUDE_CODE_MANAGED_SETTINGS_PATH: home };
      expect(await claudeCode.access?.({ cwd: home, session, user })).not.toHaveProperty('copied');
    });
  });

  test('does not undo a logout', async () => {
    const { copy, path } = await open();
    rmSync(path);
    writeFileSync(copy.path, account('oauth', 'new'));
    await copy.close();
    expect(existsSync(path)).toBe(false);
  });
});
