import { describe, expect, test } from 'vitest';
import {
  openPlayground,
  type Playground,
  recorded,
  type SmallSwarm,
  startSwarm,
} from '../../../support/claude-code/playground.ts';

const CREATED = recorded('TaskCreated');
const COMPLETED = recorded('TaskCompleted');
/** As client 2.1.355 reports a new teammate. */
const SPAWNED = recorded(
  'PostToolUse',
  { tool_response: { status: 'teammate_spawned', agentId: 'aann-4b3ac8c67dfe429d' } },
  'Agent',
);

async function onlyTask({ client }: SmallSwarm) {
  const tasks = await client.query({ kind: 'tasks' });
  expect(tasks).toHaveLength(1);
  const [task] = tasks;
  if (task === undefined) throw new Error('there is no task');
  return task;
}

async function withTask(): Promise<{
  readonly play: Playground;
  readonly swarm: SmallSwarm;
  readonly id: string;
}> {
  const play = openPlayground();
  const swarm = await startSwarm(play);
  expect(await play.hook(CREATED)).toEqual({ exitCode: 0, stderr: '', said: undefined });
  return { play, swarm, id: (await onlyTask(swarm)).id };
}

async function doneBy({ client }: SmallSwarm, who: string, taskId: string): Promise<number> {
  const claimant = { id: who, capabilities: [] };
  const { fence } = await client.execute({ kind: 'claim', requestId: 'a', claimant, taskId });
  return fence;
}

describe('an entry of the task list', () => {
  test('is submitted as a task once, however often the event is repeated', async () => {
    const { play, swarm } = await withTask();
    await play.hook(CREATED);
    expect(await onlyTask(swarm)).toMatchObject({ state: 'queued', title: 'Elect' });
  });

  test('is a different task in another session, and when its number is reused', async () => {
    const { play, swarm } = await withTask();
    await play.hook({ ...CREATED, session_id: 'another-session' });
    await play.hook({ ...CREATED, task_subject: 'Something else' });
    expect(await swarm.client.query({ kind: 'tasks' })).toHaveLength(3);
  });

  test('cannot be completed without verify once it runs in a worktree', async () => {
    const { id, play, swarm } = await withTask();
    const spec = await swarm.client.query({ kind: 'spec', id });
    if (spec === null) throw new Error('there is no task');
    await swarm.client.execute({ kind: 'revise', task: { ...spec, worktree: { run: 'r1', base: 'a'.repeat(40) } } });
    expect(await play.hook(COMPLETED)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('task_update') });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'queued', attempts: 0 });
  });

  test('is the same task for a whole team', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await play.hook({ ...CREATED, team_name: 'team' });
    await play.hook({ ...CREATED, team_name: 'team', session_id: 'another-session' });
    await onlyTask(swarm);
  });

  test.each([
    { why: 'the creation does not name the team', created: {}, completed: { team_name: 'session-7bc84685' } },
    { why: 'the completion does not name the team', created: { team_name: 'session-7bc84685' }, completed: {} },
    {
      why: 'a teammate in a process of its own completes it',
      created: {},
      completed: { team_name: 'session-7bc84685', session_id: 'another-session' },
    },
  ])('is one task when $why', async ({ created, completed }) => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await play.hook({ ...CREATED, ...created });
    expect(await play.hook({ ...COMPLETED, ...completed })).toMatchObject({ exitCode: 0 });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed' });
  });

  test('of a list that is shared by configuration is one task, whether or not the team is named', async () => {
    const play = openPlayground();
    play.environment.CLAUDE_CODE_TASK_LIST_ID = 'shared';
    const swarm = await startSwarm(play);
    await play.hook(CREATED);
    await play.hook({ ...COMPLETED, team_name: 'session-7bc84685' });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed' });
  });

  test('stays open when a teammate ends its turn, and is completed when it says so', async () => {
    const { play, swarm } = await withTask();
    const mate = { agent_id: 'aann-4b3ac8c67dfe429d', agent_type: 'ann' };
    const done = { ...COMPLETED, ...mate, teammate_name: 'ann', team_name: 'session-7bc84685' };
    await play.hook(SPAWNED);
    await play.hook(recorded('SubagentStart', mate));
    await play.hook(recorded('SubagentStop', mate));
    expect(await play.hook(done)).toEqual({ exitCode: 0, stderr: '', said: undefined });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'queued' });
    await play.hook(recorded('SubagentStart', mate));
    await play.hook(done);
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed' });
  });

  test('completes its task once, however often the event is repeated', async () => {
    const { play, swarm } = await withTask();
    for (let time = 1; time <= 2; time++) expect(await play.hook(COMPLETED)).toMatchObject({ exitCode: 0 });
    expect(await onlyTask(swarm)).toMatchObject({
      state: 'completed',
      agent: 'claude-7bc84685',
      attempts: 1,
    });
  });

  test('created without a swarm can be completed later', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    expect(await play.hook(COMPLETED)).toMatchObject({ exitCode: 0 });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed', title: 'Elect' });
  });

  test('claimed by the session is completed under that fence', async () => {
    const { play, swarm, id } = await withTask();
    await doneBy(swarm, 'claude-7bc84685', id);
    expect(await play.hook(COMPLETED)).toMatchObject({ exitCode: 0 });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed', attempts: 1 });
  });

  test('released after a claim is claimed again', async () => {
    const { play, swarm, id } = await withTask();
    const claimant = { id: 'claude-7bc84685', capabilities: [] };
    const requestId = `complete-${id}`;
    const { fence } = await swarm.client.execute({ kind: 'claim', requestId, claimant, taskId: id });
    await swarm.client.execute({ kind: 'release', taskId: id, fence, reason: 'its lease ran out' });
    expect(await play.hook(COMPLETED)).toMatchObject({ exitCode: 0 });
    expect(await onlyTask(swarm)).toMatchObject({ state: 'completed', attempts: 2 });
  });
});

describe('a completion is blocked', () => {
  test('if another agent completed the task', async () => {
    const { play, swarm, id } = await withTask();
    const fence = await doneBy(swarm, 'bob', id);
    await swarm.client.execute({ kind: 'complete', taskId: id, fence, output: '', hooks: [] });
    const answered = await play.hook(COMPLETED);
    expect(answered).toMatchObject({ exitCode: 2, said: undefined });
    expect(answered.stderr).toContain(`${id} was already completed by bob`);
    expect(await onlyTask(swarm)).toMatchObject({ agent: 'bob', attempts: 1 });
  });

  test('if another agent works on the task', async () => {
    const { play, swarm, id } = await withTask();
    const fence = await doneBy(swarm, 'bob', id);
    const { exitCode, stderr } = await play.hook(COMPLETED);
    expect({ exitCode, stderr }).toEqual({
      exitCode: 2,
      stderr: expect.stringContaining('it is claimed by bob'),
    });
    expect(stderr).toContain(`fence ${fence}`);
    expect(await onlyTask(swarm)).toMatchObject({ state: 'running' });
  });

  test('if the task was cancelled', async () => {
    const { play, swarm, id } = await withTask();
    await swarm.client.execute({ kind: 'cancel', taskId: id, reason: 'not wanted' });
    const { exitCode, stderr } = await play.hook(COMPLETED);
    expect({ exitCode, stderr }).toEqual({
      exitCode: 2,
      stderr: expect.stringContaining('is cancelled ("not wanted")'),
    });
  });

  test('while the swarm is paused', async () => {
    const { play, swarm } = await withTask();
    await swarm.client.execute({ kind: 'pause', reason: 'lunch' });
    expect(await play.hook(COMPLETED)).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('lunch'),
    });
  });

  test('without a swarm, as it may be the second one', async () => {
    const play = openPlayground();
    expect(await play.hook(COMPLETED)).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('no swarm is running in'),
    });
  });
});

test('an entry can be created without a swarm, and the user is warned', async () => {
  const play = openPlayground();
  expect(await play.hook(CREATED)).toMatchObject({
    exitCode: 0,
    said: { systemMessage: expect.stringContaining('skipped the TaskCreated hook') },
  });
});
