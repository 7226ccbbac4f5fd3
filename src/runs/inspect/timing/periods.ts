/** Completes a timeline with what the log knows. Pure. */
import type { Period } from '#base/state/timeline.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';

export interface RecordedRun {
  readonly run: Pick<RunJson, 'base' | 'createdAt' | 'endedAt' | 'incidents' | 'state'>;
  readonly tasks: readonly TaskJson[];
  readonly periods: readonly Period[];
  readonly now: number;
}

/** A span of wall-clock time, in milliseconds. */
export interface Interval {
  readonly from: number;
  readonly to: number;
}

export interface ClosedTimeline extends Interval {
  /** When the run had a host. */
  readonly hosts: readonly Interval[];
  /** The periods by task id. Those of the host and the merge queue are under `undefined`. */
  readonly periods: ReadonlyMap<string | undefined, readonly (Period & Interval)[]>;
}

/** Gives every period an end. A host that was killed ends with the last sign of life before the next one. */
export function closeTimeline({ now, periods, run, tasks }: RecordedRun): ClosedTimeline {
  const histories = new Map(tasks.map(({ history = [], id }) => [id, history]));
  const signsOfLife = [
    ...periods.flatMap(({ from, to }) => [from, to]),
    ...[...histories.values()]
      .flat()
      .flatMap((one) => [one.startedAt, one.outcome === 'lost' || one.outcome === 'cancelled' ? null : one.endedAt]),
  ];
  const lastBefore = (limit: number): number =>
    signsOfLife.reduce<number>((last, at) => (at != null && at < limit ? Math.max(last, at) : last), run.createdAt);
  const end = Math.max(run.createdAt, run.endedAt ?? (run.state === 'running' ? now : lastBefore(Infinity)));
  const nextStarts = new Map<string, number>();
  const endOf = ({ activity, from, task }: Period): number => {
    const nextHost = nextStarts.get('host');
    if (activity === 'host')
      return nextHost === undefined && run.state === 'running' ? end : lastBefore(nextHost ?? Infinity);
    const limit =
      task === undefined
        ? nextStarts.get(activity)
        : histories.get(task)?.find(({ endedAt }) => (endedAt ?? 0) > from)?.endedAt;
    return Math.min(limit ?? end, nextHost ?? end);
  };
  const closed = periods.toReversed().map((period) => {
    const to = period.to ?? endOf(period);
    if (period.task === undefined) nextStarts.set(period.activity, period.from);
    return { ...period, to };
  });
  const byTask = new Map(closed.map(({ task }) => [task, [] as (Period & Interval)[]]));
  for (const period of closed.reverse()) byTask.get(period.task)?.push(period);
  return { from: run.createdAt, to: end, hosts: closed.filter(({ activity }) => activity === 'host'), periods: byTask };
}
