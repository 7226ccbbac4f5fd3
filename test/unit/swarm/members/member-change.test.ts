import { describe, expect, test } from 'vitest';
import { type Configuration, configuration, isVoter, members } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { ClusterStatus, NodeJson } from '#swarm/client/status.ts';
import { changesFor, checkDanger, type MembershipRequest } from '#swarm/members/membership.ts';

const ids = (text: string): NodeId[] => text.split(' ').filter((id) => id !== '') as NodeId[];

interface Swarm {
  readonly voters: string;
  readonly learners?: string;
  /** Known instances that are no members. */
  readonly outside?: string;
  readonly down?: string;
  /** Entries that a learner lacks. */
  readonly lag?: Readonly<Record<string, number>>;
}

function clusterStatusOf({ voters, learners = '', outside = '', down = '', lag = {} }: Swarm): ClusterStatus {
  const config = configuration(ids(voters), ids(learners));
  const nodes = ids(`${voters} ${learners} ${outside}`).map((id) =>
    nodeOf(id, { config, isDown: ids(down).includes(id), lag: lag[id] ?? 0 }),
  );
  return {
    swarm: 'swarm',
    clusterId: 'cluster',
    coordinator: 'a',
    term: 1,
    elections: 1,
    quorum: true,
    engine: null,
    configuration: config,
    nodes,
  };
}

function nodeOf(
  id: NodeId,
  { config, isDown, lag }: { readonly config: Configuration; readonly isDown: boolean; readonly lag: number },
): NodeJson {
  return {
    id,
    agent: 'agent',
    url: isDown ? null : 'ws://localhost:7101',
    pid: 1,
    host: 'localhost',
    role: isDown ? 'down' : 'follower',
    quarantined: null,
    voter: isVoter(config, id),
    member: members(config).includes(id),
    term: 1,
    commitIndex: 5_000,
    appliedIndex: 5_000 - lag,
    lag,
    lastContactMs: 10,
    progress: { mode: 'replicate', matchIndex: (5_000 - lag) as never, lag, inFlight: 0 },
    snapshotIndex: 0,
    firstIndex: 1,
    repairing: null,
  };
}

const told = (request: MembershipRequest, swarm: Swarm): readonly string[] =>
  changesFor(request, clusterStatusOf(swarm)).map(({ type, id }) => `${type} ${id}`);

describe('what a request changes', () => {
  const swarm = { voters: 'a b', learners: 'c d', outside: 'x' };
  test.each<{ why: string; request: MembershipRequest; changes: readonly string[] }>([
    { why: 'in again, as a learner', request: { kind: 'add', ids: ['x'] }, changes: ['add-learner x'] },
    { why: 'a voter is not demoted by adding it', request: { kind: 'add', ids: ['a', 'c'] }, changes: [] },
    {
      why: 'several in one step',
      request: { kind: 'promote', ids: ['c', 'd'] },
      changes: ['add-voter c', 'add-voter d'],
    },
    {
      why: 'only those that are not so already',
      request: { kind: 'promote', ids: ['a', 'c'] },
      changes: ['add-voter c'],
    },
    { why: 'a voter learns', request: { kind: 'demote', ids: ['b'] }, changes: ['add-learner b'] },
    { why: 'a learner learns already', request: { kind: 'demote', ids: ['c'] }, changes: [] },
    { why: 'out', request: { kind: 'remove', ids: ['b', 'c'] }, changes: ['remove b', 'remove c'] },
    { why: 'out already', request: { kind: 'remove', ids: ['x'] }, changes: [] },
    {
      why: 'a learner votes in the place of a voter',
      request: { kind: 'replace', former: 'a', next: 'c' },
      changes: ['add-voter c', 'remove a'],
    },
    {
      why: 'in the place of a learner it learns',
      request: { kind: 'replace', former: 'c', next: 'x' },
      changes: ['add-learner x', 'remove c'],
    },
    { why: 'it votes already', request: { kind: 'replace', former: 'a', next: 'b' }, changes: ['remove a'] },
    { why: 'replaced already', request: { kind: 'replace', former: 'x', next: 'b' }, changes: [] },
  ])('$why', ({ request, changes }) => {
    expect(told(request, swarm)).toEqual(changes);
  });

  test.each<{ why: string; request: MembershipRequest; says: string }>([
    {
      why: 'no member',
      request: { kind: 'remove', ids: ['q'] },
      says: 'unknown node q; nodes: a, b, c, d, x',
    },
    {
      why: 'the new member is unknown',
      request: { kind: 'replace', former: 'a', next: 'q' },
      says: 'unknown node q',
    },
    { why: 'no member votes', request: { kind: 'promote', ids: ['x'] }, says: 'members add x' },
    { why: 'no member learns', request: { kind: 'demote', ids: ['x'] }, says: 'members add x' },
  ])('refused: $why', ({ request, says }) => {
    expect(() => told(request, swarm)).toThrow(says);
  });

  test('refused: no place to take', () => {
    const request: MembershipRequest = { kind: 'replace', former: 'x', next: 'y' };
    expect(() => told(request, { ...swarm, outside: 'x y' })).toThrow('cannot replace x: it is not a member');
  });
});

describe('what a change endangers', () => {
  const danger = (request: MembershipRequest, swarm: Swarm) => () => {
    const clusterStatus = clusterStatusOf(swarm);
    checkDanger(changesFor(request, clusterStatus), clusterStatus);
  };

  test.each<{ why: string; request: MembershipRequest; swarm: Swarm }>([
    {
      why: 'two of three would be left, both up',
      request: { kind: 'remove', ids: ['c'] },
      swarm: { voters: 'a b c', down: 'c' },
    },
    {
      why: 'a learner that is down does not count',
      request: { kind: 'demote', ids: ['c'] },
      swarm: { voters: 'a b c', learners: 'd', down: 'd' },
    },
    {
      why: 'a learner that lacks a little',
      request: { kind: 'promote', ids: ['b'] },
      swarm: { voters: 'a', learners: 'b', lag: { b: 1_000 } },
    },
  ])('nothing: $why', ({ request, swarm }) => {
    expect(danger(request, swarm)).not.toThrow();
  });

  test.each<{ why: string; request: MembershipRequest; swarm: Swarm; code: string; says: string }>([
    {
      why: 'the one that is up leaves',
      request: { kind: 'remove', ids: ['b'] },
      swarm: { voters: 'a b c', down: 'c' },
      code: 'UNSAFE_CHANGE',
      says: '2 of the remaining 2 voters must be running (down: c)',
    },
    {
      why: 'a learner far behind',
      request: { kind: 'promote', ids: ['b'] },
      swarm: { voters: 'a', learners: 'b', lag: { b: 1_001 } },
      code: 'UNSAFE_CHANGE',
      says: 'b is 1001 entries behind',
    },
    {
      why: 'a learner that is down',
      request: { kind: 'replace', former: 'a', next: 'd' },
      swarm: { voters: 'a b c', learners: 'd', down: 'd' },
      code: 'UNSAFE_CHANGE',
      says: 'd is down',
    },
    {
      why: 'no voter would be left',
      request: { kind: 'demote', ids: ['a'] },
      swarm: { voters: 'a', learners: 'b' },
      code: 'NO_VOTERS_LEFT',
      says: 'must have at least one voter',
    },
  ])('$why', ({ request, swarm, code, says }) => {
    expect(danger(request, swarm)).toThrow(expect.objectContaining({ code, message: expect.stringContaining(says) }));
  });

  test('not while another change is under way', () => {
    const clusterStatus = clusterStatusOf({ voters: 'a b c' });
    const joint = {
      ...clusterStatus,
      configuration: { ...clusterStatus.configuration, votersOutgoing: ids('a b') },
    };
    expect(() => checkDanger([{ type: 'remove', id: 'c' as NodeId }], joint)).toThrow(
      expect.objectContaining({ code: 'CHANGE_IN_FLIGHT' }),
    );
  });
});
