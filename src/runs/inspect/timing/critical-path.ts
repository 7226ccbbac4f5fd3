/** Follows a run backwards from the attempt that ended last, through whatever each attempt waited for. Pure. */

import type { Activity } from '#base/state/timeline.ts';
import type { Millis } from '#base/values/ids.ts';
import type { AttemptJson, TaskJson } from '#domain/task/task.ts';
import type { ClosedTimeline, Interval } from './periods.ts';

/** An attempt, up to the time at which the path leaves it. */
export interface Leg extends Interval {
  readonly task: TaskJson;
  /** The time at which the attempt could have started, had an agent been free. Absent if it did not wait for one. */
  readonly readyAt?: number;
}

interface LinkedAttempt extends Leg, Pick<AttemptJson, 'outcome'> {
  /** Its task's previous attempt or last dependency, whichever ended later. */
  readonly prerequisite: LinkedAttempt | undefined;
  readonly previousOfAgent: LinkedAttempt | undefined;
  /** The attempt that ended last among those that were assigned before it. */
  readonly latestBefore: LinkedAttempt | undefined;
  /** The longest sum of its own duration and those of a chain of prerequisites. */
  readonly chainMs: Millis;
}

export interface CriticalPath {
  /** The attempts on the path, in order and without overlap. */
  readonly legs: readonly Leg[];
  /** How long the attempts would take with any number of agents. */
  readonly longestChainMs: Millis;
}

/** The time within which a free agent starts a ready task. A longer gap has another cause, such as a pause. */
export const HANDOVER_MS: Millis = 2_000;
/** The threshold above which a gap counts as a wait for an agent. Any assignment takes up to this long. */
const MIN_WAIT_MS: Millis = 250;

export function criticalPathOf(tasks: readonly TaskJson[], timeline: ClosedTimeline): CriticalPath {
  const attempts = linkAttempts(tasks, timeline);
  const legs: Leg[] = [];
  let attempt = attempts.reduce(laterOf, undefined);
  while (attempt !== undefined) {
    const { from, latestBefore, prerequisite, task, to } = attempt;
    // The clocks of two coordinators may differ.
    const limit = legs.at(-1)?.from ?? timeline.to;
    const leg = { task, from: Math.min(from, limit), to: Math.min(Math.max(from, to), limit) };
    const wait = waitForAgent(attempt, attempts, timeline);
    const wasAddedLater =
      (task.role !== undefined && prerequisite === undefined) ||
      (task.submittedAt ?? 0) > (prerequisite?.to ?? timeline.from + HANDOVER_MS);
    legs.push(wait === undefined ? leg : { ...leg, readyAt: wait.readyAt });
    if (wait !== undefined) attempt = wait.behind;
    else attempt = wasAddedLater ? addedDuring(latestBefore, task) : prerequisite;
  }
  return { legs: legs.reverse(), longestChainMs: attempts.reduce((most, { chainMs }) => Math.max(most, chainMs), 0) };
}

/** What the run was doing when a task was added to it. */
function addedDuring(latest: LinkedAttempt | undefined, { submittedAt = 0 }: TaskJson): LinkedAttempt | undefined {
  let attempt = latest;
  while (attempt !== undefined && attempt.from >= submittedAt) attempt = attempt.latestBefore;
  return attempt;
}

/**
 * Lists the started attempts by fence, each linked to those that it may have waited for. Links lead only to lower
 * fences, so they have no cycles.
 */
function linkAttempts(tasks: readonly TaskJson[], { hosts, to: end }: ClosedTimeline): readonly LinkedAttempt[] {
  const [ofTask, ofAgent] = [new Map<string, LinkedAttempt>(), new Map<string, LinkedAttempt>()];
  // A planner is added when the attempt of its subject ends.
  const planners = new Map(tasks.filter(({ role }) => role === 'planner').map((one) => [one.submittedAt, one.id]));
  let latestBefore: LinkedAttempt | undefined;
  return tasks
    .flatMap((task) => (task.history ?? []).map((attempt) => ({ ...attempt, task })))
    .sort((a, b) => a.fence - b.fence)
    .flatMap(({ agent, endedAt, outcome, startedAt: from, task }) => {
      if (from === null) return [];
      // Work in the merge queue outlives its lease.
      const isLast = from === task.startedAt && task.role === undefined;
      const loggedEnd = (isLast && task.state === 'completed' ? task.endedAt : endedAt) ?? end;
      // The lease of a killed worker ends only when the run is resumed.
      const host = outcome === 'lost' ? hosts.find((one) => one.to >= from) : undefined;
      const to = Math.min(loggedEnd, host?.to ?? end);
      const planner = planners.get(ofTask.get(task.id)?.to) ?? task.id;
      const before = [task.id, planner, ...task.dependsOn].flatMap((id) => ofTask.get(id) ?? []);
      const chainMs = to - from + Math.max(0, ...before.map((one) => one.chainMs));
      const links = {
        prerequisite: before.reduce(laterOf, undefined),
        previousOfAgent: ofAgent.get(agent),
        latestBefore,
      };
      const attempt = { task, from, to, outcome, chainMs, ...links };
      ofTask.set(task.id, attempt);
      ofAgent.set(agent, attempt);
      latestBefore = laterOf(latestBefore, attempt);
      return attempt;
    });
}

function laterOf(latest: LinkedAttempt | undefined, attempt: LinkedAttempt): LinkedAttempt | undefined {
  return latest !== undefined && latest.to > attempt.to ? latest : attempt;
}

/** When the task became ready, if it then waited until another attempt freed an agent. */
function waitForAgent(
  attempt: LinkedAttempt,
  attempts: readonly LinkedAttempt[],
  { periods }: ClosedTimeline,
): { readonly readyAt: number; readonly behind: LinkedAttempt } | undefined {
  const { from, prerequisite, previousOfAgent: previous, task } = attempt;
  const latest = ({ id }: TaskJson, ...activities: readonly Activity[]) =>
    periods.get(id)?.findLast((period) => activities.includes(period.activity) && period.from <= from);
  const readyAt = Math.max(task.submittedAt ?? 0, prerequisite?.to ?? 0, latest(task, 'person')?.to ?? 0);
  if (from - readyAt <= MIN_WAIT_MS) return undefined;
  const endsWait = (freeAt: number, withinMs: Millis): boolean =>
    freeAt - readyAt > MIN_WAIT_MS && freeAt <= from && from - freeAt < withinMs;
  if (previous !== undefined && previous.outcome !== 'lost') {
    const queuedAt = latest(previous.task, 'queued')?.from ?? 0;
    const freeAt = Math.min(from, queuedAt > previous.from ? queuedAt : previous.to);
    if (endsWait(freeAt, HANDOVER_MS)) return { readyAt, behind: previous };
  }
  // A revision or a review takes any free agent before a new task does, and keeps it for its commit.
  const behind = attempts.slice(0, attempts.indexOf(attempt)).findLast((other) => {
    const hasReturned = other.outcome !== 'lost' && (latest(other.task, 'returned')?.from ?? 0) > other.from;
    return hasReturned && endsWait(latest(other.task, 'work', 'review')?.to ?? 0, 2 * HANDOVER_MS);
  });
  return behind && { readyAt, behind };
}
