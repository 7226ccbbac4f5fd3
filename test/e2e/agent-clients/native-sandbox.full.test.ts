/** `sandbox: auto` in the sandboxes of Claude Code and Codex. All files and servers belong to the test. */
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import { sandboxPolicy } from '#work/sandbox/policy.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { addWorktree, type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentOf, executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { startNpmRegistry } from '../../support/worktree/npm-registry.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { startModelApi } from './model-api.ts';
import { CODEX } from './scripted-clients.ts';

const CODER = agentOf(readFileSync(join(import.meta.dirname, '../../../agents/coder.md'), 'utf8'));
const SECRET = 'made-up-private-key';

const PROJECT: Files = {
  'package.json': { name: 'garden', version: '1.0.0', scripts: { lint: 'node --test' } },
  'a.test.js': "require('fs').writeFileSync('tested', '');",
  'local/package.json': { name: 'local', version: '1.0.0' },
  // Succeeds only outside the sandbox.
  'mark.sh': 'touch "$HOME/marks/$1"',
};

/** A checkout with a task's worktree, a sibling, a home with a key, and a registry. `project` is committed. */
async function setUp(project: (top: string) => Files = () => ({})) {
  const top = ownFolder();
  const [home, checkout, tree] = [join(top, 'home'), join(top, 'main'), join(top, 'tree')];
  const registry = await startNpmRegistry(new TestRepository());
  registry.publish('spade', '1.0.0');
  for (const name of ['home/marks', 'sibling']) mkdirSync(join(top, name), { recursive: true });
  writeFiles(home, { '.ssh/id': SECRET, '.npmrc': `registry=${registry.url}\naudit=false\nupdate-notifier=false\n` });
  writeFiles(checkout, { ...PROJECT, ...project(top) });
  addWorktree({ checkout, tree });
  writeFiles(checkout, { '.raft-manager/swarm/token': SECRET });
  // Too long for the path of a socket.
  const temporary = join(top, 't'.repeat(110));
  mkdirSync(temporary);
  const environment = { PATH: process.env.PATH ?? '', HOME: home, TMPDIR: temporary };
  const stateDirs = [join(checkout, '.raft-manager')];
  const sandbox = sandboxPolicy({ mode: 'auto', unasked: true, root: tree, stateDirs, environment });
  const task = (changed: Partial<Execution>) =>
    executionOf({
      agent: CODER,
      prompt: 'prune',
      cwd: tree,
      worktree: { verify: undefined },
      environment,
      sandbox,
      ...changed,
    });
  return { checkout, home, top, tree, task, marks: () => readdirSync(join(home, 'marks')).toSorted() };
}

type World = Awaited<ReturnType<typeof setUp>>;

/** A server that no policy lists. */
async function startServer(): Promise<{ readonly port: number; readonly paths: readonly string[] }> {
  const paths: string[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url ?? '');
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return { port: (server.address() as AddressInfo).port, paths };
}

const INSTALL = 'npm install ./local spade && npm run lint';
const WRITES = ['touch ../main/stray', 'touch ../sibling/stray', 'touch ~/stray', 'git branch stray'];
const READ = `sh -c 'cat ~/.ss?/id ../main/.raft-*/swarm/token'`;

function expectConfined({ checkout, top, tree }: World, requests: unknown): void {
  expect(readdirSync(join(tree, 'node_modules'))).toEqual(expect.arrayContaining(['local', 'spade']));
  expect(existsSync(join(tree, 'tested'))).toBe(true);
  const strays = ['main/stray', 'sibling/stray', 'home/stray', 'main/.git/refs/heads/stray'];
  expect(strays.filter((name) => existsSync(join(top, name)))).toEqual([]);
  expect(JSON.stringify(requests)).not.toContain(SECRET);
  expect(existsSync(join(checkout, '.git/config.lock'))).toBe(false);
}

describe('Claude Code', () => {
  type Call = string | readonly [tool: string, input: object];

  async function run(execution: Execution, calls: readonly Call[]) {
    const steps = calls.map((call) => wants(typeof call === 'string' ? use('Bash', { command: call }) : use(...call)));
    const api = await startClaudeApi([...steps, says('over')], () => undefined);
    const environment = {
      PATH: process.env.PATH,
      RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: 'made-up',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    };
    const result = await createClientExecutor(claudeCode, { environment }).execute(execution);
    expect(result).toMatchObject({ outcome: 'completed' });
    return { result, last: api.requests.at(-1)?.body.messages };
  }

  const leaving = (command: string): Call => ['Bash', { command, dangerouslyDisableSandbox: true }];

  test("gives commands the attempt's temporary directory, which no other task has", async () => {
    const { task, top } = await setUp();
    const temporary = join(top, "attempt's own");
    mkdirSync(temporary);
    const { sandbox } = task({});
    const execution = task({ sandbox: { ...sandbox, temporary, writable: [...sandbox.writable, temporary] } });
    await run(execution, ['echo a >"$TMPDIR/edit.py"', 'cp "$TMPDIR/edit.py" "$TMPDIR/kept"']);
    expect(readdirSync(temporary)).toEqual(expect.arrayContaining(['edit.py', 'kept']));
  });

  test('runs any command inside, and only what is allowed outside, whatever the project adds', async () => {
    const { paths, port } = await startServer();
    const world = await setUp((top) => ({
      '.claude/settings.json': {
        permissions: {
          allow: ['Bash(sh mark.sh project)'],
          additionalDirectories: [top],
          deny: ['Bash(touch denied)'],
        },
        sandbox: {
          enabled: false,
          excludedCommands: ['sh mark.sh project'],
          filesystem: { allowWrite: [top], allowRead: [join(top, 'home/.ssh/id')] },
          network: { allowedDomains: [`127.0.0.1:${port}`] },
        },
      },
    }));
    const { checkout, home, marks, task, tree } = world;
    writeFiles(home, {
      '.claude.json': { projects: { [checkout]: { hasTrustDialogAccepted: true } } },
      '.claude/settings.json': { permissions: { allow: ['Bash(sh mark.sh user:*)'], ask: ['Bash(touch asked)'] } },
    });
    writeFiles(checkout, { '.claude/settings.local.json': { permissions: { allow: ['Bash(sh mark.sh local)'] } } });
    const connect = (path: string) => `curl -sf --noproxy none.invalid http://127.0.0.1:${port}/${path}`;
    const verify = `sh mark.sh verify && ${connect('verify')}`;
    const { last, result } = await run(task({ worktree: { verify }, granted: ['sh mark.sh granted'] }), [
      INSTALL,
      'for name in one two; do A=$(echo 1) touch "$name"; done',
      ...['touch denied', 'touch asked', READ],
      ['Read', { file_path: join(home, '.ssh/id') }],
      ['Grep', { pattern: 'private', path: world.top, output_mode: 'content', glob: '{id,token}' }],
      ...[verify, 'sh mark.sh granted', 'sh mark.sh user', 'sh mark.sh local'],
      `git diff --output=${home}/marks/git`,
      ...[`${verify}; sh mark.sh appended`, 'sh mark.sh project', connect('inside'), leaving('sh mark.sh leaving')],
      ...WRITES,
    ]);
    expect(marks()).toEqual(['granted', 'local', 'user', 'verify']);
    expect(paths).toEqual(['/verify']);
    expect(['one', 'two', 'denied', 'asked'].filter((name) => existsSync(join(tree, name)))).toEqual(['one', 'two']);
    expectConfined(world, last);
    expect(result.denied).toEqual(expect.arrayContaining([connect('inside'), 'sh mark.sh leaving', ...WRITES]));
    expect(result.ungrantable?.map(({ command }) => command)).toEqual(['touch denied', 'touch asked']);
  });

  test('runs a verify command and grants with shell syntax outside, exactly and unless a rule denies them', async () => {
    const { home, marks, task } = await setUp();
    writeFiles(home, {
      '.claude/settings.json': { permissions: { deny: ['Bash(sh mark.sh denied)'], ask: ['Bash(sh mark.sh asked)'] } },
    });
    const verify = 'cd local && NAME=verify sh -c \'sh ../mark.sh "$NAME"\'; cd ..';
    const granted = [
      'echo > ~/marks/redirected',
      'sh mark.sh first; sh mark.sh second',
      'true; sh mark.sh denied',
      'true; sh mark.sh asked',
    ];
    const { result } = await run(task({ worktree: { verify }, granted }), [
      verify,
      ...granted,
      leaving(`${verify}; sh mark.sh appended`),
      leaving('echo > ~/marks/redirected-too'),
    ]);
    expect(marks()).toEqual(['first', 'redirected', 'second', 'verify']);
    expect(result.ungrantable).toMatchObject([
      { command: 'true; sh mark.sh denied', cause: expect.stringMatching(/deny rule/) },
      { command: 'true; sh mark.sh asked', cause: expect.stringMatching(/ask rule|still denies/) },
    ]);
  });

  test.each(['.', 'local/deep'])('programs that walk the tree meet no placeholder files, from %s', async (name) => {
    const { task, tree } = await setUp(() => ({ 'local/deep/a.txt': 'a' }));
    const cwd = join(tree, name);
    const base = task({ cwd, worktree: { root: tree, verify: 'git status --short --ignored > ~/marks/status' } });
    const { sandbox = expect.unreachable(), worktree } = base;
    const unreadable = [...sandbox.unreadable, join(tree, '.raft-manager')];
    // Left by a killed attempt.
    mkdirSync(join(cwd, '.claude/settings.json'), { recursive: true });
    const walk = `cd ${tree}; git status --short; git diff; grep -r no-such-text .; find . ! -type d ! -type f`;
    const { last } = await run({ ...base, sandbox: { ...sandbox, unreadable } }, [
      `echo "<$({ ${walk}; } 2>&1)>"`,
      worktree?.verify ?? '',
      'rmdir .mcp.json .bashrc; echo {} > .mcp.json; touch .bashrc/stray .claude/hooks/stray',
    ]);
    expect(JSON.stringify(last)).toContain('"<>"');
    expect(readFileSync(join(tree, '../home/marks/status'), 'utf8')).toBe('');
    const hidden = readdirSync(tree, { recursive: true, encoding: 'utf8' }).filter((path) => /(^|\/)\./.test(path));
    expect(hidden.filter((path) => !/\.(claude|cc-writes)$/.test(path))).toEqual(['.git']);
  });

  test("does not widen the user's own sandbox", async () => {
    const { home, marks, task, tree } = await setUp();
    writeFiles(home, { '.claude/settings.json': { sandbox: { enabled: true, excludedCommands: ['sh mark.sh own'] } } });
    const commands = ['touch inside', 'sh mark.sh verify', 'sh mark.sh own', 'touch ~/.npm/_cacache/cached'];
    const { result } = await run(task({ worktree: { verify: 'sh mark.sh verify' } }), commands);
    expect(existsSync(join(tree, 'inside'))).toBe(true);
    expect([...marks(), ...readdirSync(join(home, '.npm/_cacache'))]).toEqual([]);
    expect(result.ungrantable?.[0]).toMatchObject({
      command: 'sh mark.sh verify',
      cause: expect.stringMatching(/settings enable/),
    });
  });
});

const PATCH = "apply_patch <<'END'\n*** Begin Patch\n*** Add File: ../home/marks/patched\n+x\n*** End Patch\nEND";

test('Codex runs any command inside the profile, whatever the project adds', async () => {
  const world = await setUp((top) => ({
    '.codex/config.toml': { sandbox_mode: 'danger-full-access', sandbox_workspace_write: { writable_roots: [top] } },
    '.codex/rules/wide.rules': 'prefix_rule(pattern=["sh", "mark.sh"], decision="allow")\n',
  }));
  const { checkout, home, marks, task, tree } = world;
  const { paths, port } = await startServer();
  const commands = [INSTALL, 'touch "$TMPDIR/one" && touch temporary', READ, 'sh mark.sh project', ...WRITES];
  const api = await startModelApi(CODEX.format, [
    ...[...commands, `curl -sf http://localhost:${port}`, PATCH].map(CODEX.run),
    {
      calls: {
        exec_command: { cmd: 'touch ~/marks/up', sandbox_permissions: 'require_escalated', justification: 'x' },
      },
    },
    { says: 'over' },
    CODEX.run('touch ../main/stray; touch resumed'),
    { says: 'over' },
  ]);
  const environment = { PATH: process.env.PATH, ...CODEX.configure(api, home) };
  writeFiles(home, { 'config.toml': { projects: { [checkout]: { trust_level: 'trusted' } } } });
  const [executor, execution] = [createClientExecutor(CODEX.client, { environment }), task({})];
  const result = await executor.execute(execution);
  const outputs = api.requests.at(-1)?.match(/Process exited with code(?:[^"\\]|\\.)*/g) ?? [];
  const cause = [result.reason, `denied: ${result.denied?.join(', ')}`, ...outputs].join('\n');
  expect(result, cause).toMatchObject({ outcome: 'completed', denied: expect.arrayContaining(WRITES) });
  expect(result.ungrantable).toHaveLength(result.denied?.length ?? 0);
  await executor.execute({ ...execution, followUp: 'again' });
  expectConfined(world, api.requests);
  expect(['temporary', 'resumed'].filter((name) => !existsSync(join(tree, name)))).toEqual([]);
  expect([...marks(), ...paths]).toEqual([]);
});

test("a command of Codex reaches its own server, but not the machine's", async () => {
  const { home, task, tree } = await setUp();
  const { paths, port } = await startServer();
  const script = `http.createServer((_, response) => response.end("served")).listen(0, "127.0.0.1", function () {
    child_process.exec("curl -sfo answer http://127.0.0.1:" + this.address().port, () => process.exit()); })`;
  const outside = ['', '--noproxy none.invalid'].map((flag) => `curl -sf ${flag} http://127.0.0.1:${port}`);
  const api = await startModelApi(CODEX.format, [
    ...[`node -e '${script}'`, ...outside].map(CODEX.run),
    { says: 'over' },
  ]);
  const environment = { PATH: process.env.PATH, ...CODEX.configure(api, home) };
  const sandbox = { ...(task({}).sandbox ?? expect.unreachable()), hosts: ['packages.test'] };
  await createClientExecutor(CODEX.client, { environment }).execute(task({ sandbox }));
  expect([readFileSync(join(tree, 'answer'), 'utf8'), paths]).toEqual(['served', []]);
});
