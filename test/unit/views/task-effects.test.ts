import { expect, test } from 'vitest';
import { describeFollowUp, describeRevert, type TaskDestination } from '#views/task-effects.ts';

const ITEMS = [11, 12, 13].map((number) => ({ id: `item-${number}`, source: `acme/app#${number}` }));
const PULL = 'https://github.com/acme/app/pull/1';
const NEW: TaskDestination = {
  runId: 'night',
  placement: 'new',
  hasTester: false,
  into: null,
  pullRequestBase: null,
  pulls: [],
};
const SCOPE = { commits: 1, leaving: ['item-12'], staying: ['item-11'], dependents: [] };

test.each<{ why: string; differs: Partial<TaskDestination>; says: string }>([
  { why: 'no target', differs: {}, says: 'The run does not land by itself' },
  { why: 'a branch', differs: { into: 'main' }, says: 'When the run finishes, it lands on main.' },
  { why: 'a paused run', differs: { placement: 'added', isPaused: true }, says: 'waits while that is paused' },
  { why: 'a stopped run', differs: { placement: 'resumed' }, says: 'run night, which is resumed' },
  {
    why: 'a rejected pull request',
    differs: { into: 'main', pullRequestBase: 'main' },
    says: 'changes no pull request',
  },
  {
    why: 'a shared pull request',
    differs: { pullRequestBase: 'main', pulls: [{ kind: 'pushes', url: PULL }] },
    says: `pushes to pull request ${PULL}. Its merge then no longer closes #12.`,
  },
])('a revert says where it goes: $why', ({ differs, says }) => {
  expect(describeRevert(SCOPE, { ...NEW, ...differs }, ITEMS).join(' ')).toContain(says);
});

test('the revert of a task names the issues that go with it', () => {
  const scope = { ...SCOPE, task: 'night/prices', commits: 2, leaving: ['item-11', 'item-12'], staying: ['item-13'] };
  expect(describeRevert(scope, NEW, ITEMS).slice(0, 2)).toEqual([
    'This reverts task night/prices, and with it #11, #12 (2 commits), through the merge queue.',
    'It keeps #13.',
  ]);
});

test('the revert of an issue says that its follow-up stays, and how to revert that', () => {
  const dependents = [{ id: 'later/prices-follow-up', state: 'completed' }] as const;
  expect(describeRevert({ ...SCOPE, dependents }, NEW, ITEMS).join(' ')).toMatch(
    /follow-ups stays, .*task revert": later\/prices-follow-up \(completed\)/,
  );
});

test.each([
  { why: 'an answer in a run with a tester', kind: 'answer', hasTester: true, says: 'A tester' },
  { why: 'an answer in a plan without one', kind: 'answer', hasTester: false, says: 'No tester' },
  { why: 'another try in a plan without one', kind: 'try-again', hasTester: false, says: 'No tester' },
  { why: 'a done issue of an ended run', kind: 'item', hasTester: false, says: 'No tester' },
] as const)('a follow-up says whether a tester checks it: $why', ({ hasTester, kind, says }) => {
  const subject = { kind, item: 'item-12', waiting: [], damage: undefined, task: { id: 'prices' } };
  const text = describeFollowUp(subject, { ...NEW, hasTester }, ITEMS).join(' ');
  expect(text.match(/\w+ tester/g)).toEqual([says]);
});

test('the follow-up of a task says that it does not answer its open issue', () => {
  const task = { id: 'prices', state: 'completed', worktree: null } as const;
  const subject = { kind: 'task', task, items: ['item-12', 'item-13'], unanswered: ['item-13'] } as const;
  expect(describeFollowUp(subject, NEW, ITEMS).join(' ')).toMatch(/worked on #12, #13\. This is no answer .* for #13;/);
});

test('an acceptance names the damage, and the issues that wait', () => {
  const subject = { kind: 'accept', item: 'item-12', waiting: ['item-13'], damage: ['Totals are negative.'] } as const;
  expect(describeFollowUp(subject, NEW, ITEMS).join(' ')).toMatch(
    /damage: Totals are negative\..*waits for #12: #13\./,
  );
});
