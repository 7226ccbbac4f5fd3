import { describe, expect, test } from 'vitest';
import { type Configuration, configuration } from '#base/protocol/state.ts';
import { nodeId } from '#base/values/ids.ts';
import type { PeerStatus } from '#consensus/node/port.ts';
import { applySimple, enterJoint, MembershipError } from '#consensus/raft/membership.ts';
import { type AdmissionProgress, type AdmissionStep, nextStep } from '#swarm/members/membership.ts';

const a = nodeId('a');
const b = nodeId('b');
/** Lost its data, and comes back as `again`. */
const former = nodeId('c');
const again = nodeId('c.9');

const ADMISSION: AdmissionProgress = { memberId: again, former, voter: true, wasMember: false, hasRetired: false };
const LET_IN = { wasMember: true, hasRetired: true };

function peer(more: Partial<PeerStatus> = {}): PeerStatus {
  return { id: again, mode: 'replicate', matchIndex: 0, lag: 0, inFlight: 0, ...more } as PeerStatus;
}

function joint(config: Configuration): Configuration {
  const next = enterJoint(config, [{ type: 'add-voter', id: again }], { autoLeave: true });
  if (next instanceof MembershipError) throw next;
  return next;
}

const REPLACE = [
  { type: 'remove', id: former },
  { type: 'add-learner', id: again },
];

test.each<{
  why: string;
  seen: Configuration;
  peers?: readonly PeerStatus[];
  progress?: Partial<AdmissionProgress>;
  step: AdmissionStep | { kind: 'change'; changes: readonly object[] };
}>([
  {
    why: 'at first it takes the place of what it was, in one change',
    seen: configuration([a, b, former]),
    step: { kind: 'change', changes: REPLACE },
  },
  {
    why: 'another change is on its way, and would refuse this one',
    seen: joint(configuration([a, b, former])),
    step: { kind: 'wait' },
  },
  {
    why: 'its former id has been removed meanwhile',
    seen: configuration([a, b]),
    step: { kind: 'change', changes: [REPLACE[1] ?? {}] },
  },
  {
    why: 'the answer was lost: that it is in counts once the leader says that this is committed',
    seen: configuration([a, b], [again]),
    step: { kind: 'change', changes: [] },
  },
  {
    why: 'let in, but what its former self held is not given back',
    seen: configuration([a, b], [again]),
    progress: { wasMember: true },
    step: { kind: 'retire' },
  },
  {
    why: 'it replaces no member, so there is nothing to release',
    seen: configuration([a, b], [again]),
    progress: { wasMember: true, former: undefined, voter: false },
    step: { kind: 'done' },
  },
  {
    why: 'the leader does not keep book of it yet',
    seen: configuration([a, b], [again]),
    progress: LET_IN,
    step: { kind: 'wait' },
  },
  {
    why: 'a snapshot is on its way to it',
    seen: configuration([a, b], [again]),
    peers: [peer({ mode: 'snapshot' })],
    progress: LET_IN,
    step: { kind: 'wait' },
  },
  {
    why: 'too much is missing: as a voter it would hold up every decision',
    seen: configuration([a, b], [again]),
    peers: [peer({ lag: 100 })],
    progress: LET_IN,
    step: { kind: 'wait' },
  },
  {
    why: 'it has caught up',
    seen: configuration([a, b], [again]),
    peers: [peer({ lag: 99 })],
    progress: LET_IN,
    step: { kind: 'change', changes: [{ type: 'add-voter', id: again }] },
  },
  {
    why: 'it shall not vote, nor did its former self',
    seen: configuration([a, b], [again]),
    peers: [peer()],
    progress: { ...LET_IN, voter: false },
    step: { kind: 'done' },
  },
  { why: 'it votes', seen: configuration([a, b, again]), progress: LET_IN, step: { kind: 'done' } },
  {
    why: 'a person has taken it out before it could vote: that counts',
    seen: configuration([a, b]),
    progress: { wasMember: true },
    step: { kind: 'superseded' },
  },
])('$why: $step.kind', ({ seen, peers = [], progress, step }) => {
  expect(nextStep({ configuration: seen, peers }, { ...ADMISSION, ...progress })).toEqual(step);
});

describe('whatever has happened meanwhile, going on by what is seen ends with one voter more and the former one gone', () => {
  test.each([
    { why: 'nothing', seen: configuration([a, b, former]) },
    { why: 'its former self was demoted', seen: configuration([a, b], [former]) },
    { why: 'a person has let it in', seen: configuration([a, b, former], [again]) },
    { why: 'a person has let it vote', seen: configuration([a, b, former, again]) },
  ])('$why', ({ seen }) => {
    let now = seen;
    let progress: AdmissionProgress = ADMISSION;
    const kinds: string[] = [];
    for (;;) {
      const step = nextStep({ configuration: now, peers: [peer()] }, progress);
      kinds.push(step.kind);
      if (step.kind === 'done') break;
      if (step.kind === 'retire') progress = { ...progress, hasRetired: true };
      if (step.kind !== 'change') continue;
      const next = applySimple(now, step.changes);
      if (next instanceof MembershipError) throw next;
      now = next;
      progress = { ...progress, wasMember: true };
    }
    expect(now).toEqual(configuration([a, b, again]));
    expect(kinds.length).toBeLessThan(6);
  });
});
