/** Delivers the result of a run as a new pull request, or as further commits of an open one. */

import { SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { openerFor } from '#integrations/forges.ts';
import type { Addition, Opener, PullRequest, PullRequestPlan } from '#integrations/pull-request/port.ts';
import { resultBranch } from '#work/git/place.ts';
import type { LogEntry } from '#work/worktree/record/task-start.ts';
import { lackedText } from '#work/worktree/result/base-commits.ts';
import { revertsInOf } from '../read/later-reverts.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { fetchBase } from '../result/landing-base.ts';
import { continuedRuns, describedWork } from '../result/result-work.ts';
import type { Ending, Landing } from './landing-outcome.ts';
import type { Failure, LandingSteps } from './landing-steps.ts';
import { catchUpWithPullBranch, prepareProposal, withoutAgent } from './result-update.ts';

type Proposal = Omit<Landing, 'into' | 'result'>;

/**
 * Opens the run's pull request, or adds the result to the open one. Returns undefined if there is no pull request to
 * open or add to.
 */
export async function propose(
  steps: LandingSteps,
  tasks: readonly TaskJson[],
  ending: Ending,
): Promise<Proposal | undefined> {
  const { run, signal, standIn, store, worktrees } = steps.options;
  const { pullRequest } = worktrees;
  if (pullRequest === undefined || ending === 'halted' || (ending !== 'complete' && signal.aborted)) return undefined;
  const isNew = pullRequest.branch === undefined;
  // A task without changes may have merged the base.
  const hasWork = isNew ? tasks.some(({ merged }) => merged) : ((await store.queue())?.head ?? run.base) !== run.base;
  if (!hasWork) return undefined;
  const refused = await standIn?.refusal();
  if (refused !== undefined) return refusal(steps, isNew ? 'open a pull request' : 'update the pull request', refused);
  return isNew ? open(steps, pullRequest, ending) : add(steps, pullRequest);
}

async function open(steps: LandingSteps, plan: PullRequestPlan, ending: Ending): Promise<Proposal> {
  const { signal, store, worktrees } = steps.options;
  let baseCommits: readonly LogEntry[] = [];
  const failure = await steps.attempt(signal, async (held) => {
    const base = await fetchBase(worktrees, plan, signal);
    const blocker = await prepareProposal(held, { base, isFinal: ending === 'complete' });
    baseCommits = await steps.baseLackedBy(base);
    return blocker;
  });
  const refused = await refusal(steps, 'open a pull request', failure);
  if (refused !== undefined) return refused;
  const { prePush, repository, root, run } = worktrees;
  const place = { repository, root, run, head: (await store.queue())?.head };
  if (baseCommits.length > 0) steps.notices.add(`the result includes ${lackedText(baseCommits, plan.base)}`);
  const isFollowed = (await store.run()).follow !== undefined;
  const work = {
    ...(await describedWork(steps.options.context, store)),
    baseCommits,
    isFollowed,
    place,
    plan,
    prePush,
    signal,
  };
  return publish(steps, (opener) => opener.open(work));
}

async function add(steps: LandingSteps, plan: PullRequestPlan): Promise<Proposal> {
  const { run, signal, worktrees } = steps.options;
  let addition: Addition | undefined;
  const failure = await steps.attempt(signal, async (result) => {
    const update = await catchUpWithPullBranch(result, { signal, start: run.base });
    if (update.kind !== 'current') return withoutAgent(update, result);
    const work = await workAfterRevert(steps, plan);
    addition = { ...update, work, place: result.place, prePush: worktrees.prePush, signal };
    return undefined;
  });
  const refused = await refusal(steps, 'update the pull request', failure);
  return refused ?? publish(steps, (opener) => opener.add(addition as Addition));
}

/**
 * The work to describe after a revert, so that the pull request no longer lists the task or closes its issue. Undefined for
 * other additions, and for the revert of a repair, whose run does not continue the one that is described.
 */
async function workAfterRevert(steps: LandingSteps, plan: PullRequestPlan): Promise<Addition['work']> {
  const { context, run, signal, store, worktrees } = steps.options;
  const continued = revertsInOf(run) === undefined ? [] : await continuedRuns(context, run);
  if (!continued.some((id) => resultBranch(id) === plan.branch)) return undefined;
  const baseCommits = await steps.baseLackedBy(await fetchBase(worktrees, plan, signal));
  return { ...(await describedWork(context, store)), baseCommits };
}

/**
 * Records a failure or an interrupt in `steps`, and returns the outcome that explains it. Returns undefined if the
 * result can be pushed.
 */
async function refusal(
  steps: LandingSteps,
  action: string,
  failure: Failure | undefined,
): Promise<Proposal | undefined> {
  steps.failure = failure ?? (steps.options.signal.aborted ? { kind: 'interrupted' } : undefined);
  if (steps.failure === undefined) return undefined;
  const { advice, reason, ...rest } = await steps.explain(steps.failure);
  const error = `failed to ${action}: ${reason}`;
  return { lines: [error, ...advice], record: { error }, ...rest };
}

async function publish(steps: LandingSteps, push: (opener: Opener) => Promise<PullRequest>): Promise<Proposal> {
  const { onEvent, signal, worktrees } = steps.options;
  const opener = await openerFor(worktrees, { onRetry: (text) => onEvent({ type: 'warning', text }), signal });
  try {
    const { change, url } = await waitOutOutage(() => push(opener), hostWaitOptions(steps.options));
    return { pullRequest: url, lines: [`${change} pull request ${url}`], record: { pullRequest: url } };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    if (steps.options.signal.aborted) steps.failure = { kind: 'interrupted' };
    const { advice } = steps.failure
      ? await steps.explain(steps.failure)
      : { advice: [`to try again: ${steps.retryCommand}`] };
    return { lines: [error.message, ...advice], record: { error: error.message } };
  }
}
