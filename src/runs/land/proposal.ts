/** Delivers the result of a run as a new pull request, or as further commits of an open one. */

import { undoesMergedWork } from '#domain/item/delivery.ts';
import { pullRequestOf } from '#domain/run/run.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import type { Addition, PullRequestPlan } from '#integrations/pull-request/port.ts';
import { listProposedTries } from '#integrations/pull-request/proposed-tries.ts';
import { type Blocker, type Delivery, isMismatch } from '#views/landing-outcome.ts';
import { isRemoteNameOf, resultBranch, toRemoteBranch } from '#work/git/place.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { lackedText } from '#work/worktree/result/base-commits.ts';
import { readBranchPrefix } from '../config/forge.ts';
import { revertsInOf } from '../read/later-reverts.ts';
import { settingsOf } from '../record/settings.ts';
import { fetchBase, type NamedCommit } from '../result/landing-base.ts';
import { continuedRuns, describedWork, describeItemPull, readResultWork } from '../result/result-work.ts';
import { mayBeProposed, recordTarget, withoutReceivedItems } from './delivered-work.ts';
import { findHeldBack } from './held-back.ts';
import type { HeldResult } from './held-result.ts';
import { proposeItems } from './item-proposal.ts';
import type { RunEnding } from './landing-outcome.ts';
import { damageRefusal } from './landing-rule.ts';
import { baseLackedBy, failedAt, type Noted, type StepOptions, tryHolding } from './landing-steps.ts';
import { publish } from './publish.ts';
import { catchUpWithPullBranch, prepareProposal } from './result-update.ts';

const INTERRUPTED: Blocker = { kind: 'interrupted' };

/**
 * Opens the run's pull request, or adds the result to the open one. Returns undefined if there is no pull request to
 * open or add to.
 */
export async function propose(
  options: StepOptions,
  { ending, hasMerged }: { readonly ending: RunEnding; readonly hasMerged: boolean },
): Promise<Noted<Delivery> | undefined> {
  const { run, store, worktrees } = options;
  const { pullRequest } = worktrees;
  if (pullRequest === undefined) return undefined;
  const isNew = pullRequest.branch === undefined;
  // A task without changes may have merged the base.
  const hasWork = isNew ? hasMerged : ((await store.queue())?.head ?? run.base) !== run.base;
  // The outcome of an item changes the description of the earlier work, even if it needs no commit.
  const hasItems = (run.goal?.items ?? (await store.run()).droppedItems) !== undefined;
  if (!hasWork && !(hasItems && (await continuedRuns(options.context, run)).length > 0)) return undefined;
  const refusal = await whyNotProposed(options, isNew ? worktrees : {});
  if (refusal !== undefined) return { notices: [], value: await failedAt(isNew ? 'open' : 'add', refusal, options) };
  if (!isNew) return add(options, pullRequest);
  const branchPrefix = await readBranchPrefix(options.context, settingsOf(options.context.project, run));
  const plan = { ...pullRequest, branchPrefix };
  const work = worktrees.prPerItem && (await describedWork(options.context, store));
  if (work?.goal?.items === undefined) return open(options, plan, ending);
  return proposeItems(options, {
    isFinal: ending === 'complete',
    plan,
    work: { ...work, goal: work.goal },
  });
}

/** Why the actor must not push the result at all. */
async function whyNotProposed(
  { by, store }: StepOptions,
  layout: Pick<StepOptions['worktrees'], 'prPerItem'>,
): Promise<Blocker | undefined> {
  const reason = by.kind === 'stand-in' ? await by.whyOtherLogin() : undefined;
  if (reason !== undefined) return { kind: 'other-login', reason };
  return damageRefusal(by.kind, (await store.run()).goal, layout);
}

async function open(options: StepOptions, plan: PullRequestPlan, ending: RunEnding): Promise<Noted<Delivery>> {
  const { context, signal, store, worktrees } = options;
  const { notices, value } = await tryHolding(options, async (held) => {
    const proposed = (await mayBeProposed(options)) ? await recordTarget(options) : {};
    const { base = await fetchBase(worktrees, plan, signal), merged } = proposed;
    const run = await store.run();
    const runs = [run, ...(await held.work()).continued];
    const [url] = runs.flatMap((one) => pullRequestOf(one) ?? []);
    if (url !== undefined && held.edit === undefined && base?.received?.has((await held.read()).head))
      return { kind: 'proposed', change: 'merged', url } as const;
    const task = (await store.tasks()).find((one) => undoesMergedWork(one, run.goal?.items))?.id;
    if (task !== undefined) return { kind: 'undoes-merged', task } as const;
    const blocker = await prepareProposal(held, { ...proposed, base }, { isFinal: ending === 'complete', run });
    // The agents of the run have had their turn.
    if (isMismatch(blocker)) return { kind: 'pull-branch-moved', mismatch: blocker } as const;
    if (blocker !== undefined) return blocker;
    // A branch that was pushed without getting a pull request has delivered nothing.
    const beyond = url === undefined ? [base] : [base, proposed.open];
    const remaining = await withoutReceivedItems(options, await describedWork(context, store), proposed);
    const refusal = await whyNotOpened(options, held, { beyond, work: remaining });
    if (refusal !== undefined) return refusal;
    const baseCommits = await baseLackedBy(options, base);
    const described = { ...remaining, commitCount: await countCommits(options, base) };
    return { kind: 'ready', baseCommits, baseTip: base?.commit, described, merged } as const;
  });
  if (value.kind === 'proposed') return { notices, value };
  if (value.kind !== 'ready') return { notices, value: await failedAt('open', value, options) };
  if (signal.aborted) return { notices, value: await failedAt('open', INTERRUPTED, options) };
  const { baseCommits, baseTip, described, merged } = value;
  const { prePush, repository, root, run } = worktrees;
  const ownBranch = `${plan.remote}/${toRemoteBranch(resultBranch(run), plan)}`;
  const place = { repository, root, run, head: (await store.queue())?.head };
  const included = baseCommits.length > 0 ? [`the result includes ${lackedText(baseCommits, plan.base)}`] : [];
  const { follow, result } = await store.run();
  const work = {
    ...described,
    baseCommits,
    baseTip,
    isFollowed: follow !== undefined,
    recordedUrl: result?.pullRequest ?? undefined,
    replaces: merged?.name === ownBranch ? merged.commit : undefined,
    place,
    plan,
    // The user's hook has passed this very commit.
    prePush: place.head !== undefined && place.head === options.pushedHead ? false : prePush,
    signal,
  };
  return {
    notices: [...notices, ...included],
    value: await publish(options, (opener, confirm) => opener.open({ ...work, confirm })),
  };
}

/** Why the prepared head must not be proposed: it has work that a later run reverts, or that is held back. */
export async function whyNotOpened(
  options: StepOptions,
  held: HeldResult,
  { beyond, work }: { readonly beyond: readonly (NamedCommit | undefined)[]; readonly work: Work },
): Promise<Blocker | undefined> {
  const missing = await held.findMissingRevert({ commit: (await held.read()).head, beyond });
  if (missing !== undefined) return missing;
  const heldBack = await findHeldBack(options, work);
  return heldBack.reasons.size === 0 ? undefined : { kind: 'held-back', ...heldBack };
}

async function add(options: StepOptions, plan: PullRequestPlan): Promise<Noted<Delivery>> {
  const { run, signal, worktrees } = options;
  const { notices, value } = await tryHolding(options, async (result) => {
    const update = await catchUpWithPullBranch(result, { signal, start: run.base });
    // The agents of the run have had their turn, and no further run is started for the branch of a pull request.
    if (isMismatch(update)) return { kind: 'pull-branch-moved', mismatch: update } as const;
    if (update.kind !== 'current') return update;
    const work = await workToDescribe(options, plan);
    const tries = work === undefined ? await listAddedTries(options) : undefined;
    return { ...update, tries, work, place: result.place, prePush: worktrees.prePush, signal };
  });
  if (value.kind !== 'current') return { notices, value: await failedAt('add', value, options) };
  if (signal.aborted) return { notices, value: await failedAt('add', INTERRUPTED, options) };
  return { notices, value: await publish(options, (opener, confirm) => opener.add({ ...value, confirm })) };
}

/**
 * The work to describe after a revert, the follow-up of an item or a repair that has taken one out, which change the issues
 * that it closes. Undefined for other additions, and for the revert of a repair, whose run does not continue the one that is described.
 */
async function workToDescribe(options: StepOptions, plan: PullRequestPlan): Promise<Addition['work']> {
  const { context, run, signal, store, worktrees } = options;
  const { droppedItems } = await store.run();
  const continued =
    (revertsInOf(run) ?? run.goal?.items ?? droppedItems) === undefined ? [] : await continuedRuns(context, run);
  const earlier = continued.length === 0 ? [] : (await readResultWork(context, store)).continued;
  const pull = earlier.flatMap(({ pulls = [] }) => pulls).find(({ branch }) => branch === plan.branch);
  if (pull !== undefined)
    return { ...(await describedWork(context, store)), pull: await describeItemPull(worktrees, pull) };
  if (!continued.some((id) => isRemoteNameOf(resultBranch(id), plan.branch ?? ''))) return undefined;
  const base = await fetchBase(worktrees, plan, signal);
  const [baseCommits, commitCount] = [await baseLackedBy(options, base), await countCommits(options, base)];
  return { ...(await describedWork(context, store)), baseCommits, commitCount };
}

/** The tries of a run that adds to the fixes of issues. Any other outcome leaves the earlier fix in the pull request. */
async function listAddedTries({ context, run, store }: StepOptions): Promise<Addition['tries']> {
  if (run.goal?.items === undefined) return undefined;
  return listProposedTries(await describedWork(context, store)).filter(({ outcome }) => outcome === 'fixed');
}

/** The number of commits that the result has and `base` lacks. */
async function countCommits(
  { store, worktrees }: StepOptions,
  base: NamedCommit | undefined,
): Promise<number | undefined> {
  const head = (await store.queue())?.head;
  return base && head !== undefined ? (await readLog(worktrees, [head, `^${base.commit}`])).length : undefined;
}
