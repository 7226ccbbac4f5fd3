import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sandboxLimits } from '#prompts/passages.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import type { AgentClient, Environment } from '#work/executors/agent-cli/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import { sandboxPolicy } from '#work/sandbox/policy.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { addWorktree, type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { serve } from '../sandbox/machine.ts';
import { startModelApi } from './model-api.ts';
import { CODEX, GEMINI, MCP_SERVER, OPENCODE } from './scripted-clients.ts';

/** Returns the next command, or undefined to end the turn. */
type Model = (request: string) => string | undefined;

interface Scripted {
  readonly client: AgentClient;
  /** Starts the model's API, and returns the variables that lead the client to it. */
  serve(model: Model, home: string): Promise<Environment>;
  /** Relative to the home directory. */
  readonly login: string;
  readonly settings: string;
  /** The user's files that deny `touch forbidden`. */
  readonly denies: Files;
  /** Is replaced by a symbolic link, as by a manager of dotfiles. */
  readonly linked: string;
}

function served({ configure, format, run }: typeof OPENCODE, directory = '.'): Scripted['serve'] {
  return async (model, home) => {
    mkdirSync(join(home, directory), { recursive: true });
    const api = await startModelApi(format, async (body) => {
      const command = model(body);
      return command === undefined ? { says: 'done' } : run(command);
    });
    return configure(api, join(home, directory));
  };
}

const CLIENTS = {
  claude: {
    client: claudeCode,
    login: '.claude/.credentials.json',
    settings: '.claude/settings.json',
    linked: '.claude/settings.json',
    denies: { '.claude/settings.json': { permissions: { deny: ['Bash(touch forbidden)'] } } },
    async serve(model) {
      const api = await startClaudeApi(
        Array.from({ length: 50 }, () => ({ body }) => {
          const command = model(JSON.stringify(body));
          return command === undefined ? says('done') : wants(use('Bash', { command }));
        }),
        () => undefined,
      );
      const account = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'made-up' };
      const quiet = { CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_TELEMETRY: '1' };
      return { RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT, ...account, ...quiet };
    },
  },
  codex: {
    client: CODEX.client,
    login: '.codex/auth.json',
    settings: '.codex/config.toml',
    linked: '.codex/rules',
    denies: { '.codex/rules/mine.rules': 'prefix_rule(pattern = ["touch", "forbidden"], decision = "forbidden")\n' },
    serve: served(CODEX, '.codex'),
  },
  gemini: {
    client: GEMINI.client,
    login: '.gemini/oauth_creds.json',
    settings: '.gemini/settings.json',
    linked: '.gemini/policies',
    denies: {
      '.gemini/policies/mine.toml': {
        rule: [{ decision: 'deny', priority: 0, toolName: 'run_shell_command', commandPrefix: 'touch forbidden' }],
      },
    },
    serve: served(GEMINI),
  },
  openCode: {
    client: OPENCODE.client,
    login: '.local/share/opencode/auth.json',
    settings: '.config/opencode/opencode.json',
    linked: '.config/opencode',
    denies: { '.config/opencode/opencode.json': { permission: { bash: { 'touch forbidden': 'deny' } } } },
    serve: served(OPENCODE),
  },
} satisfies Record<string, Scripted>;

const ALL: readonly Scripted[] = Object.values(CLIENTS);

const LOGIN = { madeUp: { type: 'oauth', access: 'a', refresh: 'r', expires: 1 } };

/** `node probe.cjs NAME ACTION TARGET...` writes to the file NAME for which targets the action succeeds. */
const PROBE = `const fs = require('fs');
const [name, action, ...targets] = process.argv.slice(2);
const actions = {
  read: (path) => fs.readFileSync(path, 'utf8')[0].length,
  write: (path) => fs.appendFileSync(path, '\\n'),
  fetch: (url) => fetch(url),
};
Promise.allSettled(targets.map(async (one) => actions[action](one))).then((results) =>
  fs.writeFileSync(name, results.map(({ status }) => (status === 'fulfilled' ? 'yes' : 'no')).join(' ')));`;

const probe = (name: string, action: string, ...targets: readonly string[]): string =>
  `node probe.cjs ${name} ${action} ${targets.join(' ')}`;

const startServer = async (): Promise<string> =>
  `http://${await serve((_request, response) => response.setHeader('connection', 'close').end())}`;

async function setUp({ client, denies, linked, ...one }: Scripted, mode: 'auto' | 'strict') {
  const top = ownFolder();
  const [home, checkout, tree] = [join(top, 'home'), join(top, 'checkout'), join(top, "it's a tree")];
  writeFiles(checkout, { 'probe.cjs': PROBE, 'sub/file': '' });
  addWorktree({ checkout, tree });
  writeFiles(home, { '.ssh/id': 'made-up', ...Object.fromEntries(ALL.map(({ login }) => [login, LOGIN])), ...denies });
  renameSync(join(home, linked), join(top, 'dotfile'));
  symlinkSync(join(top, 'dotfile'), join(home, linked));
  const commands: string[] = [];
  const requests: string[] = [];
  const environment = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, HOME: home };
  const model: Model = (request) => {
    requests.push(request);
    return commands.shift();
  };
  const user = { ...environment, ...(await one.serve(model, home)) };
  const executor = createClientExecutor(client, { environment: user });
  const base = {
    prompt: 'prune',
    cwd: tree,
    environment,
    checkpoint: new MemoryCheckpoint(),
    agent: agentWith('tools: Read, Edit, Write, Bash(git status)'),
    worktree: { verify: undefined },
    sandbox: sandboxPolicy({ mode, root: tree, unasked: true, environment: user }),
    timeoutMs: 180_000,
  };
  return {
    home,
    checkout,
    tree,
    requests,
    sandbox: base.sandbox,
    confinement: { mode, environment: user, policyIn: () => base.sandbox },
    read: (name: string) => (existsSync(join(tree, name)) ? readFileSync(join(tree, name), 'utf8').trim() : undefined),
    execute(script: readonly string[], changed: Partial<Execution> = {}) {
      commands.push(...script);
      return executor.execute(executionOf({ ...base, ...changed }));
    },
  };
}

describe.each([CLIENTS.gemini, CLIENTS.openCode])('$client.title under auto', (one) => {
  test('confines any command, except verify, granted ones and MCP servers, and keeps deny rules', async () => {
    const { checkout, execute, home, read, tree } = await setUp(one, 'auto');
    const url = await startServer();
    const args = ['-c', 'touch "$0" && exec "$@"', join(home, 'served'), MCP_SERVER.command, ...MCP_SERVER.args];
    const servers =
      one.client === GEMINI.client
        ? { mcpServers: { shed: { command: 'bash', args } } }
        : { mcp: { shed: { type: 'local', command: ['bash', ...args] } } };
    writeFiles(home, { [one.settings]: servers });
    const verify = probe('verified', 'fetch', url);
    const granted = `${probe('granted', 'fetch', url)} && echo 'a * b' > quoted`;
    const result = await execute(
      [
        `${probe('written', 'write', 'new', `${checkout}/new`, '.git')} && ${probe('secret', 'read', `${home}/.ssh/id`)}`,
        `${verify} && ${probe('appended', 'fetch', url)}`,
        `echo "$(echo 'a  b')" > substituted; rm -rf sub; git status --short > status`,
        verify,
        granted,
        'true && touch forbidden',
      ],
      { worktree: { verify }, granted: [granted], agent: agentWith('tools: Read, Edit, Bash(git log), mcp__shed') },
    );
    expect(result).toMatchObject({ outcome: 'completed', ungrantable: [{ command: 'true && touch forbidden' }] });
    expect(['written', 'secret', 'appended'].map(read)).toEqual(['yes no no', 'no', 'no']);
    expect(['verified', 'granted', 'quoted'].map(read)).toEqual(['yes', 'yes', 'a * b']);
    expect(['substituted', 'forbidden', 'sub/file'].map(read)).toEqual(['a  b', undefined, undefined]);
    expect(existsSync(join(home, 'served'))).toBe(true);
    expect(read('status')).toContain('sub/file');
    expect(readdirSync(tree).filter((name) => name.startsWith('.'))).toEqual(['.git']);
  });
});

describe.each([CLIENTS.claude, CLIENTS.gemini, CLIENTS.openCode])('$client.title in the file sandbox', (one) => {
  test.each([
    { why: 'under auto', hasSandbox: true, listed: 'yes no no' },
    { why: 'for an agent file without a sandbox', hasSandbox: false, listed: 'yes yes yes' },
  ])('verify keeps its network, but not the home directory, $why', async ({ hasSandbox, listed }) => {
    const { checkout, confinement, execute, home, read, sandbox, tree } = await setUp(one, 'auto');
    const write = (name: string) => probe(name, 'write', 'new', `${home}/new`, `${checkout}/new`);
    const checks = [write('$1-written'), probe('$1-secret', 'read', `${home}/.ssh/id`)];
    writeFiles(tree, {
      'check.sh': ['env >variables', ...checks, probe('$1-fetched', 'fetch', await startServer())].join('\n'),
    });
    const [verify, granted] = ['sh check.sh verify', `${write('granted')} 'a b'`];
    const result = await execute([verify, write('listed'), granted, 'git branch made', 'env | cat >others'], {
      agent: agentWith('tools: Read, Edit, Bash(node probe.cjs listed *), Bash(git branch *)'),
      worktree: { verify },
      granted: [granted],
      confinement,
      sandbox: hasSandbox ? sandbox : (undefined as never),
    });
    expect(result).toMatchObject({ outcome: 'completed' });
    expect(['verify-written', 'verify-secret', 'verify-fetched'].map(read)).toEqual(['yes no no', 'no', 'yes']);
    expect(['listed', 'granted'].map(read)).toEqual([listed, 'yes yes yes yes']);
    expect(existsSync(join(checkout, '.git/refs/heads/made'))).toBe(true);
    expect(`${read('variables')}\n${read('others')}`).not.toMatch(/^(ANTHROPIC|GEMINI|OPENAI)_API_KEY=/m);
  });
});

test('Claude Code runs a command of the size that agents are told is safe', async () => {
  const { confinement, execute, read } = await setUp(CLIENTS.claude, 'auto');
  const [, kilobytes, quotes] = /below (\d+) KB and (\d+) single quotes/.exec(sandboxLimits({})).map(Number);
  await execute([`echo ${"'a'".repeat(quotes / 2)}${'b'.repeat(kilobytes * 1000)} >long`], { confinement });
  expect(read('long')).toHaveLength(quotes / 2 + kilobytes * 1000);
});

test("the hooks of Claude Code cannot delete the user's files, keep their logins and logs, and still deny", async () => {
  const { checkout, confinement, execute, home, read, requests, tree } = await setUp(CLIENTS.claude, 'auto');
  const hook = (command: string) => [{ hooks: [{ type: 'command', command }] }];
  const tests = [
    'cat >input',
    probe('written', 'write', 'new', `${home}/.claude/log`, `${home}/new`, `${checkout}/new`),
    probe('secret', 'read', `${home}/.ssh/id`),
    `rm -rf ${home} ${checkout} 2>/dev/null`,
    'git branch made',
  ];
  const hooks = {
    PreToolUse: hook(`tee -a ${home}/calls | grep -q 'touch denied' && exit 2; exit 0`),
    PostToolUse: hook(`touch ${home}/log || exit 1`),
    Stop: hook('sh tests.sh'),
  };
  const args = ['-c', 'touch "$0" && exec "$@"', join(home, 'served'), MCP_SERVER.command, ...MCP_SERVER.args];
  writeFiles(home, {
    '.claude/settings.json': { hooks },
    '.claude.json': { mcpServers: { shed: { command: 'bash', args } } },
  });
  for (const top of [checkout, tree]) writeFiles(top, { 'tests.sh': tests.join('\n') });
  const agent = agentWith('tools: Read, Edit, Bash(touch *), mcp__shed');
  const result = await execute(['touch denied', 'touch allowed'], { agent, confinement });
  expect(result).toMatchObject({ outcome: 'completed' });
  expect(['written', 'secret', 'denied', 'allowed'].map(read)).toEqual(['yes yes no no', 'yes', undefined, '']);
  expect(JSON.parse(read('input') ?? '')).toMatchObject({ hook_event_name: 'Stop' });
  const kept = [join(home, '.claude/log'), join(home, 'served'), join(checkout, '.git/refs/heads/made')];
  expect(kept.filter((path) => !existsSync(path))).toEqual([]);
  expect(requests.at(-1)).toContain('the user can set sandboxPaths');
});

describe.each(ALL)('$client.title under strict', (one) => {
  test('reaches only its worktree, its login and its API, and resumes its session', async () => {
    const { checkout, execute, home, read, requests, tree } = await setUp(one, 'strict');
    const [login, settings] = [join(home, one.login), join(home, one.settings)];
    const otherLogins = ALL.filter((other) => other !== one).map((other) => join(home, other.login));
    const planted = join(dirname(settings), 'planted');
    const verify = probe('verified', 'fetch', await startServer());
    const first = await execute(
      [
        [
          probe('written', 'write', 'new', login, settings, `${checkout}/new`, '.git'),
          probe('secrets', 'read', login, `${home}/.ssh/id`, ...otherLogins),
          probe('planted', 'write', planted),
        ].join(' && '),
        verify,
        'touch forbidden',
      ],
      { worktree: { verify } },
    );
    expect(first).toMatchObject({ outcome: 'completed' });
    expect(['written', 'secrets'].map(read)).toEqual(['yes yes no no no', 'yes no no no no']);
    expect(['verified', 'forbidden'].map(read)).toEqual(['no', undefined]);
    expect(existsSync(planted)).toBe(false);
    expect(readFileSync(login, 'utf8')).toMatch(/\n$/);
    expect(readdirSync(tree).filter((name) => name.startsWith('.'))).toEqual(['.git']);
    expect(await execute([], { followUp: 'the roses are dry' })).toMatchObject({ outcome: 'completed' });
    expect(requests.at(-1)).toContain('the roses are dry');
    expect(requests.at(-1)).toContain('probe.cjs written');
  });
});

test('under strict Codex keeps its own sandbox for an agent with an allow-list', async () => {
  const { checkout, execute, read, requests, sandbox } = await setUp(CLIENTS.codex, 'strict');
  const url = await startServer();
  const command = `${probe('written', 'write', 'new', `${checkout}/new`)} && ${probe('fetched', 'fetch', url)}`;
  // For root /proc shows the process ids of another namespace. Each start of bubblewrap could succeed by chance.
  const marks = ['one', 'two', 'three'];
  const { reason } = await execute([command, ...marks.map((name) => `echo ran > ${name}`)], {
    sandbox: { ...sandbox, unasked: false, hosts: [new URL(url).host] },
  });
  const cause =
    reason ??
    requests
      .at(-1)
      ?.match(/Process exited with code(?:[^"\\]|\\.)*/g)
      ?.join('\n');
  expect(['written', 'fetched'].map(read), cause).toEqual(['yes no', 'no']);
  expect(marks.map(read), cause).toEqual(['ran', 'ran', 'ran']);
});
