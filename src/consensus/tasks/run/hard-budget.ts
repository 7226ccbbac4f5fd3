/** A hard budget also stops the agents that are running. The log only stores that; each worker stops its own. */
import type { MachineState } from '../machine/state.ts';
import { exhaustion, isBound } from '../task/usage.ts';
import { usageWithoutRuns } from './run.ts';

export interface BudgetLeft {
  readonly isExhausted: boolean;
  /** Undefined without a hard limit of the cost. */
  readonly costMicros: number | undefined;
}

/** What the hard budgets leave for the tasks of a run, or for those without one. */
export function hardBudgetLeft(state: MachineState, runId: string | undefined): BudgetLeft {
  const run = runId === undefined ? undefined : state.runs.get(runId);
  const swarm = { budget: state.settings, usage: usageWithoutRuns(state) };
  const owners = run?.plan.sharesBudget === true ? [run, swarm] : [run ?? swarm];
  const hard = owners.filter(({ budget }) => budget.hardBudget === true);
  const costs = hard.flatMap(({ budget: { maxCostMicros }, usage }) =>
    isBound(maxCostMicros) ? [maxCostMicros - usage.costMicros] : [],
  );
  return {
    isExhausted: hard.some(({ budget, usage }) => exhaustion(usage, budget) !== undefined),
    costMicros: costs.length === 0 ? undefined : Math.min(...costs),
  };
}
