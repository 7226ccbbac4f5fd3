/** A hard budget also stops the agents that are running. The log only stores that; each worker stops its own. */
import type { MachineState } from '../machine/state.ts';
import type { TaskRecord } from '../task/task.ts';
import { exhaustion, isBound } from '../task/usage.ts';
import { budgetsOf, runExhaustion } from './run.ts';

export interface BudgetLeft {
  readonly isExhausted: boolean;
  /** Set if the rest is kept for the goal check, and the task gets none of it. */
  readonly isReserved?: true;
  /** Undefined without a hard limit of the cost. */
  readonly costMicros: number | undefined;
}

/** What the hard budgets leave for the tasks of a run, or for those without one. `task` may get the reserve. */
export function hardBudgetLeft(state: MachineState, runId: string | undefined, task?: TaskRecord): BudgetLeft {
  const run = runId === undefined ? undefined : state.runs.get(runId);
  const hard = budgetsOf(state, run).filter(({ budget }) => budget.hardBudget === true);
  const reserve = run && runExhaustion(state, run, task) !== undefined ? run.reserve : undefined;
  // The log cancels the tasks that the reserve of a time limit stops.
  const isReserved = hard.some(
    ({ budget }) => reserve && reserve.unit !== 'timeMs' && budget[reserve.unit] === reserve.limit,
  );
  const costs = hard.flatMap(({ budget: { maxCostMicros }, usage }) =>
    isBound(maxCostMicros) ? [maxCostMicros - usage.costMicros] : [],
  );
  return {
    isExhausted: hard.some(({ budget, usage }) => exhaustion(usage, budget) !== undefined),
    ...(isReserved && { isReserved }),
    costMicros: costs.length === 0 ? undefined : Math.min(...costs),
  };
}
