/** The one path on which a result lands, for a host, a stand-in, a returning machine and `land`. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { hasWorkToLand, isAtRest } from '#domain/goal/scope.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { validNotices } from '#domain/queue/queue-record.ts';
import { isFinal } from '#domain/run/completion.ts';
import { hasEnded as hasRunEnded, pullRequestOf, type RunJson } from '#domain/run/run.ts';
import type { EarlyLanding, RunResult } from '#domain/run/run-result.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { AgentFailure, Blocker, Delivery, LandingOutcome } from '#views/landing-outcome.ts';
import { goalDoubt } from '#views/landing-text.ts';
import { countReverted, setupLines } from '#views/run-result.ts';
import { currentBranch } from '#work/git/branches.ts';
import { resultBranch } from '#work/git/place.ts';
import { lackedText } from '#work/worktree/result/base-commits.ts';
import { resultMergeCommand } from '#work/worktree/result/local-result.ts';
import { localBranch } from '../result/landing-base.ts';
import { isLandingTask, readResultWork } from '../result/result-work.ts';
import { changesNothing, foldResult } from './final-history.ts';
import { goalWarnings } from './goal-check.ts';
import { factsOf, type RunEnding, recordOf } from './landing-outcome.ts';
import { destinationOf, type LandingVeto, landOnBranch } from './landing-rule.ts';
import { baseLackedBy, failedAt, type Noted, type StepOptions, syncBranches, tryHolding } from './landing-steps.ts';
import { propose } from './proposal.ts';
import { describePush } from './push-record.ts';
import { landInto } from './result-update.ts';

/** What a host has found out while it prepared the result, before it closed the run. */
export interface Preparation {
  readonly notices: readonly string[];
  /** The latest update with the target branch, so that the landing does not verify commits that have already failed. */
  readonly tried?: { readonly commits: string; readonly blocker: Blocker | undefined };
  /** Why no task was added to reconcile the result with new commits on the target. */
  readonly agent?: AgentFailure | undefined;
}

/**
 * Delivers the result of a closed run to its branch or pull request, and records the outcome. The commit that lands is the
 * head of the merge queue in the log. The log records each step, so another host can continue after a crash.
 */
export async function landResult(
  options: StepOptions,
  ending: RunEnding,
  preparation: Preparation = { notices: [] },
): Promise<LandingOutcome> {
  const { by, context, hasEnded, run, store, worktrees } = options;
  const shown = new Set(hasEnded ? (await store.queue())?.notices : []);
  const tasks = await store.tasks();
  const { notices, value } = await deliver(options, { ending, preparation, tasks });
  const tally = {
    merged: tasks.filter(({ merged, takesOut }) => merged && !takesOut).length,
    reverted: countReverted(tasks),
    total: tasks.filter(({ abandoned, role, takesOut }) => (role ?? takesOut) === undefined && !abandoned).length,
  };
  const delivery = value.kind === 'mismatched' ? { ...value, ...present({ agent: preparation.agent }) } : value;
  const latest = await store.run();
  const { landedPart, state } = latest;
  const isUnfinished = ending !== 'complete' && !hasRunEnded(state);
  const outcome = { ...factsOf(by.kind, run, worktrees), isUnfinished, landedPart, ...delivery, tally };
  const record = recordOf(outcome);
  if (record !== undefined) await recordResult(options, { ...record, ...describePush(options, delivery, latest) });
  const logged = validNotices((await store.queue()) ?? { notices: [] }).filter((one) => !shown.has(one));
  const warnings = hasEnded && outcome.kind === 'landed' ? await goalWarnings(context, await store.run()) : [];
  return { ...outcome, notices: [...new Set([...logged, ...preparation.notices, ...notices, ...warnings])] };
}

/**
 * Records an early landing if the target has the finished items and the log does not know: after a crash, or a merge by hand.
 * Returns notices for the user.
 */
export async function recordEarlyLanding(options: StepOptions): Promise<readonly string[]> {
  const { by, port, run, store, worktrees } = options;
  const { into, pullRequest } = worktrees;
  const commit = run.queue?.head;
  if (run.goal?.unfinished === undefined || !goalStanding(run.goal).mayLand || by.kind === 'stand-in') return [];
  if (commit === undefined || into === undefined || pullRequest !== undefined) return [];
  const [tasks, tip] = [await store.tasks(), await port.tipOf(worktrees, into)];
  if (isFinal(tasks) || !hasWorkToLand(tasks) || tip === undefined) return [];
  if (!(await port.isMergedInto(worktrees, commit, tip))) return [];
  const setup = present({ setup: await setupAfter(options, { into, previousTip: tip }).catch(ifSwarmError) });
  await recordResult(options, { part: { into, commit }, ...setup });
  return setupLines({ into, ...setup });
}

/** Records `result`, and for a shared run the machine in whose clone it has landed. */
function recordResult({ port, run, store }: StepOptions, result: RunResult): Promise<void> {
  const machine = run.sharing && (result.into ?? result.part) !== undefined ? port.machineName() : undefined;
  return store.recordResult({ ...result, ...present({ machine }) });
}

/** The head of the result and the tip of the branch `into`, as one text. It changes when either of them moves. */
export async function commitsOf({ port, store, worktrees }: StepOptions, into: string): Promise<string> {
  return `${(await store.queue())?.head} ${await port.tipOf(worktrees, into)}`;
}

interface ClosedRun {
  readonly ending: RunEnding;
  readonly preparation: Preparation;
  readonly tasks: readonly TaskJson[];
}

/** A closed run, with its record after any fold. */
type CurrentRun = ClosedRun & { readonly run: RunJson };

async function deliver(options: StepOptions, closed: ClosedRun): Promise<Noted<Delivery>> {
  const { notices, value: isEmpty } = await finishBacklog(options, closed);
  const run = await options.store.run();
  const needless = await whyNeedless(options, { ...closed, isEmpty, run });
  if (needless !== undefined) return { notices, value: needless };
  const delivered = await deliverWork(options, { ...closed, run });
  return { ...delivered, notices: [...notices, ...delivered.notices] };
}

/** Folds the history of a backlog that is about to be delivered. Returns whether its new work changes nothing. */
async function finishBacklog(options: StepOptions, closed: ClosedRun): Promise<Noted<boolean>> {
  const [{ store }, { ending, tasks }] = [options, closed];
  const run = await store.run();
  const isOver = ending === 'complete' || (ending === 'incomplete' && run.goal?.isUndone);
  const isDue = isOver || chooseDestination(options, { ...closed, run }) !== 'none';
  const hasMerged = tasks.some(({ isLanded, merged }) => merged && !isLanded);
  if (run.goal?.items === undefined || !hasMerged || !isDue) return { notices: [], value: false };
  // After an error, the delivery meets it too and reports it.
  const { notices, value } = await tryHolding(options, async (held) => {
    await foldResult(held, store);
    return changesNothing(held, await store.run());
  });
  return { notices, value: value === true };
}

/** The outcome if the target would get nothing new. `isEmpty`: the work since the last landing changes nothing. */
async function whyNeedless(
  options: StepOptions,
  { ending, isEmpty, run, tasks }: CurrentRun & { readonly isEmpty: boolean },
): Promise<Delivery | undefined> {
  const { context, store, worktrees } = options;
  const { landedPart, result, state } = run;
  if (landedPart !== undefined && (ending === 'complete' || hasRunEnded(state))) {
    // The branch has had all the work, and must not get it again if the user has removed it.
    const hasAll = (isEmpty || !hasWorkToLand(tasks)) && isTargetOf(landedPart, options);
    return hasAll ? { kind: 'already-landed', into: landedPart.into, isRecorded: result?.into != null } : undefined;
  }
  if (!isEmpty) return undefined;
  // A pull request must learn what is left of its work.
  const runs = worktrees.pullRequest ? [run, ...(await readResultWork(context, store)).continued] : [];
  const isProposed = worktrees.pullRequest?.branch !== undefined || runs.some(pullRequestOf);
  return isProposed ? undefined : { kind: 'empty', backlog: 'undone' };
}

function chooseDestination(
  { signal, worktrees: { into, pullRequest } }: StepOptions,
  { ending, run, tasks }: CurrentRun,
): ReturnType<typeof destinationOf> {
  const { goal } = run;
  const hasMerged = tasks.some(({ merged }) => merged);
  const hasFinishedPart =
    goal?.unfinished !== undefined && hasWorkToLand(tasks) && isAtRest(run, tasks) && goalStanding(goal).mayLand;
  return destinationOf({ ending, hasFinishedPart, hasMerged, into, isAborted: signal.aborted, pullRequest });
}

async function deliverWork(options: StepOptions, closed: CurrentRun): Promise<Noted<Delivery>> {
  const { ending, run, tasks } = closed;
  const { into } = options.worktrees;
  const hasMerged = tasks.some(({ merged }) => merged);
  const destination = chooseDestination(options, closed);
  if (destination === 'branch' && into !== undefined) return deliverToBranch(options, into, closed);
  const proposal = destination === 'pull-request' ? await propose(options, { ending, hasMerged }) : undefined;
  if (proposal !== undefined) return proposal;
  const notices = await syncBranches(options);
  const empty = { kind: 'empty', ...(run.goal?.items && ({ backlog: 'unmerged' } as const)) } as const;
  return { notices, value: hasMerged ? await undelivered(options, closed) : empty };
}

/** Whether this landing is to the branch and the clone of an early one, and the user does not ask for it again. */
function isTargetOf({ into, machine }: EarlyLanding, { port, worktrees }: StepOptions): boolean {
  const isSameClone = machine === undefined || machine === port.machineName();
  return isSameClone && into === worktrees.into && worktrees.pullRequest === undefined && worktrees.withBase !== true;
}

async function deliverToBranch(
  options: StepOptions,
  into: string,
  { ending, preparation: { tried } }: ClosedRun,
): Promise<Noted<Delivery>> {
  const { by, port, run, store, worktrees } = options;
  const previousTip = await port.tipOf(worktrees, into);
  const notices: string[] = [];
  const moveBranch = async (veto: LandingVeto): Promise<Blocker | undefined> => {
    if (tried?.blocker !== undefined && tried.commits === (await commitsOf(options, into))) return tried.blocker;
    const moved = await tryHolding(options, (held) => landInto(held, into, veto));
    notices.push(...moved.notices);
    return moved.value;
  };
  const blocker = await landOnBranch(by.kind, run, { moveBranch, readRun: store.run });
  if (blocker !== undefined) return { notices, value: await failedAt('branch', blocker, options) };
  if (previousTip === undefined) notices.push(`created branch ${into}`);
  const setup = await setupAfter(options, { into, previousTip }).catch(ifSwarmError);
  const earlyHead = ending === 'complete' ? undefined : (await store.queue())?.head;
  return { notices, value: { kind: 'landed', into, ...present({ earlyHead, setup }) } };
}

/** The `setup` script that the user should run, if the landing has changed dependency files. */
async function setupAfter(
  { port, run, store, worktrees }: StepOptions,
  { into, previousTip }: { readonly into: string; readonly previousTip: string | undefined },
): Promise<string | undefined> {
  const tip = await port.tipOf(worktrees, into);
  // The target may be new, or have the result already, as after a crash.
  const hasMoved = previousTip !== undefined && previousTip !== tip;
  const [from, to] = hasMoved ? [previousTip, tip] : [run.landedPart?.commit ?? run.base, (await store.queue())?.head];
  if (from === null || to === undefined) return undefined;
  return port.neededSetup({ from, repository: worktrees.repository, to }, store);
}

/** The outcome for a run that has merged work, but has no target or was stopped or cancelled. */
async function undelivered(options: StepOptions, { ending, tasks }: ClosedRun): Promise<Delivery> {
  const { port, store, worktrees } = options;
  const { into, pullRequest, run } = worktrees;
  const open = tasks.find((task) => isLandingTask(task) && !isFinal([task]));
  if (open !== undefined && into !== undefined && ending === 'incomplete') {
    const merge = await port.mergeCommand(worktrees, into, resultBranch(run));
    return {
      kind: 'blocked',
      operation: 'branch',
      refusal: { kind: 'task-open', task: open.id, state: open.state, merge },
    };
  }
  if (into !== undefined || pullRequest !== undefined) {
    const { fallback, head } = (await store.queue()) ?? {};
    const repair = fallback !== undefined && fallback.head !== head && ({ hasOpenRepair: true } as const);
    const { goal, state } = await store.run();
    const isHeld = goal?.unfinished !== undefined && ending === 'incomplete' && !goalStanding(goal).mayLand;
    const backlog = goal?.unfinished && {
      hasWorkToLand: hasWorkToLand(tasks),
      doubt: isHeld ? goalDoubt(goal) : undefined,
    };
    return { kind: 'stopped', isCancelled: state === 'cancelled', ...repair, ...present({ backlog }) };
  }
  const lacked = await lackedByCheckout(options).catch(ifSwarmError);
  return {
    kind: 'kept',
    isComplete: ending === 'complete',
    merge: resultMergeCommand({ run }),
    ...present({ lacked }),
  };
}

/** Names the commits that the result builds on and the current branch lacks. Unlike landing, `git merge` takes them too. */
async function lackedByCheckout(options: StepOptions): Promise<string | undefined> {
  const branch = await localBranch(options.worktrees, await currentBranch(options.worktrees));
  const commits = await baseLackedBy(options, branch);
  return branch === undefined || commits.length === 0 ? undefined : lackedText(commits, branch.name);
}
