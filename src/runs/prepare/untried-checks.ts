/** Decides whether a new run has a trial of its base, and which of its commands that may change. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { CheckCommands } from '#domain/commands/command.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { RunSettings } from '../record/settings.ts';
import type { WorktreeOptions } from '../submit/worktree-plan.ts';

/** The checks of a plan before the trial of its base. */
export interface UntriedChecks {
  /** The trial may replace those commands that have no `source`, and add their checks of CI. */
  readonly choices: readonly DetectedSetting[];
  /** The fetched commit on which they are tried. Absent if it is the last commit of the checkout. */
  readonly base?: string;
}

export interface TrialOptions {
  /** Set if a model has chosen `setup` and `verify`. They then count as detected if detection chooses the same. */
  readonly areCommandsGuessed?: true;
}

interface NewRun extends Pick<RunSettings, 'besides'> {
  readonly base: string | undefined;
  readonly fetched: string | undefined;
  readonly worktrees: RunSettings['worktrees'];
  readonly environment: NodeJS.ProcessEnv;
  readonly options: CheckCommands & TrialOptions & Pick<WorktreeOptions, 'isRehearsal'>;
}

/**
 * The checks to try for a plan, or for tasks with detected commands. Undefined for any other task file, whose base only the
 * merge queue verifies.
 */
export async function findUntriedChecks(file: TaskFile, run: NewRun): Promise<UntriedChecks | undefined> {
  if (run.worktrees === undefined) return undefined;
  const choices = await findDetectedCommands(file, { ...run, repository: run.worktrees.repository });
  const isPlan = file.origin.planId !== undefined || run.options.isRehearsal;
  if (!isPlan && choices.every(({ value }) => value === null)) return undefined;
  return { choices, ...present({ base: run.fetched }) };
}

/**
 * The commands of `file` that no user has chosen. The file says which were detected, and a repeated detection shows that they
 * have not been edited. So the answer is the same in every clone, and for every surface.
 */
async function findDetectedCommands(
  { defaults, origin, tasks }: TaskFile,
  { base, besides: { project }, environment, options, repository }: NewRun & { readonly repository: string },
): Promise<readonly DetectedSetting[]> {
  const unchosen = (['setup', 'verify'] as const).filter(
    (key) =>
      (project?.[key] ?? project?.verify) === undefined &&
      (options.areCommandsGuessed || (origin.detected?.includes(key) && options[key] === undefined)),
  );
  const directory = join(repository, tasks.find(({ worktree }) => worktree)?.worktree?.directory ?? '');
  if (unchosen.every((key) => defaults[key] === undefined) || !existsSync(directory)) return [];
  const { detectCommands } = await import('../config/detect/commands.ts');
  const detected = await detectCommands(directory, environment, [], base);
  return (
    detected
      .filter(({ value, what }) => unchosen.some((key) => key === what && value === (defaults[key] ?? null)))
      // A user with a project file has chosen the checks.
      .map(({ ci, ...found }) => ({ ...found, ...(project === undefined && present({ ci })) }))
  );
}
