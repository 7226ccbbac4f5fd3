import { existsSync } from 'node:fs';
import { SwarmError } from '../../protocol/errors.ts';
import { takeOverProject } from '../../swarm/cluster/take-over.ts';
import { findSwarm, hasLiveNode, standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { loadRoster } from '../../swarm/data-dir/roster.ts';
import { isSecured, preparedSecurity } from '../../swarm/data-dir/security-folder.ts';
import { prepareStateFolder, type Where } from '../../swarm/data-dir/state-folder.ts';
import { DAY_MS, fingerprintOf, installAuthority } from './authority.ts';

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
  const standing = project.named === undefined ? standingSwarm(project) : findSwarm(project);
  const isFounded = existsSync(standing.roster);
  if (isFounded) {
    if (loadRoster(standing).seeds !== undefined) {
      throw new SwarmError(
        'BAD_INPUT',
        `${standing.root} belongs to a member that joined another swarm; run this command where that swarm was created`,
      );
    }
    // Half of the instances would speak TLS, and the other half would not understand them.
    if (hasLiveNode(standing)) {
      throw new SwarmError(
        'ALREADY_RUNNING',
        `the swarm in ${standing.root} is running; run "raft-manager down" first, and "raft-manager up" afterwards`,
      );
    }
  } else prepareStateFolder(project.state);
  // Without a swarm, the authority is kept beside the folder where the swarm will be created.
  const folder = isFounded ? standing : preparedSecurity(project.state);
  if (isSecured(folder)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      `${folder.security} already contains a certificate authority; use "raft-manager security rotate" to replace it`,
    );
  }
  const authority = await installAuthority(folder, new Date(), certificateDays * DAY_MS);
  const fingerprint = fingerprintOf(authority.certificate);
  // The first "up" makes the swarm's folder, and takes the authority there.
  const later = isFounded ? null : standing.security;
  return { fingerprint, directory: folder.security, later };
}
