import { describe, expect, test } from 'vitest';
import { MAX_BALLOT_TERMS } from '#base/limits/security.ts';
import { nodeId, term } from '#base/values/ids.ts';
import { decodeBallots, encodeBallots, VoteLedger } from '#siblings/security-manager/vote-ledger.ts';
import { pack } from '#swarm/client/wire.ts';

describe('the vote ledger', () => {
  const [a, b, c, x] = ['a', 'b', 'c', 'x'].map(nodeId) as [never, never, never, never];
  const vote = (candidate: never, witness: never, at = 7) => ({
    term: term(at),
    voter: x,
    candidate,
    witness,
  });

  test.each([
    { why: 'one vote seen by two members', votes: [vote(a, a), vote(a, b)], found: 0 },
    { why: 'votes in two terms', votes: [vote(a, a), vote(b, b, 8)], found: 0 },
    { why: 'two votes in one term, seen by one member', votes: [vote(a, a), vote(x, a)], found: 1 },
    { why: 'two votes in one term, seen by two members', votes: [vote(a, a), vote(b, b)], found: 1 },
    {
      why: 'the same two votes reported again',
      votes: [vote(a, a), vote(b, b), vote(a, c), vote(b, a)],
      found: 1,
    },
    { why: 'three votes', votes: [vote(a, a), vote(b, b), vote(c, c)], found: 2 },
  ])('$why: $found contradictions', ({ votes, found }) => {
    const ledger = new VoteLedger();
    expect(votes.flatMap((one) => ledger.add(one) ?? [])).toHaveLength(found);
  });

  test('names both witnesses of a contradiction', () => {
    const ledger = new VoteLedger();
    ledger.add(vote(a, a));
    expect(ledger.add(vote(b, c))).toEqual({
      term: 7,
      voter: x,
      first: { candidate: a, witness: a },
      second: { candidate: b, witness: c },
    });
  });

  test('forgets old terms', () => {
    const ledger = new VoteLedger();
    for (let at = 1; at <= MAX_BALLOT_TERMS + 3; at++) ledger.add(vote(a, a, at));
    expect(ledger.ballots).toHaveLength(MAX_BALLOT_TERMS);
    expect(ledger.ballots[0]?.term).toBe(4);
  });

  test('accepts only ballots from the wire', () => {
    const ballots = [{ term: term(7), voter: x, candidate: a }];
    expect(decodeBallots(encodeBallots(ballots))).toEqual(ballots);
    for (const lie of [
      null,
      'x',
      [1],
      [{ term: 0, voter: 'x', candidate: 'a' }],
      [{ term: 1, voter: '../x', candidate: 'a' }],
    ]) {
      expect(() => decodeBallots(pack(lie))).toThrow(expect.objectContaining({ code: 'MALFORMED' }));
    }
  });
});
