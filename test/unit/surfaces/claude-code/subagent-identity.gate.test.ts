import { expect, test } from 'vitest';
import { eventually, openPlayground, recorded, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';

const as = (agent_id: string) => ({ agent_id, agent_type: 'builder' });
const RESERVATION = { paths: ['src/**'], reservationId: 'r' };

/** A session with its MCP server, whose subagent `ann` has reserved `src/**`. */
async function openSession() {
  const play = openPlayground();
  play.environment.CLAUDE_PID = String(process.ppid);
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play, { sessionId: String(recorded('SessionStart').session_id) });
  const send = (hook_event_name: string, fields: object = {}) =>
    play.hook(recorded('SessionEnd', { hook_event_name, transcript_path: `${play.folder}/talk.jsonl`, ...fields }));
  /** Calls a tool, and returns its result as JSON. Without `caller`, no hook runs. */
  const call = async (name: string, input: Record<string, unknown>, caller?: object): Promise<string> => {
    const event = { tool_name: `mcp__raft-manager__${name}`, tool_use_id: 'toolu_1', ...caller };
    // Any answer could decide on the permission.
    expect(caller && (await send('PreToolUse', event)).said).toBeUndefined();
    return JSON.stringify(
      await mcp.client.callTool({ name, arguments: input, _meta: { 'claudecode/toolUseId': 'toolu_1' } }),
    );
  };
  await send('SubagentStart', as('ann'));
  expect(await call('files_reserve', RESERVATION, as('ann'))).not.toMatch(/warning|isError/);
  return { play, client, mcp, send, call, reserved: () => client.query({ kind: 'reservations' }) };
}

test('a sibling can neither take nor release a reservation, and the lead can release it', async () => {
  const { call, reserved, send } = await openSession();
  await send('SubagentStart', as('ben'));
  const release = { reservationId: 'r', fence: (await reserved())[0]?.fence };
  expect(await call('files_reserve', { paths: ['src/a'] }, as('ben'))).toMatch(/RESERVED.*builder-ann/);
  expect(await call('files_release', release, as('ben'))).toContain('held by another subagent');
  expect(await call('files_release', release, {})).toContain('released reservation');
});

test("a subagent's task returns to the queue when it is stopped, and remains the session's own work", async () => {
  const { call, client, mcp, send } = await openSession();
  await mcp.call('task_submit', { tasks: [{ id: 'one', prompt: 'p' }] });
  await call('task_next', {}, as('ann'));
  await send('PostToolUse', { tool_name: 'TaskStop', tool_response: { task_id: 'ann' } });
  expect(await client.query({ kind: 'task', id: 'one' })).toMatchObject({ state: 'queued', attempts: 1, losses: 0 });
  const { delegated } = await mcp.session.runs();
  await expect(delegated.tell('one', { text: 'go' })).rejects.toMatchObject({ code: 'OWN_WORK' });
});

test('without the hook, the result says that the session is the holder', async () => {
  const { call } = await openSession();
  expect(await call('files_reserve', { paths: ['docs'] })).toContain(
    '"warning":"This server cannot tell which subagent',
  );
});

test('a subagent keeps its name and its reservation after /clear', async () => {
  const { call, reserved, send } = await openSession();
  await send('SessionEnd', { reason: 'clear' });
  await send('SessionStart', { source: 'clear', session_id: 'next' });
  await call('files_reserve', { paths: ['docs'] }, { ...as('ann'), session_id: 'next' });
  const own = { holder: expect.stringMatching(/^builder-ann/) };
  expect(await reserved()).toMatchObject([own, own]);
});

const INTERRUPTION = { type: 'user', message: { content: [{ type: 'text', text: '[Request interrupted by user]' }] } };

test.each([
  { why: 'is interrupted', file: 'jsonl', record: INTERRUPTION },
  { why: 'fails', file: 'meta.json', record: { finished: true } },
])('a subagent that $why without an event loses its reservation, and can be resumed', async ({ file, record }) => {
  const { call, client, play, reserved, send } = await openSession();
  const hasNode = async (holder?: string) =>
    (await client.query({ kind: 'overview' })).instances.some(({ id }) => id === holder);
  const [first] = await reserved();
  await eventually('its node', () => hasNode(first?.holder));
  play.write(`talk/subagents/agent-ann.${file}`, `${JSON.stringify({ ...record, timestamp: new Date() })}\n`);
  await eventually('the release', async () => (await reserved()).length === 0);
  await send('SubagentStart', as('ann'));
  await call('files_reserve', RESERVATION, as('ann'));
  await send('UserPromptSubmit');
  const [second] = await reserved();
  expect(second?.holder).not.toBe(first?.holder);
  await eventually('its new node', () => hasNode(second?.holder));
});
