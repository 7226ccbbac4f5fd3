/** How an attempt and its merge report the duration of their parts. */

import type { Usage } from '../tasks/task/usage.ts';

/** What is known of a part when it has ended. */
export interface PartEnd {
  /** Why it has failed; undefined: it has not. */
  readonly error?: string | undefined;
  /** Of a model. */
  readonly usage?: Usage | undefined;
}

/** Does `work`, which is one part of an attempt such as `verify`, and reports how long it took. */
export type Measure = <T>(part: string, work: () => Promise<T>, describe: (result: T) => PartEnd) => Promise<T>;

export const unmeasured: Measure = (_part, work) => work();
