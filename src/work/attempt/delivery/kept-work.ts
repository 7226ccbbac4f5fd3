/** Remembers work that only a failing base keeps from being merged, because a retry drops the rejection from the log. */

import { sha256Of } from '#base/shell/digest.ts';
import { hasMessageAfter } from '#domain/task/note.ts';
import { changeRecord, type WorktreeRecord } from '../../worktree/record/record.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** Records the commit that has failed as the base does. Undefined: the latest rejection has another cause. */
export async function recordKeptWork({ lease, task, worktree }: ActiveAttempt, commit: string | undefined) {
  const kept = commit === undefined ? undefined : { commit, prompt: promptHash(task), upTo: lease.commentsUpTo };
  await changeRecord(worktree.record, { failedAsBase: kept });
}

/** The recorded commit, unless a user has changed the prompt or sent a message since. */
export function keptCommit(
  { task }: ActiveAttempt,
  { failedAsBase: kept }: Pick<WorktreeRecord, 'failedAsBase'>,
): string | undefined {
  return kept?.prompt === promptHash(task) && !hasMessageAfter(task.notes, kept.upTo) ? kept.commit : undefined;
}

function promptHash({ goal, prompt }: ActiveAttempt['task']): string {
  return sha256Of(JSON.stringify([prompt, goal]));
}
