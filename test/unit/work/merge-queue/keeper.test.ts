import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { UNFIT_FOR_RUN } from '#domain/machine/stand-aside.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import { LocalQueues } from '#work/merge-queue/queue-log.ts';
import { on, SharedQueue } from '../../../support/domain/shared-queue.ts';
import { createNodeClock, VirtualTime } from '../../../support/simulation/virtual-time.ts';

const SECOND: Millis = 1_000;

/** Runs the keeper of the member `m` for two minutes, and returns its requests for the queue. `events` are by second. */
async function requestsOf(log: SharedQueue, events: Readonly<Record<number, () => unknown>> = {}, options = {}) {
  const [time, requests] = [new VirtualTime(), [] as string[]];
  const execute = async (command: TaskCommand): Promise<never> => {
    if (command.kind === 'take-queue')
      requests.push(`${Math.floor(time.now / SECOND)} s${command.isLastResort ? ', last resort' : ''}`);
    const { result } = log.apply(command);
    onChanged();
    if (!result.ok) throw new SwarmError(result.code, result.message);
    return result.value as never;
  };
  const queues = new LocalQueues(log.machine, { execute });
  const keeper = new QueueKeeper({
    ...{ instanceId: 'm', capacity: 1, machine: log.machine, queues },
    clock: createNodeClock(time, 'm' as NodeId, { offsetMs: 0, rate: 1 }),
    // It gives the queue up at once, and has no reason to take it again.
    openWorkspace: () => ({ whyUnable: () => 'no sandbox' }) as never,
    isWorking: () => true,
    ...options,
    onTrouble: (error) => expect.unreachable(String(error)),
  });
  const onChanged = (): void => {
    queues.onChanged();
    keeper.look();
  };
  onTestFinished(() => keeper.stop());
  for (const [second, event] of Object.entries(events)) {
    time.schedule({ at: Number(second) * SECOND, owner: undefined, run: () => [event(), onChanged()] });
  }
  for (onChanged(); time.step() !== undefined && time.now < 120 * SECOND;) await turn();
  return requests;
}

/** Work waits in a queue without a holder, and the base fails only on `m`. */
function leftToHost(): SharedQueue {
  const log = new SharedQueue(['host', 'm']);
  log.submitWork('a');
  log.drain(['m', 'host'], on('m'));
  log.submitWork('b');
  return log;
}

test.each<{ why: string; events(log: SharedQueue): Record<number, () => unknown>; requests: readonly string[] }>([
  { why: 'after 30 seconds without a holder', events: () => ({}), requests: ['30 s, last resort'] },
  { why: 'never while another makes progress', events: (log) => ({ 29: () => log.take('host') }), requests: [] },
  {
    why: '30 seconds after the latest holder has left',
    events: (log) => ({
      10: () => (log.holder = log.take('host')),
      20: () => log.ok({ kind: 'release-queue', ...log.holder }),
    }),
    requests: ['50 s, last resort'],
  },
  { why: 'as soon as no other is left', events: (log) => ({ 10: () => log.lose('host') }), requests: ['10 s'] },
])('a machine on which the base fails takes the queue $why', async ({ events, requests }) => {
  const log = leftToHost();
  expect(await requestsOf(log, events(log))).toEqual(requests);
});

test('a worker that is excluded from a run does not ask for its queue while it finishes another task', async () => {
  const log = new SharedQueue([]);
  log.join('m', { capacity: 2 });
  for (const name of ['a', 'b']) log.add(name);
  log.schedule();
  log.ok({ kind: 'fail', ...log.held('b'), code: UNFIT_FOR_RUN, isDeclined: true, next: 'park', reason: 'no sandbox' });
  expect(await requestsOf(log)).toEqual([]);
});

test('a machine that is unfit for a shared run never asks for its queue', async () => {
  expect(await requestsOf(leftToHost(), {}, { isUnfitFor: () => true })).toEqual([]);
});
