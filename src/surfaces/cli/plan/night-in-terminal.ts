/** Begins a night before its planner, with this process's terminal. */

import { plain } from '#base/shell/plain-text.ts';
import { wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { loadProjectFile } from '#runs/config/project-file.ts';
import { beginNight } from '#runs/follow/night.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import type { NightStart } from '#runs/prepare/plan.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { warn } from '../exit.ts';
import { budgetOf } from '../options.ts';
import type { Invocation } from './plan-flags.ts';
import { rehearse } from './rehearse.ts';

/**
 * Returns the `beforePlanning` of a `plan` that is a night, which passes the outcome to `onBegun`. Without `--yes`, the user has
 * confirmed nothing yet, so the run begins the night. So it does for a file that is not known to be a backlog.
 */
export async function nightBeforePlanning(
  invocation: Invocation,
  onBegun: (night: NightStart) => void,
): Promise<GoalRequest['beforePlanning']> {
  const { context, flags } = invocation;
  const project = flags.into === false ? undefined : (await loadProjectFile(context))?.keys;
  const hasTickets = flags.from !== undefined && (flags.allowEmpty ?? flags.prPerItem ?? project?.prPerItem);
  const isBacklog = (flags.label ?? flags.issue) !== undefined || hasTickets;
  if (!flags.run || !flags.yes || !isBacklog || !wantsPullRequest(flags, project)) return undefined;
  return async (draftSettings, signal) => {
    const planRun = async () => rehearse(await draftSettings(), invocation, () => undefined);
    const night = await beginNight({ budget: budgetOf(flags), onEvent, planRun, signal }, context);
    onBegun(night);
    return night;
  };
}

function onEvent(event: RunEvent): void {
  if (event.type === 'warning') warn(event.text);
  if (event.type === 'verify-output' && !event.isCheck) process.stderr.write(`${plain(event.text.trim())}\n`);
}
