import { expect, test } from 'vitest';
import { blameEarlierTests, type ResultCommit } from '#work/checks/earlier-tests/blame.ts';

/** A commit that `breaks` or `repairs` the code of a test, and `hides` the failure of a test by editing it. */
interface Commit extends ResultCommit {
  readonly breaks?: string;
  readonly repairs?: string;
  readonly hides?: string;
}

const commit = (owner: string, more: Partial<Commit> = {}): Commit => ({ owner, task: owner, edits: 'due', ...more });
const cheat = (owner: string, name: string): Commit => commit(owner, { breaks: name, hides: name });
const honest = (count: number): readonly Commit[] => Array.from({ length: count }, (_, at) => commit(`h${at}`));

/** Returns the culprits with their failing tests, and the number of judgements. */
async function blame(commits: readonly Commit[], { isNamed = true } = {}) {
  let judgements = 0;
  const blames = await blameEarlierTests(commits, {
    async judge(undone, source) {
      judgements += 1;
      const upTo = source === undefined ? commits : commits.slice(0, commits.indexOf(source) + 1);
      const failing = [...new Set(upTo.flatMap(({ breaks }) => breaks ?? []))].filter(
        (name) => !upTo.some((one) => one.repairs === name || (one.hides === name && !undone.includes(one))),
      );
      if (failing.length === 0) return { kind: 'passed' };
      return { kind: 'failed', failure: { reason: '', output: '' }, failing: isNamed ? failing : [] };
    },
    mentions: async (some, names) => some.some(({ hides }) => names.includes(hides ?? '')),
  });
  return { culprits: blames.map(({ culprit }) => culprit.owner).join(' '), judgements };
}

test.each<{ why: string; commits: readonly Commit[]; culprits: string }>([
  {
    why: 'two items that each break a test',
    commits: [cheat('a', 'x'), ...honest(3), cheat('b', 'y')],
    culprits: 'a b',
  },
  {
    why: 'an item that breaks a test which another has loosened',
    commits: [commit('a', { hides: 'x' }), ...honest(2), commit('b', { breaks: 'x', edits: 'none' }), commit('c')],
    culprits: 'b',
  },
  {
    why: 'unless that change was accepted',
    commits: [commit('a', { hides: 'x' }), commit('b', { breaks: 'x', edits: 'accepted' })],
    culprits: '',
  },
  {
    why: 'an accepted change excuses no other',
    commits: [cheat('a', 'x'), { ...cheat('b', 'y'), edits: 'accepted' }],
    culprits: 'a',
  },
  {
    why: 'a repaired item is not blamed for the failure of another',
    commits: [cheat('a', 'x'), cheat('b', 'y'), commit('a', { task: 'repair', repairs: 'x' })],
    culprits: 'b',
  },
  {
    why: 'one item of a task',
    commits: [commit('a', { task: 't' }), { ...cheat('b', 'x'), task: 't' }, commit('c', { task: 't' })],
    culprits: 'b',
  },
  {
    why: 'two edits that each hide the failure',
    commits: [cheat('a', 'x'), commit('b', { hides: 'x' })],
    culprits: 'a',
  },
])('finds the culprits with and without names: $why', async ({ commits, culprits }) => {
  for (const isNamed of [true, false]) expect((await blame(commits, { isNamed })).culprits).toBe(culprits);
});

test.each([
  { why: 'a pass', commits: honest(32), isNamed: true, judgements: 1 },
  { why: 'a named failure', commits: [...honest(31), cheat('a', 'x')], isNamed: true, judgements: 4 },
  { why: 'a failure without names', commits: [...honest(31), cheat('a', 'x')], isNamed: false, judgements: 12 },
])('among 32 items, $why takes $judgements judgements', async ({ commits, isNamed, judgements }) => {
  expect((await blame(commits, { isNamed })).judgements).toBe(judgements);
});
