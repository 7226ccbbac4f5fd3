/** Gives the instances of this machine another address. Their members learn it when they are dialled from there. */
import { existsSync } from 'node:fs';
import { SwarmError } from '#base/errors/errors.ts';
import { isJoined, runFolders, standingSwarm } from '../data-dir/discovery.ts';
import { isWildcard, tryToListen } from '../data-dir/own-address.ts';
import { loadRoster } from '../data-dir/roster.ts';
import { hostOf } from '../data-dir/run-folder.ts';
import { isSecured } from '../data-dir/security-folder.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import type { GivenOptions } from './change-roster.ts';

/** The address to which the options move the project's swarm, if any. Without TLS it must stay where it is. */
export function newHostOf(project: ProjectFolder, { host }: GivenOptions): string | undefined {
  const folder = standingSwarm(project);
  if (host === undefined || !isSecured(folder)) return undefined;
  return host === (loadRoster(folder).host ?? '127.0.0.1') ? undefined : host;
}

/** @throws SwarmError BAD_INPUT for an unusable address; ALREADY_RUNNING while the workers of a run listen on the old one. */
export async function checkCanMove(project: ProjectFolder, host: string): Promise<void> {
  const roster = loadRoster(standingSwarm(project));
  if (isWildcard(host) && roster.nodes.some(({ advertised }) => advertised === undefined)) {
    const remedy = `specify an address of this machine, or run "raft-manager invite --host ${host} --advertise HOST"`;
    throw new SwarmError('BAD_INPUT', `other machines cannot connect to --host ${host}; ${remedy}`);
  }
  const error = await tryToListen(host, 0);
  if (error !== undefined) throw new SwarmError('BAD_INPUT', `cannot listen on ${host}: ${error.message}`, { host });
  // On a joined machine, a run has no workers of its own in this swarm.
  if (isJoined(roster) || !runFolders(project).some((run) => hostOf(run) !== undefined && !existsSync(run.roster)))
    return;
  const remedy =
    'wait for it, or run "raft-manager stop --all", repeat this command, and run "raft-manager runs resume"';
  throw new SwarmError('ALREADY_RUNNING', `the swarm cannot move while a run uses it; ${remedy}`);
}
