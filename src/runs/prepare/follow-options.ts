/** Validates the settings with which a run follows its pull request. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { hasItems, type RunGoal } from '#domain/goal/goal.ts';
import type { RunSettings } from '../record/settings.ts';
import type { WorktreeOptions } from '../submit/worktree-plan.ts';

/**
 * The `follow` settings of a new run. `--no-pr` and `--no-into` also turn off the `follow` of a file.
 *
 * @throws SwarmError BAD_INPUT if it would follow without a pull request on GitHub; as `checkNoToken`.
 */
export function followSettings(
  file: TaskFile,
  options: WorktreeOptions,
  worktrees: RunSettings['worktrees'],
): Pick<RunSettings, 'follow' | 'followBots'> {
  const bots = present({ followBots: options.followBots ?? file.followBots });
  const isDelivered = worktrees?.pullRequest !== undefined;
  const isTurnedOff = !isDelivered && (worktrees === undefined || options.noInto || options.pr === false);
  if (!(options.follow ?? (file.follow && !isTurnedOff))) return bots;
  if (!isDelivered) throw needsPullRequest();
  checkFollowable(worktrees);
  checkNoToken(file.tasks);
  return { ...bots, follow: true };
}

/**
 * Applies the `follow` option to the settings of a resumed run.
 *
 * @throws SwarmError BAD_INPUT if it would follow without a pull request on GitHub.
 */
export function withFollow(stored: RunSettings, options: Pick<WorktreeOptions, 'follow'>): RunSettings {
  const { follow: before, ...settings } = stored;
  const isDelivered = settings.worktrees?.pullRequest !== undefined;
  if (options.follow && !isDelivered) throw needsPullRequest();
  if (!isDelivered || !(options.follow ?? before)) return settings;
  checkFollowable(settings.worktrees);
  return { ...settings, follow: true };
}

/** Whether a run delivers a backlog as pull requests on GitHub, and continues no other run. */
export function isNewNight({
  goal,
  resumedIn,
  settings: { messagesFrom, worktrees },
}: {
  readonly goal?: RunGoal;
  readonly resumedIn?: string;
  readonly settings: RunSettings;
}): boolean {
  const isOnGitHub = worktrees?.pullRequest !== undefined && worktrees.pullRequest.forge !== 'gitlab';
  return isOnGitHub && hasItems(goal) && resumedIn === undefined && messagesFrom === undefined;
}

function checkFollowable(worktrees: RunSettings['worktrees']): void {
  if (worktrees?.pullRequest?.forge !== 'gitlab') return;
  throw new SwarmError(
    'BAD_INPUT',
    '`follow` works only on GitHub; to open the merge request on GitLab, pass --no-follow',
  );
}

function needsPullRequest(): SwarmError {
  return new SwarmError('BAD_INPUT', '`follow` requires a pull request; add --pr or `pr: true`, or pass --no-follow');
}

/** The variables from which `gh` reads its token. See `gh help environment`. */
const TOKEN_VARIABLES = ['GH_TOKEN', 'GITHUB_TOKEN', 'GH_ENTERPRISE_TOKEN', 'GITHUB_ENTERPRISE_TOKEN'];

/**
 * Checks that no task gets the token of `gh`. A repair has the variables of the task that it continues, and reads text
 * by others.
 *
 * @throws SwarmError BAD_INPUT
 */
export function checkNoToken(tasks: readonly TaskSpec[]): void {
  for (const { env, envFrom = [], id } of tasks) {
    const name = [...Object.keys(env), ...envFrom].find((one) => TOKEN_VARIABLES.includes(one));
    if (name === undefined) continue;
    const message = `task ${id} gets ${name}, but the agents of a followed pull request must not hold the token of gh; give the task a token with fewer permissions under another name`;
    throw new SwarmError('BAD_INPUT', message);
  }
}
