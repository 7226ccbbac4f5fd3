import { expect, test } from 'vitest';
import { MAX_BACKLOG_BYTES } from '#base/limits/tasks.ts';
import { selectIssues } from '#runs/planning/issue-selection.ts';
import { describeSkips } from '#runs/planning/issue-skips.ts';
import { withTesterAreas } from '#runs/planning/tester-areas.ts';

const THIRD = Math.floor(MAX_BACKLOG_BYTES / 3);

test.each([
  { why: 'the limit', limit: 2, taken: 'ab' },
  { why: 'the size, which no newer one overtakes', bytes: { a: THIRD, b: THIRD, c: THIRD + 9 }, taken: 'ab' },
  { why: 'a newer one that it needs', limit: 3, needs: { a: ['e'], e: ['d'] }, taken: 'ade' },
  { why: 'one whose needs do not fit', limit: 2, needs: { a: ['d', 'e'], b: ['a'] }, taken: 'cd' },
  { why: 'a need that two share', limit: 3, needs: { a: ['e'], b: ['e'] }, taken: 'abe' },
])('a night takes the oldest issues, given $why', ({ bytes = {}, limit = 100, needs = {}, taken }) => {
  const issues = [...'abcde'].map((id) => ({ id, bytes: bytes[id] ?? 1, needs: needs[id] ?? [] }));
  expect(selectIssues(issues, limit).map(({ id }) => id)).toEqual([...taken]);
});

test("last night's hundred issues hide no other skip, and no flag plans them again", () => {
  const done = Array.from({ length: 100 }, (_, at) => ({
    key: `${at + 1}`,
    why: 'is done in #500',
    remedy: 'name it',
  }));
  const others = [
    { key: '104', why: 'depends on 5' },
    { key: '140', why: 'was opened by eve', remedy: 'name it' },
  ];
  const source = { origin: 'acme/app', issues: [{ number: 140 }], permissions: { canWrite: () => false } };
  expect(describeSkips([...done, ...others], { records: new Map(), source }).warnings).toEqual([
    'skipped: #104 depends on 5',
    'skipped: #140 was opened by eve',
    'skipped: each of 100 issues (#1, #2, #3, #4, #5, #6, #7, #8, #9, #10 and 90 more) is done in #500; to plan one of them, name it with --issue',
    'to plan skipped issues too, add: --issue 140',
    expect.stringMatching(/add --trust-label$/),
  ]);
});

/** The items of tasks of these sizes. The planner has put all into one area. */
const itemsOf = (sizes: readonly number[]) =>
  sizes.flatMap((size, task) =>
    Array.from({ length: size }, (_, at) => ({ id: `i${task}-${at}`, coveredBy: [`t${task}`], area: 'all', item: {} })),
  );
const divide = (criteria: readonly object[], earlier?: object) =>
  withTesterAreas({ criteria }, { agents: 1, earlier }).criteria;

test.each([
  { tasks: [8, 8, 8, 1], areas: [25] },
  { tasks: [8, 8, 8, 2], areas: [16, 10] },
  { tasks: [...Array(12).fill(8), 4], areas: [24, 24, 24, 24, 4] },
  { tasks: Array(100).fill(1), areas: [25, 25, 25, 25] },
  { tasks: [3, 40, 3, 30], areas: [6, 40, 30] },
  { tasks: [60], areas: [60] },
])('tasks of $tasks items get testers for $areas, however few agents there are', ({ areas, tasks }) => {
  const criteria = divide(itemsOf(tasks));
  const names = [...new Set(criteria.map(({ area }) => area))];
  expect(names.map((name) => criteria.filter(({ area }) => area === name).length)).toEqual(areas);
  expect(new Set(criteria.map(({ area, coveredBy }) => `${coveredBy} ${area}`)).size).toBe(tasks.length);
});

test('an item without a task fills an area, and a criterion that is no item follows its task', () => {
  const criteria = divide([...itemsOf([25, 20]), { id: 'open', item: {} }, { id: 'docs', coveredBy: ['t1', 't0'] }]);
  expect(criteria.slice(-3).map(({ area }) => area)).toEqual(['items-2', 'items-2', 'items-2']);
});

test('a revision keeps the areas of the file', () => {
  const criteria = itemsOf([30, 30]).map((item, at) => ({ ...item, area: at % 2 ? 'odd' : 'even' }));
  expect(divide(criteria, { criteria })).toEqual(criteria);
  expect(divide(itemsOf([30, 30]), { criteria }).at(-1).area).toBe('items-2');
});
