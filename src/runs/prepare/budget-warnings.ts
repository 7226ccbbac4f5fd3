/** Tells the user, before tasks start, that an executor cannot enforce the budget of their run. */

import type { RunJson } from '#consensus/tasks/run/run.ts';
import { isPrompt } from '#consensus/tasks/task/task.ts';
import { type ExecutorName, isExecutorName } from '#definitions/agents/executor-name.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import type { Executor } from '#work/executors/port.ts';
import { createExecutor } from '#work/executors/registry.ts';
import type { PlannedRun } from './plan.ts';

/** One warning for each executor that does not report the usage that the budget limits. */
export async function budgetWarnings(
  {
    budget,
    id,
  }: { readonly id: string; readonly budget: Pick<RunJson['budget'], 'hard' | 'maxCostUsd' | 'maxTokens'> },
  names: readonly ExecutorName[],
): Promise<readonly string[]> {
  if ((budget.maxCostUsd ?? budget.maxTokens) === null) return [];
  const executors = await Promise.all([...new Set(names)].map(createExecutor));
  return executors.flatMap(({ name, reports = 'cost' }) => {
    if (reports === 'unknown') {
      return `executor "${name}" keeps the budget only if its agent reports that usage, and may exceed it by a whole call; otherwise its tasks are parked after the first answer`;
    }
    if (reports === 'cost' || (reports === 'tokens' && budget.maxCostUsd === null)) {
      return budget.hard ? hardBudgetWarnings({ name, reports }, budget.maxCostUsd) : [];
    }
    const kind = budget.maxCostUsd === null ? 'token' : 'cost';
    const instead =
      reports === 'tokens' ? 'a token budget (--budget-tokens)' : 'a task `timeout` or the claude-code executor';
    return `executor "${name}" cannot enforce the ${kind} budget, so it leaves its tasks to other executors or parks them; remove the budget with "raft-manager swarm budget --none --run ${id}", and use ${instead} instead`;
  });
}

/**
 * Returns the `budgetWarnings` for all agents of a run. Its budget is read from the log, because a resumed run keeps
 * its limits.
 */
export async function runBudgetWarnings(
  { goal, settings, tasks }: PlannedRun,
  log: { run(): Promise<RunJson> },
): Promise<readonly string[]> {
  const { isEmbedded, roster } = settings;
  if (isEmbedded || !(tasks.some(isPrompt) || goal?.tester)) return [];
  const run = await log.run();
  const workers = roster.nodes.map((node) => executorOf(roster, node));
  const roles = [goal?.tester, goal?.planner].flatMap((role) => role?.executor ?? []);
  const reviewers = run.budget.hard ? tasks.flatMap(({ worktree }) => worktree?.review?.executor ?? []) : [];
  return budgetWarnings(run, [...workers, ...[...reviewers, ...roles].filter(isExecutorName)]);
}

function hardBudgetWarnings(
  { name, reports }: Pick<Executor, 'name' | 'reports'>,
  maxCostUsd: number | null,
): readonly string[] {
  if (reports === 'tokens') {
    return [
      `executor "${name}" reports its tokens only at the end of a call, so each agent can exceed the hard budget by a whole call; \`maxTurns\` and \`timeout\` limit a call`,
    ];
  }
  if (name !== 'opencode' || maxCostUsd === null) return [];
  return [
    `executor "${name}" reports no cost for models whose price it does not know; limit those with --budget-tokens`,
  ];
}
