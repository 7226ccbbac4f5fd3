/** What the disk and the output of a failed command in a worktree say about an outage. */

import { externalError, SwarmError } from '#base/errors/errors.ts';
import { fullDiskError, NO_SPACE } from '#base/shell/full-disk.ts';
import { networkErrorIn, unresolvedHostIn } from '#base/shell/network-errors.ts';
import { excludingOmitted } from '../../git/omitted-paths.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { withSandboxCause } from '../../sandbox/blocked.ts';
import { hostsIn, PUBLIC_REGISTRIES, userRegistries } from '../../sandbox/registries.ts';
import { isStrict } from '../isolation/confinement.ts';
import { DEPENDENCY_PATHSPECS } from '../setup/manifests.ts';
import type { Step } from './step.ts';

/** A command that installs or resolves packages, and has failed. */
interface FailedInstall extends Pick<Step, 'confinement' | 'environment'> {
  /** The command's name for the user, such as `setup`. */
  readonly name: string;
  readonly output: string;
  /** A commit without the changes that may have caused the failure. Default: HEAD. */
  readonly reference: string | undefined;
}

interface NetworkFailure {
  readonly error: SwarmError;
  /**
   * The host that did not answer. It is `known` if it is GitHub, a public registry, one of the user's registries, or in
   * the dependency files of the reference.
   */
  readonly host: 'known' | 'new' | 'unnamed';
  /** True if the host is `new` and has no address. */
  readonly mayBeMisspelled?: boolean;
}

/**
 * Checks that the disks of a worktree and its repository are not full.
 *
 * @throws SwarmError DISK_FULL if `fullDiskError` finds that one is.
 */
export function requireSpace({ path, record }: Pick<Worktree, 'path' | 'record'>, output?: string): void {
  const error = fullDiskError([path, record], output);
  if (error !== undefined) throw error;
}

/**
 * Finds the network failure behind a failed install; undefined unless the output says that a server did not answer.
 *
 * @throws SwarmError DISK_FULL if a full disk is the cause.
 */
export async function diagnoseInstall(worktree: Worktree, failed: FailedInstall): Promise<NetworkFailure | undefined> {
  const { confinement, name, output } = failed;
  requireSpace(worktree);
  // The installer's cache may be on another disk.
  const noSpace = NO_SPACE.exec(output)?.[0];
  if (noSpace !== undefined) throw new SwarmError('DISK_FULL', `${name}: ${noSpace}; free disk space`);
  const line = networkErrorIn(output);
  const isBlocked = isStrict(confinement) && withSandboxCause('', output) !== '';
  if (line === undefined || isBlocked) return undefined;
  const error = externalError('unavailable', `${name}: ${line}`);
  const unresolved = unresolvedHostIn(line);
  const [host = unresolved] = hostsIn(line);
  if (host === undefined) return { error, host: 'unnamed' };
  if (await isKnownHost(worktree, host, failed)) return { error, host: 'known' };
  return { error, host: 'new', mayBeMisspelled: unresolved !== undefined };
}

async function isKnownHost(
  worktree: Worktree,
  host: string,
  { environment, reference = 'HEAD' }: FailedInstall,
): Promise<boolean> {
  const known = ['github.com', ...PUBLIC_REGISTRIES, ...userRegistries(environment)];
  if (known.some((one) => one === host || one.startsWith(`${host}:`))) return true;
  const pathspecs = [...DEPENDENCY_PATHSPECS, ...(await excludingOmitted(worktree.place.repository))];
  const search = ['grep', '--quiet', '-w', '-F', '-e', host, reference, '--', ...pathspecs];
  return (await gitIn(worktree, search, { exitCodes: [1, 128] })).exitCode === 0;
}
