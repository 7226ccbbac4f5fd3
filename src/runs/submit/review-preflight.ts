/** Finds out before any agent starts whether the reviewers of a run are available. */
import { checkReviewers } from '../../attempt/reviewer/choice.ts';
import type { Environment } from '../../hooks/environment.ts';
import { executorOf } from '../../swarm/data-dir/roster.ts';
import type { TaskSpec } from '../../tasks/commands/command.ts';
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
