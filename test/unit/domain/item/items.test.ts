import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { collectFindings } from '#domain/findings/collect.ts';
import { collectItems } from '#domain/item/collect.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { markReverted, revertSourceOf } from '#domain/task/reverts.ts';
import { isWorkDone } from '#views/run-result.ts';
import { BacklogLog } from '../../../support/domain/backlog-log.ts';
import { restored } from '../../../support/domain/log.ts';

const OPEN = { id: 'i2', is: 'open', reason: 'Which input?' };

test('an open item leaves the goal unmet, and keeps neither the run from ending nor the rest from landing', () => {
  const log = new BacklogLog();
  expect(log.outcomes).toBe('pending pending open pending');
  expect(log.deliver().land()).toBe('WRONG_STATE');
  expect(log.judge()).toBeUndefined();
  expect([log.outcomes, log.goal.status, log.due]).toEqual(['done done open duplicate', 'unmet', undefined]);
  expect(log.goal.items[2]).toMatchObject({ reason: 'Red or blue?', evidence: 'ran i3' });
  expect([log.close(), log.land(), isWorkDone(log, log.tasks)]).toEqual(['landing', 'ok', false]);
});

test.each([
  { why: 'confirmed, it opens its duplicate', verdict: { outcome: { is: 'open' } }, states: 'done open open open' },
  { why: 'the tester shows that it works', verdict: { outcome: { is: 'done' } }, states: 'done done open duplicate' },
  { why: 'it was true before', verdict: { outcome: { is: 'no-change' } }, states: 'done no-change open duplicate' },
  { why: 'it was only difficult', verdict: { status: 'unmet' }, states: 'done unmet open unmet', next: 'replan' },
  {
    why: 'half of it is there',
    verdict: { outcome: { is: 'partial' } },
    states: 'done unmet open unmet',
    next: 'replan',
  },
])("the tester decides on a coder's claim: $why", ({ next = 'check', states, verdict }) => {
  const log = new BacklogLog().deliver({ items: [OPEN] });
  expect(log.judge({ i2: verdict })).toBeUndefined();
  expect(log.outcomes).toBe(states);
  expect(Object.keys(log.states).at(-1)).toContain(next);
});

test.each([
  { why: '"met" for an item that was left out', verdict: { i3: { outcome: undefined } }, error: 'needs an "outcome"' },
  { why: 'a duplicate of itself', verdict: { i1: { outcome: { is: 'duplicate', of: 'i1' } } }, error: 'another item' },
  { why: 'a duplicate of nothing', verdict: { i1: { outcome: { is: 'duplicate' } } }, error: 'another item' },
])('a tester must correct $why, and nothing lands meanwhile', ({ error, verdict }) => {
  const log = new BacklogLog().deliver();
  expect(log.judge(verdict)).toEqual([expect.stringContaining(error)]);
  expect(log.land()).toBe('WRONG_STATE');
});

test("the tester gets the coder's claim", () => {
  const { message } = new BacklogLog().deliver({ items: [OPEN] }).ask();
  expect(message).toContain('item: {"id":"i2","claim":{"is":"open","reason":"Which input?"}}');
});

test('two items that are duplicates of each other are not done', () => {
  const log = new BacklogLog().deliver();
  log.judge({ i2: { outcome: { is: 'duplicate', of: 'i4' } } });
  expect(log.outcomes).toBe('done unmet open unmet');
});

test('without a tester, the claims stand, and a dropped or reverted task takes its items along', () => {
  const log = new BacklogLog({ tester: undefined }).deliver({ items: [{ id: 'i1', is: 'partial' }] });
  expect([log.outcomes, log.goal.items.some(({ evidence }) => evidence)]).toEqual(['unmet done open duplicate', false]);
  log.work('undo', { source: revertSourceOf(log.tasks[0]) });
  expect(log.outcomes).toBe('reverted reverted open reverted');
  const dropped = new BacklogLog({ tester: undefined });
  dropped.ok({ kind: 'cancel', taskId: 'r/a' });
  expect(dropped.outcomes).toBe('unmet unmet open unmet');
});

test('an answer needs a new verdict even if it changes nothing, and the tester gets it', () => {
  const log = new BacklogLog().deliver();
  log.judge();
  log.add('answer', {}, { source: 'item:i3', prompt: 'Blue, as it is.' });
  expect([log.outcomes, log.land()]).toEqual(['done done pending duplicate', 'WRONG_STATE']);
  const work = { branch: 'raft/r/task/answer', merged: false, verified: false };
  log.ok({ kind: 'complete', ...log.held('answer'), work, result: { status: 'no-change', summary: 'It is blue.' } });
  expect([log.goal.status, log.due]).toEqual(['unchecked', { kind: 'add' }]);
  expect(log.ask().message).toContain('"followUp":"Blue, as it is."');
});

test('a task gets its own items, and a repair gets all, with those that it must not build', () => {
  const log = new BacklogLog().deliver();
  log.judge({ i1: { status: 'unmet' } });
  log.propose('fix');
  const itemsOf = (id: string) => planContextOf(log.task(id), log.machine).items.map((one) => one.state ?? one.id);
  expect([itemsOf('r/a'), itemsOf('r/fix')]).toEqual([
    ['i1', 'i2'],
    ['i1', 'i2', 'open', 'duplicate'],
  ]);
});

test('an item is reverted with the repair that made it work', () => {
  const log = new BacklogLog().deliver();
  log.judge({ i1: { status: 'unmet' } });
  log.propose('fix');
  log.work('fix');
  log.judge();
  expect(log.outcomes).toBe('done done open duplicate');
  log.work('undo', { source: revertSourceOf(log.tasks.find(({ id }) => id === 'r/fix')) });
  expect(log.outcomes).toBe('reverted done open duplicate');
});

test('a snapshot keeps claims and verdicts', () => {
  const log = new BacklogLog().deliver({ items: [OPEN] });
  log.judge({ i2: { outcome: { is: 'open' } } });
  const copy = restored(Array.from({ [Symbol.iterator]: () => log.machine.capture() }));
  expect(copy.describeRuns('r')[0].goal).toEqual(log.goal);
});

test('items and the claims about them belong to level 12', () => {
  expect(levelOf({ kind: 'start-run', plan: { goal: new BacklogLog().run('r').plannedGoal } })).toBe(12);
  const report = { kind: 'complete', result: { status: 'done', summary: '', items: [OPEN] } };
  expect(levelOf(report)).toBe(12);
  expect(levelOf({ kind: 'record-pass', author: report })).toBe(12);
});

test('the revert of an item concerns that item, its duplicate and its findings, until it is reverted itself', () => {
  const concerns = ['i1 prints more.', 'i2 prints less.', 'i1 and i2 are slower.'];
  const log = new BacklogLog().deliver({ concerns });
  const a = { ...log.tasks[0], parts: ['i1', 'i2'].map((id) => ({ commit: id, items: [id] })) };
  const revert = {
    ...a,
    id: 'r/undo',
    parts: undefined,
    result: undefined,
    findingReports: [],
    source: revertSourceOf(a, 'i2'),
  };
  const restore = { ...revert, id: 'r/redo', source: revertSourceOf(revert) };
  const seen = (tasks) => [
    collectItems(log.run('r').plannedGoal, tasks).map(({ commits = [], state }) =>
      [state, ...commits.map(({ commit }) => commit)].join(' '),
    ),
    collectFindings(markReverted(tasks)).map(({ summary }) => summary),
  ];
  expect(seen([a, revert])).toEqual([
    ['done i1', 'reverted i2', 'open', 'reverted'],
    [concerns[0], concerns[2]],
  ]);
  expect(seen([a, revert, restore])).toEqual([['done i1', 'done i2', 'open', 'duplicate'], concerns]);
});
