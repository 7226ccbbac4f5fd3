/** Reads the task file of a stored run again. A check that is newer than the run must not stop it. */

import { isDeepStrictEqual } from 'node:util';
import { ifBadInput, isBadInput, orElse } from '#base/errors/errors.ts';
import { admitTasks, type TaskFile, type TaskInput } from '#definitions/task-file/admit.ts';
import { readTaskText, yamlInput } from '#definitions/task-file/task-file.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { PlannedRun } from './plan.ts';

interface Rereading {
  readonly run: PlannedRun;
  /** Whether `file` has the tasks of the run, and no others. */
  hasSavedTasks(file: TaskFile): boolean;
  warn(text: string): void;
}

/**
 * The content of the task file at `path`; undefined if another plan has replaced that of the run. A file that is invalid
 * today is still accepted if it is unchanged:
 *
 * - If the run has the hash of its file, that decides for every check. The result is undefined, and the saved tasks apply.
 * - The run of an earlier release has no hash. Its file must give the saved tasks and goal by the earlier rules.
 *
 * @throws SwarmError BAD_INPUT if the file is unreadable, has changed and is invalid, or widens the sandbox.
 */
export async function rereadTaskFile(
  path: string,
  { hasSavedTasks, run, warn }: Rereading,
): Promise<TaskFile | undefined> {
  const { besides, fileSha256 } = run.settings;
  const text = await readTaskText(path);
  const input = yamlInput(path, text);
  const ignoreOtherPlan = (): undefined => {
    warn(`${path} now has another plan; resuming run ${run.name} with its saved goal and tasks`);
    return undefined;
  };
  if (hasOtherId(input, run.settings)) return ignoreOtherPlan();
  try {
    const file = admitTasks(input, besides);
    return isUnrelated(run, file) ? ignoreOtherPlan() : file;
  } catch (error) {
    if (!isBadInput(error) || error.details.widensSandbox) throw error;
    const earlier =
      fileSha256 === undefined
        ? orElse(() => admitTasks(yamlInput(path, text, 'earlier'), besides), ifBadInput)
        : undefined;
    const isUnchanged =
      earlier === undefined
        ? fileSha256 === input.sha256
        : hasSavedTasks(earlier) && isDeepStrictEqual(wordsOf(earlier.runGoal), wordsOf(run.goal));
    if (!isUnchanged) throw error;
    warn(`resuming with the saved tasks, although a new run would reject their file:\n${error.message}`);
    // Its warnings would repeat those problems.
    return earlier && { ...earlier, warnings: [] };
  }
}

function hasOtherId({ planId, sha256 }: TaskInput, saved: PlannedRun['settings']): boolean {
  // A run of an earlier release has no id in its settings.
  return planId !== undefined && planId !== saved.planId && sha256 !== saved.fileSha256;
}

/** Whether `file` has no id, and none of the tasks of `run` or only other issues. */
function isUnrelated({ goal, tasks }: PlannedRun, file: TaskFile): boolean {
  if (file.origin.planId !== undefined) return false;
  const sourcesOf = (of: RunGoal | undefined) => of?.criteria.flatMap(({ item }) => item?.source ?? []) ?? [];
  const idsOf = (of: PlannedRun['tasks']) => of.map(({ id }) => id);
  return areDisjoint(idsOf(tasks), idsOf(file.tasks)) || areDisjoint(sourcesOf(goal), sourcesOf(file.runGoal));
}

function areDisjoint(one: readonly string[], other: readonly string[]): boolean {
  const known = new Set(one);
  return one.length > 0 && other.length > 0 && !other.some((id) => known.has(id));
}

function wordsOf(goal: RunGoal | undefined): readonly unknown[] {
  return [goal?.text, goal?.title, goal?.assumptions, goal?.criteria.map(({ text }) => text)];
}
