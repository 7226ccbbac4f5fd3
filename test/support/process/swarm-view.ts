import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { type Endpoint, findEndpoint } from '#swarm/data-dir/endpoints.ts';
import type { Answers, Query } from '#swarm/port.ts';
import { waitFor } from '../waits.ts';
import { eventually, PATIENCE_MS, type Project } from './harness.ts';

const STATUS_TIMEOUT_MS = 1_000;
const VERSION = 'test';

export interface Found extends Endpoint {
  readonly id: NodeId;
}

/** The data directory of the swarm that a run has started, once it exists. */
export async function runFolder(project: Project): Promise<SwarmFolder> {
  const folder = standingFolder(project);
  return eventually('a run to create the swarm', () => existsSync(folder.roster) && folder);
}

export function standingFolder(project: Project): SwarmFolder {
  return swarmFolder(join(project.state, 'swarm'));
}

function clusterStatus(folder: SwarmFolder): Promise<ClusterStatus> {
  return fetchClusterStatus(folder, VERSION, STATUS_TIMEOUT_MS);
}

/**
 * Where the coordinator is to be found, once there is one whom a majority follows. `after`: a process that was killed or
 * paused while it led; the same instance may be elected again in its next life.
 */
export async function coordinatorOf(folder: SwarmFolder, after?: Found): Promise<Found> {
  return eventually(
    `a coordinator${after === undefined ? '' : ` after ${after.id}, process ${after.pid}`}`,
    async () => {
      const { coordinator, quorum } = await clusterStatus(folder);
      if (coordinator === null || !quorum) return undefined;
      const id = coordinator as NodeId;
      const endpoint = findEndpoint(folder, id);
      return endpoint === undefined || endpoint.life === after?.life ? undefined : { id, ...endpoint };
    },
  );
}

/** What `status --json` says, once a majority follows one coordinator and `isSo`. */
export async function statusOf(
  project: Project,
  isSo: (status: ClusterStatus) => boolean = () => true,
): Promise<ClusterStatus> {
  return eventually('a status with a coordinator, as expected', async () => {
    const { exitCode, stdout } = await project.run(['status', '--json']);
    if (exitCode !== 0) return undefined;
    const status = JSON.parse(stdout) as ClusterStatus;
    return isSo(status) && status;
  });
}

/** The ids of all tasks, once every one of them is completed. */
export function allCompleted(folder: SwarmFolder): Promise<readonly string[]> {
  return talk({ folder }, (client) =>
    eventually('every task to be completed', async () => {
      const tasks = await client.query({ kind: 'tasks' });
      const isOver = tasks.length > 0 && tasks.every(({ state }) => state === 'completed');
      return isOver && tasks.map(({ id }) => id);
    }),
  );
}

/** Waits until every node has stored all that is committed now. An acknowledgement only proves that a majority has. */
export async function allReplicated(folder: SwarmFolder): Promise<void> {
  const { appliedIndex } = await ask(folder, { kind: 'overview' });
  await eventually(`every node to store entry ${appliedIndex}`, async () => {
    const { nodes } = await clusterStatus(folder);
    return nodes.every(({ progress, role }) => role === 'leader' || (progress?.matchIndex ?? 0) >= appliedIndex);
  });
}

/** The endpoint of an instance after its restart: same id, another life. */
export async function nextLife(folder: SwarmFolder, former: Found): Promise<Found> {
  return eventually(`${former.id} to come back`, () => {
    const endpoint = findEndpoint(folder, former.id);
    return endpoint !== undefined && endpoint.life !== former.life ? { id: former.id, ...endpoint } : undefined;
  });
}

/** Lets `work` talk to one node of the swarm. */
export function withClient<T>(
  folder: SwarmFolder,
  only: string,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  return talk({ folder, only }, work);
}

/** Asks any node that answers, over one client: a process for each look would take too long. */
export function ask<Q extends Query>(folder: SwarmFolder, query: Q): Promise<Answers[Q['kind']]> {
  return talk({ folder }, (client) => client.query(query));
}

async function talk<T>(
  to: { readonly folder: SwarmFolder; readonly only?: string },
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const client = new ClusterClient({ ...to, name: 'test', version: VERSION, timeoutMs: PATIENCE_MS });
  try {
    return await waitFor(() => `a response from ${to.only ?? 'the swarm'} to ${work}`, work(client));
  } finally {
    await client.close();
  }
}

/** Waits until the task with this full id is in `state`, also while the swarm restarts. */
export function taskIn(project: Project, id: string, state: TaskJson['state']): Promise<TaskJson> {
  return eventually(`${id} to be ${state}`, async () => {
    const { stdout } = await project.run(['task', 'list', '--json']);
    return (JSON.parse(stdout || '[]') as TaskJson[]).find((task) => task.id === id && task.state === state);
  });
}
