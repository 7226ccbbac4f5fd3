import type { NodeId } from '#base/values/ids.ts';
import type { World } from './simulation.ts';
import type { Steering } from './steering.ts';
import { Violation } from './violation.ts';

/**
 * After the faults the swarm must serve again: in some runs first through a majority beside nodes that still have
 * faults, then through every node, with one append and one read of each list, until all nodes hold the same.
 */
export function recover(world: World): void {
  const { plan, workload, faults, swarm, members } = world;
  workload.end();
  members.stop();
  faults.healAll();
  world.note('world', 'all faults have ended');
  const { handicap } = plan;
  if (handicap !== undefined) {
    const present = swarm.ids.filter((id) => !handicap.nodes.includes(id));
    const lift = faults.impose(handicap);
    serveThrough(world, present, `a majority, with a fault (${handicap.kind}) in the others`);
    lift();
  }
  if (world.steering !== undefined) replaceTheDead(world, world.steering);
  members.removeFailedMembers();
  within(world, 'failed members are removed', () => members.isSettled);
  members.shutDownNonMembers();
  serveThrough(world, swarm.ids, 'everybody');
  within(world, 'the work ends', () => workload.unfinished() === undefined);
  within(world, 'every node holds the same', () => hasConverged(world, swarm.ids));
}

/** Only permanently failed machines remain: the voters must tolerate as many further losses as possible. */
function replaceTheDead(world: World, steering: Steering): void {
  const { boundMs } = steering;
  const outcome = world.run(world.time.now + boundMs, () => steering.isAtItsBest);
  steering.stop();
  if (outcome === 'late') {
    throw new Violation(
      'Dead voters replaced in time',
      `${steering.votersSummary}: not within ${Math.round(boundMs)} ms`,
    );
  }
}

/** Each of `nodes` must serve its clients. */
function serveThrough(world: World, nodes: readonly NodeId[], who: string): void {
  const open = new Set(nodes);
  for (const id of nodes) world.workload.probe(id, () => open.delete(id));
  within(world, `${who} serves through ${nodes.join()}`, () => open.size === 0);
}

function within(world: World, goal: string, isDone: () => boolean): void {
  const outcome = world.run(world.time.now + world.plan.recoveryMs, isDone);
  if (outcome === 'done') return;
  const state = world.swarm.ids.map((id) => {
    const status = world.swarm.status(id);
    if (status === undefined) return `${id} down`;
    const { role, term, commitIndex, appliedIndex, lastIndex } = status;
    return `${id} ${role} term ${term} log ${lastIndex} commit ${commitIndex} applied ${appliedIndex}`;
  });
  const left = world.workload.unfinished() ?? 'all work is done';
  throw new Violation(
    'Recovers',
    `${goal}: not within ${world.plan.recoveryMs} ms of healing (${state.join('; ')}; ${left})`,
  );
}

function hasConverged(world: World, nodes: readonly NodeId[]): boolean {
  const applied = nodes.map((id) => world.swarm.status(id)?.appliedIndex);
  return applied.every((index) => index !== undefined && index === world.invariants.commitIndex);
}
