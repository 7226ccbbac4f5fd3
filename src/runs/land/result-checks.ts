/** Verifies a candidate for the head with every check of the run. The caller holds the merge queue. */

import { SwarmError } from '#base/errors/errors.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { bareId } from '#domain/task/task-id.ts';
import { privatePrefix } from '#work/git/place.ts';
import { transplant } from '#work/worktree/result/transplant.ts';
import type { ResultWork } from '../result/result-work.ts';
import type { CommitVerdict } from '../result/verify-commit.ts';
import type { HeldResult } from './held-result.ts';

/** A failed verification. `check` is the task whose commands failed. */
export interface FailedCheck {
  readonly kind: 'failed';
  readonly check: TaskSpec;
  readonly reason: string;
  readonly output: string;
}

/**
 * A verification without a failure that blocks. `unchecked` means that no task has a `verify`. `notices` describe the
 * failures that do not block, and the files that `verify` has changed.
 */
interface PassedChecks {
  readonly kind: 'passed' | 'unchecked';
  readonly flaky: string | undefined;
  readonly notices: readonly string[];
}

/**
 * Runs every check on `commit`, and stops at the first failure that blocks. A later task may have made the check of an
 * earlier one obsolete, so a check that also fails on the result before its update does not block. The check of the
 * last task always blocks, or a broken tool would excuse all of them. The user may have undone a part that has landed, so
 * its check does not block if it also fails on `target`.
 *
 * @throws as `HeldResult.verify`.
 */
export async function verifyAll(
  result: HeldResult,
  { commit, target }: { readonly commit: string; readonly target: string | undefined },
): Promise<FailedCheck | PassedChecks> {
  const { checks, landedChecks } = await result.work();
  const notices: string[] = [];
  let flaky: string | undefined;
  for (const check of checks) {
    const verdict = await result.verify(commit, check);
    if (verdict.kind === 'passed' && verdict.notice !== undefined) notices.push(verdict.notice);
    if (verdict.kind !== 'failed') {
      flaky ??= verdict.flaky;
      continue;
    }
    if (check === checks[0]) return { ...verdict, check };
    const isUndone = target && landedChecks.has(check) && (await verifyTarget(result, target, check)).kind === 'failed';
    if (!isUndone && (await verdictBefore(result, check)) !== 'failed') return { ...verdict, check };
    const comparison = isUndone ? 'does on the target' : 'did before the result was updated';
    notices.push(`the verify of task ${bareId(check.id)} fails, as it ${comparison}: ${verdict.reason}`);
  }
  return { kind: checks.length === 0 ? 'unchecked' : 'passed', flaky, notices };
}

/** Verifies the target as a base, so that the verdict is `blocked` if it fails only because of the file sandbox. */
export async function verifyTarget(
  result: HeldResult,
  target: string,
  check: TaskSpec,
): Promise<CommitVerdict | { readonly kind: 'blocked'; readonly reason: string }> {
  try {
    return await result.verify(
      target,
      check.worktree ? { ...check, worktree: { ...check.worktree, base: target } } : check,
      { purpose: 'comparison' },
    );
  } catch (error) {
    if (!(error instanceof SwarmError) || error.details.outage !== 'sandbox') throw error;
    // The tasks have been merged, so their keys can no longer be changed.
    const advice = `If agents' code may ${error.details.remedy} to ${PROJECT_FILE_NAME} for later runs`;
    return { kind: 'blocked', reason: `the sandbox blocks its checks. ${advice}` };
  }
}

/** Whether a check passes only with the work of the run, like that of a new test file. No target can pass it alone. */
export async function needsWork(result: HeldResult, check: TaskSpec): Promise<boolean> {
  const start = await startOf(result);
  if (start === undefined) return false;
  result.say('verifying the commit at which the run started');
  return (
    (await result.verify(start, check, { purpose: 'comparison' })).kind === 'failed' &&
    (await verdictBefore(result, check)) === 'passed'
  );
}

async function verdictBefore(result: HeldResult, check: TaskSpec): Promise<'passed' | 'failed' | 'unknown'> {
  const before = await resultBeforeUpdates(result);
  if (before === undefined) return 'unknown';
  result.say('verifying the result as it was before the update');
  return (await result.verify(before, check, { purpose: 'comparison' })).kind;
}

/** The commit at which the first run of the result started. Undefined if git no longer has it. */
async function startOf(result: HeldResult): Promise<string | undefined> {
  const { base } = (await result.work()).origin;
  return base === null ? undefined : result.port.commitOf(result.place, base);
}

/** The tasks' work on the commit at which the run started. Undefined if it cannot be reconstructed. */
async function resultBeforeUpdates(result: HeldResult): Promise<string | undefined> {
  const { base, place, worktrees } = result;
  // An addition to a pull request is itself the update. It must not break a check that the pull request has passed.
  if (worktrees.pullRequest?.branch !== undefined) return result.port.commitOf(place, base);
  const work = await result.work();
  const head = work.isReconciled
    ? await result.port.commitOf(place, unreconciledRef(work))
    : (await result.read()).head;
  const start = await startOf(result);
  if (head === undefined || start === undefined) return undefined;
  const division = await result.port.divideResult(place, { head, target: start }, { ...work, landed: new Set() });
  if (division.base.length === 0) return head;
  const copy = await transplant(place, division, start);
  return copy.kind === 'updated' ? copy.commit : undefined;
}

/** Keeps the head from before an agent adapts it, so that a check which that agent breaks is not taken for obsolete. */
export async function pinUnreconciled(result: HeldResult): Promise<void> {
  const work = await result.work();
  if (work.isReconciled) return;
  await result.port.updateRefs(result.place, [{ ref: unreconciledRef(work), to: (await result.read()).head }]);
}

function unreconciledRef({ origin }: ResultWork): string {
  return `${privatePrefix(origin.id)}unreconciled`;
}
