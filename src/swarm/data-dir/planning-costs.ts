/**
 * The cost files of planning, one for each conversation with a planner outside a run. The name of a file ends with a hash
 * of its goal until a run with that goal has claimed it, so a plan may be edited, moved or made again before it runs.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { ifMissing, orElse } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { renameSync } from '#base/shell/files.ts';
import type { ProjectPlace } from '#base/state/state-layout.ts';
import type { Spending } from '#domain/run/spending.ts';
import type { Usage } from '#domain/task/usage.ts';
import { costFiles, readCosts, saveCostFile } from './run-costs.ts';
import { prepareStateFolder } from './state-folder.ts';

type Project = Pick<ProjectPlace, 'planningCosts'>;

const GOAL_SUFFIX = /\.goal-\w+\.json$/;

function suffixOf(goal: string): string {
  return `.goal-${sha256Of(goal.trim()).slice(0, 16)}.json`;
}

/** Stores what a planner has used. Without a goal, no run can claim it. @throws as `prepareStateFolder` */
export function savePlanningCost(
  { planningCosts, state }: Project & Pick<ProjectPlace, 'state'>,
  usage: Usage,
  goal: string | undefined,
): void {
  const at = Date.now();
  const name = `${at}-${randomBytes(4).toString('hex')}${goal === undefined ? '.json' : suffixOf(goal)}`;
  prepareStateFolder(state);
  saveCostFile(join(planningCosts, name), [{ task: null, agent: 'planner', model: usage.model ?? null, at, usage }]);
}

/** The names of the files for this goal that no run has claimed. */
export function unclaimedPlanningFiles({ planningCosts }: Project, goal: string): readonly string[] {
  const suffix = suffixOf(goal);
  return costFiles(planningCosts).filter((name) => name.endsWith(suffix));
}

/** Keeps later runs from counting these files again. Another run may have been faster. */
export function claimPlanningFiles({ planningCosts }: Project, names: readonly string[]): void {
  for (const name of names) {
    const claimed = name.replace(GOAL_SUFFIX, '.json');
    orElse(() => renameSync(join(planningCosts, name), join(planningCosts, claimed)), ifMissing);
  }
}

/** The content of these files; by default of all. @throws SwarmError DATA_FOREIGN, DATA_DAMAGED */
export function readPlanningCosts({ planningCosts }: Project, names = costFiles(planningCosts)): readonly Spending[] {
  return names.flatMap((name) => readCosts(join(planningCosts, name)));
}
