/** The verdicts that known damage adds to a goal check. They are `unmet`, and take the path of any unmet criterion. */

import type { TaskRecord } from '../task/task.ts';
import type { Criterion, CriterionVerdict, GoalCheck } from './goal.ts';

/** The criterion that fails for damage which belongs to no item. Its id has a space, which that of a plan's criterion cannot have. */
export const NO_DAMAGE: Criterion = {
  id: 'no damage',
  text: 'The result has no severe regression and no new risk to security.',
};

/** The verdicts of `check` that are unmet because of damage. */
export function damageVerdicts(check: GoalCheck | undefined): readonly CriterionVerdict[] {
  return check?.criteria.filter(({ damage }) => damage !== undefined) ?? [];
}

/** The damage that users have accepted with the completed ones among `tasks`: its summaries, or the keys of its broken tests. */
export function listAcceptedDamage(
  tasks: readonly TaskRecord[],
  field: 'accepts' | 'acceptsTests' = 'accepts',
): readonly string[] {
  return tasks.flatMap(({ phase, spec }) => (phase.state === 'completed' && spec.worktree?.[field]) || []);
}
