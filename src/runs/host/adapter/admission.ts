/** What a real machine finds out before its host asks the log for a run. */

import { readReleasedRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { runsWithBranches } from '#work/git/branches.ts';
import type { PlannedRun } from '../../prepare/plan.ts';
import { Catalog } from '../../read/catalog.ts';
import type { RunContext } from '../../record/context.ts';
import { encodeSettings } from '../../record/settings.ts';
import type { Admission } from '../port.ts';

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
