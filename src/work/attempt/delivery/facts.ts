/** Reads what `resume` decides on. A fact that costs a run of git is read only if it can matter. */

import { bareId } from '#domain/task/task-id.ts';
import { commitOf, gitIn } from '../../git/place.ts';
import type { MergeVerdict } from '../../merge-queue/merger.ts';
import { readRecord } from '../../worktree/record/record.ts';
import { hasMergeOf } from '../../worktree/record/task-commits.ts';
import type { AttemptEntry, AttemptFacts } from '../machine/state.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import { keptCommit } from './kept-work.ts';
import { describeWork } from './worktree-steps.ts';

/**
 * Reads the facts from which an attempt starts. `submitted` is the commit that the previous attempt submitted, unless a
 * user has commented since.
 */
export async function readFacts(
  attempt: ActiveAttempt,
  entry: AttemptEntry,
  submitted?: string,
): Promise<AttemptFacts> {
  const { signal, spec, task, worktree } = attempt;
  const { branch, isNew, place } = worktree;
  const known = { entry, task, spec, branch, isNew, record: (await readRecord(worktree.record)) ?? {} };
  const mayHaveWork = !isNew || (task.approvedCommit ?? task.pendingReview ?? submitted) !== undefined;
  const tip = entry.kind === 'run' && mayHaveWork ? await commitOf(place, `refs/heads/${branch}`) : undefined;
  if (tip !== undefined && !isNew && (await hasMergeOf(place, { commit: tip, taskId: bareId(task.id) }))) {
    return { ...known, tip, merged: await describeWork(worktree, { start: tip, commit: tip }) };
  }
  const earlier = await earlierVerdict(attempt);
  const expected = earlier === undefined ? keptCommit(attempt, known.record) : submitted;
  if (tip === undefined || tip !== expected) return { ...known, tip, earlier };
  const status = await gitIn(worktree, ['status', '--porcelain', '--untracked-files=normal'], { signal });
  return { ...known, tip, earlier, isAsSubmitted: status.stdout === '' };
}

/**
 * The merge queue's verdict on work that was submitted before. Rejected work that was lost with another machine cannot
 * be revised here, so its verdict does not count.
 */
async function earlierVerdict({ merger, spec, worktree }: ActiveAttempt): Promise<MergeVerdict | undefined> {
  const verdict = await merger.earlierVerdict(worktree.place);
  const rejected = verdict?.kind === 'rejected' && spec.remote !== undefined ? verdict.work.commit : undefined;
  return rejected === undefined || (await commitOf(worktree.place, rejected)) !== undefined ? verdict : undefined;
}
