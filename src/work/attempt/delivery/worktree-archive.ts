/** Saves the files of an attempt that no commit contains. */

import { isSystemError, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import type { Worktree } from '../../git/place.ts';
import { archiveWork } from '../../worktree/files/archive.ts';

/**
 * Archives the ignored files of finished work, and adds the archive to its result. A failure does not fail the task: its
 * worktree stays until archiving succeeds.
 */
export async function withArchive(
  work: WorktreeResult,
  { report, worktree }: { readonly worktree: Worktree; report(text: string): void },
): Promise<WorktreeResult> {
  try {
    return { ...work, ...present({ archived: await archiveWork(worktree) }) };
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    report(`cannot archive the ignored files of ${worktree.path}: ${error.message}\n`);
    return work;
  }
}
