/** Prepares the start of a swarm whose directory was deleted or replaced while it was running. */
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { isBefore } from '#base/protocol/state.ts';
import { chmodSync } from '#base/shell/files.ts';
import type { NodeId } from '#base/values/ids.ts';
import { forgetLocks } from '#consensus/storage/folder-lock.ts';
import { outlineOf, standingSwarm } from '../data-dir/discovery.ts';
import { newClusterId } from '../data-dir/roster.ts';
import { forgetRunning, wasReplaced } from '../data-dir/running-record.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { findSurvivingData, hasMajority } from '../data-dir/surviving-data.ts';
import { waitForReplacedSwarm } from './background-swarm.ts';
import { putAside } from './replace-swarm.ts';
import { isImplicit, rebuildSwarm } from './reshape.ts';
import { withStartLock } from './start-lock.ts';
import { areMembersReplaceable, localFolders, pendingRoster } from './wanted-roster.ts';

/** Makes whatever is in the place of the project's state directory ready to start. */
export async function adoptReplacedState(project: ProjectFolder): Promise<void> {
  const folder = standingSwarm(project);
  await waitForReplacedSwarm(folder);
  if (!existsSync(folder.root)) return forgetRunning(folder);
  await withStartLock(project, async () => {
    // Another command was first.
    if (!wasReplaced(folder)) return;
    makePrivate(project.state);
    // The locks are copies, and may name a session or a program that lives on.
    for (const one of localFolders(project)) {
      const logs = outlineOf(one)?.nodes.map(({ id }) => one.wal(id as NodeId)) ?? [];
      for (const locked of [one.supervisor, one.keeper, ...logs]) forgetLocks(locked);
    }
    // The remains of an incomplete deletion would be in the way of a new swarm.
    await (existsSync(folder.roster) ? keepLatestLog(project) : putAside(project.state, [folder.root]));
    forgetRunning(folder);
  });
}

/** Takes access away from other users. Git restores files with the modes of the umask. */
function makePrivate(path: string): void {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || stats.isSymbolicLink()) return;
  if ((stats.mode & 0o077) !== 0) chmodSync(path, stats.mode & 0o700);
  if (stats.isDirectory()) for (const name of readdirSync(path)) makePrivate(join(path, name));
}

/**
 * Rebuilds the swarm from its latest log, unless a majority has that. The logs were copied at different moments, so an
 * acknowledged entry may survive in only one, and the other members could elect a leader that overwrites it.
 */
async function keepLatestLog(project: ProjectFolder): Promise<void> {
  const folder = standingSwarm(project);
  // The start reports data that cannot be read.
  const data = await findSurvivingData(project, localFolders(project)).catch(ifSwarmError);
  if (data === undefined || !areMembersReplaceable(project, data)) return;
  const instances = data.instances.filter(({ state }) => !isBefore(state.last, data.best.state.last));
  if (hasMajority({ ...data, instances })) return;
  const wanted = pendingRoster(folder) ?? data.roster;
  const roster = { ...wanted, clusterId: newClusterId(), createdAt: new Date().toISOString() };
  await rebuildSwarm(project, data, { roster, isImplicit: isImplicit(folder) });
}
