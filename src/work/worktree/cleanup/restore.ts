/** Returns a task's worktree to an earlier commit without losing the edits since. */

import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { gitIn } from '../../git/place.ts';
import { attach, setCheckpoint } from '../commit/reflog.ts';
import { newFiles } from '../commit/stage.ts';
import { writeConflicts } from '../conflicts/conflict-record.ts';
import { saveEditsSince } from '../diff/task-work.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { archiveOverwritten, supersededPatchPath } from '../files/archive.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord } from '../record/record.ts';

/**
 * Makes the finished `commit` the tip of the task's branch, with exactly its files. Ignored files stay. Returns the path of
 * the archived patch with the changes after `since`; undefined if there were none.
 */
export async function restoreCommit(
  worktree: TaskWorktree,
  commit: string,
  since = commit,
): Promise<string | undefined> {
  await grantWorktreeAccess(worktree);
  const patch = await saveEditsSince(worktree, since, () => supersededPatchPath(worktree.record));
  await archiveOverwritten(worktree, [commit]);
  for (const path of await newFiles(worktree, undefined)) await rm(join(worktree.path, path), { force: true });
  // The agent may have switched to a branch of the user, which must not be reset.
  await attach(worktree, commit);
  await gitIn(worktree, ['reset', '--quiet', '--hard']);
  await writeConflicts(worktree, undefined);
  await setCheckpoint(worktree);
  await changeRecord(worktree.record, { isRevising: undefined, isUnfinished: false, message: { commit } });
  return patch;
}
