import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Configuration, isJoint, type Standing } from '#base/protocol/state.ts';
import { logIndex, type NodeId } from '#base/values/ids.ts';
import type { Core } from '#consensus/raft/core.ts';
import { liveMajorities } from '../../../support/raft/majorities.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { Cluster } from './cluster.ts';

const NODES = ['a', 'b', 'c', 'd', 'e', 'f'];
const BALLOTS = ['pre-vote-request', 'pre-vote-response', 'vote-request', 'vote-response'] as const;
const CHANGES = ['add-voter', 'add-learner', 'remove'];
const PROMOTIONS = ['add-voter', 'add-voter', 'add-voter', 'remove'];

/** A short term whose entries and membership changes reach only some nodes. */
function runTerm(cluster: Cluster, chance: Chance): void {
  const hasTimer = (id: string): boolean => cluster.deadline(id) < Number.POSITIVE_INFINITY;
  cluster.wait(60_000);
  for (const id of NODES) if (cluster.role(id) !== 'follower' && hasTimer(id)) cluster.tick(id);
  cluster.drop();
  const candidates = NODES.filter(hasTimer);
  if (candidates.length === 0) return;
  const name = chance.pick(candidates);
  cluster.tick(name);
  for (const type of BALLOTS) cluster.deliver({ type });
  const replicate = (reached: readonly string[]): void => {
    for (let round = chance.pick([1, 2, 9, 9]); round > 0; round--) {
      for (const to of reached) cluster.deliver({ from: name, to });
      cluster.deliver({ to: name });
    }
  };
  const { learners } = cluster.core(name).membership;
  replicate(chance.pick([NODES, learners, chance.some(NODES, 0.5)]));
  for (let changes = chance.pick([0, 1, 1, 1, 2]); changes > 0 && cluster.role(name) === 'leader'; changes--) {
    const subjects = chance.shuffle(NODES).slice(0, chance.pick([1, 1, 2]));
    const kinds = (id: string): readonly string[] => (learners.some((one) => one === id) ? PROMOTIONS : CHANGES);
    cluster.change(name, ...subjects.map((id) => `${chance.pick(kinds(id))} ${id}`));
    replicate(chance.some(NODES, chance.pick([0, 0, 0.3, 0.9])));
  }
  cluster.drop();
}

interface Committed {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

function committedAfter(before: Committed, { log, configurations }: Core): Committed {
  const index = log.commitIndex;
  if (index <= before.index) return before;
  return { index, term: log.termAt(index) ?? 0, configuration: configurations.at(index) };
}

/** The live majorities that must elect a leader. With the standing `never` in one, another voter must be able to lead. */
function electingMajorities(cores: readonly Core[], committed: Committed): (readonly NodeId[])[] {
  const nodes = cores.map(({ id, log, membership, config }) => ({
    id,
    latest: membership,
    hasAllCommitted: log.termAt(logIndex(committed.index)) === committed.term,
    mayLead: config.standing !== 'never',
  }));
  const open = [committed.configuration, ...nodes.filter((node) => node.hasAllCommitted).map(({ latest }) => latest)];
  const successors = nodes
    .filter(({ id, mayLead }) => mayLead && open.every(({ voters }) => voters.includes(id)))
    .filter(({ latest }) => open.some((configuration) => isDeepStrictEqual(configuration, latest)));
  return liveMajorities(nodes, committed.configuration).filter((ids) => {
    const live = nodes.filter(({ id }) => ids.includes(id));
    return live.every(({ mayLead }) => mayLead) || live.some((node) => successors.includes(node));
  });
}

/** Runs a random history, and stops all nodes but a small live majority. `live` is empty if there is none. */
function runHistory(seed: number): { readonly cluster: Cluster; readonly live: readonly string[] } {
  const chance = new Chance(seed);
  const voters = NODES.slice(0, chance.pick([1, 2, 3, 3, 3, 3, 4, 5]));
  const standings: readonly Standing[] = chance.happens(0.5) ? ['eligible'] : ['eligible', 'last-resort', 'never'];
  const configs = Object.fromEntries(NODES.map((id) => [id, { standing: chance.pick(standings), maxAppendBytes: 1 }]));
  const cluster = new Cluster({ voters, learners: NODES.slice(voters.length, 5), nonMembers: ['f'], configs, seed });
  const cores = (): Core[] => NODES.map((id) => cluster.core(id));
  let committed: Committed = { index: 0, term: 0, configuration: cluster.core('a').membership };
  for (let terms = chance.integer(2, 6); terms > 0; terms--) {
    runTerm(cluster, chance);
    committed = cores().reduce(committedAfter, committed);
    if (chance.happens(0.3)) cluster.restart(chance.pick(NODES));
  }
  const majorities = electingMajorities(cores(), committed);
  const fewest = Math.min(...majorities.map((ids) => ids.length));
  const small = majorities.filter((ids) => ids.length <= fewest + 1);
  const live: readonly string[] = small.length === 0 ? [] : chance.pick(small);
  for (const id of NODES) if (!live.includes(id)) cluster.crash(id);
  return { cluster, live };
}

test('after any history of membership changes, a live majority elects a voter that commits commands', async () => {
  const property = fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => {
    const { cluster, live } = runHistory(seed);
    fc.pre(live.length > 0);
    const commits = (id: string): boolean => {
      const { log, membership, config } = cluster.core(id);
      if (isJoint(membership) || cluster.propose(id, 'command').proposal?.kind !== 'appended') return false;
      expect(config.standing).not.toBe('never');
      cluster.settle();
      return log.commitIndex === log.lastIndex && membership.voters.includes(cluster.core(id).id);
    };
    let seconds = 0;
    for (; seconds < 300 && !live.some(commits); seconds++) cluster.run(1_000);
    expect(seconds, `${live} elect no leader`).toBeLessThan(300);
  });
  await fc.assert(property, { numRuns: 1_500 });
});
