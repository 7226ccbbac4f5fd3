/** Plans a run from the settings of a plan that has no tasks yet. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { PlanDraft } from '#runs/planning/goal-plan.ts';
import { type PlannedRun, planRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { type Invocation, runOptionsOf } from './plan-flags.ts';

/**
 * Validates the run with the settings of the plan and a placeholder task, so that it cannot be refused for them after the
 * planner has been paid.
 */
export async function rehearse(
  { base, text }: PlanDraft,
  { context, flags }: Invocation,
  onWarning: (text: string) => void,
): Promise<PlannedRun> {
  try {
    // The overview has what `inform` would say.
    const quiet: RunContext = { ...context, inform: () => undefined, warn: onWarning };
    return await planRun(
      { name: flags.out, text },
      { ...runOptionsOf(flags), plannedBase: base, isRehearsal: true },
      quiet,
    );
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT') || !Array.isArray(error.details.problems)) throw error;
    // Positions in a text that no one has seen would mean nothing.
    const messages = error.details.problems.map(({ message }: { readonly message: string }) => message);
    throw new SwarmError('BAD_INPUT', `a plan cannot run with these options: ${messages.join('\n')}`);
  }
}
