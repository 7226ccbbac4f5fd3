/** One try to land a run that has ended, without an agent. */

import { ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { clip } from '#base/values/text.ts';
import { awaitsLanding, type RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { qualifiedId } from '#consensus/tasks/task/task-id.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { checkBranchName, currentBranch, hasCommits, tipOf } from '#work/git/branches.ts';
import { commitOf, headRef, resultBranch } from '#work/git/place.ts';
import { hasTaskCommits } from '#work/worktree/result/base-commits.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { lastMerged, type RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { settingsOf, worktreesOf } from '../record/settings.ts';
import { checkTargetCurrent, fetchRunResult } from '../result/shared-result.ts';
import { checkStrict } from '../submit/strict-checks.ts';
import { findPullRequestTarget } from '../submit/worktree-plan.ts';
import { Lander } from './landing.ts';
import type { Mismatch } from './landing-blocker.ts';
import { type Landing, landingOf } from './landing-outcome.ts';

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

interface Tried {
  readonly landing: Landing;
  /** What kept the result from landing, if an agent can fix that. */
  readonly mismatch?: Mismatch | undefined;
}

type OnceOptions = TryOptions & { readonly isAutomatic?: true };

/**
 * Tries once to land a run whose lock the caller holds. An automatic try may have no terminal, so the run records its error.
 *
 * @throws SwarmError BAD_INPUT for an invalid target; SANDBOX_UNAVAILABLE.
 */
export async function landOnce(context: RunContext, store: RunStore, options: OnceOptions): Promise<Tried> {
  try {
    return await tryToLand(context, store, options);
  } catch (error) {
    if (options.isAutomatic && !options.signal?.aborted) await recordError(store, error).catch(ifSwarmError);
    throw error;
  }
}

async function recordError(store: RunStore, cause: unknown): Promise<void> {
  const error = clip(messageOf(cause), MAX_LINE_CHARS);
  const run = await store.run();
  if (awaitsLanding(run) && run.result?.error !== error) await store.recordResult({ error });
}

async function tryToLand(context: RunContext, store: RunStore, options: OnceOptions): Promise<Tried> {
  const { isAutomatic, onEvent = () => undefined, signal = new AbortController().signal } = options;
  const run = await store.run();
  const stored = worktreesOf(context.project, run);
  if (stored === undefined) throw new SwarmError('DATA_DAMAGED', `the settings of run ${run.id} name no repository`);
  await fetchRunResult(context, run);
  const isDeleted = await isGone(run, stored);
  const earlier = isDeleted ? await landedEarlier(store, stored, options) : undefined;
  if (earlier?.record !== undefined) await store.recordResult(earlier.record);
  if (earlier !== undefined) return { landing: earlier };
  const { prePush, withBase } = options;
  const into = isDeleted && !options.pr ? (run.result?.into ?? undefined) : undefined;
  // A user who names a deleted branch wants it back.
  const existingTarget = options.into === undefined ? stored.existingTarget : undefined;
  const worktrees = await targetOf({ ...stored, existingTarget, ...present({ into, prePush, withBase }) }, options);
  await checkTargetCurrent(run, { ...worktrees, remote: settingsOf(context.project, run).worktrees?.remote });
  // All tasks of a result are strict, or none is.
  const merged = await lastMerged(store);
  await checkStrict(merged === undefined ? [] : [merged], { ...context, repository: stored.repository });
  const lander = new Lander({
    by: { kind: isAutomatic ? 'returned' : 'user' },
    context,
    onEvent,
    run,
    signal,
    store,
    worktrees,
  });
  const landing = landingOf(await lander.cleanUp(await lander.land('complete'), 'complete'));
  return { landing, mismatch: lander.mismatch };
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
): Promise<Landing | undefined> {
  const result = resultBranch(worktrees.run);
  const notLanded = (line: string): Landing => ({ result, into: null, lines: [line] });
  const tasks = (await store.tasks()).filter(({ merged }) => merged);
  if (tasks.length === 0) return notLanded('nothing was merged');
  const loggedHead = (await store.queue())?.head;
  const run = await store.run();
  const work = {
    tasks,
    bases: run.base === null ? [] : [run.base],
    head: loggedHead && (await commitOf(worktrees, loggedHead)),
  };
  const earlier = run.result?.into ?? undefined;
  const into = options.pr ? undefined : (options.into ?? earlier ?? worktrees.into ?? (await currentBranch(worktrees)));
  if (into !== undefined && (await hasWork(worktrees, into, work))) {
    return { result, into, lines: [`already merged into ${into}`], ...(into !== earlier && { record: { into } }) };
  }
  if (earlier === undefined) return notLanded(`${result} no longer exists`);
  if (earlier !== into && (await hasWork(worktrees, earlier, work))) {
    return notLanded(`it has landed on ${earlier}; to merge that branch: git merge ${shellWord(earlier)}`);
  }
  if (work.head !== undefined) return undefined;
  return notLanded(`it landed on ${earlier}, which no longer has its commits, and git has deleted its result`);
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
  if (await hasTaskCommits(worktrees, { bases, target: tip }, names)) return true;
  return head !== undefined && hasLandedIn(worktrees, head, tip);
}

async function targetOf({ pullRequest, ...worktrees }: RunWorktrees, options: TryOptions): Promise<RunWorktrees> {
  const { into = worktrees.into, pr } = options;
  if (into !== undefined) await checkBranchName(worktrees, into);
  if (pullRequest !== undefined && options.into === undefined && pr === undefined) return { ...worktrees, pullRequest };
  if (pr) return { ...worktrees, pullRequest: await findPullRequestTarget(worktrees.repository, into) };
  const branch = into ?? (await currentBranch(worktrees));
  if (branch === resultBranch(worktrees.run)) {
    throw new SwarmError('BAD_INPUT', `${branch} is the result itself; specify the branch to land on with --into`);
  }
  if (branch !== undefined) return { ...worktrees, into: branch };
  throw new SwarmError('BAD_INPUT', 'no branch is checked out; specify the branch to land on with --into');
}
