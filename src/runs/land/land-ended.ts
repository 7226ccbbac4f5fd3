/** Lands a run that has ended, from outside its host. */

import { SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/shell/processes.ts';
import { present } from '#base/values/present.ts';
import { hasEnded, type RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { qualifiedId } from '#consensus/tasks/task/task-id.ts';
import { type RunWorktrees, removeIfOnlyLock, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { setupLines } from '#views/run-result.ts';
import { checkBranchName, currentBranch, hasCommits, tipOf } from '#work/git/branches.ts';
import { commitOf, headRef, resultBranch } from '#work/git/place.ts';
import { hasTaskCommits } from '#work/worktree/result/base-commits.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { checkOutsideRun } from '../act/own-work.ts';
import type { RunContext } from '../context.ts';
import type { RunListener } from '../host/events.ts';
import { takeRunLock } from '../host/lock.ts';
import type { PlannedRun } from '../host/plan.ts';
import { settingsOf, worktreesOf } from '../host/settings.ts';
import { watchStopRequest } from '../host/stop-request.ts';
import { findPullRequestTarget } from '../host/worktree-plan.ts';
import type { NamedRun } from '../run.ts';
import { checkStrict } from '../submit/strict-checks.ts';
import { withStore } from './ended-store.ts';
import { Lander } from './landing.ts';
import { type Landing, withOutcomeFirst } from './landing-outcome.ts';
import { hostLandingRun, planLandingRun } from './landing-run.ts';
import { lastMerged, type RunStore } from './run-store.ts';
import { checkTargetCurrent, fetchRunResult } from './shared-result.ts';

export interface LandOptions {
  /** Default: the `into` of the run, else the branch that is checked out. */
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
  /** Called before a run is started to resolve a conflict. May restrict that run, or throw to prevent it. */
  beforeAgent?(run: PlannedRun): Promise<PlannedRun>;
}

/** One try. `agent`: the run that can make it succeed, or why there is none. */
interface Attempt {
  readonly landing: Landing;
  readonly agent?: PlannedRun | string;
}

/**
 * Lands the result of a run that has ended. Landing it again has no effect. If the result does not work with new commits on
 * the target, this hosts a further run in which an agent fixes that.
 *
 * @throws SwarmError BAD_INPUT for an invalid target; WRONG_STATE if the run is unfinished, has nothing to land,
 *   or its result was not accepted; SANDBOX_UNAVAILABLE.
 */
export async function landEndedRun(run: NamedRun, options: LandOptions): Promise<Landing> {
  const { context, record } = run;
  const { id, key } = record;
  checkOutsideRun('land', id, context.environment);
  checkLandable(record);
  const unlock = await takeRunLock(context, key);
  const folder = runFolderOf(context.project, key);
  const stop = watchStopRequest(folder, options.signal);
  try {
    const landing = await landWithAgent(run, { ...options, signal: stop.signal });
    if (landing.into !== null || landing.pullRequest !== undefined) return landing;
    const lines = withOutcomeFirst(landing);
    // The error code follows the last line, which must therefore not be a command to copy.
    if (landing.record !== undefined) lines.push(`the work stays on ${landing.result}`);
    throw new SwarmError('WRONG_STATE', `run ${id} did not land: ${lines.join('\n')}`);
  } finally {
    stop.close();
    unlock();
    removeIfOnlyLock(folder);
  }
}

function checkLandable({ branch, id, state }: RunJson): void {
  if (branch === null) throw new SwarmError('WRONG_STATE', `run ${id} has nothing to land: its tasks use no worktrees`);
  if (hasEnded(state)) return;
  const next = {
    running: 'wait for it to finish',
    'needs-review': 'retry or drop those that are failed or parked with "raft-manager review"',
    interrupted: `resume it with "raft-manager runs resume ${id}"`,
  }[state];
  const cancel = `to land only the work that is already merged, cancel it first: raft-manager runs cancel ${id}`;
  throw new SwarmError('WRONG_STATE', `run ${id} has unfinished tasks; ${next}; ${cancel}`);
}

async function landWithAgent(ended: NamedRun, options: LandOptions): Promise<Landing> {
  const { context } = ended;
  const attempt = (given: LandOptions) => withStore(ended, (store) => landOnce(context, store, given));
  const { agent, landing } = await attempt(options);
  if (agent === undefined) return landing;
  const failed = (reason: string): Landing => ({ ...landing, lines: [...landing.lines, reason] });
  if (typeof agent === 'string') return failed(`no agent can fix this: ${agent}`);
  const { run } = await hostLandingRun((await options.beforeAgent?.(agent)) ?? agent, context, options);
  if (run.result?.into == null) {
    return failed(`run ${run.id} was started to fix this, and did not land; see "raft-manager runs show ${run.id}"`);
  }
  // The target now contains the result, which remains to be recorded.
  const { landing: landed } = await attempt({ ...options, into: run.result.into });
  const lines = [`run ${run.id} reconciled the result with ${run.result.into}`, ...landed.lines];
  if (ended.record.goal?.status === 'met') lines.unshift('warning: the goal was not checked in the reconciled result');
  if (landed.setup !== undefined) return { ...landed, lines };
  return { ...landed, ...present({ setup: run.result.setup }), lines: [...lines, ...setupLines(run.result)] };
}

async function landOnce(context: RunContext, store: RunStore, options: LandOptions): Promise<Attempt> {
  const { onEvent = () => undefined, signal = new AbortController().signal } = options;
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
  const lander = new Lander({ context, hasEnded: true, onEvent, run, signal, store, worktrees });
  const landing = await lander.cleanUp(await lander.land('complete'), 'complete');
  const { mismatch } = lander;
  if (mismatch !== undefined) return { landing, agent: await planLandingRun(mismatch, { context, run, store }) };
  return { landing };
}

/** The refs of a result are deleted once it has landed, whether through this program or by hand, or was discarded. */
async function isGone({ id, result }: RunJson, worktrees: RunWorktrees): Promise<boolean> {
  if ((await tipOf(worktrees, resultBranch(id))) !== undefined) return false;
  return result?.into != null || (await commitOf(worktrees, headRef(id))) === undefined;
}

/** For a result whose refs are gone. Undefined if the branch on which it landed has lost it, and it can land again. */
async function landedEarlier(
  store: RunStore,
  worktrees: RunWorktrees,
  options: LandOptions,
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
  /** Undefined if git no longer has it. */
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

async function targetOf({ pullRequest, ...worktrees }: RunWorktrees, options: LandOptions): Promise<RunWorktrees> {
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
