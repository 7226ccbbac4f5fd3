/** Tells the user, before tasks start, that an executor cannot enforce the budget of their run. */

import { SwarmError } from '#base/errors/errors.ts';
import { budgetRemedy, unenforcedBudgetReason } from '#base/errors/reasons.ts';
import { type ExecutorName, isExecutorName } from '#definitions/agents/executor-name.ts';
import type { RunJson } from '#domain/run/run.ts';
import { isPrompt } from '#domain/task/task.ts';
import { isBound, usdOf } from '#domain/task/usage.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { descriptorOf } from '#work/clients/catalog.ts';
import { isShared } from '../submit/sharing.ts';
import type { PlannedRun } from './plan.ts';

/** The budget of a run. A run that has not started has no `id`. */
interface BudgetedRun {
  readonly id?: string;
  readonly budget: Pick<RunJson['budget'], 'hard' | 'maxCostUsd' | 'maxTokens'>;
}

/** The kind of budget that the executor cannot enforce, because it does not report that usage; undefined if there is none. */
function unenforcedKind(executor: string, isLimited: Record<'cost' | 'token', boolean>): 'cost' | 'token' | undefined {
  const { reports } = descriptorOf(executor);
  if (isLimited.cost && (reports === 'tokens' || reports === 'nothing')) return 'cost';
  return isLimited.token && reports === 'nothing' ? 'token' : undefined;
}

/** One warning for each executor that does not report the usage that the budget limits. */
export function budgetWarnings({ budget, id }: BudgetedRun, names: readonly ExecutorName[]): readonly string[] {
  if ((budget.maxCostUsd ?? budget.maxTokens) === null) return [];
  return [...new Set(names)].flatMap((name) => {
    const { reports } = descriptorOf(name);
    if (reports === 'unknown') {
      return `executor "${name}" keeps the budget only if its agent reports that usage, and may exceed it by a whole call; otherwise its tasks are parked after the first answer`;
    }
    const kind = unenforcedKind(name, { cost: budget.maxCostUsd !== null, token: budget.maxTokens !== null });
    if (kind === undefined) return [];
    const remedy = id === undefined ? 'remove the budget' : budgetRemedy(id);
    const instead =
      reports === 'tokens' ? 'a token budget (--budget-tokens)' : 'a task `timeout` or the claude-code executor';
    return `executor "${name}" cannot enforce the ${kind} budget, so it leaves its tasks to other executors or parks them; ${remedy}, and use ${instead} instead`;
  });
}

/**
 * Returns the `budgetWarnings` for all agents of a run. Its budget is read from the log, because a resumed run keeps
 * its limits.
 */
export async function runBudgetWarnings(
  { goal, settings, tasks }: PlannedRun,
  log: { run(): Promise<BudgetedRun> },
): Promise<readonly string[]> {
  const { isEmbedded, roster } = settings;
  if (isEmbedded || !(tasks.some(isPrompt) || goal?.tester)) return [];
  const run = await log.run();
  const workers = roster.nodes.map((node) => executorOf(roster, node));
  const roles = [goal?.tester, goal?.planner].flatMap((role) => role?.executor ?? []);
  const reviewers = run.budget.hard ? tasks.flatMap(({ worktree }) => worktree?.review?.executor ?? []) : [];
  return budgetWarnings(run, [...workers, ...[...reviewers, ...roles].filter(isExecutorName)]);
}

/**
 * Checks the budgets of a run that has not started, and returns the warnings of its start.
 *
 * @throws SwarmError BAD_INPUT if a task would be parked, because no worker can enforce its own budget.
 */
export async function previewBudget(run: PlannedRun): Promise<readonly string[]> {
  const { roster } = run.settings;
  const names = roster.nodes.map((node) => executorOf(roster, node)).filter((name) => name !== 'command');
  // Other machines may have other executors.
  for (const task of isShared(run.settings) ? [] : run.tasks.filter(isPrompt)) {
    const limited = { cost: isBound(task.maxCostMicros), token: isBound(task.maxTokens) };
    const [kind, ...others] = names.map((name) => unenforcedKind(name, limited));
    if (kind === undefined || others.includes(undefined)) continue;
    const cause = `executor "${names[0]}" ${unenforcedBudgetReason(kind)}`;
    throw new SwarmError('BAD_INPUT', `task ${task.id} would be parked: ${cause}; remove it, or use another executor`);
  }
  const { hardBudget, maxCostMicros, maxTokens = null } = roster;
  const maxCostUsd = isBound(maxCostMicros) ? usdOf(maxCostMicros) : null;
  return runBudgetWarnings(run, {
    run: async () => ({ budget: { maxCostUsd, maxTokens, ...(hardBudget && { hard: true }) } }),
  });
}
