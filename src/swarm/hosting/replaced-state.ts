/** Prepares the start of a swarm whose directory was deleted or replaced while it was running. */

import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import { haveMajority, isBefore, isVoter, members } from '#base/protocol/state.ts';
import { chmodSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { forgetLocks } from '#consensus/storage/folder-lock.ts';
import { replaceLog } from '#consensus/storage/offline-log.ts';
import { fetchMemberStatus } from '../client/fetch-status.ts';
import { outlineOf, standingSwarm } from '../data-dir/discovery.ts';
import { isLeftDown, memberIdOf } from '../data-dir/identity.ts';
import { forgetRunning, wasReplaced } from '../data-dir/running-record.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { findSurvivingData, foldersOf, type SurvivingData } from '../data-dir/surviving-data.ts';
import { waitForReplacedSwarm } from './background-swarm.ts';
import { putAside } from './replace-swarm.ts';
import { withStartLock } from './start-lock.ts';
import { learnerFolders } from './wanted-roster.ts';

/** Time for a member elsewhere to say where its log ends. */
const RESPONSE_MS: Millis = 5_000;

/** Makes whatever is in the place of the state directory ready to start. */
export async function adoptReplacedState(project: ProjectFolder): Promise<void> {
  const folder = standingSwarm(project);
  await waitForReplacedSwarm(folder);
  if (!existsSync(folder.root)) return forgetRunning(folder);
  await withStartLock(project, async () => {
    // Another command was first.
    if (!wasReplaced(folder)) return;
    makePrivate(project.state);
    const folders = [...foldersOf(project), ...learnerFolders(project)];
    // The locks are copies, and may name a session or a program that lives on.
    for (const one of folders) {
      const logs = namesIn(one).map((name) => one.wal(name));
      for (const locked of [one.supervisor, one.keeper, ...logs]) forgetLocks(locked);
    }
    // The remains of an incomplete deletion would be in the way of a new swarm.
    await (existsSync(folder.roster) ? keepLatestLog(project, folders) : putAside(project.state, [folder.root]));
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
 * Keeps the voters of this machine from electing a leader that overwrites an acknowledged entry. Their logs were copied
 * at different moments, so the entry may survive in only one of them, or only on a member elsewhere.
 *
 * @throws SwarmError DATA_DAMAGED if a member elsewhere has later entries, or does not respond.
 */
async function keepLatestLog(project: ProjectFolder, folders: readonly SwarmFolder[]): Promise<void> {
  // The start reports data that cannot be read. A log in etcd has lost nothing.
  const data = await findSurvivingData(project, folders).catch(ifCode('DATA_DAMAGED', 'BAD_INPUT'));
  if (data === undefined) return;
  const { best, configuration } = data;
  const local = data.folders.flatMap((one) => namesIn(one).map((name) => memberIdOf(one, name)));
  if (!local.some((id) => isVoter(configuration, id))) return;
  const folder = standingSwarm(project);
  const others = members(configuration).filter((id) => !local.includes(id));
  const statuses = (await Promise.all(others.map((id) => fetchMemberStatus(folder, id, RESPONSE_MS)))).flatMap(
    (one) => one ?? [],
  );
  const responding = new Set(statuses.map(({ id }) => id));
  // The others have gone on without this machine, and their leader sends what it lacks.
  if (haveMajority(configuration, responding) && statuses.some(({ role }) => role === 'leader')) return;
  await spreadLatestLog(data);
  const { last } = best.state;
  const ahead = statuses.filter(({ lastIndex, term }) => lastIndex > last.index || term > last.term);
  const [latest] = ahead.sort((a, b) => b.term - a.term || b.lastIndex - a.lastIndex);
  const silent = others.filter((id) => !responding.has(id));
  if (latest === undefined && silent.length === 0) return;
  const advice =
    latest === undefined
      ? `${silent.join(', ')} did not respond, and may have later entries. To keep them, start those members and try again`
      : `${latest.id} has entries up to ${latest.lastIndex}. To keep them, stop the instances on its machine and run "raft-manager recover" there; then move ${folder.root} away, and join the recovered swarm`;
  const message = `the swarm was not started, because its restored log ends at entry ${last.index}, and ${advice}. To continue without them, run "raft-manager recover" here`;
  throw new SwarmError('DATA_DAMAGED', message);
}

/** Gives the latest log to each member of this machine whose own log is earlier, damaged or missing. */
async function spreadLatestLog({ best, clusterId, configuration, folders, instances }: SurvivingData): Promise<void> {
  const { term } = instances.map(({ state }) => state.hardState).reduce((a, b) => (a.term < b.term ? b : a));
  for (const folder of folders) {
    for (const name of namesIn(folder)) {
      const nodeId = memberIdOf(folder, name);
      const own = instances.find(({ memberId }) => memberId === nodeId)?.state;
      const isCurrent = own !== undefined && own.damage === undefined && !isBefore(own.last, best.state.last);
      if (isCurrent || isLeftDown(folder, name) || !members(configuration).includes(nodeId)) continue;
      // The copy may lack the member's vote in this term, so it must not vote for another.
      const hardState = { term, votedFor: nodeId };
      await replaceLog(folder.wal(name), { clusterId, nodeId }, { ...best.state, hardState });
    }
  }
}

function namesIn(folder: SwarmFolder): readonly NodeId[] {
  return outlineOf(folder)?.nodes.map(({ id }) => id as NodeId) ?? [];
}
