/** Stops the agents and reviewers of every executor when a hard budget is exhausted. */
import { present } from '#base/values/present.ts';
import type { BudgetLeft } from '#domain/run/hard-budget.ts';
import { addUsage, exhaustion, NO_USAGE } from '#domain/task/usage.ts';
import { type Execution, type ExecutionResult, type Executor, SUSPENDED } from '../port.ts';
import { FAILED } from '../results/failures.ts';

/** The hard budgets that apply to a task, if any. */
export interface HardBudget {
  left(): BudgetLeft;
  /** Dispatches the event `budget` when a hard budget may have become exhausted. */
  readonly changes: EventTarget;
}

const STOPPED = { outcome: 'cancelled', reason: 'stopped by the hard budget', isSuspended: true } as const;

/** An executor whose calls for prompts end with `isSuspended` when `budget` is exhausted. A finished answer is kept. */
export function withinHardBudget(
  executor: Pick<Executor, 'execute'>,
  budget: HardBudget | undefined,
): Pick<Executor, 'execute'> {
  return {
    execute: (execution) =>
      budget === undefined || execution.run !== undefined
        ? executor.execute(execution)
        : callWithin(budget, executor, execution),
  };
}

/** `budget` for a call that may use the reserve for the goal check, although its task may not. */
export function withReserve(budget: HardBudget): HardBudget {
  const left = (): BudgetLeft => {
    const { isReserved: _ignored, ...rest } = budget.left();
    return rest;
  };
  return { ...budget, left };
}

async function callWithin(
  budget: HardBudget,
  executor: Pick<Executor, 'execute'>,
  execution: Execution,
): Promise<ExecutionResult> {
  const isUsedUp = (): boolean => {
    const { isExhausted, isReserved = false } = budget.left();
    return isExhausted || isReserved;
  };
  if (isUsedUp()) return { ...STOPPED, exitCode: undefined, output: '', durationMs: 0 };
  const stop = new AbortController();
  const check = (): void => {
    if (isUsedUp()) stop.abort(SUSPENDED);
  };
  // A client's own limit ignores the reserve. If it stopped before the log does, it would be started again and again.
  const { costMicros } = budget.left();
  const hardCostMicros = costMicros === undefined ? undefined : execution.budget.spent.costMicros + costMicros;
  const call = {
    ...execution,
    ...present({ hardCostMicros }),
    signal: AbortSignal.any([execution.signal, stop.signal]),
  };
  budget.changes.addEventListener('budget', check);
  const result = await executor.execute(call).finally(() => budget.changes.removeEventListener('budget', check));
  const isStopped = result.outcome !== 'completed' && (stop.signal.aborted || hasStoppedItself(call, result));
  return isStopped ? { ...result, ...STOPPED } : result;
}

/** Whether the client stopped at its own cost limit, and that limit came from the hard budget, not from the task. */
function hasStoppedItself({ budget, hardCostMicros }: Execution, { code, usage = NO_USAGE }: ExecutionResult): boolean {
  // Only a cost that the log counts can exhaust the budget. Otherwise each further attempt would spend it again.
  const isCounted = usage.costMicros > 0 && usage.unpricedTokens === undefined;
  const isWithinTaskBudget = exhaustion(addUsage(budget.spent, usage), budget) === undefined;
  return code === FAILED.BUDGET.code && hardCostMicros !== undefined && isCounted && isWithinTaskBudget;
}
