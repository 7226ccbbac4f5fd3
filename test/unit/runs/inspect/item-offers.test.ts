import { expect, test } from 'vitest';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { readItemOffers } from '#runs/inspect/item-offers.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';

const DONE: ItemJson = { id: 'item-1', title: '', state: 'done', tasks: ['a'], commits: [{ commit: 'c', task: 'a' }] };
const GOAL: GoalJson = {
  ...{ text: null, title: null, status: 'met', assumptions: [], rounds: 0, acceptedBy: null },
  ...{ criteria: [], check: null, items: [DONE] },
};
const LANDED = { into: 'main', pullRequest: null, error: null };
const NIGHT: RunJson = { ...RUN, id: 'night', goal: GOAL, result: LANDED };
const LATER: RunJson = { ...RUN, id: 'later', key: 'k', base: 'b', settings: JSON.stringify({ itemsOf: NIGHT.key }) };
const REVERT: TaskJson = { ...TASK, id: 'revert-item-1', source: 'revert:night/a@3#item-1', merged: true };
const BOTH = ['follow-up', 'revert'];

async function offerAfter(run: Partial<RunJson>, task: Partial<TaskJson> = {}, night: Partial<RunJson> = {}) {
  const first = { record: { ...NIGHT, ...night }, tasks: async () => [] };
  const later = { record: { ...LATER, ...run }, tasks: async () => [{ ...REVERT, ...task }] };
  return (await readItemOffers(first.record, [later, first]))[0];
}

test.each([
  { why: 'its task works', run: { state: 'running' }, task: { state: 'running' }, state: 'running', actions: [] },
  { why: 'its run still lands', run: { state: 'running' }, state: 'running', actions: [] },
  {
    ...{ why: 'its task is parked', run: { state: 'needs-review' }, task: { state: 'parked', reason: 'it conflicts' } },
    ...{ state: 'stopped', reason: 'Task revert-item-1 is parked: it conflicts', actions: [] },
  },
  { why: 'its host has died', run: { state: 'interrupted' }, state: 'stopped', reason: 'interrupted', actions: [] },
  {
    why: 'it was cancelled',
    run: { state: 'cancelled' },
    task: { state: 'cancelled' },
    state: 'failed',
    actions: BOTH,
  },
  {
    ...{ why: 'the landing has failed', run: { result: { ...LANDED, into: null, error: 'main has moved' } } },
    ...{ state: 'failed', reason: 'main has moved', actions: BOTH },
  },
  { why: 'it found nothing to undo', run: {}, task: { merged: false }, state: 'failed', actions: BOTH },
  { why: 'its run has no target', run: {}, state: 'undelivered', actions: BOTH },
  { why: 'it has landed', run: { result: LANDED }, state: 'done', actions: BOTH },
] as const)('the action of a later run is $state if $why', async ({ actions, reason, run, state, task }) => {
  const latest = { kind: 'revert', runId: 'later', state, ...(reason && { reason: expect.stringContaining(reason) }) };
  expect(await offerAfter(run, task)).toMatchObject({ id: 'item-1', actions, latest });
});

test('a revert that waits for the merge of its pull request is not offered again, but a follow-up is', async () => {
  const pendingReverts = [{ id: 'item-1', partOf: 'a', by: 'later/revert-item-1', command: '', pullRequest: 'URL' }];
  expect(
    await offerAfter({ result: { ...LANDED, into: null, pullRequest: 'URL' } }, {}, { pendingReverts }),
  ).toMatchObject({
    actions: ['follow-up'],
    latest: { state: 'undelivered', reason: 'It takes effect when URL is merged' },
  });
});

test('an item is not offered a revert while that of its whole task is pending', async () => {
  const pendingReverts = [{ id: 'a', by: 'later/revert-a', command: '' }];
  const offer = await offerAfter({}, { source: 'revert:night/a@3' }, { pendingReverts });
  expect(offer).toEqual({ id: 'item-1', actions: ['follow-up'] });
});

test.each([
  { why: 'an answer', source: 'item:item-1', kind: 'follow-up' },
  { why: 'the follow-up of a done item', source: 'follow-up:night/item-1', kind: 'follow-up' },
  { why: 'a revert that includes it', source: 'revert:night/a@3#item-2#item-1', kind: 'revert' },
  { why: 'not the revert of another item', source: 'revert:night/a@3#item-11' },
  { why: 'not an answer in another backlog', source: 'item:item-1', run: { settings: '{}' } },
  { why: 'not a follow-up that was reverted', source: 'follow-up:night/item-1', task: { revertedBy: 'last/revert' } },
])('the latest action on an item is $why', async ({ kind, run = {}, source, task }) => {
  expect((await offerAfter(run, { source, ...task }))?.latest?.kind).toBe(kind);
});

test('an action is done once a later run has delivered its result', async () => {
  const settings = JSON.stringify({ itemsOf: NIGHT.key, worktrees: { continues: ['later'] } });
  const carrier = { record: { ...LATER, id: 'last', key: 'l', result: LANDED, settings }, tasks: async () => [] };
  const later = { record: LATER, tasks: async () => [REVERT] };
  const [offer] = await readItemOffers(NIGHT, [carrier, later, { record: NIGHT, tasks: async () => [] }]);
  expect(offer?.latest?.state).toBe('done');
});

test('an issue that a later night has done offers nothing on the earlier one', async () => {
  const goal = { ...GOAL, items: [{ ...DONE, run: 'later' }] };
  expect(await offerAfter({ settings: '{}' }, {}, { goal })).toEqual({ id: 'item-1', actions: [] });
});
