import { renameSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ifCode } from '#base/errors/errors.ts';
import { openPlayground, recorded, startSwarm } from '../../../support/claude-code/playground.ts';

const ALLOWED = { exitCode: 0, stderr: '', said: undefined };
const blocked = (text: string) => ({ exitCode: 2, stderr: expect.stringContaining(text) });

/** A session whose task list has the entries 1 "a" and 2 "b". */
async function openList() {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const send = (name: string, fields: object = {}) =>
    play.hook(recorded('SessionEnd', { hook_event_name: name, ...fields }));
  const entry = (task_id: string) => ({ task_id, task_subject: task_id === '1' ? 'a' : 'b' });
  for (const number of ['1', '2']) await send('TaskCreated', entry(number));
  const callOf = (tool_input: object) => ({ tool_name: 'TaskUpdate', tool_input, tool_response: { success: true } });
  const tasks = async () => (await client.query({ kind: 'tasks' })).toSorted((a, b) => a.id.localeCompare(b.id));
  let requests = 0;
  const claimNext = () =>
    client
      .execute({ kind: 'claim', requestId: `${++requests}`, claimant: { id: 'bob', capabilities: [] } })
      .catch(ifCode('NOTHING_READY'));
  return {
    play,
    client,
    send,
    callOf,
    tasks,
    claimNext,
    /** Sends the events of one call, until one is not allowed. */
    async update(taskId: string, fields: Readonly<Record<string, unknown>>, caller: object = {}) {
      for (const event of ['PreToolUse', ...(fields.status === 'completed' ? ['TaskCompleted'] : []), 'PostToolUse']) {
        const answered = await send(event, { ...callOf({ taskId, ...fields }), ...entry(taskId), ...caller });
        if (answered.exitCode !== 0 || answered.said !== undefined) return answered;
      }
      return ALLOWED;
    },
    /** Claims all that is ready for a worker, and returns the prompts. */
    async offered() {
      const prompts: unknown[] = [];
      for (let claim = await claimNext(); claim !== undefined; claim = await claimNext()) {
        prompts.push((await client.query({ kind: 'task', id: claim.taskId }))?.prompt);
      }
      return prompts.sort();
    },
  };
}

const START = { status: 'in_progress' };
const PENDING = { status: 'pending' };
const DONE = { status: 'completed' };
const DELETE = { status: 'deleted' };
const BLOCKS = { addBlocks: ['2'] };
const BLOCKED = { addBlockedBy: ['2', '9'] };

test.each([
  { why: 'started', updates: [START], offered: ['b'] },
  { why: 'started and put back', updates: [START, PENDING], offered: ['a', 'b'] },
  { why: 'started and reworded', updates: [START, { subject: 'c' }], offered: ['b'] },
  { why: 'owned', updates: [{ owner: 'ann' }], offered: ['b'] },
  { why: 'no longer owned', updates: [{ owner: 'ann' }, { owner: '' }], offered: ['a', 'b'] },
  { why: 'reworded', updates: [{ subject: 'c' }, { description: 'd' }], offered: ['b', 'c\n\nd'] },
  { why: 'blocked', updates: [BLOCKED], offered: ['b'] },
  { why: 'blocking', updates: [BLOCKS], offered: ['a'] },
  { why: 'blocking and completed', updates: [BLOCKS, START, DONE], offered: ['b'] },
  { why: 'blocking and deleted', updates: [BLOCKS, START, DELETE], offered: ['b'] },
  { why: 'blocking and opened again', updates: [BLOCKS, DONE, PENDING, DONE, PENDING], offered: ['a'] },
  { why: 'completed while it is blocked', updates: [BLOCKED, START, DONE], offered: ['b'] },
])('a worker gets $offered if the first entry is $why', async ({ offered, updates }) => {
  const list = await openList();
  for (const fields of updates) expect(await list.update('1', fields)).toEqual(ALLOWED);
  expect(await list.offered()).toEqual(offered);
});

test.each([
  { why: 'is ready', fields: {}, offered: ['a'] },
  { why: 'stays with its owner', fields: START, offered: [] },
])('a blocked entry $why once a worker has completed its blocker', async ({ fields, offered }) => {
  const list = await openList();
  await Promise.all([list.update('1', BLOCKED), list.update('1', fields)]);
  const { fence = 0, taskId = '' } = (await list.claimNext()) ?? {};
  await list.client.execute({ kind: 'complete', taskId, fence, output: '', hooks: [] });
  expect(await list.offered()).toEqual(offered);
});

test('an entry that a worker has cannot be started, but blocked or deleted', async () => {
  const { callOf, offered, send, tasks, update } = await openList();
  await offered();
  for (const event of ['PreToolUse', 'PostToolUse']) {
    expect(await send(event, callOf({ taskId: '1', ...START }))).toMatchObject(blocked('claimed by bob'));
  }
  await update('1', BLOCKED);
  await update('2', DELETE);
  expect(await tasks()).toMatchObject([{ state: 'queued' }, { state: 'cancelled' }]);
});

test('a cycle is refused', async () => {
  const { update } = await openList();
  await update('1', BLOCKS);
  expect(await update('1', BLOCKED)).toMatchObject(blocked('would wait for each other'));
});

test('an entry belongs to the subagent that has started it, until that ends', async () => {
  const { offered, send, update } = await openList();
  const [ann, ben] = ['ann', 'ben'].map((agent_id) => ({ agent_id, agent_type: 'builder' }));
  for (const subagent of [ann, ben]) await send('SubagentStart', subagent);
  for (const number of ['1', '2']) await update(number, START, ann);
  for (const fields of [START, DONE]) expect(await update('1', fields, ben)).toMatchObject(blocked('builder-ann'));
  expect(await update('2', DONE)).toEqual(ALLOWED);
  await send('SubagentStop', ann);
  expect(await offered()).toEqual(['a']);
});

test('entries return to the queue with their session, which takes the unclaimed ones back when it is resumed', async () => {
  const { claimNext, send, tasks, update } = await openList();
  for (const number of ['1', '2']) await update(number, START);
  await send('SessionEnd');
  await claimNext();
  await send('SessionStart', { source: 'resume' });
  expect(await tasks()).toMatchObject([
    { state: 'running', agent: 'bob' },
    { state: 'running', agent: 'claude-7bc84685' },
  ]);
});

test('without the swarm an update is blocked, and one that was already made is mirrored later', async () => {
  const { callOf, offered, play, send, update } = await openList();
  const swarm = `${play.project.state}/swarm/swarm.json`;
  renameSync(swarm, `${swarm}.away`);
  expect(await update('1', DELETE)).toMatchObject(blocked('raft-manager up'));
  expect(await update('1', { activeForm: 'working' })).toEqual(ALLOWED);
  await send('PostToolUse', callOf({ taskId: '2', ...DELETE }));
  renameSync(`${swarm}.away`, swarm);
  await send('UserPromptSubmit');
  expect(await offered()).toEqual(['a']);
});
