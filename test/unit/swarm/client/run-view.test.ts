import { expect, test } from 'vitest';
import type { TaskCommand } from '#domain/commands/command.ts';
import { clientOfRun, type TaskClient } from '#swarm/client/run-view.ts';
import { answerOf } from '#swarm/server/queries.ts';
import { checkedTaskOf, type WorktreeTask } from '#work/attempt/open-attempt.ts';
import { setupKeyOf } from '#work/merge-queue/setup-outage.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const BASE = 'b'.repeat(40);
const claimant = { id: 'me', capabilities: ['worktree-work'] };

/** The runs `one` and `two`, each with the tasks `a` and `b`, and a client that sees only `one`. */
function setUp(fields: (run: string) => object = () => ({})) {
  const log = new RunLog();
  for (const run of ['one', 'two']) {
    log.start(run, { plan: { settings: '{}', base: BASE } });
    log.submit({ id: `${run}/a`, ...fields(run) }, { id: `${run}/b`, dependsOn: [`${run}/a`] });
  }
  const swarm = {
    execute: async (command: TaskCommand) => log.ok(command),
    query: async (query: Parameters<typeof answerOf>[0]) => answerOf(query, { machine: log.machine } as never),
  };
  return { log, client: clientOfRun(swarm as TaskClient, 'one') };
}

async function claimA(client: TaskClient) {
  const { fence, taskId } = await client.execute({ kind: 'claim', requestId: 'first', claimant, taskId: 'a' });
  return { fence, taskId };
}

test('responses have bare ids, also inside lists and objects', async () => {
  const { client } = setUp();
  const held = await claimA(client);
  expect(held.taskId).toBe('a');
  const tasks = [held, { taskId: 'b', fence: 1 }];
  const renewal = await client.execute({ kind: 'renew', tasks, reservations: [] });
  expect(renewal).toMatchObject({ renewed: ['a'], stale: [{ id: 'b' }] });
  const completion = await client.execute({
    kind: 'complete',
    ...held,
    output: '',
    hooks: [],
    claimNext: { capabilities: [] },
  });
  expect(completion).toMatchObject({ taskId: 'a', next: { taskId: 'b' } });
  expect(await client.query({ kind: 'spec', id: 'b' })).toMatchObject({ id: 'b', dependsOn: ['a'] });
});

test('the reservation of another run keeps its full id', async () => {
  const { client, log } = setUp();
  for (const run of ['one', 'two']) {
    const task = { taskId: `${run}/a`, fence: log.claim(`${run}/a`) };
    log.ok({ kind: 'reserve', reservationId: run, holder: 'claimant', paths: [run], mode: 'exclusive', task });
  }
  expect((await client.query({ kind: 'reservations' })).map(({ taskId }) => taskId)).toEqual(['a', 'two/a']);
});

const inWorktree = (run: string) => ({ worktree: { run, base: BASE, setup: 'createdb "$TASK_ID"' } });

test("a claimant starts its run's merge queue with the bare id of its task", async () => {
  const { client } = setUp(inWorktree);
  const task = await claimA(client);
  expect(await client.execute({ kind: 'start-queue', queue: 'one', head: BASE, task })).toEqual({ head: BASE });
});

test('a claimant and the merge queue share the passes of a setup that depends on the task', async () => {
  const { client, log } = setUp(inWorktree);
  await claimA(client);
  log.ok({ kind: 'start-queue', queue: 'one', head: BASE });
  const seen = { ...(await client.query({ kind: 'task', id: 'a' })), env: {} } as WorktreeTask;
  const queued = log.machine.viewOfQueue('one')?.active;
  expect(setupKeyOf(checkedTaskOf(seen))).toBe(queued && setupKeyOf(queued));
});
