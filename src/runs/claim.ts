/** What happens around a claim, for every surface: a task in a worktree gets it, and is verified and merged. */

import type { ExecutionResult } from '../executors/port.ts';
import { hasCode, messageOf, SwarmError } from '../protocol/errors.ts';
import { MAX_LINE_CHARS } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import { plainLines } from '../shell/plain-text.ts';
import { tolerate } from '../swarm/client/retry.ts';
import { execute, recordOf } from '../swarm/client/task-requests.ts';
import { followUpOf } from '../swarm/worker/comments.ts';
import { Delivery } from '../swarm/worker/delivery.ts';
import type { Verdict } from '../swarm/worker/verdict.ts';
import { WorktreeAttempt } from '../swarm/worker/worktree-attempt.ts';
import { isUnfinished } from '../swarm/worker/worktree-ending.ts';
import { conflictText, setupText } from '../swarm/worker/worktree-feedback.ts';
import type { AttemptResult, FailCommand, ResultValues, TaskFence } from '../tasks/command.ts';
import { resultAt } from '../tasks/level.ts';
import { type TaskDetail, WORKTREE_WORK } from '../tasks/task.ts';
import { bareId } from '../tasks/task-id.ts';
import { clip } from '../tasks/text.ts';
import { closeWorktree } from '../workspace/clean-up.ts';
import { enterDirectory, whyNoDirectory } from '../workspace/directory.ts';
import { commitOf } from '../workspace/place.ts';
import { type ClaimSwarm, isHeld } from './claim-lease.ts';
import { type ClaimAttempt, type ClaimContext, type WorktreeClaim, withClaimAttempt } from './claim-worktree.ts';

/** The git worktree in which a task must be done. */
export interface AssignedWorktree {
  /** Absolute path. Change files only here; raft-manager commits and merges them. */
  readonly path: string;
  /** Absolute path of the task's directory in it, where `setup` and `verify` run. Absent if that is the top. */
  readonly cwd?: string;
  /** The command that must pass before the changes are merged; undefined if there is none. */
  readonly verify: string | undefined;
}

export interface OpenedClaim {
  /** Absent if the task runs in the shared directory. */
  readonly worktree?: AssignedWorktree;
  /** What to do besides the task itself: resolve conflicts, or address comments. Contains text by others. */
  readonly followUp?: string;
}

/** What a claimant reports at the end of its work. */
export type ClaimResult = Pick<AttemptResult, 'exitCode' | 'output' | 'usage'>;

/**
 * Opens the worktree of a task that was just claimed, and runs `setup`. Does nothing for other tasks. Repeatable.
 *
 * @throws SwarmError SETUP_FAILED, which counts as a failed attempt; BAD_INPUT if its directory is missing, which fails
 *   the task. After any other error the task is released.
 */
export async function openClaim(context: ClaimContext, claim: TaskFence, task: TaskDetail): Promise<OpenedClaim> {
  const { worktree: spec } = task;
  if (spec == null) return {};
  const opened = await withClaimAttempt(context, { claim, spec, task }, async (attempt) => {
    const delivery = deliveryOf(attempt);
    const conflicts = await delivery.open();
    const missing = await whyNoDirectory(attempt.options.worktree, spec.directory);
    if (missing !== undefined) {
      const state = await fail(context, claim, { code: 'BAD_INPUT', output: '', reason: missing, next: 'final' });
      return new SwarmError('BAD_INPUT', lines(`${task.id} is now ${state}: ${missing}`));
    }
    const failure = await delivery.prepare();
    if (failure !== undefined && conflicts.length === 0) {
      const { code, output, reason } = failure;
      const state = await fail(context, claim, { code, output, reason, next: 'retry' });
      return new SwarmError(failure.code, lines(`${task.id} is now ${state}: ${setupText(failure)}`));
    }
    const earlier = await delivery.earlierVerdict();
    const opening = conflicts.length === 0 ? undefined : conflictText(conflicts);
    const feedback = earlier?.kind === 'retry' ? await delivery.feedback(earlier) : opening;
    await attempt.save();
    return {
      worktree: assignedWorktree(attempt),
      ...present({ followUp: await firstFollowUp(attempt, task, feedback) }),
    };
  }).catch(async (error: unknown) => {
    // Rejected if the claim has ended already.
    await tolerate(() => context.swarm.execute({ kind: 'release', ...claim, reason: firstLineOf(error) }));
    throw error;
  });
  if (opened instanceof SwarmError) throw opened;
  return opened;
}

async function firstFollowUp(
  { options }: ClaimAttempt,
  task: TaskDetail,
  feedback: string | undefined,
): Promise<string | undefined> {
  const { worktree } = options;
  const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  const isApproved = tip !== undefined && tip === task.approvedCommit && !(await isUnfinished(worktree));
  const isMissing = task.approvedCommit !== undefined && !(await commitOf(worktree.place, task.approvedCommit));
  return joined(
    followUpOf(task).followUp,
    feedback,
    isMissing ? 'A user has approved a commit that exists only on another machine. Do the task again.' : undefined,
    tip !== undefined && tip === task.pendingReview?.commit
      ? 'The work in this worktree is finished and waits for its review. Complete the task without changing it.'
      : undefined,
    isApproved ? 'A user has approved the commit in this worktree. Complete the task without changing it.' : undefined,
  );
}

/**
 * Completes a claimed task. The changes in its worktree, if it has one, are committed, verified and merged first, while
 * the claim is renewed. Repeatable with the same fence.
 *
 * @throws SwarmError that says what to fix, after which the task stays claimed: VERIFY_FAILED, MERGE_CONFLICT,
 *   NO_CHANGES, COMMIT_REFUSED, SETUP_FAILED, RESERVED, NEW_COMMENTS. NEEDS_APPROVAL, BASE_FAILING, MERGE_FAILED,
 *   BLOCKED or QUESTION if the task was parked.
 *   Otherwise as `withClaimAttempt`.
 */
export async function completeClaim(context: ClaimContext, given: TaskFence, result: ClaimResult): Promise<void> {
  const task = await claimedTask(context.swarm, given);
  const claim = { taskId: task.id, fence: given.fence };
  const { worktree: spec } = task;
  // Without the lease, the log either recognizes a repeated completion or says why the fence is stale.
  if (spec == null || !isHeld(task, claim)) return record(context, claim, result);
  const rejection = await withClaimAttempt(context, { claim, spec, task }, (attempt) =>
    tryToComplete(context, { attempt, claim }, result),
  ).catch((error: unknown) => {
    if (!hasCode(error, 'STALE_FENCE')) throw error;
    // A concurrent call with the same fence may have completed it.
    return record(context, claim, result);
  });
  if (rejection !== undefined) throw rejection;
}

/** The task of a claim, also if another run has since added a task with the same bare id. @throws SwarmError UNKNOWN_TASK */
export async function claimedTask(swarm: ClaimSwarm, { fence, taskId }: TaskFence): Promise<TaskDetail> {
  try {
    return await recordOf(swarm, taskId);
  } catch (error) {
    if (!hasCode(error, 'UNKNOWN_TASK')) throw error;
    const all = await swarm.query({ kind: 'tasks' });
    const [task, ...others] = all.filter((one) => one.fence === fence && bareId(one.id) === taskId);
    if (task === undefined || others.length > 0) throw error;
    return recordOf(swarm, task.id);
  }
}

interface OpenAttempt {
  readonly attempt: ClaimAttempt;
  readonly claim: TaskFence;
}

/** Returns why the task is not completed. */
async function tryToComplete(
  context: ClaimContext,
  { attempt, claim }: OpenAttempt,
  result: ClaimResult,
): Promise<SwarmError | undefined> {
  const { path } = attempt.options.worktree;
  const delivery = deliveryOf(attempt);
  const verdict = await deliver(attempt, delivery, result);
  const reported = { ...result, ...present({ result: delivery.result }) };
  if (verdict.kind === 'done') {
    await finish(context, { attempt, claim }, { ...reported, work: verdict.work });
    return undefined;
  }
  if (verdict.kind === 'needs-review' && verdict.code !== 'RESERVED') {
    const { code, reason, work } = verdict;
    await delivery.endDaemons();
    await fail(context, claim, { ...reported, code, reason, next: 'park', ...present({ work }) });
    const remedy = 'A user decides with "raft-manager review"';
    return new SwarmError(code, lines(`${claim.taskId} is parked and needs review: ${reason}\n${remedy}`), { path });
  }
  const feedback = await feedbackOf(delivery, verdict);
  await delivery.restoreDaemons();
  await attempt.save();
  if (verdict.kind === 'retry') await verdict.onTold?.();
  const text = `${claim.taskId} is not completed and stays claimed.\n${feedback}\nWorktree: ${path}`;
  return new SwarmError(verdict.kind === 'commented' ? 'NEW_COMMENTS' : verdict.code, lines(text), { path });
}

async function deliver(attempt: ClaimAttempt, delivery: Delivery, result: ClaimResult): Promise<Verdict> {
  const earlier = await delivery.earlierVerdict();
  if (earlier?.kind === 'done') return earlier;
  const message = await attempt.options.takeComments();
  if (message !== undefined) return { kind: 'commented', message };
  const failure = await delivery.prepare();
  // The clean checkout decides whether `setup` works: here it may fail on files that are about to be regenerated.
  if (failure !== undefined) attempt.options.report(`${failure.reason}\n`);
  const verdict = await delivery.deliver(result);
  if (verdict.kind !== 'retry' || verdict.about !== 'base') return verdict;
  // Completing the same commit again says that the base's failure is not this task's to fix.
  const isFinal =
    earlier?.kind === 'retry' && earlier.about === 'base' && earlier.work?.commit === verdict.work?.commit;
  return isFinal ? { ...verdict, kind: 'needs-review' } : { ...verdict, code: 'VERIFY_FAILED' };
}

async function feedbackOf(delivery: Delivery, verdict: Exclude<Verdict, { readonly kind: 'done' }>): Promise<string> {
  if (verdict.kind === 'commented') return `Address these comments, then complete it again.\n${verdict.message ?? ''}`;
  if (verdict.kind === 'needs-review') return `Complete it again later, because ${verdict.reason}`;
  if (verdict.code !== 'NO_CHANGES')
    return (verdict.rejection && (await delivery.feedback(verdict))) || verdict.message;
  return `${verdict.message}\nYour final message is the output that you complete the task with.`;
}

/** How an attempt ended. `failed` has the task's new state. */
export type ClaimEnd =
  | { readonly outcome: 'completed'; readonly output: string }
  | { readonly outcome: 'failed'; readonly reason: string; readonly state: ResultValues['fail']['state'] };

/**
 * Runs a whole attempt at a claimed task in its worktree, as an instance does: `round` is called again with feedback
 * until its work is merged or needs review. The `usage` of its result is the total of all rounds. Records the outcome;
 * an error on this machine is a failed attempt.
 *
 * @throws SwarmError STALE_FENCE; STOPPED; NO_QUORUM, NOT_RUNNING or OUTCOME_UNKNOWN.
 */
export function workOnClaim(
  context: ClaimContext,
  claimed: WorktreeClaim,
  round: (opened: OpenedClaim, signal: AbortSignal) => Promise<ExecutionResult>,
): Promise<ClaimEnd> {
  const { claim, task } = claimed;
  return withClaimAttempt(context, claimed, async (attempt): Promise<ClaimEnd> => {
    let { followUp: comments } = followUpOf(task);
    const runAgent = (message: string | undefined): Promise<ExecutionResult> => {
      const followUp = joined(comments, message);
      comments = undefined;
      return round({ worktree: assignedWorktree(attempt), ...present({ followUp }) }, attempt.options.signal);
    };
    const end = await new WorktreeAttempt({
      ...attempt.options,
      last: { output: '', ...present({ result: task.result }) },
      runAgent,
    }).run();
    const { code, next = 'retry', outcome, output, reason = outcome, usage, work } = end;
    const result = { output, ...present({ usage, work, result: end.result }) };
    if (outcome === 'completed') {
      await finish(context, { attempt, claim }, result);
      return { outcome, output };
    }
    const state = await fail(context, claim, { ...result, reason, next, ...present({ code }) });
    return { outcome: 'failed', reason, state };
  }).catch(async (error: unknown) => {
    if (hasCode(error, 'STALE_FENCE', 'STOPPED', 'NO_QUORUM', 'NOT_RUNNING', 'OUTCOME_UNKNOWN')) throw error;
    const reason = firstLineOf(error);
    return { outcome: 'failed', reason, state: await fail(context, claim, { output: '', reason, next: 'retry' }) };
  });
}

/**
 * For a claim without an id that found no task: says so if one in a worktree is ready. Such a claim gets it only with the
 * capability `worktree-work`, because a claimant that does not expect a worktree would edit the user's checkout.
 */
export async function worktreeHint(swarm: ClaimSwarm, own: readonly string[]): Promise<string | undefined> {
  if (own.includes(WORKTREE_WORK)) return undefined;
  const capabilities = [...own, WORKTREE_WORK];
  const ready = (await tolerate(() => swarm.query({ kind: 'brief', holders: [], capabilities, since: null })))?.ready;
  const task = ready == null ? undefined : await tolerate(() => recordOf(swarm, ready.id));
  if (task?.worktree == null) return undefined;
  return `${task.id} is ready, but runs in a worktree; claim it by its id, or with the capability ${WORKTREE_WORK}`;
}

/** A claimant is told about reserved files immediately, and decides whether to wait. */
function deliveryOf({ options }: ClaimAttempt): Delivery {
  return new Delivery({ ...options, reservedTimeoutMs: 0 });
}

function assignedWorktree({ options }: ClaimAttempt): AssignedWorktree {
  const { spec, worktree } = options;
  const cwd = spec.directory === undefined ? undefined : enterDirectory(worktree, spec.directory);
  return { path: worktree.path, verify: spec.verify, ...present({ cwd }) };
}

type Recorded = ClaimResult & Pick<AttemptResult, 'result' | 'work'>;

/** Records the completion, and then removes the worktree if its work was merged. */
async function finish(context: ClaimContext, { attempt, claim }: OpenAttempt, result: Recorded): Promise<void> {
  await record(context, claim, result);
  if (result.work?.merged !== true) return;
  const kept = await tolerate(
    () => closeWorktree(attempt.options.worktree),
    (error) => context.onOutput?.(`${error.message}\n`),
  );
  if (kept !== undefined) context.onOutput?.(`${kept}\n`);
}

async function record({ swarm }: ClaimContext, claim: TaskFence, result: Recorded): Promise<void> {
  await execute(swarm, { kind: 'complete', ...claim, ...(await known(swarm, result)), hooks: [] });
}

async function fail(
  { swarm }: ClaimContext,
  claim: TaskFence,
  failure: Recorded & Pick<FailCommand, 'code' | 'next' | 'reason'>,
): Promise<ResultValues['fail']['state']> {
  const reason = clip(failure.reason, MAX_LINE_CHARS);
  return (await execute(swarm, { kind: 'fail', ...claim, ...(await known(swarm, failure)), reason, hooks: [] })).state;
}

/** Without the fields that a member of an earlier release does not know. */
async function known<T extends Recorded>(swarm: ClaimSwarm, recorded: T): Promise<T> {
  if (recorded.work === undefined && recorded.result === undefined) return recorded;
  return resultAt((await swarm.query({ kind: 'overview' })).level, recorded);
}

/** Without the colours and control characters of a test runner. */
function lines(text: string): string {
  return plainLines(text).join('\n');
}

function firstLineOf(error: unknown): string {
  return clip(plainLines(messageOf(error))[0] ?? '', MAX_LINE_CHARS);
}

function joined(...parts: readonly (string | undefined)[]): string | undefined {
  return parts.filter((part) => part !== undefined).join('\n\n') || undefined;
}
