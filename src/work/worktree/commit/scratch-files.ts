/** Finds the new files that an agent may not have meant to be merged. */

import { scratchFilesText } from '#prompts/feedback.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import type { Refusal } from '../record/refusal.ts';
import { isCommit, readReflog } from './reflog.ts';
import { filesAddedByAgent, newFiles } from './stage.ts';
import { readVerifyOutput } from './verify-output.ts';

/**
 * A question about the files that the agent has left out of a commit of its own, and those that `verify` is known to write.
 * Undefined if there are none, or the agent has been asked before.
 */
export async function askAboutScratchFiles(
  worktree: TaskWorktree,
  signal: AbortSignal | undefined,
): Promise<Refusal | undefined> {
  const { starts = [], wasAskedAboutFiles } = (await readRecord(worktree.record)) ?? {};
  if (wasAskedAboutFiles) return undefined;
  const [{ moves }, output] = [await readReflog(worktree), await readVerifyOutput(worktree.place)];
  const start = starts[0] ?? worktree.place.head ?? 'HEAD';
  const added = output.size === 0 ? [] : await filesAddedByAgent(worktree, start, signal);
  const written = added.filter((path) => output.has(path));
  const left = moves.some(isCommit) ? (await newFiles(worktree, signal)).filter((path) => !output.has(path)) : [];
  if (left.length + written.length === 0) return undefined;
  const onTold = () => changeRecord(worktree.record, { wasAskedAboutFiles: true });
  return { refused: scratchFilesText({ left, written }), isQuestion: true, onTold };
}
