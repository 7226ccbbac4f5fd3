/** Opens and completes claims for every surface. Provides a task's worktree, and verifies and merges its changes. */

import { hasCode, invariant, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { type TaskDetail, WORKTREE_WORK } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { outputTail } from '#prompts/blocks.ts';
import { joinedMessage, withMarkers } from '#prompts/feedback.ts';
import { execute, recordOf } from '#swarm/client/task-requests.ts';
import { type ClaimResult, startClaim, submitClaim } from '#work/attempt/claim/claim-steps.ts';
import { isHeld } from '#work/attempt/claim/remote-lease.ts';
import { driveAttempt } from '#work/attempt/driver.ts';
import { followUpOf } from '#work/attempt/lease/comments.ts';
import type { ActiveAttempt } from '#work/attempt/open-attempt.ts';
import { type CompletedAttempt, completeCommand, type FailedAttempt, failCommand } from '#work/attempt/outcome.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { enterDirectory } from '#work/worktree/files/directory.ts';
import { type ClaimContext, type ClaimSwarm, type WorktreeClaim, withClaimAttempt } from './claim-worktree.ts';

/** The git worktree in which a task must be done. */
export interface AssignedWorktree {
  /** The absolute path of the worktree. Change files only here; raft-manager commits and merges them. */
  readonly path: string;
  /** The absolute path of the directory in the worktree where `setup` and `verify` run. Absent if that is the top. */
  readonly cwd?: string;
  /** The command that must pass before the changes are merged; undefined if there is none. */
  readonly verify: string | undefined;
}

export interface OpenedClaim {
  /** The task's worktree. Absent if the task runs in the shared directory. */
  readonly worktree?: AssignedWorktree;
  /** What to do besides the task itself: resolve conflicts, or address comments. Contains text by others. */
  readonly followUp?: string;
}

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
    const start = await startClaim(attempt);
    if (start.kind === 'ready') return openedClaimOf(attempt, start.message);
    const { code, output, reason, state } = await fail(context, claim, start);
    const cause = output === undefined ? reason : `${reason}. Last lines of output:\n${outputTail(output)}`;
    return new SwarmError(code, lines(`${task.id} is now ${state}: ${cause}`));
  }).catch(async (error: unknown) => {
    // The log rejects the release if the claim has already ended.
    await tolerate(() => context.swarm.execute({ kind: 'release', ...claim, reason: firstLineOf(error) }));
    throw error;
  });
  if (opened instanceof SwarmError) throw opened;
  return opened;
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
  const completed = { ...result, kind: 'completed' } as const;
  // Without the lease, the log either recognizes a repeated completion or says why the fence is stale.
  if (spec == null || !isHeld(task, claim)) return record(context, claim, completed);
  const rejection = await withClaimAttempt(context, { claim, spec, task }, (attempt) =>
    tryToComplete(context, attempt, result),
  ).catch((error: unknown) => {
    if (!hasCode(error, 'STALE_FENCE')) throw error;
    // A concurrent call with the same fence may have completed it.
    return record(context, claim, completed);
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

/**
 * Submits the work of a claim, and records a completion or failure. Returns an error that says why the task is not
 * completed, or undefined if it is.
 */
async function tryToComplete(
  context: ClaimContext,
  attempt: ActiveAttempt,
  result: ClaimResult,
): Promise<SwarmError | undefined> {
  const { claim } = attempt.lease;
  const { path } = attempt.worktree;
  const verdict = await submitClaim(attempt, result);
  if (verdict.kind === 'completed') return void (await finish(context, attempt, verdict));
  if (verdict.kind === 'failed') await fail(context, claim, verdict);
  const text =
    verdict.kind === 'failed'
      ? `is parked and needs review: ${verdict.reason}\nA user decides with "raft-manager review"`
      : `is not completed and stays claimed.\n${verdict.message}\nWorktree: ${path}`;
  return new SwarmError(verdict.code, lines(`${claim.taskId} ${text}`), { path });
}

/** The state of a task after a failed attempt. */
type NewState = Pick<ResultValues['fail'], 'state'>;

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
  round: (opened: OpenedClaim, signal: AbortSignal) => Promise<Omit<ExecutionResult, 'hold'>>,
): Promise<CompletedAttempt | (FailedAttempt & NewState)> {
  const { claim, task } = claimed;
  return withClaimAttempt(context, claimed, async (attempt) => {
    let { followUp: comments } = followUpOf(task);
    const run = (message: string | undefined): Promise<ExecutionResult> => {
      const followUp = joinedMessage(comments, message && withMarkers(message));
      comments = undefined;
      return round(openedClaimOf(attempt, followUp), attempt.signal);
    };
    const last = { output: '', ...present({ result: task.result }) };
    // A function has no exit code.
    const { exitCode: _exitCode, ...outcome } = await driveAttempt(attempt, { last, run });
    if (outcome.kind === 'failed') return fail(context, claim, outcome);
    invariant(outcome.kind === 'completed', 'only a round with a hold hands its task back');
    await finish(context, attempt, outcome);
    return outcome;
  }).catch(async (error: unknown) => {
    if (hasCode(error, 'STALE_FENCE', 'STOPPED', 'NO_QUORUM', 'NOT_RUNNING', 'OUTCOME_UNKNOWN')) throw error;
    return fail(context, claim, { kind: 'failed', reason: firstLineOf(error), next: 'retry' });
  });
}

/**
 * Returns a hint for a claim without an id that found no task, if a task in a worktree is ready. Such a claim gets that
 * task only with the capability `worktree-work`, because a claimant that does not expect a worktree would edit the
 * user's checkout.
 */
export async function worktreeHint(swarm: ClaimSwarm, own: readonly string[]): Promise<string | undefined> {
  if (own.includes(WORKTREE_WORK)) return undefined;
  const capabilities = [...own, WORKTREE_WORK];
  const ready = (await tolerate(() => swarm.query({ kind: 'brief', holders: [], capabilities, since: null })))?.ready;
  const task = ready == null ? undefined : await tolerate(() => recordOf(swarm, ready.id));
  if (task?.worktree == null) return undefined;
  return `${task.id} is ready, but runs in a worktree; claim it by its id, or with the capability ${WORKTREE_WORK}`;
}

function openedClaimOf({ spec, worktree }: ActiveAttempt, followUp: string | undefined): OpenedClaim {
  const cwd = spec.directory === undefined ? undefined : enterDirectory(worktree, spec.directory);
  return { worktree: { path: worktree.path, verify: spec.verify, ...present({ cwd }) }, ...present({ followUp }) };
}

/** Records the completion, and then removes the worktree if its work was merged. */
async function finish(
  context: ClaimContext,
  { lease, worktree }: ActiveAttempt,
  outcome: CompletedAttempt,
): Promise<void> {
  await record(context, lease.claim, outcome);
  if (outcome.work?.merged !== true) return;
  const kept = await tolerate(
    () => closeWorktree(worktree),
    (error) => context.onOutput?.(`${error.message}\n`),
  );
  if (kept !== undefined) context.onOutput?.(`${kept}\n`);
}

async function record({ swarm }: ClaimContext, claim: TaskFence, outcome: CompletedAttempt): Promise<void> {
  await execute(swarm, completeCommand(claim, outcome));
}

async function fail<T extends FailedAttempt>(
  { swarm }: ClaimContext,
  claim: TaskFence,
  outcome: T,
): Promise<T & NewState> {
  const reason = clip(outcome.reason, MAX_LINE_CHARS);
  const { state } = await execute(swarm, failCommand(claim, { ...outcome, reason }));
  return { ...outcome, state };
}

/** Returns `text` without the colours and control characters that a test runner prints. */
function lines(text: string): string {
  return plainLines(text).join('\n');
}

function firstLineOf(error: unknown): string {
  return clip(plainLines(messageOf(error))[0] ?? '', MAX_LINE_CHARS);
}
