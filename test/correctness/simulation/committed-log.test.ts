import { describe, expect, test } from 'vitest';
import { type Configuration, configuration } from '#base/protocol/state.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { encodeConfiguration } from '#consensus/raft/membership.ts';
import { CommittedLog } from './committed-log.ts';
import type { NodeView } from './invariants.ts';

const ids = (text: string) => text.split('').map(nodeId);
const simple = (voters: string): Configuration => configuration(ids(voters));
const joint = (voters: string, votersOutgoing: string): Configuration => {
  return { ...simple(voters), votersOutgoing: ids(votersOutgoing), autoLeave: true };
};

/** Commits `configs` one after the other, from `abc` on; every disk holds all entries. */
function commit(...configs: readonly Configuration[]): CommittedLog {
  const log = new CommittedLog({
    bootstrap: simple('abc'),
    durable: () => ({
      hardState: { term: term(1), votedFor: undefined },
      lastIndex: logIndex(99),
      base: { index: logIndex(99), term: term(1) },
      termAt: () => term(1),
    }),
    onCommitted: () => undefined,
  });
  configs.forEach((config, at) => {
    const view = { id: nodeId('a'), configurations: { latest: config, at: () => config } };
    const data = encodeConfiguration(config);
    const entry = { index: logIndex(at + 1), term: term(1), kind: 'config', data } as const;
    log.admit(view as unknown as NodeView, term(1), entry);
  });
  return log;
}

describe('successive committed configurations', () => {
  test.each([
    { why: 'one voter added', configs: [simple('abcd')] },
    { why: 'one voter removed', configs: [simple('ab')] },
    { why: 'two voters added through a joint phase', configs: [joint('abcde', 'abc'), simple('abcde')] },
    { why: 'one voter replaced through a joint phase', configs: [joint('abd', 'abc'), simple('abd')] },
  ])('$why: accepted', ({ configs }) => {
    expect(commit(...configs).configuration).toEqual(configs.at(-1));
  });

  test.each([
    { why: 'two voters added at once', configs: [simple('abcde')] },
    { why: 'one voter replaced at once', configs: [simple('abd')] },
    { why: 'a joint phase that does not start from the current voters', configs: [joint('abd', 'xyz')] },
    { why: 'a joint phase that ends with other voters', configs: [joint('abd', 'abc'), simple('abe')] },
  ])('$why: reported, because their quorums need not overlap', ({ configs }) => {
    expect(() => commit(...configs)).toThrow(/Overlapping quorums/);
  });
});

describe('a node that restores a snapshot', () => {
  test('must start after a committed entry', () => {
    const log = commit(simple('ab'));
    expect(() => log.checkPosition(nodeId('a'), { index: logIndex(1), term: term(1) })).not.toThrow();
    expect(() => log.checkPosition(nodeId('a'), { index: logIndex(1), term: term(2) })).toThrow(/not committed/);
    expect(() => log.checkPosition(nodeId('a'), { index: logIndex(2), term: term(1) })).toThrow(/not committed/);
  });

  test('must have the same state as the other nodes at that index', () => {
    const log = commit(simple('ab'));
    log.checkDigest(nodeId('a'), logIndex(1), 'x');
    expect(() => log.checkDigest(nodeId('b'), logIndex(1), 'y')).toThrow(/Equal states/);
  });
});
