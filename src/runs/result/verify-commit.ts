/** Verifies one commit in a clean checkout, as the merge queue does. */

import { invariant, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { sandboxSpecOf } from '#domain/task/sandbox.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import type { RunPlace } from '#work/git/place.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import type { CheckOutcome, CheckPhase, WaitListener } from '#work/merge-queue/port.ts';

/** The outcome of verifying a commit. `flaky` says how the first of two runs failed; `notice` is that of the pass. */
export type CommitVerdict =
  | { readonly kind: 'passed'; readonly flaky?: string; readonly notice?: string }
  | { readonly kind: 'failed'; readonly reason: string; readonly output: string };

interface Check {
  readonly place: RunPlace;
  /** The task whose `setup`, `verify`, variables and sandbox are used. */
  readonly task: TaskSpec;
  readonly environment: NodeJS.ProcessEnv;
  readonly stateDir: string;
  readonly verifyJobs: number | undefined;
  /** Run `setup` even if its output could be reused. */
  readonly isFresh?: boolean;
  /** Whether an earlier pass of the same files in this run replaces the first try. */
  readonly acceptsKnown?: boolean;
  /** Do not run the commands again after a failure. */
  readonly isOnce?: boolean;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
  onSetupOutput?(text: string): void;
  onPhase?(phase: CheckPhase): void;
  readonly onWait?: WaitListener;
  readonly onTurn?: WaitListener;
}

/**
 * Verifies `commit`, and runs the commands a second time after a failure.
 *
 * @throws SwarmError STOPPED after `signal`; the errors of git.
 */
export async function verifyCommit(commit: string, check: Check): Promise<CommitVerdict> {
  try {
    const first = await verifyOnce(commit, check);
    if (first.kind === 'passed') return { kind: 'passed', ...present({ notice: first.notice }) };
    if (check.isOnce) return { kind: 'failed', reason: first.failure.reason, output: first.failure.output };
    check.onOutput(`${first.failure.reason}; running it again\n`);
    const second = await verifyOnce(commit, { ...check, isFresh: true });
    if (second.kind === 'passed')
      return {
        kind: 'passed',
        ...present({ notice: second.notice }),
        ...(!first.isSetupReused && { flaky: first.failure.whole?.reason ?? first.failure.reason }),
      };
    return { kind: 'failed', reason: `in a clean checkout, ${second.failure.reason}`, output: second.failure.output };
  } catch (error) {
    throw check.signal.aborted ? new SwarmError('STOPPED', 'interrupted while verifying the result') : error;
  }
}

/**
 * Runs the commands of the check once, in a clean checkout of the commit `parent`.
 *
 * @throws the reason of `signal`; a transient SwarmError for an outage; the errors of git.
 */
export async function verifyOnce(parent: string, check: Check): Promise<CheckOutcome> {
  const { environment, isFresh = false, onOutput, onPhase, onSetupOutput, onTurn, onWait, place, signal } = check;
  const { env, envFrom, id, worktree } = check.task;
  invariant(worktree !== undefined, 'a merged task has a worktree');
  const variables = () => ({ AGENT_ID: 'landing', RAFT_MANAGER_RUN: place.run });
  const workspace = new GitWorkspace({
    place: async () => place,
    environment,
    swarmRoot: check.stateDir,
    variables,
    verifyJobs: check.verifyJobs,
  });
  const taskId = qualifiedId(place.run, id);
  const task = { taskId, attempts: 1, env, worktree, ...present({ envFrom }), ...sandboxSpecOf(check.task) };
  const batch = { task, requests: [], isFresh, acceptsKnown: check.acceptsKnown ?? false };
  const candidate = await workspace.stack({ parent, batch, signal });
  try {
    return await candidate.verify({ onOutput, onTurn, onWait, signal, ...present({ onPhase, onSetupOutput }) });
  } finally {
    candidate.release();
  }
}
