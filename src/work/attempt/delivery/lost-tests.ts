/**
 * Remembers that the merge queue has rejected a task's files with TESTS_LOST. Its agent is asked once to restore the tests or
 * to explain; submitting the same files again makes the loss a hold. The state is in the worktree's record, because a
 * claimant submits from a new process each time.
 */

import type { Rejection } from '#domain/commands/queue-command.ts';
import { treeOf, type Worktree } from '../../git/place.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';

type Loss = Pick<Rejection, 'output' | 'reason'>;

export async function recordLostTests(worktree: Worktree, commit: string, { output, reason }: Loss): Promise<void> {
  await changeRecord(worktree.record, { lostTests: { tree: await treeOf(worktree.place, commit), reason, output } });
}

/** The recorded loss of tests, if the files of `commit` are those that were rejected for it. */
export async function lostTestsOf(worktree: Worktree, commit: string): Promise<Loss | undefined> {
  const lost = (await readRecord(worktree.record))?.lostTests;
  return lost !== undefined && lost.tree === (await treeOf(worktree.place, commit)) ? lost : undefined;
}

/** Forgets the recorded loss when a task parks, so that a retry counts the tests again: the user may have removed the cause. */
export async function forgetLostTests(worktree: Worktree): Promise<void> {
  if ((await readRecord(worktree.record))?.lostTests === undefined) return;
  await changeRecord(worktree.record, { lostTests: undefined });
}

export async function wasAskedAboutLoss(worktree: Worktree): Promise<boolean> {
  return (await readRecord(worktree.record))?.wasAskedAboutLoss === true;
}

export function markAskedAboutLoss(worktree: Worktree): Promise<void> {
  return changeRecord(worktree.record, { wasAskedAboutLoss: true });
}
