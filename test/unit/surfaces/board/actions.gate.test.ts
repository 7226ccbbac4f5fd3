import { readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunContext } from '#runs/record/context.ts';
import { serveBoard } from '#surfaces/board/main.ts';
import type { OpenedTask } from '#surfaces/board/task-wire.ts';
import type { AddedTask, Card } from '#surfaces/board/wire.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { execute } from '#swarm/client/task-requests.ts';
import { boardClient } from '../../../support/board/client.ts';
import { idle, stand } from '../../../support/swarm/instances.ts';
import { testContext } from './context.ts';

async function serve(context: RunContext) {
  const board = await serveBoard({ context, by: 'ann', host: '127.0.0.1', port: 0, onTrouble: expect.unreachable });
  onTestFinished(() => board.close());
  return boardClient(board.link);
}

/** A board on a swarm whose instance takes no tasks, because they need a capability that it lacks. */
async function serveSwarm() {
  const { folder } = await stand({ instances: 1, executor: idle });
  const client = new ClusterClient({ folder, name: 'test', version: 'test' });
  onTestFinished(() => client.close());
  const submit = (...tasks: readonly Partial<TaskSpec>[]) =>
    execute(client, {
      kind: 'submit',
      key: `${tasks[0]?.id}`,
      tasks: tasks.map((task) => ({ ...task, requires: ['gpu'] })) as TaskSpec[],
    });
  return { ...(await serve(testContext(folder.root))), client, submit };
}

test('a user adds a task, changes its priority, tells its agent something, and sees that', async () => {
  const { ask } = await serveSwarm();
  const card = await ask<AddedTask>('/api/tasks', {
    title: 'Fix the Login!',
    prompt: '<b>do</b> it',
    priority: 'high',
    requires: ['gpu'],
  });
  expect(card).toMatchObject({ id: expect.stringMatching(/^fix-the-login-\w{4}$/), column: 'ready', priority: 'high' });
  expect(card.warnings).toEqual([expect.stringContaining('no worker has the capability "gpu"')]);
  const path = `/api/tasks/${card.id}`;
  expect(await ask(`${path}/revise`, { priority: 'low' })).toMatchObject({ priority: 'low' });
  await ask(`${path}/comment`, { path: 'a.ts', line: 7, quote: ' let a;', text: 'use const' });
  expect(await ask<OpenedTask>(path)).toMatchObject({
    prompt: '<b>do</b> it',
    takesComments: true,
    continueCommand: null,
    notes: [{ by: 'ann', text: 'About a.ts:7\n> let a;\nuse const', isAnswer: true }],
    history: [{ text: 'submitted' }],
  });
  const both = { title: 'Both', prompt: 'x', run: 'y', priority: 'medium', dependsOn: [card.id] };
  expect(await ask('/api/tasks', both)).toMatchObject({ priority: 'medium', waitsFor: [card.id] });
  expect(await ask('/api/tasks', { title: 'x', run: 'x', verfy: 'y' })).toMatchObject({
    code: 'BAD_INPUT',
    error: expect.stringContaining('verfy'),
  });
});

test('a review of several messages resumes a cancelled task, and one that is too long changes nothing', async () => {
  const { ask, submit } = await serveSwarm();
  await submit({ id: 'a', prompt: 'x' });
  await ask('/api/tasks/a/decide', { choice: 'cancel' });
  const review = (...texts: string[]) =>
    ask('/api/tasks/a/request-changes', { comments: texts.map((text) => ({ text: text.repeat(4000) })) });
  expect(await review(...'abcde')).toMatchObject({ code: 'BAD_INPUT', error: expect.stringContaining('16384') });
  expect(await ask('/api/tasks/a')).toMatchObject({ state: 'cancelled', messages: [] });
  // What a request leaves behind if it fails after its first message.
  await ask('/api/tasks/a/comment', { text: 'a'.repeat(4000) });
  expect(await review(...'abc')).toMatchObject({ state: 'queued', arrival: expect.stringContaining('queued again') });
  expect(await review('d')).toMatchObject({ arrival: 'the agent of a receives the message when it starts' });
  expect((await ask<OpenedTask>('/api/tasks/a')).messages.map(({ text }) => text[0])).toEqual([...'abcd']);
});

test('a new task works where the latest one does, unless it says otherwise', async () => {
  const { ask, client, submit } = await serveSwarm();
  const worktree = { run: 'docs', base: 'a'.repeat(40), setup: 'npm ci', verify: 'npm test' };
  await submit({ id: 'a', prompt: 'x', worktree });
  const worktreeOf = async (task: object) => {
    const { id } = await ask<Card>('/api/tasks', { title: 'more', prompt: 'x', ...task });
    return (await client.query({ kind: 'task', id }))?.worktree;
  };
  expect(await ask('/api/task-defaults')).toEqual({ workspace: 'worktree', setup: 'npm ci', verify: 'npm test' });
  expect(await worktreeOf({})).toEqual(worktree);
  expect(await worktreeOf({ verify: 'make' })).toEqual({ ...worktree, verify: 'make' });
  expect(await worktreeOf({ workspace: 'shared' })).toBe(null);
  expect(await ask('/api/task-defaults')).toEqual({ workspace: 'shared', setup: null, verify: null });
});

test('a user approves a gate, cancels what waits, answers an agent, and learns why something cannot be done', async () => {
  const { ask, client, submit } = await serveSwarm();
  await submit({ id: 'a', prompt: 'x' }, { id: 'gated', prompt: 'x', gate: 'ann' }, { id: 'waiting', prompt: 'x' });
  const decide = (id: string, choice: string, text?: string) => ask<Card>(`/api/tasks/${id}/decide`, { choice, text });
  expect(await decide('gated', 'approve')).toMatchObject({ id: 'gated', state: 'queued' });
  expect(await decide('waiting', 'cancel')).toMatchObject({ id: 'waiting', state: 'cancelled' });
  expect(await decide('a', 'answer', 'yes')).toEqual({
    code: 'WRONG_STATE',
    error: 'cannot answer a in its current state; available actions: cancel',
  });
  await client.execute({ kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: ['gpu'] }, taskId: 'a' });
  const fence = (await client.query({ kind: 'task', id: 'a' }))?.fence ?? 0;
  await client.execute({ kind: 'fail', taskId: 'a', fence, output: '', hooks: [], reason: 'which?', next: 'park' });
  expect(await ask('/api/tasks/a')).toMatchObject({ column: 'needs-you', reason: 'which?' });
  expect(await decide('a', 'answer')).toMatchObject({ code: 'BAD_INPUT' });
  expect(await decide('a', 'answer', 'the first')).toMatchObject({ state: 'queued', column: 'ready' });
  const { notes } = await ask<OpenedTask>('/api/tasks/a');
  expect(notes).toMatchObject([{ by: 'ann', text: 'the first', isAnswer: true }]);
  expect(await ask('/api/tasks/b')).toMatchObject({ code: 'UNKNOWN_TASK' });
});

test('a finished task is followed up, and invalid follow-ups and reverts add nothing', async () => {
  const { ask, client, send, submit } = await serveSwarm();
  await submit({ id: 'a', prompt: 'x' }, { id: 'open', prompt: 'x' });
  await client.execute({ kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: ['gpu'] }, taskId: 'a' });
  const fence = (await client.query({ kind: 'task', id: 'a' }))?.fence ?? 0;
  await client.execute({ kind: 'complete', taskId: 'a', fence, output: 'done', hooks: [] });
  for (const [path, body, status, error] of [
    ['a/follow-up', { text: ' ' }, 400, 'must not be empty'],
    ['a/follow-up', { text: 'x', into: 'main' }, 400, 'into'],
    ['open/follow-up', { text: 'x' }, 409, 'open is queued, not finished'],
    ['gone/follow-up', undefined, 404, 'does not exist'],
    ['a/revert', undefined, 409, 'it has merged no changes'],
    ['a/revert', {}, 409, 'it has merged no changes'],
    ['a/revert', { force: true }, 400, 'force'],
    ['a/conversation?before=-1', undefined, 400, 'before: expected the number of an item'],
    ['a/checks', {}, 405, 'use GET'],
  ] as const) {
    const response = await send(`/api/tasks/${path}`, body);
    expect({ path, status: response.status, ...((await response.json()) as object) }).toMatchObject({
      status,
      error: expect.stringContaining(error),
    });
  }
  expect(await client.query({ kind: 'tasks' })).toHaveLength(2);
  expect(await ask('/api/tasks/a')).toMatchObject({ takesFollowUp: true, isMerged: false });
  expect(await ask('/api/tasks/a/follow-up')).toMatchObject({ runId: null, placement: 'added', into: null });
  const started = await ask('/api/tasks/a/follow-up', { text: 'More.' });
  expect(started).toMatchObject({ id: 'a-follow-up', runId: null, isNewRun: false });
  expect(await ask('/api/tasks/a-follow-up')).toMatchObject({ title: 'More.', takesFollowUp: false });
});

test('a project without a swarm has an empty board, and invalid requests start nothing', async () => {
  const context = testContext();
  const { ask, follow, send } = await serve(context);
  const { cards, foot } = await follow();
  expect(cards.size).toBe(0);
  expect(foot).toMatchObject({ runId: null, isConnected: false, ended: null, runs: [{ id: null, state: 'stopped' }] });
  expect(await ask('/api/runs')).toEqual([]);
  const tasks = [{ id: 'a', run: 'true' }];
  for (const [path, body, status, error] of [
    ['/api/tasks', { title: 'a', run: 'true' }, 503, 'start it with "raft-manager up"'],
    ['/api/runs', {}, 400, 'specify either file, or tasks'],
    ['/api/runs', { file: 'plan.yaml', tasks }, 400, 'specify either file, or tasks'],
    ['/api/runs', { file: '-' }, 400, 'is not a regular file'],
    ['/api/runs', { tasks, agents: 0 }, 400, 'agents'],
    ['/api/runs', { tasks, executor: 'cobol' }, 400, 'executor'],
    ['/api/runs', { tasks: [{ id: 'a', run: 'true', dependsOn: ['b'] }] }, 400, 'b'],
    ['/api/runs/gone/board', undefined, 404, 'run gone does not exist'],
    ['/api/runs/gone/land', {}, 404, 'run gone does not exist'],
    ['/api/runs/gone/cancel', undefined, 405, 'use POST'],
  ] as const) {
    const response = await send(path, body);
    expect({ path, status: response.status, ...((await response.json()) as object) }).toMatchObject({
      status,
      error: expect.stringContaining(error),
    });
  }
  expect(readdirSync(context.cwd)).toEqual([]);
});

test('a decision or a review on an outdated card changes nothing', async () => {
  const { ask, submit } = await serveSwarm();
  await submit({ id: 'a', prompt: 'x' });
  const decide = (body: object) => ask<Card>('/api/tasks/a/decide', body);
  const { version } = await decide({ choice: 'cancel' });
  expect(await ask('/api/tasks/a/changes')).toMatchObject({ version });
  expect(await decide({ choice: 'retry', version })).toMatchObject({ state: 'queued' });
  const stale = { code: 'STALE_VERSION' };
  expect(await decide({ choice: 'answer', text: 'Yes.', version })).toMatchObject(stale);
  expect(await ask('/api/tasks/a/request-changes', { comments: [{ text: 'No.' }], version })).toMatchObject(stale);
  expect(await ask('/api/tasks/a')).toMatchObject({ messages: [] });
});
