/** The tasks with which a run checks its goal. */

import { invariant } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import { admitTasks } from '#definitions/task-file/admit.ts';
import { overlay } from '#definitions/task-file/checks.ts';
import { pickFields, STEP_KEYS, type TaskDefaults } from '#definitions/task-file/fields.ts';
import { inlineInput } from '#definitions/task-file/inline-tasks.ts';
import { inWorktrees } from '#definitions/task-file/task-file.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { areasOf } from '#domain/goal/areas.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { checkRounds } from '#domain/goal/round.ts';
import type { RunJson } from '#domain/run/run.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { sandboxSpecOf } from '#domain/task/sandbox.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { unusedId } from '#domain/task/task-id.ts';
import { tipOf } from '#work/git/branches.ts';
import { isAncestor } from '#work/git/place.ts';
import type { RunSettings } from '../record/settings.ts';

const TITLE = 'Check the goal';
/** The longest part of an area's name in a task id, which has at most 64 characters. */
const MAX_AREA_CHARS_IN_ID = 40;

export interface CheckedRun {
  readonly run: RunJson;
  readonly settings: RunSettings;
  /** The tasks of the run's plan. */
  readonly planned: readonly TaskSpec[];
}

/**
 * Builds the task that checks the goal. It has the settings of a task that a user adds, and the tasks that the planner
 * adds for unmet criteria copy those settings.
 */
export async function planCheck(id: string, { planned, run, settings }: CheckedRun): Promise<TaskSpec> {
  const { defaults = {}, merging, worktrees } = settings;
  invariant(worktrees !== undefined && run.base !== null, 'only a run in worktrees has a tester');
  const input = inlineInput([{ id, title: TITLE, prompt: TITLE, workspace: 'worktree' }]);
  const admitted = admitTasks(input, { otherwise: withKeysOfTasks(defaults, planned) });
  const base = await baseOf(run, run.base, worktrees);
  const place = { run: run.id, base, ...present({ directory: worktrees.directory, remote: worktrees.remote }) };
  const [spec] = inWorktrees(admitted, { ...place, ...merging?.effective }).tasks;
  invariant(spec !== undefined, 'one task was admitted');
  return { ...spec, role: { ...run.plannedGoal?.tester, name: 'tester' } };
}

/**
 * The tasks of the next round: `check` alone, or one copy of it for each of several areas. Their ids are `check-AREA`,
 * then `check-2-AREA` and so on.
 */
export function planRound(check: TaskSpec, goal: RunGoal | undefined, tasks: readonly TaskJson[]): readonly TaskSpec[] {
  const areas = areasOf(goal?.criteria);
  if (areas.length < 2) return [check];
  const round = checkRounds(tasks).length + 1;
  const testers: TaskSpec[] = [];
  for (const area of areas) {
    const words = area
      .toLowerCase()
      .slice(0, MAX_AREA_CHARS_IN_ID)
      .match(/[a-z0-9]+/g) ?? ['area'];
    const id = unusedId(['check', ...(round === 1 ? [] : [round]), ...words].join('-'), [...tasks, ...testers]);
    testers.push(asTester(check, { area, id, round }));
  }
  return testers;
}

/** The task `check` for one tester of a round. */
export function asTester(check: TaskSpec, { area, id, round }: Pick<TaskJson, 'area' | 'id' | 'round'>): TaskSpec {
  if (area === undefined) return check;
  const role = { ...check.role, name: 'tester', ...present({ area, round }) } as const;
  return { ...check, id, title: `${TITLE}: ${oneLine(area)}`, role };
}

/**
 * Adds the checks and restrictions of the planned tasks to `defaults`. A plan may state them only in its tasks, and new
 * work must not escape them.
 */
function withKeysOfTasks(defaults: TaskDefaults, planned: readonly TaskSpec[]): TaskDefaults {
  const verified = planned.findLast(({ worktree }) => worktree?.verify !== undefined);
  const sample = verified ?? planned.findLast(({ worktree }) => worktree?.setup !== undefined);
  const commands = sample?.worktree && {
    directory: TOP_DIRECTORY,
    ...pickFields([...STEP_KEYS, 'testReport', 'env', 'envFrom'], { ...sample, ...sample.worktree }),
  };
  const review = planned.findLast(({ worktree }) => worktree?.review !== undefined)?.worktree?.review;
  const strict = planned.find(({ sandbox, worktree }) => sandbox === 'strict' && worktree !== undefined);
  return {
    ...present({ review }),
    ...(planned.some(({ worktree }) => worktree?.secondPass) && { secondPass: true }),
    ...(defaults.verify === undefined && commands !== undefined ? overlay<TaskDefaults>(defaults, commands) : defaults),
    ...(strict !== undefined && defaults.sandbox !== 'strict' && sandboxSpecOf(strict)),
  };
}

/**
 * The base commit of the check: the tip of the target if the result was moved onto it, and otherwise `base`. A task on
 * the first base would bring back commits that were left out.
 */
async function baseOf(
  { into, mergedIn, queue }: RunJson,
  base: string,
  place: { readonly repository: string },
): Promise<string> {
  const tip = mergedIn ?? (into === null ? undefined : await tipOf(place, into));
  if (queue == null || tip === undefined || tip === base || !(await isAncestor(place, tip, queue.head))) return base;
  const isBehind = (await isAncestor(place, tip, base)) && (await isAncestor(place, base, queue.head));
  return isBehind ? base : tip;
}
