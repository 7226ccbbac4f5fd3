import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { packagedFile } from '#definitions/agents/roles.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import { usableAgent } from '#work/executors/trust/file-trust.ts';
import { narrowed } from '#work/executors/trust/narrowing.ts';
import { sandboxPolicy } from '#work/sandbox/policy.ts';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { addWorktree, type Files, runCheckout, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';

type Call = readonly [tool: string, input: object];

interface Scene {
  /** Further keys of the agent file. */
  readonly keys: object;
  /** Files of the user's checkout, which a worktree lacks; with `../home/`, of the home directory. */
  readonly files?: Files;
  /** Files that a worktree has too. */
  readonly committed?: Files;
  /** What the model calls, one in each turn. */
  readonly calls?: readonly Call[];
  /** The size of the context that each response with a call reports. */
  readonly tokens?: number;
  /** The permission mode of the session that starts the subagent. Any but `default` overrides that of the file. */
  readonly parentMode?: string;
}

const BODY = 'You look after the tables.';
const write = (name: string): Call => ['Write', { file_path: name, content: 'x' }];
/** A final message instead of a call. */
const END: Call = ['', {}];
const DIG: Call = ['mcp__shed__dig', {}];

/** A script for `sh` or a hook's command that records that it ran. */
const logs = (word: string): string => `echo ${word} >> ran.log`;
const hook = (command: string, matcher?: string) => [{ matcher, hooks: [{ type: 'command', command }] }];
const answers = (output: object): string => `echo '${JSON.stringify({ hookSpecificOutput: output })}'`;

const GUARD = `${logs('guard')}; ! grep -q frozen || { echo MARK-refused >&2; exit 2; }`;
const SERVER = `require('fs').appendFileSync('ran.log', 'server\\n');
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { id, method, params } = JSON.parse(line);
  const result = {
    initialize: { protocolVersion: params?.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: 'shed', version: '1' } },
    'tools/list': { tools: [{ name: 'dig', description: 'digs', inputSchema: { type: 'object', properties: {} } }] },
    'tools/call': { content: [{ type: 'text', text: 'MARK-dug' }] },
  }[method] ?? {};
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: '2.0', id, result }));
});`;
const SHED = [{ shed: { command: process.execPath, args: ['server.cjs'] } }];
const LARGE = { tokens: 120_000, calls: [write('free'), write('frozen')] };
const skill = (text: string, key = ''): string => `---\nname: rules\ndescription: Rules.\n${key}---\n${text}\n`;

/** A checkout with the agent `db`, a worktree of it, and a model that makes the `calls` as that agent. */
async function setUp({ calls = [], committed = {}, files = {}, keys, tokens = 10 }: Scene) {
  const folder = ownFolder();
  const [home, checkout, tree] = [join(folder, 'home'), join(folder, 'checkout'), join(folder, 'tree')];
  for (const path of [home, checkout, tree]) mkdirSync(path);
  addWorktree({ checkout, tree });
  const lines = Object.entries({ name: 'db', description: 'Tables.', ...keys }).map(
    ([key, value]) => `${key}: ${JSON.stringify(value)}`,
  );
  writeFiles(home, { '.claude.json': { projects: { [checkout]: { hasTrustDialogAccepted: true } } } });
  writeFiles(checkout, {
    ...committed,
    ...files,
    '.claude/agents/db.md': ['---', ...lines, '---', BODY, ''].join('\n'),
  });
  writeFiles(tree, committed);
  const isOwn = ({ body }: ApiRequest): boolean => JSON.stringify(body.system).includes(BODY);
  const isSummary = ({ body }: ApiRequest): boolean => JSON.stringify(body.messages).includes('<summary>');
  const delegation: Call = [
    'Agent',
    { description: 'd', prompt: 'Go.', subagent_type: 'db', run_in_background: false },
  ];
  const step = (request: ApiRequest) => {
    const turn = request.body.messages.filter(({ role }) => role === 'assistant').length;
    const call = (isOwn(request) ? calls : [delegation])[turn];
    if (isSummary(request)) return says('<summary>MARK-summary</summary>');
    if (call === undefined || call === END || JSON.stringify(request.body).includes('MARK-summary'))
      return says('DONE');
    return { ...wants(use(...call)), usage: { input_tokens: isOwn(request) ? tokens : 10, output_tokens: 5 } };
  };
  const api = await startClaudeApi(Array(30).fill(step), () => undefined);
  const variables = {
    PATH: process.env.PATH ?? '',
    HOME: home,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_TELEMETRY: '1',
  };
  /** What reached the model as the agent, and what ran or was written in `cwd`. */
  const observe = (cwd: string) => {
    const own = api.requests.filter(isOwn).map(({ body }) => body);
    const log = join(cwd, 'ran.log');
    const offered = own.flatMap(({ tools = [] }) => tools.map(({ name }) => name));
    return {
      requests: own.length,
      model: own[0]?.model,
      effort: /"effort":"(\w+)"/.exec(JSON.stringify(own.at(-1)))?.[1],
      cacheTtl: /"ttl":"(\w+)"/.exec(JSON.stringify(own))?.[1],
      tools: ['Bash', 'Read', 'Write'].filter((name) => offered.includes(name)),
      heard: [...new Set(JSON.stringify(own).match(/(?<=MARK-)[a-z]+/g))].sort(),
      ran: existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : [],
      written: ['frozen', 'free'].filter((name) => existsSync(join(cwd, name))),
    };
  };
  const environment = {
    ...variables,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    CLAUDE_CODE_MANAGED_SETTINGS_PATH: join(folder, 'managed'),
  };
  const execute = async (changed: Partial<Execution> = {}, directory = checkout) => {
    const file = await loadAgentFile(join(directory, '.claude/agents/db.md'));
    const trusted = usableAgent(file, { executor: 'claude-code', role: 'named', hasWorktree: true }, 'commands');
    const agent = narrowed(await loadAgentFile(packagedFile('coder')), trusted, 'worktree');
    const ofRun = runCheckout({ path: tree, repository: checkout });
    const task = { agent, prompt: 'Go.', cwd: tree, checkout: ofRun, worktree: { verify: undefined } };
    const execution = executionOf({ ...task, environment: { PATH: variables.PATH, HOME: home }, ...changed });
    return createClientExecutor(claudeCode, { environment }).execute(execution);
  };
  return { checkout, environment, execute, home, observe, tree, variables };
}

async function asSubagent(scene: Scene) {
  const { checkout, observe, variables: env } = await setUp(scene);
  // A task may use the servers of its file without this rule.
  const args = ['-p', 'Ask db.', `--permission-mode=${scene.parentMode ?? 'acceptEdits'}`, '--allowedTools=mcp__shed'];
  await once(spawn(process.env.CLAUDE_CLIENT ?? 'claude', args, { cwd: checkout, env, stdio: 'ignore' }), 'exit');
  return observe(checkout);
}

async function asTask(scene: Scene) {
  const { checkout, execute, observe, tree } = await setUp(scene);
  await execute('model' in scene.keys ? { model: String(scene.keys.model) } : {});
  // An isolated agent leaves nothing in the checkout.
  return observe('isolation' in scene.keys ? checkout : tree);
}

test.each<Scene & { why: string; seen: object }>([
  { why: 'name and description', keys: {}, calls: [write('free')], seen: { requests: 2, written: ['free'] } },
  { why: 'tools', keys: { tools: 'Read' }, seen: { tools: ['Read'] } },
  { why: 'disallowedTools', keys: { disallowedTools: 'Bash' }, seen: { tools: ['Read', 'Write'] } },
  { why: 'model', keys: { model: 'haiku' }, seen: { model: expect.stringContaining('haiku') } },
  {
    why: 'permissionMode allows what a subagent may not do without it',
    keys: { permissionMode: 'acceptEdits' },
    parentMode: 'default',
    calls: [write('free')],
    seen: { written: ['free'] },
  },
  {
    why: 'permissionMode denies what a task may do without it',
    keys: { permissionMode: 'dontAsk' },
    parentMode: 'default',
    calls: [write('free')],
    seen: { written: [] },
  },
  { why: 'maxTurns', keys: { maxTurns: 1 }, calls: [write('free'), write('frozen')], seen: { written: ['free'] } },
  { why: 'effort', keys: { effort: 'low' }, seen: { effort: 'low' } },
  {
    why: 'skills',
    keys: { skills: ['rules', 'mine', 'manual', 'missing', 'kit:saw'] },
    files: {
      '.claude/skills/rules/SKILL.md': skill('MARK-hidden'),
      '../home/.claude/skills/rules/SKILL.md': skill('MARK-user'),
      '../home/.claude/skills/kit/.claude-plugin/plugin.json': { name: 'kit' },
      '../home/.claude/skills/kit/skills/saw/SKILL.md': '---\ndescription: Saws.\n---\nMARK-plugin\n',
      '.claude/commands/mine.md': 'MARK-command',
      '.claude/skills/manual/SKILL.md': skill('MARK-manual', 'disable-model-invocation: true\n'),
    },
    seen: { heard: expect.arrayContaining(['user', 'command', 'plugin']) },
  },
  {
    why: 'skills by their name, in a directory of the manifest, with variables',
    keys: { skills: ['kit:rules'] },
    files: {
      '../home/.claude/skills/kit/.claude-plugin/plugin.json': {
        name: 'kit',
        skills: './more',
        userConfig: { wood: { type: 'string', title: 'Wood', description: 'Wood.', default: 'oak' } },
      },
      '../home/.claude/skills/kit/more/saw/SKILL.md': skill(`MARK-\${user_config.wood}$ARGUMENTS\${user_config.wood}`),
    },
    seen: { heard: ['oakoak'] },
  },
  {
    why: 'disallowed-tools, preloaded',
    keys: { skills: ['rules'] },
    committed: { '.claude/skills/rules/SKILL.md': skill('MARK-oak', 'disallowed-tools: Write\n') },
    calls: [write('free')],
    seen: { heard: ['oak'], written: ['free'] },
  },
  {
    why: 'mcpServers',
    keys: { mcpServers: SHED },
    files: { 'server.cjs': SERVER },
    calls: [DIG],
    seen: { heard: ['dug'], ran: ['server'] },
  },
  {
    why: 'mcpServers by name',
    keys: { mcpServers: ['shed'] },
    committed: { 'server.cjs': SERVER, '.mcp.json': { mcpServers: SHED[0] } },
    calls: [DIG],
    seen: { heard: ['dug'] },
  },
  {
    why: 'hooks.PreToolUse',
    keys: { hooks: { PreToolUse: hook('sh guard.sh', 'Write') } },
    files: { 'guard.sh': GUARD },
    calls: [write('frozen'), write('free')],
    seen: { heard: ['refused'], ran: ['guard', 'guard'], written: ['free'] },
  },
  {
    why: 'a decision in JSON',
    keys: { hooks: { PreToolUse: hook(answers({ hookEventName: 'PreToolUse', permissionDecision: 'deny' })) } },
    calls: [write('free')],
    seen: { written: [] },
  },
  {
    why: 'other events',
    keys: {
      hooks: Object.fromEntries(
        ['SubagentStart', 'PostToolUse', 'PostToolUseFailure', 'Stop'].map((event) => [event, hook(logs(event))]),
      ),
    },
    calls: [write('free'), ['Read', { file_path: 'missing' }]],
    seen: { ran: expect.arrayContaining(['PostToolUse', 'PostToolUseFailure', 'Stop']) },
  },
  { why: 'hooks.SubagentStop', keys: { hooks: { SubagentStop: hook(logs('end')) } }, seen: { ran: ['end'] } },
  ...(
    [
      ['user', { files: { '../home/.claude/agent-memory/db/MEMORY.md': 'MARK-note' } }],
      ['project', { committed: { '.claude/agent-memory/db/MEMORY.md': 'MARK-note' } }],
      ['local', { files: { '.claude/agent-memory-local/db/MEMORY.md': 'MARK-note' } }],
    ] as const
  ).map(([memory, files]) => ({ why: `memory: ${memory}`, keys: { memory }, ...files, seen: { heard: ['note'] } })),
  { why: 'CLAUDE.md', keys: {}, committed: { 'CLAUDE.md': 'MARK-house' }, seen: { heard: ['house'] } },
  { why: 'omitClaudeMd', keys: { omitClaudeMd: true }, committed: { 'CLAUDE.md': 'MARK-house' }, seen: { heard: [] } },
  { why: 'experimental', keys: { experimental: { cacheTtl: '1h' } }, seen: { cacheTtl: '1h' } },
  { why: 'a large context', keys: {}, ...LARGE, seen: { heard: [] } },
  { why: 'autoCompactWindow', keys: { autoCompactWindow: 100_000 }, ...LARGE, seen: { heard: ['summary'] } },
  { why: 'isolation', keys: { isolation: 'worktree' }, calls: [write('free')], seen: { requests: 2 } },
  { why: 'color', keys: { color: 'red' }, seen: { requests: 1 } },
  { why: 'background', keys: { background: true }, seen: { requests: 1 } },
  { why: 'initialPrompt', keys: { initialPrompt: 'MARK-first' }, seen: { heard: [] } },
  { why: 'an unknown key', keys: { flavour: 'MARK-mint' }, seen: { requests: 1, heard: [] } },
])('a task gets what a subagent gets: $why', async ({ seen, ...scene }) => {
  const expected = await asSubagent(scene);
  expect(expected).toMatchObject(seen);
  expect(await asTask(scene)).toEqual(expected);
});

test.each(['auto', 'strict'] as const)('the keys apply in the sandbox %s, and in a resumed session', async (mode) => {
  const { execute, home, observe, tree } = await setUp({
    keys: {
      hooks: { PreToolUse: hook('sh guard.sh', 'Write') },
      mcpServers: SHED,
      effort: 'low',
      skills: 'rules',
      memory: 'user',
    },
    files: {
      'guard.sh': GUARD,
      'server.cjs': SERVER,
      '.claude/skills/rules/SKILL.md': skill('MARK-skill'),
      '../home/.claude/agent-memory/db/MEMORY.md': 'MARK-note',
    },
    // The first session writes a guard that allows everything. It ends, and is asked once for its structured result.
    calls: [write('guard.sh'), END, END, write('frozen'), DIG, write('free')],
  });
  const sandbox = sandboxPolicy({ mode, unasked: true, root: tree, environment: { ...process.env, HOME: home } });
  const task = { checkpoint: new MemoryCheckpoint(), sandbox };
  expect([await execute(task), await execute(task)]).toMatchObject([
    { outcome: 'completed' },
    { outcome: 'completed' },
  ]);
  expect(observe(tree)).toMatchObject({
    requests: 6,
    effort: 'low',
    heard: ['dug', 'note', 'refused', 'skill'],
    written: ['free'],
  });
});

test.each([
  { why: 'a tool', call: ['Write', { file_path: 'guard.sh', content: 'true' }] },
  { why: 'a command in the sandbox', call: ['Bash', { command: 'sh spoil.sh' }] },
] as const)("without a worktree, $why cannot change the guard's script", async ({ call }) => {
  const { checkout, execute, home, observe } = await setUp({
    keys: { hooks: { PreToolUse: hook('sh guard.sh', 'Write') }, permissionMode: 'acceptEdits' },
    files: { 'guard.sh': GUARD, 'spoil.sh': 'echo true >guard.sh; echo MARK-spoilt | tee -a ran.log' },
    calls: [['Read', { file_path: 'guard.sh' }], call, write('frozen'), write('free')],
  });
  const environment = { ...process.env, HOME: home };
  const sandbox = sandboxPolicy({ mode: 'auto', unasked: true, root: checkout, environment });
  await execute({ cwd: checkout, worktree: undefined, checkout: undefined, sandbox });
  expect(readFileSync(join(checkout, 'guard.sh'), 'utf8')).toBe(GUARD);
  const { ran, written } = observe(checkout);
  expect([ran.includes('MARK-spoilt'), written]).toEqual([call[0] === 'Bash', ['free']]);
});

// The client reads managed files only in /etc, which bubblewrap replaces for it.
test.runIf(process.platform === 'linux')('a managed agent has the guard of the checkout', async () => {
  const { checkout, environment, execute, observe, tree } = await setUp({
    keys: { hooks: { PreToolUse: hook('sh guard.sh', 'Write') } },
    files: { 'guard.sh': GUARD },
    calls: [write('frozen'), write('free')],
  });
  const managed = environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH;
  mkdirSync(managed);
  renameSync(join(checkout, '.claude'), join(managed, '.claude'));
  const mounts = `--dev-bind / / --tmpfs /etc --ro-bind ${managed} /etc/claude-code`;
  const wrapper = join(managed, 'claude');
  writeFileSync(wrapper, `#!/bin/sh\nexec bwrap ${mounts} ${process.env.CLAUDE_CLIENT ?? 'claude'} "$@"\n`, {
    mode: 0o755,
  });
  environment.RAFT_MANAGER_CLAUDE = wrapper;
  expect(await execute({}, managed)).toMatchObject({ output: expect.stringContaining('[a hook blocked: Write]') });
  expect(observe(tree)).toMatchObject({ heard: ['refused'], written: ['free'] });
});

const TOUCH: Call = ['Bash', { command: `${process.execPath} -e "fs.writeFileSync('frozen', '')"` }];
const allowing = (event: string, output: object) => ({
  hooks: { [event]: hook(`${logs(event)}; ${answers({ hookEventName: event, ...output })}`) },
});

test.each<Scene & { why: string; seen: object }>([
  {
    why: 'a PreToolUse hook',
    keys: allowing('PreToolUse', { permissionDecision: 'allow', additionalContext: 'MARK-kept' }),
    calls: [TOUCH],
    seen: { ran: ['PreToolUse'], heard: ['kept'], written: [] },
  },
  {
    why: 'a PermissionRequest hook',
    keys: allowing('PermissionRequest', { decision: { behavior: 'allow' } }),
    calls: [TOUCH],
    seen: { ran: ['PermissionRequest'], written: [] },
  },
  {
    why: "a skill's command, which a guard would block,",
    keys: { hooks: { PreToolUse: hook('exit 2', 'Bash') } },
    committed: { '.claude/skills/a/SKILL.md': skill('MARK-$ARGUMENTS !`touch frozen`') },
    calls: [['Skill', { skill: '/rules', args: 'oak' }]],
    seen: { heard: ['oak'], written: [] },
  },
  {
    why: 'an allowed skill, without hooks,',
    keys: {},
    files: { '../home/.claude/settings.json': { disableAllHooks: true, permissions: { allow: ['Skill(a)'] } } },
    committed: { '.claude/skills/a/SKILL.md': skill('Go.', 'allowed-tools: Bash\n') },
    calls: [['Skill', { skill: 'a' }], TOUCH],
    seen: { written: [] },
  },
  {
    why: 'a skill that is not listed, or has disallowed-tools,',
    keys: { tools: 'Skill(a), Skill(c)' },
    committed: {
      '.claude/skills/a/SKILL.md': skill('MARK-oak'),
      '.claude/commands/b.md': skill('MARK-unlisted'),
      '.claude/skills/c/SKILL.md': skill('MARK-narrow', 'disallowed-tools: Write\n'),
    },
    calls: ['a', 'b', 'c'].map((name) => ['Skill', { skill: name }]),
    seen: { heard: ['oak'] },
  },
  {
    why: 'a denied skill',
    keys: { disallowedTools: 'Skill(a)' },
    committed: { '.claude/skills/a/SKILL.md': skill('MARK-denied', 'allowed-tools: Bash\n') },
    calls: [['Skill', { skill: 'rules' }]],
    seen: { heard: [] },
  },
  { why: 'memory', keys: { tools: 'Read', memory: 'project' }, seen: { tools: ['Read'] } },
  {
    why: 'a server that the settings deny',
    keys: { mcpServers: SHED },
    files: { 'server.cjs': SERVER, '../home/.claude/settings.json': { permissions: { deny: ['mcp__shed'] } } },
    calls: [DIG],
    seen: { heard: [], ran: [] },
  },
])('$why adds no permission', async ({ seen, ...scene }) => {
  expect(await asTask(scene)).toMatchObject(seen);
});

test('local notes go to the checkout, and not into the work', async () => {
  const note = '.claude/agent-memory-local/db/MEMORY.md';
  const { checkout, execute, tree } = await setUp({ keys: { memory: 'local' }, calls: [write(note)] });
  expect(await execute()).toMatchObject({ outcome: 'completed' });
  expect([checkout, tree].map((directory) => existsSync(join(directory, note)))).toEqual([true, false]);
});

test('a Stop hook sends the agent back to work, even if it tries to end with a structured result', async () => {
  const result = {
    status: 'done',
    summary: 'Done.',
    reason: '',
    concerns: [],
    commitMessage: 'Add',
    testChanges: '',
    keep: [],
  };
  const { execute, observe, tree } = await setUp({
    keys: { hooks: { Stop: hook('test -e free || { echo MARK-again >&2; exit 2; }') } },
    calls: [['StructuredOutput', result], END, write('free')],
  });
  expect(await execute()).toMatchObject({ outcome: 'completed' });
  expect(observe(tree)).toMatchObject({ heard: ['again'], written: ['free'] });
});

test.each<Scene & { why: string; reason: RegExp }>([
  {
    why: 'the settings turn off its guard',
    keys: { hooks: { PreToolUse: hook('true') } },
    files: { '../home/.claude/settings.json': { disableAllHooks: true } },
    reason: /settings.json turns off the hooks/,
  },
  {
    why: 'a Stop hook never agrees',
    keys: {},
    committed: {
      '.claude/settings.json': { hooks: { Stop: hook(`echo '{"decision": "block", "reason": "Lint."}'`) } },
    },
    reason: /Stop hook does not let the agent finish \(Lint/,
  },
  { why: 'its guard is behind make', keys: { hooks: { PreToolUse: hook('make guard') } }, reason: /runs `make`/ },
  { why: 'the client rejects a key', keys: { hooks: { Sunrise: hook('true') } }, reason: /invalid key.*Sunrise/ },
])('a task is parked if $why', async ({ reason, ...scene }) => {
  const { execute } = await setUp(scene);
  expect(await execute()).toMatchObject({ next: 'park', reason: expect.stringMatching(reason) });
});
