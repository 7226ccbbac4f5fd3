import { expect, test } from 'vitest';
import { type Lab, settled } from './lab.ts';

/** When the leader sent heartbeats in the next `ms`. */
function heartbeatsIn(lab: Lab, ms: number): readonly number[] {
  const first = lab.frames.length;
  lab.run(ms);
  const beats = lab.frames.slice(first).filter(({ messages }) => messages.some(({ type }) => type === 'heartbeat'));
  return [...new Set(beats.map(({ at }) => at))];
}

test('an idle leader sends a heartbeat every 900 ms, and leads on', () => {
  const lab = settled();
  const leader = lab.leader();
  const { term } = lab.at(leader).node.status();
  expect(heartbeatsIn(lab, 63_000)).toHaveLength(70);
  expect(lab.at(leader).node.status()).toMatchObject({ role: 'leader', term, heartbeatMs: 900 });
});

test.each([
  { why: 'a command', work: (lab: Lab) => lab.propose(lab.follower(), 'x') },
  { why: 'a read', work: (lab: Lab) => lab.at(lab.follower()).node.readBarrier(() => undefined) },
])('$why ends the rest for a second', ({ work }) => {
  const lab = settled();
  work(lab);
  expect(heartbeatsIn(lab, 1_000).length).toBeGreaterThanOrEqual(9);
  lab.run(1_500);
  expect(heartbeatsIn(lab, 9_000)).toHaveLength(10);
});

test('with lease reads a leader never rests', () => {
  const lab = settled({ config: { leaseReads: true } });
  expect(heartbeatsIn(lab, 4_000)).toHaveLength(40);
});
