import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { findMarked } from '#base/shell/processes.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import { acpClient } from '#work/executors/agent-cli/acp/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { withHistoryListener } from '#work/executors/history.ts';
import type { Activity, Execution } from '#work/executors/port.ts';
import { type AcpScript, type AcpStep, edit, execute, scriptedAgent } from '../../../../../support/executors/acp.ts';
import { agentWith, executionOf, MemoryCheckpoint, MemoryHistory } from '../../../../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../../../../support/shell/playground.ts';

const DONE: AcpStep = { say: 'Pruned.\n\nDONE' };
const LOGINS = [{ id: 'own', name: 'Log in', description: 'Run `agent login`' }];
const initialized = (result: object) => ({ initialize: { result: { protocolVersion: 1, ...result } } });

function setUp(script: AcpScript, options?: { lateMs?: number; startMs?: number }) {
  const agent = scriptedAgent(ownFolder(), script);
  const executor = createClientExecutor(acpClient(agent.executor, { lateMs: 0, ...options }), {
    environment: { PATH },
  });
  const [cwd, history, checkpoint] = [ownFolder(), new MemoryHistory(), new MemoryCheckpoint()];
  const execution = (changed: Partial<Execution> = {}) =>
    executionOf({ prompt: 'prune', cwd, history, checkpoint, worktree: { verify: 'make' }, ...changed });
  const inbox = { take: () => undefined, notes: () => [], confirm: () => undefined };
  const inputs = { lease: { inbox, takeComments: async () => undefined } as never, isSteerable: false };
  return {
    ...agent,
    checkpoint,
    cwd,
    history,
    call: (changed?: Partial<Execution>) => executor.execute(execution(changed)),
    /** A call with the request for a missing result. */
    round: () => new AgentRounds(executor, execution(), inputs).run(),
    methods: () => agent.received().flatMap(({ method }) => method ?? []),
    notices: () => history.entries.flatMap((entry) => (entry.type === 'notice' ? entry.text : [])),
  };
}

describe('a session', () => {
  test('has a transcript, survives a banner and a request that is not offered, and leaves no process', async () => {
    const steps = [
      { say: 'I lo' },
      { say: 'ok.' },
      edit('a'),
      { request: 'fs/read_text_file' },
      { daemon: true },
      DONE,
    ] as const;
    const agent = setUp({ banner: 'Welcome', turns: [steps] });
    const activities: Activity['type'][] = [];
    const mark = { GARDEN: agent.cwd };
    const result = await agent.call({
      environment: { PATH, ...mark },
      onActivity: ({ type }) => activities.push(type),
    });
    expect(result).toMatchObject({ outcome: 'completed', result: { status: 'done', summary: 'Pruned.' } });
    expect(agent.history.entries).toMatchObject([
      { type: 'notice', text: 'Welcome' },
      { type: 'text', text: 'I look.' },
      { type: 'tool-call', name: 'Edit', input: { path: 'a' } },
      { type: 'tool-result', text: 'its output', isError: false },
      { type: 'text', text: 'Pruned.\n\nDONE' },
    ]);
    expect(activities.join()).toMatch(/progress,busy.*,progress/);
    expect(agent.received().flatMap(({ error, result: one }) => error?.code ?? one?.outcome ?? [])).toEqual([
      { outcome: 'selected', optionId: 'allow_once' },
      -32601,
    ]);
    expect(await findMarked(mark)).toEqual([]);
  });

  test.each([
    { method: 'session/load', agentCapabilities: { loadSession: true } },
    { method: 'session/resume', agentCapabilities: { loadSession: true, sessionCapabilities: { resume: {} } } },
  ])('continues after a crash with $method, and its history is no answer', async ({ agentCapabilities, method }) => {
    const agent = setUp({ answers: initialized({ agentCapabilities }), turns: [[{ exit: 0 }], []] });
    expect(await agent.call()).toMatchObject({
      outcome: 'failed',
      next: 'retry',
      reason: expect.stringContaining('without a result'),
    });
    expect(await agent.call()).toMatchObject({ outcome: 'completed', doubt: 'silent' });
    expect(agent.methods()).toContain(method);
    const [first, second] = agent.prompts();
    expect(second).toEqual({ session: first?.session, text: expect.stringContaining('the line `DONE`') });
  });

  test('starts with the allowed commands', async () => {
    const agent = setUp({ turns: [[DONE]] });
    await agent.call();
    expect(agent.prompts()[0]?.text).toMatch(/one simple command per call.*Allowed commands: make;/);
  });

  test('takes no answer from a history that is replayed late', async () => {
    const agent = setUp({ replaysLate: true, turns: [[DONE], []] });
    await agent.call();
    expect(await agent.call({ followUp: 'again' })).toMatchObject({ doubt: 'silent' });
  });

  test('is saved without its command line, which may contain a key', async () => {
    const agent = setUp({ turns: [[DONE]] });
    await agent.call();
    const saved = new TextDecoder().decode((await agent.checkpoint.load())?.state);
    expect(JSON.parse(saved).executor).toMatch(/^acp-\w{6}$/);
  });

  test('records a command once, when it is known, however the agent announces it', async () => {
    const call = { toolCallId: 'c', title: 'bash', kind: 'execute', rawInput: { command: 'ls' } };
    const announce = (fields: object) => ({ update: { sessionUpdate: 'tool_call', ...call, ...fields } });
    const agent = setUp({ turns: [[announce({ rawInput: { cwd: '.' } }), { call }, announce({}), DONE]] });
    await agent.call();
    expect(agent.history.work).toMatchObject([{ input: { command: 'ls' } }, { isError: true }, { type: 'text' }]);
  });

  test('that cannot be loaded is replaced', async () => {
    const answers = { 'session/load': { error: { code: -32002, message: 'Resource not found' } } };
    const agent = setUp({ answers, turns: [[DONE], [DONE]] });
    await agent.call();
    expect(await agent.call({ followUp: 'again' })).toMatchObject({ outcome: 'completed' });
    expect(agent.notices()).toEqual([expect.stringContaining('starting a new session')]);
  });

  test('gets the mode that asks, and the model if it is offered', async () => {
    const modes = { currentModeId: 'yolo', availableModes: [{ id: 'yolo' }, { id: 'default' }] };
    const model = {
      id: 'm',
      category: 'model',
      currentValue: 'small',
      options: [{ value: 'small' }, { value: 'large' }],
    };
    const opened = { result: { sessionId: 's', modes, configOptions: [model] } };
    const agent = setUp({ answers: { 'session/new': opened, 'session/load': opened }, turns: [[DONE], [DONE]] });
    await agent.call({ model: 'large' });
    expect(agent.received().slice(2, 4)).toMatchObject([
      { method: 'session/set_mode', params: { sessionId: 's', modeId: 'default' } },
      { method: 'session/set_config_option', params: { configId: 'm', value: 'large' } },
    ]);
    await agent.call({ model: 'huge' });
    expect(agent.methods().slice(5)).toEqual(['initialize', 'session/load', 'session/set_mode', 'session/prompt']);
    expect(agent.notices()).toEqual([
      ...Array(2).fill(expect.stringContaining('mode "default" instead of "yolo"')),
      'the model "huge" is not used, because the agent does not offer it',
    ]);
  });

  test('is cancelled, and a late request is not allowed', async () => {
    const stop = new AbortController();
    const agent = setUp({ turns: [[{ call: { kind: 'think' } }, { hang: true }, edit('late'), DONE]] });
    const history = withHistoryListener(undefined, ({ type }) => type === 'tool-result' && stop.abort());
    expect(await agent.call({ signal: stop.signal, history })).toMatchObject({ outcome: 'cancelled' });
    expect(agent.methods()).toContain('session/cancel');
    expect(existsSync(join(agent.cwd, 'late'))).toBe(false);
  });
});

describe('a turn without a marker', () => {
  test.each([
    { reply: 'DONE', end: { outcome: 'completed', result: { status: 'done', summary: 'Half is pruned.' } } },
    {
      reply: 'I will go on.',
      end: {
        outcome: 'failed',
        code: 'BROKEN_ANSWER',
        next: 'retry',
        reason: expect.stringContaining('its last line: "I will go on."'),
      },
    },
    { reply: 'Error: tcp connect error', end: { outcome: 'failed', code: 'UNREACHABLE' } },
  ])('is followed by one request, here answered with "$reply"', async ({ end, reply }) => {
    const agent = setUp({ turns: [[{ say: 'Half is pruned.' }], [{ say: reply }]] });
    expect(await agent.round()).toMatchObject(end);
    expect(agent.prompts()).toHaveLength(2);
  });

  const call = (status: string) => ({ update: { sessionUpdate: 'tool_call_update', toolCallId: 'c', status } });

  test('is not finished by a marker before the end of a tool call', async () => {
    const result = await setUp({ turns: [[call('in_progress'), DONE, call('completed')]] }).call();
    expect([result.doubt, result.result]).toEqual([expect.stringMatching(/unmarked|silent/), undefined]);
  });

  test('pauses the account if it ends in a usage limit', async () => {
    const agent = setUp({
      turns: [[edit('a'), { say: 'Half.' }, { say: 'Error: 429 The usage limit has been reached' }]],
    });
    expect(await agent.round()).toMatchObject({ outcome: 'failed', hold: { code: 'USAGE_LIMIT' } });
  });

  test('is continued after a new denial, which the user can grant', async () => {
    const always = { call: { kind: 'edit', rawInput: { path: 'a' }, options: ['allow_always', 'reject_always'] } };
    const agent = setUp({
      turns: [
        [execute('npm ci'), always, { say: 'Info: cancelled' }],
        [execute('npm ci')],
        [{ say: 'BLOCKED: no packages' }],
      ],
    });
    const result = await agent.round();
    expect(result).toMatchObject({ result: { status: 'blocked' }, denied: ['npm ci'], deniedTools: ['Edit'] });
    expect(result).not.toHaveProperty('ungrantable');
    expect(agent.prompts()[1]?.text).toMatch(/^These requests were denied: .*npm ci/);
    expect(JSON.stringify(agent.received().map(({ result: one }) => one))).not.toContain('always');
    expect(agent.history.entries.flatMap((one) => (one.type === 'tool-result' ? one.isError : []))).toEqual([
      true,
      true,
      true,
    ]);
  });
});

describe('an agent that misbehaves fails its attempt', () => {
  test.each<{ why: string; script: AcpScript; reason: string; startMs?: number }>([
    { why: 'text that is no JSON', script: { turns: [[{ print: 'oops' }, DONE]] }, reason: 'printed "oops"' },
    {
      why: 'an answer to no request',
      script: { turns: [[{ print: '{"jsonrpc":"2.0","id":"x"}' }, DONE]] },
      reason: 'printed',
    },
    { why: 'an endless line', script: { turns: [[{ flood: true }]] }, reason: 'a line of more than' },
    { why: 'no answer to initialize', script: { ignores: ['initialize'] }, startMs: 1, reason: 'did not answer' },
    { why: 'another version', script: { answers: initialized({ protocolVersion: 9 }) }, reason: 'protocolVersion' },
    { why: 'an answer without a stop reason', script: { turns: [[DONE, { result: null }]] }, reason: 'invalid answer' },
  ])('$why', async ({ reason, script, startMs = 60_000 }) => {
    const result = await setUp(script, { startMs }).call();
    expect(result).toMatchObject({
      outcome: 'failed',
      code: 'BROKEN_ANSWER',
      next: 'retry',
      reason: expect.stringContaining(reason),
    });
  });

  test('no answer to a cancel', async () => {
    const stop = new AbortController();
    const agent = setUp({ ignores: ['session/cancel'], turns: [[execute('make'), { hang: true }]] });
    expect(await agent.call({ signal: stop.signal, onOutput: () => stop.abort() })).toMatchObject({
      outcome: 'cancelled',
    });
  });
});

test('an agent that rejects its arguments fails with its error, not with the hint that follows', async () => {
  const stderr = "error: unexpected argument '--apc' found\n\nFor more information, try '--help'.";
  const { reason } = await setUp({ turns: [[{ stderr }, { exit: 1 }]] }).call();
  expect(reason).toMatch(/exit code 1: error: unexpected argument '--apc' found$/);
});

test("a missing login pauses the account, and names the agent's way to log in", async () => {
  const required = { error: { code: -32000, message: 'Authentication required' } };
  const { cause, hold } = await setUp({
    answers: { ...initialized({ authMethods: LOGINS }), 'session/new': required },
  }).call();
  expect(hold).toMatchObject({ code: 'LOGIN', reason: expect.stringContaining('Run `agent login`') });
  expect(hold?.reason).toMatch(/envFrom .*its task file, then resume the run/);
  expect(cause?.remedy).toMatch(/envFrom in raft-manager\.yaml$/);
});

test.each([
  { state: 'unauthenticated', code: 'API_KEY' },
  { state: 'unknown', code: undefined },
])('a call without a prompt reads the login status $state', async ({ code, state }) => {
  const answers = {
    ...initialized({ agentCapabilities: { auth: { status: {} } } }),
    'auth/status': { result: { state } },
  };
  expect((await setUp({ answers }).call({ prompt: undefined })).code).toBe(code);
});

test('usage is recorded, and a budget without it is rejected at the first answer and before later calls', async () => {
  const tokens = {
    result: { stopReason: 'end_turn', usage: { inputTokens: 100, outputTokens: 10, totalTokens: 110 } },
  };
  const agent = setUp({
    turns: [
      [DONE, tokens],
      [DONE, tokens],
    ],
  });
  const rejected = {
    outcome: 'failed',
    next: 'park',
    reason: expect.stringContaining('cannot enforce the cost budget'),
  };
  const inDollars = { budget: { maxCostMicros: 1_000_000, spent: NO_USAGE } };
  expect(await agent.call(inDollars)).toMatchObject({ ...rejected, usage: { inputTokens: 100, unpricedTokens: 110 } });
  expect(await agent.call(inDollars)).toMatchObject(rejected);
  expect(agent.prompts()).toHaveLength(1);
  expect(await agent.call({ swarmBudget: { maxTokens: 1_000 } })).toMatchObject({ outcome: 'completed' });
});

test('an agent is stopped when its cost reaches the budget', async () => {
  const update = { sessionUpdate: 'usage_update', used: 1, size: 2, cost: { amount: 2, currency: 'USD' } };
  const agent = setUp({ turns: [[{ update }, { hang: true }]] });
  const result = await agent.call({ budget: { maxCostMicros: 1_000_000, spent: NO_USAGE } });
  expect(result).toMatchObject({ code: 'BUDGET', usage: { costMicros: 2_000_000 } });
});

test.each<{ why: string; last: AcpStep; limit: object }>([
  {
    why: 'tokens',
    last: { result: { stopReason: 'end_turn', usage: { inputTokens: 100 } } },
    limit: { maxTokens: 50 },
  },
  {
    why: 'dollars',
    last: { update: { sessionUpdate: 'usage_update', used: 1, size: 2, cost: { amount: 2, currency: 'USD' } } },
    limit: { maxCostMicros: 1_000_000 },
  },
])('a result is kept if its own $why reach the budget', async ({ last, limit }) => {
  // The request makes the end of the turn arrive after the cost has been read.
  const result = await setUp({ turns: [[DONE, last, { request: 'unknown/method' }]] }).call({
    budget: { ...limit, spent: NO_USAGE },
  });
  expect(result).toMatchObject({ outcome: 'completed', result: { status: 'done' } });
});

test('an error in place of the first answer does not reject the budget of later tasks', async () => {
  const tokens = { result: { stopReason: 'end_turn', usage: { inputTokens: 100 } } };
  const agent = setUp({ turns: [[{ say: 'Error: no connection' }], [DONE, tokens]] });
  await agent.call({ swarmBudget: { maxTokens: 1_000 } });
  expect(await agent.call({ swarmBudget: { maxTokens: 1_000 } })).toMatchObject({ outcome: 'completed' });
});

test.each([
  { why: 'can only be allowed always', call: { rawInput: { command: 'make' }, options: ['allow_always'] } },
  { why: 'is ambiguous', call: { title: 'make', rawInput: { script: 'ls' } } },
])('a command that $why is reported as denied, so it is no evidence', async ({ call }) => {
  const result = await setUp({ turns: [[{ call: { ...call, kind: 'execute' } }, DONE]] }).call();
  expect(result).toMatchObject({ denied: ['make'], ungrantable: [{ command: 'make' }] });
});

test('a task is parked if its agent reports another command than the allowed one', async () => {
  const call = { toolCallId: 'c', kind: 'execute', title: 'make' };
  const update = { sessionUpdate: 'tool_call_update', toolCallId: 'c', rawInput: { command: 'ls' } };
  expect(await setUp({ turns: [[{ call }, { update }, DONE]] }).call()).toMatchObject({
    outcome: 'failed',
    next: 'park',
    reason: expect.stringContaining('allowed to run "make", but reported that it ran "ls"'),
  });
});

test('an agent that is blocked by a request that cannot be read has the remedy in its result', async () => {
  const { ungrantable } = await setUp({ turns: [[{ call: { title: 'patch' } }, { say: 'BLOCKED: denied' }]] }).call();
  expect(ungrantable).toEqual([{ command: 'patch', cause: expect.stringContaining('--sandbox strict') }]);
});

const CONSULTATION = { consultation: { rules: [], message: 'review' } };

test('the late end of a verdict is accepted', async () => {
  const agent = setUp({ turns: [[{ say: '{"a": {}' }, { late: '}' }]] }, { lateMs: 60_000 });
  expect(await agent.call(CONSULTATION)).toMatchObject({ output: '{"a": {}}' });
});

test('the wait for late text ends', async () => {
  expect(await setUp({ turns: [[]] }, { lateMs: 1 }).call()).toMatchObject({ doubt: 'silent' });
});

test.each([
  { why: 'a deny rule', agent: agentWith('disallowedTools: Bash(rm *)'), isParked: true },
  { why: 'the mode plan', agent: agentWith('permissionMode: plan'), isParked: true },
  { why: 'a read-only list', agent: agentWith('tools: Read'), isParked: true },
  {
    why: "a reviewer's own deny rule",
    agent: agentWith('disallowedTools: Read(.env)'),
    ...CONSULTATION,
    isParked: true,
  },
  { why: 'the tools of a role', agent: agentWith('tools: Read'), ...CONSULTATION, isParked: false },
  {
    why: 'an inherited rule',
    agent: { ...agentWith('disallowedTools: Edit'), inheritedRules: ['Edit'] },
    ...CONSULTATION,
    isParked: false,
  },
])('$why parks the task: $isParked', ({ isParked, why: _why, ...changed }) => {
  expect(acpClient('acp: agent').validate?.(executionOf(changed), {}) !== undefined).toBe(isParked);
});

test('a command line has no placeholder for the prompt or the session', () => {
  expect(() => acpClient('acp: agent {session}')).toThrow('expected one of {folder}, {model}');
});

const message = (messageId: string, text: string): AcpStep => ({
  update: { sessionUpdate: 'agent_message_chunk', messageId, content: { type: 'text', text } },
});

test.each([
  { why: 'a tool call and a remark', later: [edit('a'), { say: 'Noted.' }] },
  { why: 'another message', later: [message('2', 'Noted.\n\nDONE')] },
])('a later turn does not erase a block: $why', async ({ later }) => {
  const agent = setUp({ turns: [[message('1', 'Half.\n\nBLOCKED: no key'), ...later]] });
  expect(await agent.call()).toMatchObject({ result: { status: 'blocked', summary: 'no key' }, doubt: 'continued' });
});

test.each([
  { texts: ['BLOCKED: no key', 'Noted.\n\nDONE'] },
  { texts: ['DONE\nCOMMIT: Prune', 'BLOCKED: lint fails'] },
])('a block counts among messages without ids: $texts', async ({ texts }) => {
  const agent = setUp({ turns: [texts.map((say) => ({ say }))] });
  expect(await agent.call()).toMatchObject({ result: { status: 'blocked' } });
});
