/** What happens to the directory of a run when its host stops. */

import { existsSync } from 'node:fs';
import { messageOf } from '#base/errors/errors.ts';
import { MAX_ENDED_RUNS } from '#base/limits/tasks.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#domain/run/run.ts';
import { qualifiedId, renameTask } from '#domain/task/task-id.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { runFolders } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import {
  clearRun,
  closeRun,
  hasUnfinishedSwarm,
  isArchiveOnly,
  type RunArchive,
  removeRun,
  saveArchive,
} from '#swarm/data-dir/run-folder.ts';
import { liveLog, type RunLog } from '../read/run-log.ts';
import type { RunContext } from '../record/context.ts';

type ArchiveSource = Pick<RunLog, 'queue' | 'spec' | 'task' | 'tasks'>;

/** Copies a run from its private log, if it has one, so that it can still be read without that log. */
export async function archiveRun(client: TaskClient, folder: SwarmFolder, run: RunJson): Promise<void> {
  if (hasUnfinishedSwarm(folder)) await writeArchive(folder, run, liveLog(client));
}

/** Saves a run with its tasks and its merge queue. `log` may answer with bare or with full task ids. */
export async function writeArchive(folder: SwarmFolder, run: RunJson, log: ArchiveSource): Promise<void> {
  const full = (id: TaskId): FullId => qualifiedId(run.id, id);
  const tasks: RunArchive['tasks'][number][] = [];
  for (const { id } of await log.tasks(run.id)) {
    const [detail, spec] = await Promise.all([log.task(id), log.spec(id)]);
    if (detail !== null && spec !== null)
      tasks.push({ detail: renameTask(detail, full), spec: renameTask(spec, full) });
  }
  const queue = run.queue == null ? undefined : await log.queue(run.id);
  saveArchive(folder, { run, tasks, ...present({ queue }) });
}

/** Removes what a run that has ended no longer needs, including a private log. `keep` keeps its directory. */
export async function releaseRun(
  folder: SwarmFolder,
  context: RunContext,
  { keep }: { readonly keep: boolean },
): Promise<void> {
  if (keep) return closeRun(folder);
  await removePrivateLog(folder, context);
  clearRun(folder);
  for (const old of runFolders(context.project).filter(isArchiveOnly).slice(MAX_ENDED_RUNS)) removeRun(old);
}

/** Deletes the part of a private log that is outside the run's directory. */
export async function removePrivateLog(folder: SwarmFolder, { removeLog, warn }: RunContext): Promise<void> {
  const roster = existsSync(folder.roster) ? loadRoster(folder) : undefined;
  if (roster?.engine === undefined) return;
  await removeLog(roster).catch((error: unknown) => {
    warn(`failed to delete the log of this run from etcd: ${messageOf(error)}`);
  });
}
