/** Keeps the runs of a project when its log is replaced by another. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { mkdirSync, renameSync, rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster, newClusterId } from '#swarm/data-dir/roster.ts';
import { runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import {
  bootstrapFrom,
  findSurvivingData,
  initialStateFrom,
  type SurvivingData,
  withCommand,
} from '#swarm/data-dir/surviving-data.ts';
import { machineLog } from '../read/stopped-log.ts';
import { writeArchive } from './clean-up.ts';

/**
 * Copies each run from the log of the project's stopped swarm into its own directory: as an archive and, if it is
 * unfinished, as a private swarm. `except`: the keys of runs to skip. The caller must hold the start lock.
 *
 * @throws SwarmError DATA_DAMAGED if the log cannot be read.
 */
export async function moveRunsOut(project: ProjectFolder, except: readonly string[]): Promise<void> {
  const swarm = standingSwarm(project);
  if (!loadRoster(swarm).nodes.some(({ id }) => existsSync(swarm.wal(id as NodeId)))) return;
  const data = await findSurvivingData({ ...project, joined: '' });
  const { machine } = await initialStateFrom(data);
  for (const run of machine.describeRuns().filter(({ key }) => !except.includes(key))) {
    const folder = runFolderOf(project, run.key);
    mkdirSync(folder.root, { recursive: true, mode: 0o700 });
    await writeArchive(folder, run, machineLog(machine));
    if (!hasEnded(run.state) && !existsSync(folder.roster)) await createPrivateCopy(folder, run, data);
  }
}

async function createPrivateCopy(folder: SwarmFolder, run: RunJson, data: SurvivingData): Promise<void> {
  let state = await initialStateFrom(data);
  for (const { fence, id: runId, state: runState } of state.machine.describeRuns()) {
    if (runState === 'running') state = withCommand(state, { kind: 'stop-run', runId, fence });
    if (runId !== run.id) state = withCommand(state, { kind: 'delete-run', runId });
  }
  const roster = { ...data.roster, name: run.key, clusterId: newClusterId(), createdAt: new Date().toISOString() };
  const place = `${folder.root}.draft`;
  rmSync(place, { recursive: true, force: true });
  const draft = await bootstrapFrom(place, roster, state);
  // The roster goes last: it makes the directory a swarm.
  for (const name of readdirSync(place).filter((one) => join(place, one) !== draft.roster)) {
    rmSync(join(folder.root, name), { recursive: true, force: true });
    renameSync(join(place, name), join(folder.root, name));
  }
  renameSync(draft.roster, folder.roster);
  rmSync(place, { recursive: true });
}
