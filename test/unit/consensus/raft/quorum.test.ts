import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type NodeId, nodeId } from '#base/values/ids.ts';
import { quorumValue, voteResult } from '#consensus/raft/quorum.ts';

interface Halves {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
}

/** One letter per node. */
const ids = (letters: string): NodeId[] => [...letters].map(nodeId);

/** `abc`, or `abc+cde` for incoming and outgoing voters. */
function halves(text: string): Halves {
  const [incoming = '', outgoing = ''] = text.split('+');
  return { voters: ids(incoming), votersOutgoing: ids(outgoing) };
}

function subsets<T>(items: readonly T[]): T[][] {
  return Array.from({ length: 2 ** items.length }, (_, mask) => items.filter((_item, at) => (mask >> at) & 1));
}

// The oracle applies the definitions to every set of nodes. It shares no sorting or thresholds with the code under test.

/** All sets that contain more than half of each non-empty half. */
function quorumsOf({ voters, votersOutgoing }: Halves): NodeId[][] {
  const covers = (set: readonly NodeId[], half: readonly NodeId[]): boolean =>
    half.length === 0 || half.filter((id) => set.includes(id)).length > half.filter((id) => !set.includes(id)).length;
  const everyone = [...new Set([...voters, ...votersOutgoing])];
  return subsets(everyone).filter((set) => covers(set, voters) && covers(set, votersOutgoing));
}

/** The highest index that all members of some quorum have. */
function oracleIndex(quorums: readonly NodeId[][], match: (id: NodeId) => number): number {
  return Math.max(...quorums.map((quorum) => Math.min(...quorum.map(match))));
}

/** Won if some quorum has granted its votes, and lost if every quorum contains a rejection. */
function oracleVote(quorums: readonly NodeId[][], votes: ReadonlyMap<NodeId, boolean>): string {
  if (quorums.some((quorum) => quorum.every((id) => votes.get(id) === true))) return 'won';
  return quorums.every((quorum) => quorum.some((id) => votes.get(id) === false)) ? 'lost' : 'pending';
}

const NODES = ids('abcdefghi');

/** The values of a, b, c and so on; 0 for the remaining nodes. */
const matchOf = (values: readonly number[]) => (id: NodeId) => values[NODES.indexOf(id)] ?? 0;

/** The votes of a, b, c and so on: `y`, `n`, or `?` for no response. */
function votesOf(text: string): Map<NodeId, boolean> {
  return new Map(NODES.flatMap((id, at) => (text[at] === 'y' || text[at] === 'n' ? [[id, text[at] === 'y']] : [])));
}

describe('the committed index', () => {
  test.each([
    { why: 'no voters impose no limit', config: '', match: [], committed: Number.POSITIVE_INFINITY },
    { why: 'a single voter decides alone', config: 'a', match: [6], committed: 6 },
    { why: 'a voter without an acknowledgement counts as 0', config: 'ab', match: [6], committed: 0 },
    { why: 'two voters need both', config: 'ab', match: [6, 4], committed: 4 },
    { why: 'three voters need two', config: 'abc', match: [2, 9, 6], committed: 6 },
    { why: 'two of four are not a majority', config: 'abcd', match: [8, 8, 3, 1], committed: 3 },
    { why: 'five voters tolerate two that lag', config: 'abcde', match: [0, 7, 0, 8, 9], committed: 7 },
    { why: 'indexes are compared as numbers', config: 'abc', match: [9, 10, 200], committed: 10 },
    { why: 'a non-voter does not count', config: 'abc', match: [5, 1, 1, 5, 5], committed: 1 },
    { why: 'joint: the outgoing half lags', config: 'abc+def', match: [9, 9, 9, 9, 2, 1], committed: 2 },
    { why: 'joint: the incoming half lags', config: 'abc+def', match: [9, 2, 1, 9, 9, 9], committed: 2 },
    { why: 'joint: a shared voter counts in both halves', config: 'abc+cde', match: [7, 0, 8, 0, 6], committed: 6 },
    { why: 'joint: a majority of the union is not enough', config: 'abc+cde', match: [7, 7, 7], committed: 0 },
  ])('$why', ({ config, match, committed }) => {
    expect(quorumValue(halves(config), matchOf(match))).toBe(committed);
    expect(oracleIndex(quorumsOf(halves(config)), matchOf(match))).toBe(committed);
  });
});

describe('the result of a vote', () => {
  test.each([
    { why: 'no voters cannot object', config: '', votes: '', result: 'won' },
    { why: 'a single voter has not responded', config: 'a', votes: '?', result: 'pending' },
    { why: 'one rejection of two is final', config: 'ab', votes: '?n', result: 'lost' },
    { why: 'two of three win despite a rejection', config: 'abc', votes: 'yny', result: 'won' },
    { why: 'the third voter breaks a tie', config: 'abc', votes: 'yn?', result: 'pending' },
    { why: 'a tie of four is lost', config: 'abcd', votes: 'yynn', result: 'lost' },
    { why: 'votes of non-voters do not count', config: 'abc', votes: 'y??yy', result: 'pending' },
    { why: 'joint: one half is not enough', config: 'abc+def', votes: 'yyyy??', result: 'pending' },
    { why: 'joint: one half has lost while the other is open', config: 'abc+def', votes: '???nn?', result: 'lost' },
    { why: 'joint: one half has lost although the other has won', config: 'abc+def', votes: 'nnyyyy', result: 'lost' },
    { why: 'joint: a shared voter counts in both halves', config: 'abc+cde', votes: 'ynyny', result: 'won' },
  ])('$why', ({ config, votes, result }) => {
    expect(voteResult(halves(config), votesOf(votes))).toBe(result);
    expect(oracleVote(quorumsOf(halves(config)), votesOf(votes))).toBe(result);
  });
});

describe('both agree with a search of all quorums', () => {
  /** Gives each node the index of its digit, and the vote `?`, `y` or `n` by that digit modulo 3. */
  function compare(config: Halves, assignments: readonly (readonly number[])[]): void {
    const quorums = quorumsOf(config);
    const wrong = assignments.filter((digits) => {
      const match = matchOf(digits);
      const votes = votesOf(digits.map((digit) => '?yn'[digit % 3]).join(''));
      return (
        quorumValue(config, match) !== oracleIndex(quorums, match) ||
        voteResult(config, votes) !== oracleVote(quorums, votes)
      );
    });
    expect(wrong, `${config.voters.join('')}+${config.votersOutgoing.join('')}`).toEqual([]);
  }

  test('for every configuration of four nodes, with every assignment of three values', () => {
    const sets = subsets(NODES.slice(0, 4));
    const assignments = Array.from({ length: 3 ** 4 }, (_, n) => [...n.toString(3).padStart(4, '0')].map(Number));
    for (const voters of sets) for (const votersOutgoing of sets) compare({ voters, votersOutgoing }, assignments);
  });

  test('for random configurations of up to nine nodes', async () => {
    const half = fc.shuffledSubarray(NODES);
    const digits = fc.array(fc.nat(120), { minLength: NODES.length, maxLength: NODES.length });
    await fc.assert(
      fc.property(half, half, digits, (voters, votersOutgoing, values) =>
        compare({ voters, votersOutgoing }, [values]),
      ),
      { numRuns: 300 },
    );
  });
});
