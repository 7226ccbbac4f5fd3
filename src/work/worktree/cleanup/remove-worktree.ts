/** Removes the worktree of one task, or one merge checkout. */

import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isSystemError, SwarmError } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { gitAt, gitFolder } from '../../git/place.ts';
import { checkoutTmpdirPath, removeTemporary } from '../../sandbox/temporary.ts';
import { readCurrentRecord } from '../checkout/moved.ts';
import { removeCheckout } from '../checkout/remove-checkout.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { archiveWork, type TaskArchive } from '../files/archive.ts';
import { isUndeletable } from '../files/remove-all.ts';
import { endDaemons } from '../isolation/daemons.ts';
import { discardIsolation } from '../isolation/directory.ts';
import { isMergeCheckout } from '../open/merge-checkout.ts';
import { stateOf, type TaskWorktree } from '../open/worktree.ts';
import { recordFile } from '../record/record.ts';
import { taskOf } from '../record/task-start.ts';
import { recycleCheckout, type SpareOptions } from '../spares/create.ts';
import { distinctNames, resultRefs } from './run-refs.ts';
import { hasUnmerged, inspectFolder } from './task-state.ts';

/** The reason for keeping a worktree whose branch or HEAD has unmerged work. */
export const UNMERGED_REASON = 'it has unmerged commits';

/** The outcome of an attempt to remove a folder. */
export interface FolderRemoval {
  /** Why the folder stays. */
  readonly reason?: string;
  readonly archive?: TaskArchive;
  /** The process that has locked the folder since it was listed. */
  readonly holder?: number | null;
}

/**
 * Removes the worktree of a task whose merge is recorded, and ends its use. Its ignored files are archived, and the branch
 * stays. With `spare`, its directory may become a spare checkout. Repeatable after a crash.
 *
 * @returns why it stays: work that is not merged or not committed is removed only with `force`.
 */
export async function closeWorktree(
  worktree: TaskWorktree,
  { force = false, spare }: { readonly force?: boolean; readonly spare?: SpareOptions } = {},
): Promise<string | undefined> {
  const { path, place, record } = worktree;
  try {
    const folder = force ? undefined : await inspectFolder(place.repository, worktree);
    if (folder !== undefined && 'risk' in folder) return `${path} was not removed: ${folder.risk}`;
    if (folder !== undefined && (await isUnmerged(worktree, folder.head))) {
      return `${path} was not removed: ${UNMERGED_REASON}`;
    }
    const recycle = spare && ((trash: string) => recycleCheckout(worktree, trash, spare));
    const { reason } = await removeWorktreeFolder(place.repository, record, folder?.ignored, recycle);
    return reason && `${path} was not removed: ${reason}`;
  } finally {
    worktree.release();
  }
}

async function isUnmerged({ branch, place, record }: TaskWorktree, head: string | undefined): Promise<boolean> {
  const names = [`refs/heads/${branch}`, ...resultRefs(place.run)];
  const { stdout } = await gitAt(place, ['for-each-ref', '--format=%(refname) %(objectname)', ...names]);
  const refs = new Map([...stdout.matchAll(/^(\S+) (\S+)$/gm)].map(([, ref = '', commit = '']) => [ref, commit]));
  const results = distinctNames([place.head, ...resultRefs(place.run).map((ref) => refs.get(ref))]);
  const commits = distinctNames([refs.get(`refs/heads/${branch}`), head]);
  const tips = commits.map((commit) => ({ taskId: taskOf(record), commit, record }));
  return hasUnmerged({ ...place, results }, tips);
}

/**
 * Archives the agent's files, then removes the folder of a worktree, what git knows of it, and its record: after a crash the
 * same call continues. It stays if archiving fails, or something else is in its place.
 */
export async function removeWorktreeFolder(
  repository: string,
  record: string,
  ignored?: readonly string[],
  recycle?: (trash: string) => Promise<void>,
): Promise<FolderRemoval> {
  const known = await readCurrentRecord(repository, record);
  if (known === undefined) return {};
  await endDaemons({ record });
  const { isOwn } = known;
  const state = stateOf(known.path, gitFolder(repository), isOwn);
  if (state === 'foreign' && isOwn)
    return { reason: 'it is no longer a worktree of this repository; delete it manually' };
  const hasWork = state === 'linked' && known.isReady && !isMergeCheckout(basename(record));
  const removal = hasWork ? await tryArchive({ path: known.path, record }, ignored) : {};
  if (removal.reason !== undefined) return removal;
  await discardIsolation(known);
  await removeTemporary(checkoutTmpdirPath(record));
  try {
    if (state !== 'foreign') await removeCheckout(repository, { path: known.path, record }, recycle);
  } catch (error) {
    if (!isUndeletable(error)) throw error;
    return { ...removal, reason: `${error.message}; delete it as the user who owns its files` };
  }
  // The lock stays: another process may wait for it.
  const files = (await readdir(record)).filter((name) => !name.startsWith('lock')).map((name) => join(record, name));
  for (const file of [...files.filter((one) => one !== recordFile(record)), recordFile(record)]) {
    await rm(file, { recursive: true, force: true });
  }
  return removal;
}

async function tryArchive(
  worktree: Pick<TaskWorktree, 'path' | 'record'>,
  paths?: readonly string[],
): Promise<FolderRemoval> {
  try {
    if (paths === undefined) await grantWorktreeAccess(worktree);
    const files = await archiveWork(worktree, paths);
    return files === undefined ? {} : { archive: { task: taskOf(worktree.record), ...files } };
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    return { reason: `its ignored files could not be archived (${error.message}); fix that, or delete it manually` };
  }
}
