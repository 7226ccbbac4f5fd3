/** One try to land a run that has ended, without an agent. */

import { ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { isInHistory } from '#domain/item/division.ts';
import { awaitsLanding, type RunJson } from '#domain/run/run.ts';
import { stopsNights } from '#domain/run/run-result.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { pushRemoteOf } from '#integrations/pull-request/remotes.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import type { Observation } from '#views/landing-outcome.ts';
import { checkBranchName, currentBranch, hasCommits, tipOf } from '#work/git/branches.ts';
import { commitOf, headRef, resultBranch } from '#work/git/place.ts';
import { hasTaskCommits } from '#work/worktree/record/task-commits.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { lastMerged, type RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { settingsOf, worktreesOf } from '../record/settings.ts';
import { checkTargetCurrent, fetchRunResult } from '../result/shared-result.ts';
import { checkStrict } from '../submit/strict-checks.ts';
import { findPullRequestTarget } from '../submit/worktree-plan.ts';
import { recordTarget } from './delivered-work.ts';
import { landResult } from './delivery.ts';
import { cleanUpAfter } from './landing-clean-up.ts';
import { factsOf, type LandingOutcome, recordOf } from './landing-outcome.ts';
import { stepOptionsOf } from './landing-steps.ts';

export interface TryOptions {
  /** The branch to land on. Default: the `into` of the run, else the branch that is checked out. */
  readonly into?: string | undefined;
  /** Open a pull request instead of updating a local branch. Default: if the run was asked for one and `into` is absent. */
  readonly pr?: boolean | undefined;
  /** Also land the commits that the run builds on and the target lacks. Default: those approved when the run started. */
  readonly withBase?: boolean | undefined;
  /** False skips the user's pre-push hook for a pull request. Default: as when the run started. */
  readonly prePush?: boolean | undefined;
  /** Aborts `verify`, and interrupts an agent. */
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: RunListener | undefined;
}

type OnceOptions = TryOptions & { readonly by: 'returned' | 'user' };

/**
 * Tries once to land a run whose lock the caller holds. A returning machine may have no terminal, so the run records its error.
 *
 * @throws SwarmError BAD_INPUT for an invalid target; SANDBOX_UNAVAILABLE.
 */
export async function landOnce(context: RunContext, store: RunStore, options: OnceOptions): Promise<LandingOutcome> {
  try {
    return await tryToLand(context, store, options);
  } catch (error) {
    if (options.by === 'returned' && !options.signal?.aborted) await recordError(store, error).catch(ifSwarmError);
    throw error;
  }
}

async function recordError(store: RunStore, cause: unknown): Promise<void> {
  const error = clip(messageOf(cause), MAX_LINE_CHARS);
  const run = await store.run();
  if (awaitsLanding(run) && run.result?.error !== error) await store.recordResult({ error });
}

async function tryToLand(context: RunContext, store: RunStore, options: OnceOptions): Promise<LandingOutcome> {
  const { by, onEvent = () => undefined, signal = new AbortController().signal } = options;
  const run = await store.run();
  const stored = worktreesOf(context.project, run);
  if (stored === undefined) throw new SwarmError('DATA_DAMAGED', `the settings of run ${run.id} name no repository`);
  await fetchRunResult(context, run);
  const isDeleted = await isGone(run, stored);
  const earlier = isDeleted ? await landedEarlier(store, stored, options) : undefined;
  if (earlier !== undefined) {
    const outcome = { ...factsOf(by, run), ...earlier };
    const record = recordOf(outcome);
    if (record !== undefined) await store.recordResult(record);
    return outcome;
  }
  const { prePush, withBase } = options;
  const into = isDeleted && !options.pr ? (run.result?.into ?? undefined) : undefined;
  // A user who names a deleted branch wants it back.
  const existingTarget = options.into === undefined ? stored.existingTarget : undefined;
  const given = { ...stored, existingTarget, ...present({ into, prePush, withBase }) };
  const worktrees = await targetOf(given, options, { context, run });
  await checkTargetCurrent(run, { ...worktrees, remote: settingsOf(context.project, run).worktrees?.remote });
  // All tasks of a result are strict, or none is.
  const merged = await lastMerged(store);
  await checkStrict(merged === undefined ? [] : [merged], { ...context, repository: stored.repository });
  const steps = stepOptionsOf({ by: { kind: by }, context, onEvent, run, signal, store, worktrees });
  if (run.landedPart !== undefined) await recordTarget(steps).catch(ifSwarmError);
  return cleanUpAfter(steps, await landResult(steps, 'complete'), 'complete');
}

/**
 * Whether the refs of the result are gone. They are deleted once the result has landed, through this program or by
 * hand, or was discarded.
 */
async function isGone({ id, result }: RunJson, worktrees: RunWorktrees): Promise<boolean> {
  if ((await tipOf(worktrees, resultBranch(id))) !== undefined) return false;
  return result?.into != null || (await commitOf(worktrees, headRef(id))) === undefined;
}

/**
 * Describes what has become of a result whose refs are gone. Returns undefined if the branch on which the result landed
 * has lost it, and it can land again.
 */
async function landedEarlier(
  store: RunStore,
  worktrees: RunWorktrees,
  options: TryOptions,
): Promise<Observation | undefined> {
  const [tasks, run] = [(await store.tasks()).filter(isInHistory), await store.run()];
  if (tasks.length === 0) return { kind: 'empty', ...(run.goal?.isUndone && { backlog: 'undone' }) };
  const loggedHead = (await store.queue())?.head;
  const work = {
    tasks,
    bases: run.base === null ? [] : [run.base],
    head: loggedHead && (await commitOf(worktrees, loggedHead)),
  };
  const earlier = run.result?.into ?? undefined;
  const into = options.pr ? undefined : (options.into ?? earlier ?? worktrees.into ?? (await currentBranch(worktrees)));
  if (into !== undefined && (await hasWork(worktrees, into, work))) {
    return { kind: 'already-landed', into, isRecorded: into === earlier };
  }
  if (earlier === undefined) return { kind: 'deleted' };
  if (earlier !== into && (await hasWork(worktrees, earlier, work)))
    return { kind: 'on-other-branch', branch: earlier };
  return work.head === undefined ? { kind: 'deleted', landedOn: earlier } : undefined;
}

interface MergedWork {
  readonly tasks: readonly TaskJson[];
  readonly bases: readonly string[];
  /** The head of the result according to the log. Undefined if git no longer has that commit. */
  readonly head: string | undefined;
}

/** Whether git shows the merged tasks in a branch: as their commits, as copies of these, or squashed. */
async function hasWork(worktrees: RunWorktrees, branch: string, { bases, head, tasks }: MergedWork): Promise<boolean> {
  const tip = await tipOf(worktrees, branch);
  if (tip === undefined) return false;
  const commits = tasks.flatMap(({ commit }) => commit ?? []);
  const names = tasks.map(({ id }) => qualifiedId(worktrees.run, id));
  if (await hasCommits(worktrees, branch, commits)) return true;
  if (await hasTaskCommits(worktrees, { bases, head, target: tip }, names)) return true;
  return head !== undefined && hasLandedIn(worktrees, head, tip);
}

/** Whether a landing with these options goes to a pull request, and not to a local branch. */
export function landsAsPullRequest(
  { pullRequest }: Pick<RunWorktrees, 'pullRequest'>,
  { into, pr }: TryOptions,
): boolean {
  return pr ?? (pullRequest !== undefined && into === undefined);
}

async function targetOf(
  { pullRequest, ...worktrees }: RunWorktrees,
  options: TryOptions,
  { context, run }: { readonly context: RunContext; readonly run: RunJson },
): Promise<RunWorktrees> {
  const { into = worktrees.into, pr } = options;
  if (into !== undefined) await checkBranchName(worktrees, into);
  if (!pr && pullRequest && landsAsPullRequest({ pullRequest }, options)) {
    // The user may have chosen another remote because of the refusal.
    const remote = stopsNights(run.result?.refusal) ? await pushRemoteOf(worktrees.repository) : pullRequest.remote;
    return { ...worktrees, pullRequest: { ...pullRequest, remote } };
  }
  if (pr) {
    const settings = settingsOf(context.project, run);
    return { ...worktrees, pullRequest: await findPullRequestTarget(context, settings, { ...worktrees, into, run }) };
  }
  const branch = into ?? (await currentBranch(worktrees));
  if (branch === resultBranch(worktrees.run)) {
    throw new SwarmError('BAD_INPUT', `${branch} is the result itself; specify the branch to land on with --into`);
  }
  if (branch !== undefined) return { ...worktrees, into: branch };
  throw new SwarmError('BAD_INPUT', 'no branch is checked out; specify the branch to land on with --into');
}
