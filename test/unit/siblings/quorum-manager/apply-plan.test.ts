import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { configuration } from '#base/protocol/state.ts';
import { systemClock } from '#base/time/clock.ts';
import { type NodeId, nodeId } from '#base/values/ids.ts';
import { type MembershipChange, nextConfiguration } from '#consensus/raft/membership.ts';
import { applyPlan } from '#siblings/quorum-manager/apply-plan.ts';
import type { Observation } from '#siblings/quorum-manager/observer.ts';
import { plan } from '#siblings/quorum-manager/plan.ts';
import type { Policy } from '#siblings/quorum-manager/policy.ts';
import { HOUR, leader, learner, policy, silent, voter } from './members.ts';

type Context = Parameters<typeof applyPlan>[1];

/** A swarm that obeys. The test defines what happens after each change. */
class ScriptedSwarm {
  members: readonly Observation[];
  readonly changes: string[] = [];
  leads = true;
  hasQuorum = true;
  afterChange: () => unknown = () => undefined;

  constructor(...members: readonly Observation[]) {
    this.members = members;
  }

  planned(more: Partial<Policy> = {}) {
    return plan(this.members, policy(more));
  }

  /** Changes the observation of one member. */
  change(id: string, more: Partial<Observation>): void {
    this.members = this.members.map((one) => (one.id === id ? { ...one, ...more } : one));
  }

  remove(id: string): void {
    this.members = this.members.filter((one) => one.id !== id);
  }

  get voters(): string {
    return this.#of(true).join(' ');
  }

  get context(): Context {
    const id = this.members.find(({ isLeader }) => isLeader)?.id ?? nodeId('a');
    return {
      trialMs: 0,
      observe: () => (this.leads ? this.members : []),
      host: {
        clock: systemClock,
        id,
        status: () => this.#status(),
        readBarrier: async () => {
          if (!this.hasQuorum) throw new SwarmError('NO_QUORUM', 'no majority answers');
        },
        changeMembership: async (changes: readonly MembershipChange[]) => this.#change(changes),
        execute: async () => undefined,
        machine: { records: new Map() },
      } as unknown as Context['host'],
    };
  }

  #of(votes: boolean): readonly NodeId[] {
    return this.members.filter((one) => one.voter === votes).map(({ id }) => id);
  }

  #status() {
    const role = this.leads ? 'leader' : 'follower';
    return { role, configuration: configuration(this.#of(true), this.#of(false)) };
  }

  #change(changes: readonly MembershipChange[]) {
    if (!this.leads) throw new SwarmError('NOT_LEADER', 'another node leads');
    this.changes.push(changes.map(({ id, type }) => `${type === 'add-voter' ? '+' : '-'}${id}`).join(' '));
    const next = nextConfiguration(this.#status().configuration, changes);
    if (next instanceof Error) throw next;
    for (const one of this.members) this.change(one.id, { voter: next.voters.includes(one.id) });
    this.afterChange();
    return this.#status().configuration;
  }
}

const five = { voters: 5, survive: 2 } as const;

const apply = (swarm: ScriptedSwarm, made = swarm.planned()) => applyPlan(made, swarm.context);

/** Two steps: a replacement, and two additions. */
const growing = (): ScriptedSwarm =>
  new ScriptedSwarm(leader('a'), voter('b'), voter('c', silent(HOUR)), learner('d'), learner('e'), learner('f'));

describe('applying a plan', () => {
  test('takes one step after the other', async () => {
    const swarm = growing();
    expect(await apply(swarm, swarm.planned(five))).toMatchObject({ steps: 2, learners: ['c'] });
    expect(swarm.changes).toEqual(['+d -c', '+e +f']);
  });

  test('ignores a new learner of a session', async () => {
    const swarm = growing();
    const made = swarm.planned(five);
    swarm.members = [...swarm.members, learner('session', { transient: true })];
    expect(await apply(swarm, made)).toMatchObject({ steps: 2 });
  });

  test('stops if the voters were changed between two steps', async () => {
    const swarm = growing();
    const made = swarm.planned(five);
    const { context } = swarm;
    const readBarrier = async (): Promise<void> => swarm.change('b', { voter: false });
    await expect(applyPlan(made, { ...context, host: { ...context.host, readBarrier } })).rejects.toMatchObject({
      code: 'STALE_VERSION',
      message: expect.stringMatching(/^step 2 of 2 .* expects voters a, b, d, but the current voters are a, d\./),
    });
    expect(swarm.changes).toEqual(['+d -c']);
  });

  test('restores the voters before when new voters do not keep up', async () => {
    const swarm = new ScriptedSwarm(leader('a'), voter('b'), voter('c'), learner('d'), learner('e'));
    swarm.afterChange = () => ['d', 'e'].map((id) => swarm.change(id, { keepsUp: false }));
    await expect(apply(swarm, swarm.planned(five))).rejects.toMatchObject({
      code: 'UNSAFE_CHANGE',
      message: expect.stringContaining('unreachable or lagging: d, e; rolled back to voters a, b, c'),
    });
    expect(swarm.changes).toEqual(['+d +e', '-d -e']);
  });

  test('does not swap a slow voter for a dead one: that could cost the quorum', async () => {
    const swarm = new ScriptedSwarm(leader('a'), voter('b'), voter('c', silent(HOUR)), learner('d'));
    swarm.afterChange = () => [swarm.change('d', { keepsUp: false }), swarm.change('b', silent(2_000))];
    await expect(apply(swarm)).rejects.toMatchObject({
      code: 'UNSAFE_CHANGE',
      message: expect.stringContaining('keeping the new voters'),
    });
    expect(swarm.changes).toEqual(['+d -c']);
  });

  test('does not restore a voter that was removed meanwhile', async () => {
    const hosts = [leader('a', { domain: 'x' }), voter('b', { domain: 'x' }), voter('c', { domain: 'y' })];
    const swarm = new ScriptedSwarm(...hosts, learner('d', { domain: 'z' }));
    swarm.afterChange = () => [swarm.change('d', { keepsUp: false }), swarm.remove('b')];
    await expect(apply(swarm)).rejects.toMatchObject({ code: 'UNSAFE_CHANGE' });
    expect(swarm.changes).toEqual(['+d -b']);
  });

  test('does not roll back what was changed again since', async () => {
    const swarm = new ScriptedSwarm(leader('a'), voter('b'), voter('c'), learner('d'), learner('e'));
    swarm.afterChange = () => [swarm.change('d', { keepsUp: false }), swarm.change('e', { voter: false })];
    await expect(apply(swarm, swarm.planned(five))).rejects.toMatchObject({
      code: 'STALE_VERSION',
      message: expect.stringContaining('the voters changed again, to a, b, c, d. Create a new plan'),
    });
    expect(swarm.changes).toEqual(['+d +e']);
  });

  test('does not demote the new leader', async () => {
    const swarm = new ScriptedSwarm(leader('a'), ...['b', 'c', 'd', 'e'].map((id) => voter(id)));
    const made = swarm.planned();
    swarm.change('a', { isLeader: false });
    swarm.change('e', { isLeader: true });
    await expect(apply(swarm, made)).rejects.toMatchObject({
      code: 'STALE_VERSION',
      message: expect.stringContaining('would demote e, which is now the leader'),
    });
    expect(swarm.changes).toEqual([]);
  });

  test('does not demote voters that have returned since the plan was made', async () => {
    const gone = ['d', 'e'].map((id) => voter(id, silent(HOUR)));
    const swarm = new ScriptedSwarm(leader('a'), voter('b'), voter('c'), ...gone);
    const made = swarm.planned(five);
    expect(made.steps).toHaveLength(1);
    swarm.members = swarm.members.map(({ id, isLeader }) => (isLeader ? leader(id) : voter(id)));
    await expect(apply(swarm, made)).rejects.toMatchObject({
      code: 'STALE_VERSION',
      message: expect.stringContaining('reduce fault tolerance from 2 to 1. Create a new plan'),
    });
    expect(swarm.changes).toEqual([]);
  });

  test('demotes healthy voters if the plan said so', async () => {
    const swarm = new ScriptedSwarm(leader('a'), ...['b', 'c', 'd', 'e'].map((id) => voter(id)));
    expect(await apply(swarm)).toMatchObject({ steps: 1, voters: ['a', 'b', 'c'] });
  });

  test.each([
    {
      why: 'before the first step: nothing was done, and the new leader can be asked',
      after: 0,
      code: 'NOT_LEADER',
    },
    { why: 'after the first step', after: 1, code: 'OUTCOME_UNKNOWN' },
  ])('reports a loss of leadership $why', async ({ after, code }) => {
    const swarm = growing();
    const made = swarm.planned(five);
    const { context } = swarm;
    const readBarrier = async (): Promise<void> => {
      swarm.leads = false;
    };
    swarm.leads = after > 0;
    await expect(applyPlan(made, { ...context, host: { ...context.host, readBarrier } })).rejects.toMatchObject({
      code,
    });
    expect(swarm.changes).toHaveLength(after);
  });

  test.each([
    { why: 'too many voters', ids: ['d', 'e', 'f', 'g', 'h'], says: 'too many voters (8)' },
    { why: 'a voter that is no member', ids: ['stranger'], says: 'unreachable or lagging: stranger' },
  ])('refuses an edited plan: $why', async ({ ids, says }) => {
    const learners = ['d', 'e', 'f', 'g', 'h'].map((id) => learner(id));
    const swarm = new ScriptedSwarm(leader('a'), voter('b'), voter('c'), ...learners);
    const changes = ids.map((id) => ({ type: 'add-voter', id: nodeId(id) }) as const);
    const edited = { ...swarm.planned(five), steps: [{ changes, voters: [], why: 'edited' }] };
    await expect(apply(swarm, edited)).rejects.toMatchObject({
      code: 'UNSAFE_CHANGE',
      message: expect.stringContaining(says),
    });
    expect(swarm.changes).toEqual([]);
  });
});
