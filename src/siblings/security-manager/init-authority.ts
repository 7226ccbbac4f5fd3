import { existsSync } from 'node:fs';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { findSwarm, hasLiveNode, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { isSecured, preparedSecurity } from '#swarm/data-dir/security-folder.ts';
import { type ProjectFolder, prepareStateFolder, type Where } from '#swarm/data-dir/state-folder.ts';
import { isImplicit } from '#swarm/hosting/reshape.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { copyAuthority, DAY_MS, fingerprintOf, hasAuthorityKey, installAuthority } from './authority.ts';

/** The directory of the project that has the key of a certificate authority, whether or not its swarm exists yet. */
export function authorityOf(project: ProjectFolder): SwarmFolder | undefined {
  return [standingSwarm(project), preparedSecurity(project.state)].find(hasAuthorityKey);
}

/** Lets the separate swarm of a run use the project's authority, if there is one. */
export function shareAuthority(project: ProjectFolder, to: SwarmFolder): void {
  const from = authorityOf(project);
  if (from !== undefined) copyAuthority({ from, to });
}

export interface NewAuthority {
  readonly fingerprint: string;
  /** The directory that holds its key. */
  readonly directory: string;
  /** Where the first start moves that directory; null if the swarm exists. */
  readonly later: string | null;
}

/**
 * Creates the certificate authority of a project's swarm, before its first start or while it is stopped.
 *
 * @throws SwarmError ALREADY_RUNNING if the swarm is running or has an authority; BAD_INPUT for a joined swarm.
 */
export async function initAuthority(where: Where, certificateDays: number): Promise<NewAuthority> {
  const project = await takeOverProject(where);
  const swarmDirectory = project.named === undefined ? standingSwarm(project) : findSwarm(project);
  // The next `up` replaces a swarm that `run` created.
  const exists = existsSync(swarmDirectory.roster) && !isImplicit(swarmDirectory);
  if (exists) {
    if (loadRoster(swarmDirectory).seeds !== undefined) {
      throw new SwarmError(
        'BAD_INPUT',
        `${swarmDirectory.root} belongs to a member that joined another swarm; run this command where that swarm was created`,
      );
    }
    // Restarted instances would use TLS, and could not connect to those that are still running.
    if (hasLiveNode(swarmDirectory)) {
      throw new SwarmError(
        'ALREADY_RUNNING',
        `the swarm in ${swarmDirectory.root} is running; run "raft-manager down" first, and "raft-manager up" afterwards`,
      );
    }
  } else prepareStateFolder(project.state);
  // Until the swarm exists, the authority is stored next to its future directory.
  const folder = exists ? swarmDirectory : preparedSecurity(project.state);
  if (isSecured(folder)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      `${folder.security} already contains a certificate authority; use "raft-manager security rotate" to replace it`,
    );
  }
  const authority = await installAuthority(folder, new Date(), certificateDays * DAY_MS);
  const fingerprint = fingerprintOf(authority.certificate);
  // The first "up" creates the swarm's directory and moves the authority into it.
  const later = exists ? null : swarmDirectory.security;
  return { fingerprint, directory: folder.security, later };
}
