import { existsSync } from 'node:fs';
import { SwarmError } from '../protocol/errors.ts';
import { type ClientIdentity, withClient } from '../swarm/client/client.ts';
import { readStoppedSwarm } from '../swarm/cluster/surviving-data.ts';
import { hasLiveNode, swarmFolders } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { removedRunCosts } from '../swarm/data-dir/run-costs.ts';
import type { ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import { type Spending, spendingOfSwarm } from '../tasks/spending.ts';
import { toJson } from '../tasks/task.ts';
import type { SwarmCosts } from './cost-rows.ts';

export interface ProjectCosts {
  readonly costs: readonly SwarmCosts[];
  /** Swarms that could not be read, and so are missing from `costs`. */
  readonly skipped: readonly { readonly directory: string; readonly error: SwarmError }[];
}

/**
 * Reads the usage of all swarms and runs of a project: running, stopped or removed.
 *
 * @throws SwarmError DATA_DAMAGED or DATA_FOREIGN for an unreadable cost file or roster.
 */
export async function readProjectCosts(project: ProjectFolder, identity: ClientIdentity): Promise<ProjectCosts> {
  const removed = project.named === undefined ? removedRunCosts(project) : [];
  const costs: SwarmCosts[] = removed.map(({ run, spending }) => ({ swarm: run, spending }));
  const skipped: ProjectCosts['skipped'][number][] = [];
  const seen = new Set<string>();
  for (const folder of swarmFolders(project)) {
    if (!existsSync(folder.roster)) continue;
    const { clusterId, name } = loadRoster(folder);
    // An instance that joined a swarm of this project has the same log.
    if (seen.has(clusterId)) continue;
    seen.add(clusterId);
    try {
      costs.push({ swarm: name, spending: await readSpending(folder, identity) });
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      skipped.push({ directory: folder.root, error });
    }
  }
  return { costs, skipped };
}

async function readSpending(folder: SwarmFolder, identity: ClientIdentity): Promise<readonly Spending[]> {
  if (hasLiveNode(folder)) {
    return withClient({ ...identity, folder }, async (client) => {
      const { usage } = await client.query({ kind: 'overview' });
      return spendingOfSwarm(await client.query({ kind: 'tasks' }), usage);
    });
  }
  const machine = await readStoppedSwarm(folder);
  return machine === undefined ? [] : spendingOfSwarm([...machine.tasks.values()].map(toJson), machine.usage);
}
