/** The effects of a second pass on the log and the worktree. */

import { invariant } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { retry } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { FindingReport } from '#domain/findings/finding.ts';
import { hasMessageAfter } from '#domain/task/note.ts';
import type { PassUpdate } from '#domain/task/second-pass-record.ts';
import type { PassSearch } from '../../executors/port.ts';
import { commitOf, isAncestor } from '../../git/place.ts';
import { restoreCommit } from '../../worktree/cleanup/restore.ts';
import { commentsIn } from '../lease/comments.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AttemptEffect, AttemptSteps } from '../steps.ts';
import { despiteOutages } from './outages.ts';

type Update = Omit<PassUpdate, 'fence' | 'taskId'>;

/** Logs the state of the second pass. If there is no pass, a note tells the user what follows instead. */
export async function sendPassUpdate({ lease, report, signal, spec }: ActiveAttempt, update: Update): Promise<void> {
  const command = { kind: 'record-pass', ...lease.claim, ...update } as const;
  await retry(() => lease.queueLog(spec.run).execute(command), { signal });
  if (update.pass.state !== 'not-done' || spec.reverts !== undefined) return;
  const instead =
    spec.review === undefined ? 'No one has searched the work for defects' : 'The work gets a full review';
  const text = `There is no second pass, because ${update.pass.reason}. ${instead}.`;
  report(`${text}\n`);
  await lease.note(text);
}

/** Implements `AttemptSteps.recordPass`. */
export function logPass(attempt: ActiveAttempt, { change, pass, round }: AttemptEffect<'recordPass'>): Promise<void> {
  const { commentsUpTo } = attempt.lease;
  const { output, search, usage } = round;
  const result = round.result ?? { status: 'done', summary: shortened(output.trim(), MAX_NOTE_CHARS) };
  const finished = { commit: change.commit, output: keptMessage(output), result, commentsUpTo };
  return sendPassUpdate(attempt, {
    pass,
    ...present({ usage }),
    ...(pass.state === 'due' && { author: { start: change.start, result, commentsUpTo } }),
    ...(pass.state === 'done' && { finished, findings: search?.findings ?? [] }),
  });
}

/** Implements `AttemptSteps.abandonPass`. The files are restored first, so that no crash lets edits of the pass reach the gate. */
export async function logFailedPass(
  attempt: ActiveAttempt,
  { reason, round: { search, usage } }: Omit<AttemptEffect<'abandonPass'>, 'kind'>,
): ReturnType<AttemptSteps['abandonPass']> {
  const { lease, signal } = attempt;
  // An executor that was told to stop may end in any way.
  signal.throwIfAborted();
  const { authorWork, notes, secondPass } = await lease.task();
  invariant(secondPass?.state === 'due' && authorWork !== undefined, 'only a pass that is due fails');
  const [commit, { commentsUpTo, result }] = [secondPass.authorCommit, authorWork];
  await returnToCommit(attempt, commit);
  await sendPassUpdate(attempt, {
    pass: { state: 'not-done', reason: shortened(oneLine(reason).replace(/\.$/, ''), MAX_LINE_CHARS) },
    finished: { commit, output: result.summary, result, commentsUpTo },
    findings: asSuspicions(search),
    ...present({ usage }),
  });
  const comments = commentsIn(notes.filter(({ index }) => index > commentsUpTo && index <= lease.commentsUpTo));
  return { commit, comments, round: { exitCode: 0, output: result.summary, result, ...present({ usage }) } };
}

/** What counts of the report of a pass that is not done: a new finding is suspected, and an answer closes nothing. */
export function asSuspicions(search: PassSearch | undefined): readonly FindingReport[] {
  return (search?.findings ?? []).flatMap((report) => (report.id === undefined ? { ...report, is: 'suspected' } : []));
}

/** Calls `restoreCommit`, and says in a note where the edits are archived. */
export async function returnToCommit(attempt: ActiveAttempt, commit: string, since?: string): Promise<void> {
  const patch = await despiteOutages(attempt, () => restoreCommit(attempt.worktree, commit, since));
  if (patch !== undefined)
    await attempt.lease.note(`Edits that commit ${commit.slice(0, 12)} lacks were moved to ${patch}.`);
}

/**
 * Makes the log and the worktree agree about a second pass that an earlier attempt has begun, possibly on another machine.
 * `obstacle` says why this attempt could not continue it. Returns the attempt with the resulting state.
 */
export async function recoverPass(attempt: ActiveAttempt, obstacle: string | undefined): Promise<ActiveAttempt> {
  const { lease, task } = attempt;
  if (task.authorWork === undefined || task.phase === 'verifying') return attempt;
  if (!(await recoverWork(attempt))) {
    await sendPassUpdate(attempt, { pass: { state: 'not-done', reason: 'its commit is no longer on the branch' } });
  } else if (task.secondPass?.state === 'due' && obstacle !== undefined) {
    await logFailedPass(attempt, { reason: obstacle, round: { output: '' } });
  }
  const { pendingReview, secondPass } = await lease.task();
  return { ...attempt, task: { ...task, ...present({ pendingReview, secondPass }) } };
}

/** Whether the branch has the work of the pass, or could be given it. Other work must not count as searched. */
async function recoverWork(attempt: ActiveAttempt): Promise<boolean> {
  const { branch, place } = attempt.worktree;
  const { approvedCommit, commit: submitted, pendingReview, secondPass: pass } = attempt.task;
  const latest = pass?.state === 'due' ? pass.authorCommit : pendingReview?.commit;
  // A later round may have rewritten the commit of the pass.
  for (const commit of [latest, ...(pass?.state === 'done' ? [pass.commit, submitted, approvedCommit] : [])]) {
    const isHere = commit != null && (await commitOf(place, commit)) !== undefined;
    if (isHere && (await isAncestor(place, commit, `refs/heads/${branch}`))) return true;
  }
  if (latest === undefined || (await commitOf(place, latest)) === undefined) return false;
  await returnToCommit(attempt, latest);
  return true;
}

/** Whether the author's commit message stays. The conversation of the pass replaces it only after a user has written to it. */
export async function keepsAuthorMessage({ lease, spec }: ActiveAttempt): Promise<boolean> {
  if (!spec.secondPass) return false;
  const { authorWork, notes } = await lease.task();
  return authorWork !== undefined && !hasMessageAfter(notes, authorWork.commentsUpTo);
}

/** Why the work of a claimant gets no second pass. */
export const CLAIMANT_OBSTACLE = 'a claimant does the task';
