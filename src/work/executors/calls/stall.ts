/** Interrupts an agent that makes no progress and continues its conversation, for every executor. */

import { DEFAULT_STALL_MS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { every, systemClock } from '#base/time/clock.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { AFTER_STALL } from '#prompts/feedback.ts';
import { type Activity, type Execution, type ExecutionResult, type Executor, SUSPENDED } from '../port.ts';
import { FAILED } from '../results/failures.ts';
import { afterSpending, joinedResult } from './further-call.ts';

/** The number of stalls at which one call fails. */
const MAX_STALLS = 3;
/**
 * The number of timer ticks in the stall timeout. Idle time is counted in ticks, so that a sleep of the machine or a
 * stop of this process counts as at most one tick.
 */
const TICKS_PER_STALL = 20;

interface StallOptions {
  /**
   * How long an agent may make no progress before it is interrupted; 0 for no limit. Default: `DEFAULT_STALL_MS` for
   * the prompts of an executor that `streams`, otherwise no limit.
   */
  readonly stallMs: Millis | undefined;
  /** The clock that measures stalls. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Called when a stalled agent was interrupted, and continues. */
  readonly onStall?: (() => void) | undefined;
}

type Watched = Pick<Executor, 'execute' | 'streams'>;

/**
 * Wraps `executor` so that its calls continue from the checkpoint after a stall, within the same timeout. A call fails
 * with `STALLED` after `MAX_STALLS`, and with the outage `MODEL_TIMEOUT` if its client was retrying a request.
 */
export function outlastingStalls(executor: Watched, options: StallOptions): Pick<Executor, 'execute'> {
  return {
    execute(execution) {
      const hasEvents = executor.streams === true && execution.run === undefined;
      const { clock = systemClock, stallMs = hasEvents ? DEFAULT_STALL_MS : 0 } = options;
      if (stallMs === 0) return executor.execute(execution);
      return continueAfterStalls(executor, execution, { clock, hasEvents, onStall: options.onStall, stallMs });
    },
  };
}

interface Watch extends Pick<StallOptions, 'onStall'> {
  readonly clock: Clock;
  readonly stallMs: Millis;
  /** Whether the executor reports progress to `onActivity`. If not, any output counts as progress. */
  readonly hasEvents: boolean;
}

async function continueAfterStalls(executor: Watched, execution: Execution, watch: Watch): Promise<ExecutionResult> {
  const { clock, stallMs } = watch;
  const deadline = clock.now() + execution.timeoutMs;
  const stalled = `stalled: no progress for ${durationText(stallMs)}`;
  // The session may have stalled before it stored the follow-up.
  const followUp = execution.followUp === undefined ? AFTER_STALL : `${execution.followUp}\n\n${AFTER_STALL}`;
  let { result, stalledAfter } = await callUntilStall(executor, execution, watch);
  for (let stalls = 1; stalledAfter !== undefined; stalls += 1) {
    const failed = { ...result, outcome: 'failed', ...FAILED.STALLED } as const;
    if (stalledAfter.type === 'retry') return { ...failed, ...FAILED.MODEL_TIMEOUT, reason: stalledAfter.notice };
    // A script cannot continue, and only `retries` may repeat it.
    if (execution.run !== undefined || stalls === MAX_STALLS) {
      const times = stalls === 1 ? '' : `, ${stalls} times`;
      return {
        ...failed,
        reason: `${stalled}${times}; if the work is only slow, raise \`stall\` or set it to \`off\``,
      };
    }
    watch.onStall?.();
    const text = `${stalled}; interrupted the agent, and continuing`;
    execution.history?.record({ type: 'notice', text });
    execution.onOutput?.(`${text}\n`);
    const timeoutMs = Math.max(1, Math.round(deadline - clock.now()));
    const next = await callUntilStall(
      executor,
      { ...afterSpending(execution, result.usage), followUp, timeoutMs },
      watch,
    );
    result = joinedResult(result, next.result);
    stalledAfter = next.stalledAfter;
  }
  return result;
}

/** Calls the executor, and aborts the call if it stalls. In that case `stalledAfter` is the last activity before the stall. */
async function callUntilStall(
  executor: Watched,
  execution: Execution,
  { clock, hasEvents, stallMs }: Watch,
): Promise<{ readonly result: ExecutionResult; readonly stalledAfter: Activity | undefined }> {
  const stall = new AbortController();
  let last: Activity = { type: 'progress' };
  let idleTicks = 0;
  const onActivity = (activity: Activity): void => {
    // A subagent may retry while a command runs.
    if (stall.signal.aborted || (activity.type === 'retry' && last.type === 'busy')) return;
    last = activity;
    execution.onActivity?.(activity);
    if (activity.type !== 'retry') idleTicks = 0;
  };
  const onOutput = (text: string): void => {
    if (!hasEvents) onActivity({ type: 'progress' });
    execution.onOutput?.(text);
  };
  const stopTicks = every(clock, stallMs / TICKS_PER_STALL, () => {
    if (last.type !== 'busy') idleTicks += 1;
    if (idleTicks > TICKS_PER_STALL) stall.abort(SUSPENDED);
  });
  const signal = AbortSignal.any([execution.signal, stall.signal]);
  const result = await executor.execute({ ...execution, signal, onActivity, onOutput }).finally(stopTicks);
  const hasStalled = stall.signal.aborted && !execution.signal.aborted && result.outcome === 'cancelled';
  return { result, stalledAfter: hasStalled ? last : undefined };
}
