/** Finds out before any agent starts whether the reviewers of a run are available. */
import { checkReviewers } from '../../attempt/reviewer/choice.ts';
import type { Environment } from '../../hooks/environment.ts';
import { executorOf } from '../../swarm/data-dir/roster.ts';
import type { TaskFile } from '../../task-file/admit.ts';
import type { TaskSpec } from '../../tasks/commands/command.ts';
import { isPrompt } from '../../tasks/task/task.ts';
import type { RunSettings } from '../host/settings.ts';

/** @throws SwarmError BAD_INPUT if the agent file or the executor of a task's reviewer cannot be used on this machine. */
export function checkReviews(
  tasks: readonly TaskSpec[],
  { isEmbedded, roster, worktrees }: Pick<RunSettings, 'isEmbedded' | 'roster' | 'worktrees'>,
  environment: Environment,
): Promise<void> {
  const repository = worktrees?.repository ?? roster.workspace;
  const names = new Set(roster.nodes.map((node) => executorOf(roster, node)));
  // The function of a program takes prompts, whichever executor the roster names.
  const checked = isEmbedded ? tasks.filter(({ worktree }) => worktree?.review?.executor !== undefined) : tasks;
  return checkReviewers(
    checked,
    [...names].map((executor) => ({ environment, executor, repository })),
  );
}

/** Names the setting if agents work in worktrees without a reviewer, unless the user has turned it off. */
export function noReviewerWarning({ defaults, tasks }: Pick<TaskFile, 'defaults' | 'tasks'>): readonly string[] {
  const isDecided = defaults.review !== undefined || tasks.some(({ worktree }) => worktree?.review !== undefined);
  if (isDecided || !tasks.some((task) => isPrompt(task) && task.worktree !== undefined)) return [];
  return [
    'this run has no reviewer, so a task that changes tests or checks may wait for you; set `review: {when: findings}` (--review-when findings), or `review: false` to decide yourself',
  ];
}
