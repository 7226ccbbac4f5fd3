/** A crew: the learners that a host adds to a swarm as its workers, and removes when it stops. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { rmSync } from '#base/shell/files.ts';
import { ROSTER_FORMAT, type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { hasLiveProcess } from '../data-dir/discovery.ts';
import { localEndpoints } from '../data-dir/endpoints.ts';
import { memberIdOf } from '../data-dir/identity.ts';
import { createSwarmFolder, loadRoster, loadToken, type Roster } from '../data-dir/roster.ts';
import { isSecured, readBundle, writeBundle } from '../data-dir/security-folder.ts';
import { addressBeside } from '../members/joined-folder.ts';
import { removeMembers } from '../members/membership.ts';
import type { Workers } from './assignment.ts';

/** A roster requires a seed. A crew finds its swarm through `beside`, so this one is never needed. */
const NO_SEED = 'ws://127.0.0.1:0';

/** A member's id is its name, a dot and a log index. */
const MAX_NAME_CHARS = 48;

const REMOVAL_TIMEOUT_MS: Millis = 10_000;

/** Creates the data directory of a crew, in that of its swarm. `name` must not be in use. */
export function createCrew(swarm: SwarmFolder, name: string, { executor, nodes, workspace }: Workers): SwarmFolder {
  const { clusterId, engine, host, leaseMs, name: swarmName } = loadRoster(swarm);
  const published = localEndpoints(swarm).map(({ url }) => url);
  const { advertised } = addressBeside(swarm);
  const roster: Roster = {
    format: ROSTER_FORMAT,
    name: swarmName,
    clusterId,
    createdAt: new Date().toISOString(),
    workspace,
    executor,
    requireHooks: false,
    leaseMs,
    nodes: nodes.map(({ advertised: _advertised, ...node }) => ({
      ...node,
      id: node.id.slice(-MAX_NAME_CHARS),
      voter: false,
      port: 0,
      ...present({ advertised }),
    })),
    seeds: published.length > 0 ? published : [NO_SEED],
    beside: swarm.root,
    ...present({ engine, host }),
  };
  const crew = createSwarmFolder(join(swarm.crews, name), roster, loadToken(swarm));
  if (isSecured(swarm)) writeBundle(crew, readBundle(swarm));
  return crew;
}

export function crewsOf({ crews }: SwarmFolder): readonly SwarmFolder[] {
  const names = existsSync(crews) ? readdirSync(crews).filter((name) => !name.endsWith('.draft')) : [];
  return names.map((name) => swarmFolder(join(crews, name))).filter(({ roster }) => existsSync(roster));
}

/**
 * Removes the stopped learners of a crew from their swarm, and deletes their data.
 *
 * @throws SwarmError NO_QUORUM, NOT_RUNNING; the crew then stays, and the next host removes it.
 */
export async function removeCrew(swarm: SwarmFolder, crew: SwarmFolder, version: string): Promise<void> {
  const names = loadRoster(crew).nodes.map(({ id }) => id as NodeId);
  // One that was never enrolled has no id of its own, and its name may be that of a voter.
  const ids = names.map((name) => memberIdOf(crew, name)).filter((id) => !names.includes(id));
  await removeMembers({ folder: swarm, name: 'crew' as NodeId, version }, ids, REMOVAL_TIMEOUT_MS);
  rmSync(crew.root, { recursive: true, force: true });
}

/** The crews whose host and learners have exited. The caller must hold the start lock, as a new crew has no process yet. */
export function abandonedCrews(swarm: SwarmFolder): readonly SwarmFolder[] {
  return crewsOf(swarm).filter((crew) => !hasLiveProcess(crew));
}
