import { expect, test } from 'vitest';
import { outageReason, WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { OutageWatch } from '#runs/host/outage-watch.ts';
import { ManualClock } from '../../../support/swarm/manual-clock.ts';

const REASON = outageReason({ cause: 'network', detail: 'no route' });
const STOP = `reached the outage limit of 10 s while ${REASON}`;

function openWatch(queued: readonly string[] = []) {
  const clock = new ManualClock();
  const stops: string[] = [];
  const onLimit = (reason: string) => stops.push(reason);
  const watch = new OutageWatch({ clock, limitMs: 10_000, onLimit, readQueued: async () => queued });
  const set = (id: string, reason: string, state = 'running') =>
    watch.onEvent({ type: 'tasks', holds: [], tasks: [{ id, reason, state } as TaskJson] });
  return { set, watch, stopsAfter: (ms: number) => clock.pass(ms).then(() => stops) };
}

test('the time starts again when an outage is over, but not when its details change', async () => {
  const { set, stopsAfter } = openWatch();
  set('a', REASON);
  await stopsAfter(9_000);
  set('a', '');
  set('a', `${REASON} yet`);
  expect(await stopsAfter(9_000)).toEqual([]);
  set('a', REASON);
  expect(await stopsAfter(5_000)).toEqual([STOP]);
});

test('other work ends first, unless it waits for an agent', async () => {
  const { set, stopsAfter } = openWatch(['b', 'c']);
  set('a', REASON);
  set('b', '');
  set('c', 'merge conflict');
  expect(await stopsAfter(20_000)).toEqual([]);
  set('b', WAITING_FOR_TURN);
  expect(await stopsAfter(20_000)).toEqual([]);
  set('b', '', 'completed');
  expect(await stopsAfter(2_000)).toEqual([STOP]);
});

test('a wait of the host counts', async () => {
  const { stopsAfter, watch } = openWatch();
  watch.onEvent({ type: 'outage', reason: REASON });
  expect(await stopsAfter(10_000)).toEqual([STOP]);
});

const BLOCKED = outageReason({ cause: 'sandbox', detail: 'add the path' });

test.each([
  { why: 'the queue reports it', events: [{ type: 'queue', queue: 'r1', obstacle: 'add the path' }], stops: true },
  { why: 'an attempt reports it', task: { state: 'running', phase: 'setup' }, stops: true },
  { why: 'a queued request has it from before a resume', task: { state: 'running', phase: 'verifying' }, stops: false },
] as const)('an outage of the sandbox stops the run at once, if $why: $stops', async ({ stops, ...news }) => {
  const { set, stopsAfter, watch } = openWatch();
  set('other', '');
  const tasks = 'task' in news ? [{ id: 'a', reason: BLOCKED, ...news.task } as TaskJson] : [];
  const notice = { type: 'applied', index: 1, events: 'events' in news ? news.events : [], tasks } as const;
  for (const _ of ['first', 'repeated']) watch.onEvent({ type: 'notice', notice });
  expect(await stopsAfter(0)).toEqual(stops ? ['add the path'] : []);
});
