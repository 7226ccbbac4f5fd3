import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId } from '#base/values/ids.ts';
import { accessTo } from '#consensus/etcd/engine.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { toJson } from '#domain/task/task-json.ts';
import { bootstrapConfiguration, loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import { hasUnfinishedSwarm } from '#swarm/data-dir/run-folder.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { readStoppedState } from '#swarm/data-dir/surviving-data.ts';
import { findDetail, findTask } from '#swarm/server/queries.ts';
import { archiveLog } from './archive-log.ts';
import { adoptInMemory, adoptionOf } from './released-run.ts';
import type { LogReader, RunLog } from './run-log.ts';

/**
 * Reads the log of a stopped swarm. `isOutdated` is set if other machines may have continued the log.
 *
 * @throws SwarmError NOT_RUNNING if it is the project's log and is in etcd; ALREADY_RUNNING; an error of etcd.
 */
export async function readStoppedLog(
  project: ProjectFolder,
  folder: SwarmFolder,
): Promise<LogReader & { readonly isOutdated?: boolean }> {
  const roster = loadRoster(folder);
  const { createdAt, engine } = roster;
  const adoption = adoptionOf(project, folder);
  if (engine !== undefined && adoption === undefined) {
    const archive = archiveLog(folder);
    if (archive !== undefined) return archive;
    // The host of a run writes the archive when it stops, so it has been killed. Without its log the run could not resume.
    if (hasUnfinishedSwarm(folder)) return machineLog(await readFromEtcd(roster, engine));
    const message = `the log of the swarm in ${folder.root} is in etcd; start the swarm to read it`;
    throw new SwarmError('NOT_RUNNING', message);
  }
  const stopped = engine === undefined ? await readStoppedState(folder) : undefined;
  const machine = stopped?.machine ?? new TaskMachine();
  if (adoption !== undefined) adoptInMemory(machine, adoption, Date.parse(createdAt));
  return { ...machineLog(machine), isOutdated: stopped?.isLatest === false && isSecured(folder) };
}

async function readFromEtcd(roster: Roster, engine: string): Promise<TaskMachine> {
  const { replayEtcdLog } = await import('#consensus/etcd/offline-log.ts');
  const machine = new TaskMachine();
  const access = accessTo(engine, process.env);
  const clusterId = roster.clusterId as ClusterId;
  await replayEtcdLog({ access, clusterId, machine, bootstrap: bootstrapConfiguration(roster) });
  return machine;
}

export function machineLog(machine: TaskMachine): LogReader & Pick<RunLog, 'queue'> {
  return {
    runs: async (runId) => machine.describeRuns(runId).toReversed(),
    tasks: async (runId) => (runId === undefined ? [...machine.tasks.values()] : machine.tasksOfRun(runId)).map(toJson),
    task: async (name) => findDetail(machine, name),
    spec: async (id) => findTask(machine, id)?.spec ?? null,
    queue: async (runId) => machine.viewOfQueue(runId),
    defaultRunUsage: async () => machine.defaultRunUsage,
  };
}
