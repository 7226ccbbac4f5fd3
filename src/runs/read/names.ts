/** Which task a bare id means, and the errors for a name that selects none or several. */
import { SwarmError } from '#base/errors/errors.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { splitTaskId } from '#domain/task/task-id.ts';
import { ambiguousTask } from '#domain/task/task-lookup.ts';

const MAX_LISTED = 10;

interface Match {
  readonly run: { readonly record: Pick<RunJson, 'id' | 'state'> | undefined };
}

/**
 * Chooses among the tasks with one bare id: those of `preferredRun`, else of the default run, else of unfinished runs,
 * else all.
 */
export function bestMatches<T extends Match>(matches: readonly T[], preferredRun: string | null = null): readonly T[] {
  const rankOf = ({ run: { record } }: Match): number => {
    if (record === undefined) return 1;
    if (record.id === preferredRun) return 0;
    return hasEnded(record.state) ? 3 : 2;
  };
  const bestRank = Math.min(...matches.map(rankOf));
  return matches.filter((match) => rankOf(match) === bestRank);
}

/** The error for a name that matches several tasks. `candidates` are their full ids, oldest first. */
export function ambiguousTaskAmong(name: string, candidates: readonly string[]): SwarmError {
  return new SwarmError('UNKNOWN_TASK', ambiguousTask(name, candidates).message, { candidates });
}

/** The error for a task that does not exist, with the latest of `tasks`. */
export function unknownTaskAmong(name: string, tasks: readonly TaskJson[]): SwarmError {
  const candidates = tasks.map(({ id }) => id).toReversed();
  const listed = candidates.slice(0, MAX_LISTED).join(', ') + (candidates.length > MAX_LISTED ? ', …' : '');
  const known = candidates.length === 0 ? '' : ` (tasks: ${listed})`;
  return new SwarmError('UNKNOWN_TASK', `task ${name} does not exist; see "raft-manager task list"${known}`);
}

/**
 * Returns the full id of the task `name` in the run `runId`.
 *
 * @throws SwarmError UNKNOWN_TASK if `name` is the full id of a task in another run.
 */
export function fullIdInRun(runId: string, name: string): string {
  const { run = runId, task } = splitTaskId(name);
  if (run !== runId) throw new SwarmError('UNKNOWN_TASK', `task ${name} is not in run ${runId}`);
  return `${runId}/${task}`;
}
