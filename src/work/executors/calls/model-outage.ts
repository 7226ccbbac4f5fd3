/** Waits out outages of a model API, for every executor and for agents, reviewers and planners alike. */

import { OutageWait, type OutageWaitOptions } from '#base/time/outage-wait.ts';
import { withHistoryListener } from '../history.ts';
import type { Execution, ExecutionResult, Executor } from '../port.ts';
import { FAILED, isModelOutage } from '../results/failures.ts';
import { afterSpending, joinedResult } from './further-call.ts';

/**
 * How many new conversations of a consultation may reset the wait for an outage by making progress. One whose client
 * cannot continue, and that always fails halfway, would otherwise never reach the limit.
 */
const MAX_CONSULTATION_RECOVERIES = 2;

/**
 * Wraps `executor` so that it repeats a call that an outage has ended, until the call ends in another way, its signal
 * is aborted or the limit for outages is reached. Each try continues from the checkpoint with the same follow-up and
 * the whole timeout. The result has the usage of all tries.
 */
export function outlastingOutages(
  executor: Pick<Executor, 'execute'>,
  options: Omit<OutageWaitOptions, 'signal'>,
): Pick<Executor, 'execute'> {
  return {
    async execute(execution) {
      const wait = new OutageWait({ ...options, signal: execution.signal });
      let ending: Promise<unknown> = Promise.resolve();
      let restarts = 0;
      const onNewConversation = (): void => {
        restarts += 1;
        execution.onNewConversation?.();
      };
      // Clients report errors as text and as turns, but only a model that responds can call a tool.
      const history = withHistoryListener(execution.history, ({ type }) => {
        if (type !== 'tool-call') return;
        if (execution.consultation !== undefined && restarts > MAX_CONSULTATION_RECOVERIES) return;
        ending = Promise.all([ending, wait.end()]);
      });
      let result = await callOnce(executor, execution);
      while (isModelOutage(result)) {
        if (!(await wait.pause({ cause: 'model API', detail: result.reason ?? result.outcome }))) return result;
        const further = afterSpending(execution, result.usage);
        const next = await callOnce(executor, { ...further, history, onNewConversation, isRepeated: true });
        await ending;
        result = joinedResult(result, next);
      }
      await wait.end();
      return result;
    },
  };
}

/** Calls the executor once. A timeout during the client's own retries is reported as an outage, `MODEL_TIMEOUT`. */
async function callOnce(executor: Pick<Executor, 'execute'>, execution: Execution): Promise<ExecutionResult> {
  let retryNotice: string | undefined;
  const result = await executor.execute({
    ...execution,
    onActivity(activity) {
      retryNotice = activity.type === 'retry' ? activity.notice : undefined;
      execution.onActivity?.(activity);
    },
  });
  if (result.outcome !== 'timed-out' || retryNotice === undefined) return result;
  return { ...result, outcome: 'failed', reason: retryNotice, ...FAILED.MODEL_TIMEOUT };
}
