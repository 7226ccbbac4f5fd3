/** What a real machine finds out before its host asks the log for a run. */

import { present } from '#base/values/present.ts';
import { goalAt, namesAcpAgent } from '#consensus/tasks/commands/level.ts';
import { RUN_LEVEL } from '#consensus/tasks/run/run.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { readReleasedRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { runsWithBranches } from '#work/git/branches.ts';
import type { PlannedRun } from '../../prepare/plan.ts';
import { Catalog } from '../../read/catalog.ts';
import type { RunContext } from '../../record/context.ts';
import { LONG_TIMEOUT } from '../../record/host-wait.ts';
import { encodeSettings } from '../../record/settings.ts';
import { checkUnattendedKeys, requiredLevel } from '../../record/unattended-keys.ts';
import type { Admission } from '../port.ts';
import { limitsAtStart, planningAtStart, type RunStartOptions, startCommand } from '../start.ts';

/** The `Admission` of a run that stays on this machine. */
export function admissionOf(
  { key, settings }: PlannedRun,
  project: ProjectFolder,
  found: Pick<Admission, 'folder' | 'taken'>,
): Admission {
  const adopt = readReleasedRun(runFolderOf(project, key)) !== undefined;
  return { ...found, adopt, settings: encodeSettings(project, key, settings) };
}

/** Names that a new run must not get, although its own log may not know them: those of branches and of other logs. */
export async function takenNames(run: PlannedRun, swarmRoot: string, context: RunContext): Promise<readonly string[]> {
  if (run.resumedIn !== undefined) return [];
  const { worktrees } = run.settings;
  const inOtherLogs = await new Catalog(context).namesOutside(swarmRoot);
  const inGit = worktrees === undefined ? [] : await runsWithBranches(worktrees);
  return [...inOtherLogs, ...inGit].filter((name) => name.startsWith(run.name));
}

/**
 * Waits for the log level that the keys of the run require; only briefly unless the swarm starts with the run.
 *
 * @throws SwarmError LEVEL_TOO_LOW
 */
export async function checkRunLevel(
  client: ClusterClient,
  run: PlannedRun,
  options: Omit<RunStartOptions, 'warn'> & { readonly startsSwarm: boolean },
): Promise<void> {
  const given = [
    { ...limitsAtStart(run, options.budget), ...run.goal, ...present({ attachments: run.attachments }) },
    present({ follow: run.settings.follow, prPerItem: run.settings.worktrees?.prPerItem }),
    present({ planning: planningAtStart(run, options.budget) }),
    ...run.tasks.flatMap((task) => [task, task.worktree]),
  ];
  if (!options.startsSwarm) return checkUnattendedKeys(client, given);
  const required = requiredLevel(given);
  if (run.staleFence !== undefined && required !== undefined) {
    // Leases from before a crash keep the log at its level until the workers register, which needs a new fence.
    const { level } = await client.query({ kind: 'overview' }, LONG_TIMEOUT);
    const { goal, ...withoutGoal } = run;
    if (level >= RUN_LEVEL && level < required.level) {
      const start = startCommand(
        level === RUN_LEVEL || goal === undefined || namesAcpAgent(goal)
          ? withoutGoal
          : { ...run, goal: goalAt(level, goal) },
        options.admission,
      );
      await client.execute({ ...start, paused: 'upgrading the log' }, LONG_TIMEOUT);
    }
  }
  return checkUnattendedKeys(client, given, LONG_TIMEOUT.timeoutMs);
}
