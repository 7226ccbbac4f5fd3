/** Combines what every call of a model has: the handling of stalls and outages, the timing of its waits, and the hard budget. */

import type { Timeline } from '#base/state/timeline.ts';
import type { OutageWaitOptions } from '#base/time/outage-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import type { Executor } from '../port.ts';
import { type HardBudget, withinHardBudget } from './hard-budget.ts';
import { outlastingOutages } from './model-outage.ts';
import { outlastingStalls } from './stall.ts';
import { withTimedWaits } from './timed-waits.ts';

export interface RecoveryOptions extends Omit<OutageWaitOptions, 'signal'> {
  /** The key `stall` of the task or the plan. */
  readonly stallMs?: Millis | undefined;
  readonly timeline?: Timeline | undefined;
  readonly hardBudget?: HardBudget | undefined;
}

export function withRecovery(
  executor: Pick<Executor, 'execute' | 'streams'>,
  { hardBudget, stallMs, timeline, ...outages }: RecoveryOptions,
): Pick<Executor, 'execute'> {
  const watched = outlastingStalls(executor, { clock: outages.clock, onStall: () => timeline?.('stall')(), stallMs });
  return withinHardBudget(outlastingOutages(withTimedWaits(watched, timeline), outages), hardBudget);
}
