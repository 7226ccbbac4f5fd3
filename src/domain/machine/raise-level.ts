/** Raises the level of the log, up to the highest that this release understands. */
import { SwarmError } from '#base/errors/errors.ts';
import type { CommandOf } from '../commands/command.ts';
import { LATEST_LEVEL } from '../commands/level.ts';
import { applies } from '../commands/level-rules.ts';
import type { TaskResult } from '../commands/result.ts';
import { vacate } from '../queue/queue-lease.ts';
import { isDecided, isInQueue } from '../queue/queue-record.ts';
import { loseLease, returnLease } from '../task/lease.ts';
import { leaseOf } from '../task/task.ts';
import { accept, type Change, dropInstance } from './change.ts';
import { releaseHeldBy } from './reservation.ts';

export function raiseLevel(change: Change, { level }: CommandOf<'raise-level'>): TaskResult<'raise-level'> {
  const { state, hash, events } = change;
  checkLevel(level);
  if (level > state.level) {
    state.level = level;
    hash.integer(level);
    events.push({ type: 'level', level });
    if (applies('raiseEndsLeases', state)) endLeases(change);
  }
  return accept({ level: state.level });
}

/**
 * Ends what the processes of the earlier release held, at no cost to any task: work under a lease follows the rules of
 * one level from its start to its end. Those processes are refused from now on, so they must not be assigned tasks either.
 */
function endLeases(change: Change): void {
  const { index, instances, queues, tasks } = change.state;
  for (const id of [...instances.keys()]) {
    releaseHeldBy(change, id);
    dropInstance(change, id);
  }
  // In order of submission, because the order of the index depends on whether the state came from a snapshot.
  const leased = new Set<string>(index.leased());
  for (const id of [...tasks.keys()].filter((one) => leased.has(one))) {
    const record = tasks.get(id);
    const lease = record && leaseOf(record);
    if (record === undefined || lease === undefined) continue;
    // Submitted work outlives its attempt either way, but only a lost attempt leaves its `post` hook to be accounted for.
    const end = isInQueue(record.merge) || isDecided(record.merge) ? loseLease : returnLease;
    end(change, { ok: true, record, lease }, 'the swarm was upgraded');
  }
  for (const queue of [...queues.values()]) if (queue.lease !== undefined) vacate(change, queue);
}

/**
 * Refuses a level above `LATEST_LEVEL`: this release would ignore commands that the others apply.
 *
 * @throws SwarmError WRONG_PROTOCOL
 */
export function checkLevel(level: number): void {
  if (level <= LATEST_LEVEL) return;
  throw new SwarmError(
    'WRONG_PROTOCOL',
    `the log is at level ${level}, but this release supports up to level ${LATEST_LEVEL}; install the same release as the other nodes`,
  );
}
