/** How an option and the edits to a task file change the goal of a resumed run. */
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { effectiveAgent, lostCriteria, shortenedKey } from '#definitions/task-file/run-goal.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { PlannedRun, PlanOptions } from './plan.ts';

/** Turns the tester on or off, also for later resumptions. @throws SwarmError BAD_INPUT as `withGoal` */
export function withTester(run: PlannedRun, { tester }: Pick<PlanOptions, 'tester'>): PlannedRun {
  if (tester === undefined) return run;
  const { besides } = run.settings;
  const stored = tester === true ? besides.tester || tester : tester;
  const updated = { ...run, settings: { ...run.settings, besides: { ...besides, tester: stored } } };
  if (!run.goal?.criteria.length) return updated;
  const { tester: saved, ...goal } = run.goal;
  return withGoal(updated, { ...goal, ...present({ tester: effectiveAgent(besides.project?.tester, saved, tester) }) });
}

/** @throws SwarmError BAD_INPUT if `goal` has a tester, and the run has no worktrees. */
export function withGoal({ goal: _replaced, ...run }: PlannedRun, goal: RunGoal | undefined): PlannedRun {
  if (goal?.tester === undefined || run.base !== undefined) return { ...run, ...present({ goal }) };
  throw new SwarmError(
    'BAD_INPUT',
    `run ${run.name} started without worktrees, so no tester can check its \`criteria\`; use --no-tester, or start a new run`,
  );
}

/** The `edited` goal with the run's line on CI, which no task file has, unless `verify` was edited too. */
export function keepUncheckedCi(
  run: PlannedRun,
  edited: Pick<PlannedRun, 'tasks'> & { readonly goal: RunGoal | undefined },
): RunGoal | undefined {
  const isSame = edited.tasks[0]?.worktree?.verify === run.tasks[0]?.worktree?.verify;
  return edited.goal && { ...edited.goal, ...(isSame && present({ uncheckedCi: run.goal?.uncheckedCi })) };
}

/** Names the checks that the run loses if `edited` replaces its goal. */
export function lostCheckWarnings({ file, goal }: PlannedRun, edited: RunGoal | undefined): readonly string[] {
  if (goal?.tester === undefined) return [];
  const lost = lostCriteria(goal, edited);
  const shortened = edited && shortenedKey(goal, edited);
  return [
    ...(lost.length > 0 ? [`criteria were removed or reworded in ${file}: ${lost.join(', ')}`] : []),
    ...(shortened ? [`the ${shortened} was shortened or reworded in ${file}`] : []),
    ...(edited?.tester ? [] : [`after the edits to ${file}, no tester checks the result before it lands`]),
  ];
}
