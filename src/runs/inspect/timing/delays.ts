/** What has delayed a run through no fault of its work. */
import { type Period, readTimeline, timelinePath } from '#base/state/timeline.ts';
import { elapsed } from '#base/values/duration.ts';
import { listText } from '#base/values/text.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { closeTimeline, type Interval, type RecordedRun } from './periods.ts';

const MAX_NAMED_TASKS = 3;

/** Returns the `delayText` of a run, from the timeline that this machine has in the state directory `state`. */
export function readDelay(state: string, run: RunJson, tasks: readonly TaskJson[]): string | undefined {
  return delayText({ run, tasks, periods: readTimeline(timelinePath(state, run.key)), now: Date.now() });
}

/**
 * Describes the delays of a run: `delayed by an outage (4:12) and a stall of parser`. Undefined if nothing has delayed
 * it. Outages and paused accounts are left out if the log has incidents, which name them.
 */
export function delayText(recorded: RecordedRun): string | undefined {
  const periods = [...closeTimeline(recorded).periods.values()].flat();
  const of = (activity: Period['activity']) => periods.filter((period) => period.activity === activity);
  const stalled = [...new Set(of('stall').flatMap(({ task }) => task ?? []))];
  const aside = of('aside').at(-1);
  const [outages, pauses] = recorded.run.incidents === undefined ? [of('outage'), of('paused')] : [[], []];
  const causes = [
    ...(outages.length === 0 ? [] : [`an outage (${elapsed(coveredMs(outages))})`]),
    ...(pauses.length === 0 ? [] : [`a paused account (${elapsed(coveredMs(pauses))})`]),
    ...(stalled.length === 0 ? [] : [`a stall of ${listText(stalled, MAX_NAMED_TASKS)}`]),
    ...(aside === undefined ? [] : [`a worker that stood aside (${aside.cause})`]),
  ];
  return causes.length === 0 ? undefined : `delayed by ${causes.join(' and ')}`;
}

/** The total time that the intervals cover. Several tasks wait out the same outage, so overlaps count once. */
function coveredMs(intervals: readonly (Interval & Period)[]): number {
  let [total, end] = [0, Number.NEGATIVE_INFINITY];
  for (const { from, to: recorded, until = recorded } of intervals.toSorted((a, b) => a.from - b.from)) {
    const to = Math.min(recorded, until);
    total += Math.max(0, to - Math.max(from, end));
    end = Math.max(end, to);
  }
  return total;
}
