/** How an attempt and its merge report the duration of their parts. */

import { type Activity, type Timeline, timed } from '#base/state/timeline.ts';
import type { Usage } from '#domain/task/usage.ts';

/** What is known of a part when it has ended. */
export interface PartEnd {
  /** Why the part has failed. Undefined if it has not. */
  readonly error?: string | undefined;
  /** What a model has used during the part. */
  readonly usage?: Usage | undefined;
}

/** Does `work`, which is one part of an attempt such as `verify`, and reports how long it took. */
export type Measure = <T>(part: string, work: () => Promise<T>, describe: (result: T) => PartEnd) => Promise<T>;

export const unmeasured: Measure = (_part, work) => work();

const ACTIVITIES: Readonly<Record<string, Activity>> = { work: 'work', review: 'review', pre: 'hook', post: 'hook' };

/** Wraps `measure` so that the parts that call an agent or a hook are also written to the run's timeline. */
export function withTimeline(measure: Measure, timeline: Timeline | undefined): Measure {
  return (part, work, describe) => {
    const activity = ACTIVITIES[part];
    return measure(part, activity === undefined ? work : () => timed(timeline, activity, work), describe);
  };
}
