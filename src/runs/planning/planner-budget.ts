/** Applies the budget of a run to the planner that precedes it. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { pickFields } from '#definitions/task-file/fields.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { effectiveAgent } from '#definitions/task-file/run-goal.ts';
import { addUsage, exhaustion, hardByDefault, NO_USAGE } from '#domain/task/usage.ts';
import type { ConsultedAgent } from '#work/attempt/reviewer/consultation.ts';
import { checkMeasurable } from '../prepare/measurable-budget.ts';
import type { NightStart } from '../prepare/plan.ts';
import { unclaimedPlanning } from '../prepare/planning-cost.ts';
import type { RunContext } from '../record/context.ts';
import type { GoalRequest } from './goal-plan.ts';
import type { PlannerBudget } from './planner.ts';

type Planning = Pick<GoalRequest, 'runOptions'> &
  Pick<RunContext, 'environment' | 'project' | 'warn'> & {
    readonly projectKeys: ProjectKeys;
    /** What the night has done before planning. */
    readonly night?: NightStart | undefined;
  };

/** @throws SwarmError BAD_INPUT with `details.isEmpty` if the night has used up its budget before planning. */
export function checkBudgetLeft({ night, projectKeys, runOptions }: Planning): void {
  const { budgetTokens, budgetUsd } = { ...projectKeys, ...runOptions };
  const reached = exhaustion(night?.usage ?? NO_USAGE, present({ maxTokens: budgetTokens, maxCostMicros: budgetUsd }));
  if (reached === undefined) return;
  const message = `nothing is planned, because repairs of pull requests have used the budget: ${reached}; raise it, or wait for the next night`;
  throw new SwarmError('BAD_INPUT', message, { isEmpty: true });
}

/**
 * The hard budget that the options or the plan's settings give the run; undefined without one. Earlier planning for the
 * same goal has used a part of it, because the run will count all of that.
 *
 * @throws SwarmError BAD_INPUT if the planner, the coders or the tester cannot measure the budget.
 */
export function plannerBudget(
  planning: Planning,
  settings: TaskFile,
  { agent, client }: { readonly agent: ConsultedAgent; readonly client: string },
): PlannerBudget | undefined {
  const { environment, projectKeys, runOptions } = planning;
  const keys = { ...pickFields(['budgetTokens', 'budgetUsd', 'hardBudget'], settings), ...runOptions };
  const limits = hardByDefault(
    present({ maxTokens: keys.budgetTokens, maxCostMicros: keys.budgetUsd, hardBudget: keys.hardBudget }),
  );
  const planner = { ...agent, executor: agent.executor.name };
  const coder = { executor: client, model: settings.defaults.model };
  const { executor, model } = effectiveAgent(projectKeys.tester, settings.topLevel.tester) ?? {};
  const tester = executor === undefined ? { ...coder, ...present({ model }) } : { executor, model };
  checkMeasurable([planner, coder, tester], limits, environment);
  if (!limits.hardBudget) return undefined;
  const earlier = unclaimedPlanning(planning, settings.defaults.goal)?.usage ?? NO_USAGE;
  return { limits, used: addUsage(earlier, planning.night?.usage ?? NO_USAGE) };
}
