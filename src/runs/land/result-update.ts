/** Brings the result of a run up to date with its target, and moves the target. The caller holds the merge queue. */

import { invariant } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type Blocker, isMismatch, type Refusal } from '#views/landing-outcome.ts';
import { currentBranch } from '#work/git/branches.ts';
import { lackedText } from '#work/worktree/result/base-commits.ts';
import { supersede } from '#work/worktree/result/transplant.ts';
import { fateOfBase, hasDiscarded, localBranch, type NamedCommit } from '../result/landing-base.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import type { HeldResult } from './held-result.ts';
import type { LandingVeto } from './landing-rule.ts';
import {
  type BuildOutcome,
  buildCandidate,
  divideAgainst,
  type LandingCandidate,
  refuseBase,
} from './result-candidate.ts';
import { type FailedCheck, needsWork, pinUnreconciled, verifyAll, verifyTarget } from './result-checks.ts';

/**
 * The outcome of one update. `contained`: the target already has the work. `stale`: the target has moved meanwhile, and
 * nothing was decided.
 */
type Update = Ready | { readonly kind: 'contained' } | { readonly kind: 'stale' } | Blocker;

interface Ready extends Pick<LandingCandidate, 'included'> {
  readonly kind: 'ready';
  readonly head: string;
}

interface Round extends Partial<Pick<LandingVeto, 'beforeUpdate'>> {
  /** What the result must contain. If undefined, the result stays where it is. */
  readonly onto: NamedCommit | undefined;
  isStale(): Promise<boolean>;
}

/** The base of a pull request, and its branch while it is not merged. */
type PullBranches = Partial<Record<'base' | 'open', NamedCommit | undefined>>;

/** The most rounds of updating and verifying while the target keeps moving. */
const MAX_ROUNDS = 5;

/** Makes the head contain the target and pass `verify`. Returns why that is impossible. */
export function bringUpToDate(result: HeldResult, into: string): Promise<Blocker | undefined> {
  return untilStable(result, into, { onReady: async () => undefined });
}

/**
 * Updates the result, decides the landing and moves the target, unless `veto` objects. Repeatable after a crash. Returns why
 * it did not land.
 */
export function landInto(result: HeldResult, into: string, veto: LandingVeto): Promise<Blocker | undefined> {
  const onReady: OnReady = async ({ head, included }, target) => {
    const refusal = await veto.beforeLanding();
    if (refusal !== undefined) return refusal;
    await result.decideLanding(into, head);
    const outcome = await result.port.advanceBranch(result.place, into, { from: target, to: head });
    if (outcome === 'stale') return outcome;
    if (outcome !== 'moved')
      return (await whileBusy(result, into)) ?? { kind: 'files-in-the-way', reason: outcome.reason };
    if (included !== undefined) result.notify(`included ${included.text}`);
    return undefined;
  };
  return untilStable(result, into, { beforeUpdate: veto.beforeUpdate, onReady });
}

/**
 * Prepares the head for a pull request. It includes the commits that the user has added to the result branch, and those
 * that reviewers have pushed. The work moves onto `base` if an early landing is merged, or if it builds on commits that
 * the user has neither pushed there nor approved. Returns why that is impossible.
 */
export async function prepareProposal(
  result: HeldResult,
  { base, open }: PullBranches,
  { isFinal, run }: { readonly isFinal: boolean; readonly run: RunJson },
): Promise<Blocker | undefined> {
  const moved = await findMovedBranch(result, { base, open }, run);
  const { blocker, onto } = moved ? { onto: moved } : await leaveOutBase(result, { base, open }, { isFinal, run });
  if (blocker !== undefined) return blocker;
  if (onto === undefined && result.edit === undefined) return undefined;
  const round = { onto, isStale: async () => false };
  let update = await updateOnce(result, round);
  if (update.kind === 'contained' && open !== undefined && onto === open)
    update = await accept(
      result,
      { kind: 'updated', commit: open.commit, rewritten: [] },
      { ...round, start: (await result.read()).head },
    );
  if (update.kind === 'contained') return { kind: 'landed-without-base', branch: onto?.name };
  if (update.kind === 'ready' || update.kind === 'stale') return undefined;
  return moved === undefined ? update : asMismatch(result, update, moved);
}

/**
 * Keeps a push from publishing the commits below the work, unless `--with-base` covers them. Returns the branch onto which the work
 * must move for that, or why it cannot. Returns neither if the remote has all of them.
 */
async function leaveOutBase(
  result: HeldResult,
  { base, open }: PullBranches,
  { isFinal, run }: { readonly isFinal: boolean; readonly run: RunJson },
): Promise<{ readonly blocker?: Blocker; readonly onto?: NamedCommit }> {
  const { place, worktrees } = result;
  if (worktrees.withBase === true) return {};
  const { head } = await result.read();
  const lackedByOpen = open && new Set((await divideAgainst(result, head, open)).base.map(({ id }) => id));
  if (lackedByOpen?.size === 0) return {};
  if (base === undefined) {
    const reason = 'the target cannot be read from the remote, so it is unknown which commits you have not pushed';
    return { blocker: { kind: 'error', reason } };
  }
  const whole = await divideAgainst(result, head, base);
  const division = { ...whole, base: whole.base.filter(({ id }) => lackedByOpen?.has(id) ?? true) };
  if (division.base.length === 0 || (await fateOfBase(place, division, worktrees.withBase)) === 'included') return {};
  const text = lackedText(division.base, base.name);
  // The unfinished tasks would bring the commits back.
  if (!isFinal) return { blocker: { kind: 'base-discarded', commits: text } };
  // An early landing on a local branch would be left out too, although the description claims its items.
  if (run.landedPart !== undefined)
    return { blocker: await refuseBase(result, { division, text }, { kind: 'entangled' }) };
  return { onto: { name: base.name, commit: base.commit } };
}

/** The branch that the result must be brought up to date with, because an early landing was merged or a reviewer has pushed. */
async function findMovedBranch(result: HeldResult, { base, open }: PullBranches, run: RunJson) {
  const { head } = await result.read();
  const isRewritten = async (branch: NamedCommit): Promise<boolean> =>
    (await divideAgainst(result, head, branch)).base.some(({ id }) => branch.received?.has(id));
  const isAhead = async ({ commit }: NamedCommit) => !(await result.port.isMergedInto(result.place, commit, head));
  const merged = base?.received?.size ? base : undefined;
  if (merged !== undefined && (await isRewritten(merged))) return merged;
  if (open !== undefined) return (await isAhead(open)) || (await isRewritten(open)) ? open : undefined;
  // Once the rest is judged, further commits on the base are left to the forge, as for any pull request.
  return merged !== undefined && run.goal?.check?.commit !== head && (await isAhead(merged)) ? merged : undefined;
}

/** Turns the failure to move the result onto `branch` into one that an agent can repair, without the work that `branch` has removed. */
async function asMismatch(result: HeldResult, blocker: Blocker, branch: NamedCommit): Promise<Blocker> {
  const { commit: target, name: into } = branch;
  const cause = blocker.kind === 'base-needed' ? blocker.cause : undefined;
  const mismatch = cause?.kind === 'conflict' ? { ...cause, into, target } : blocker;
  if (!isMismatch(mismatch)) return mismatch;
  await pinUnreconciled(result);
  const division = await divideAgainst(result, (await result.read()).head, branch);
  return { ...mismatch, target: await supersede(result.place, division, target) };
}

/**
 * Makes the head contain what others have pushed to the branch of its pull request, and pass `verify`. `start`: the tip of
 * that branch when the run started. Returns the head and the tip now, or why the result cannot be added to it.
 */
export async function catchUpWithPullBranch(
  result: HeldResult,
  { signal, start }: { readonly signal: AbortSignal; readonly start: string | null },
): Promise<Blocker | ({ readonly kind: 'current' } & Record<'branch' | 'commit' | 'remote' | 'tip', string>)> {
  const { place, worktrees } = result;
  const { branch, remote } = worktrees.pullRequest ?? {};
  invariant(branch !== undefined && remote !== undefined && start !== null, 'the run adds to a pull request');
  const source = { branch, remote };
  const fetch = () => fetchPullBranch(place, source, signal);
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    const onto = await fetch();
    // Merging would bring back the commits that were dropped.
    if (onto === undefined || !(await result.port.isMergedInto(place, start, onto.commit)))
      return { kind: 'pull-branch-lost', ...source, how: onto === undefined ? 'deleted' : 'rewritten' };
    const update = await updateOnce(result, { onto, isStale: async () => (await fetch())?.commit !== onto.commit });
    if (update.kind === 'ready' || update.kind === 'contained')
      return { kind: 'current', ...source, commit: (await result.read()).head, tip: onto.commit };
    if (update.kind !== 'stale') return update;
  }
  return { kind: 'kept-moving', rounds: MAX_ROUNDS };
}

/** Called when the result is up to date. `target` is the tip of the target branch, or undefined if that does not exist. */
type OnReady = (ready: Ready, target: string | undefined) => Promise<Blocker | 'stale' | undefined>;

type RoundHooks = Pick<Round, 'beforeUpdate'> & { readonly onReady: OnReady };

async function untilStable(result: HeldResult, into: string, hooks: RoundHooks): Promise<Blocker | undefined> {
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    const outcome = (await whileBusy(result, into)) ?? (await runRound(result, into, hooks));
    if (outcome !== 'stale') return outcome;
  }
  return { kind: 'kept-moving', rounds: MAX_ROUNDS };
}

async function runRound(result: HeldResult, into: string, { onReady, ...hooks }: RoundHooks): ReturnType<OnReady> {
  const target = await result.port.tipOf(result.place, into);
  if (target === undefined && into === result.worktrees.existingTarget) return targetDeleted(result, into);
  const isStale = async (): Promise<boolean> => (await result.port.tipOf(result.place, into)) !== target;
  const onto = target === undefined ? await startOfNewBranch(result) : { name: into, commit: target };
  const update = await updateOnce(result, { ...hooks, onto, isStale });
  if (update.kind === 'stale') return 'stale';
  if (update.kind === 'contained')
    return target === undefined ? { kind: 'landed-without-base', branch: onto?.name } : undefined;
  if (isMismatch(update)) await pinUnreconciled(result);
  return update.kind === 'ready' ? onReady(update, target) : update;
}

async function whileBusy({ place, port }: HeldResult, into: string): Promise<Refusal | undefined> {
  const reason = await port.operationOn(place, into);
  return reason === undefined ? undefined : { kind: 'target-busy', reason };
}

/**
 * The refusal to land on a target that was deleted. The user has merged, renamed or abandoned the branch, and would not
 * look for the work on it.
 */
async function targetDeleted({ place }: HeldResult, into: string): Promise<Refusal> {
  const current = await currentBranch(place);
  const isUsable = current !== undefined && current !== into && !current.startsWith('raft/');
  return { kind: 'target-deleted', into, ...(isUsable && { current }) };
}

/**
 * The branch that a new target must start from. Undefined if the target can start where the run did, which it does
 * unless the user has rewritten that history since.
 */
async function startOfNewBranch(result: HeldResult): Promise<NamedCommit | undefined> {
  const branch = await localBranch(result.place, result.worktrees.branch);
  if (branch === undefined || result.worktrees.withBase === true) return undefined;
  const division = await divideAgainst(result, (await result.read()).head, branch);
  return (await hasDiscarded(result.place, division)) ? branch : undefined;
}

async function updateOnce(result: HeldResult, round: Round): Promise<Update> {
  const { onto } = round;
  const { head } = await result.read();
  const start = result.edit?.kind === 'added' ? result.edit.tip : head;
  const built: BuildOutcome =
    onto === undefined ? { kind: 'updated', commit: start, rewritten: [] } : await buildCandidate(result, start, onto);
  if (built.kind === 'contained') {
    if (start !== head) await result.decide({ from: head, to: start, rewritten: [], verified: false });
    return built;
  }
  // Landing the head would undo the user's edit, and landing the branch could drop completed tasks.
  if (result.edit?.kind === 'rewritten') return { kind: 'result-rewritten', head };
  // An update leaves out the commits that the target already has, so only its outcome shows what would be added.
  const missing = await result.findMissingRevert({
    commit: built.kind === 'updated' ? built.commit : start,
    beyond: [onto],
  });
  if (missing !== undefined) return missing;
  if (built.kind === 'base-needed') return built;
  if (built.kind === 'conflict') {
    invariant(onto !== undefined, 'only a target can conflict');
    return { ...built, into: onto.name, target: onto.commit };
  }
  const refusal = round.beforeUpdate?.(built.commit) ?? (await whyBaseIsGone(result, built));
  return refusal ?? accept(result, built, { ...round, start });
}

/** Refuses `--with-base` if it comes too late, because an earlier landing has already moved the work off its base. */
async function whyBaseIsGone(result: HeldResult, { commit, included }: LandingCandidate): Promise<Refusal | undefined> {
  const { base } = (await result.work()).origin;
  if (result.worktrees.withBase !== true || included !== undefined || base === null) return undefined;
  if (await result.port.isAncestor(result.place, base, commit)) return undefined;
  return { kind: 'base-removed', base };
}

/** Verifies a candidate and makes it the head. `start`: the commit from which it was built. */
async function accept(
  result: HeldResult,
  candidate: LandingCandidate,
  { isStale, onto, start }: Round & { readonly start: string },
): Promise<Update> {
  const { commit, omitted, rewritten } = candidate;
  const ready: Ready = { ...candidate, kind: 'ready', head: commit };
  const { head, verified } = await result.read();
  const isPartlyChecked = commit === head && (await isMovedByQueue(result, head, onto));
  if (commit === head && verified && !isPartlyChecked) return ready;
  if (omitted !== undefined) result.say(`updating the result without ${omitted.text}`);
  else if (commit !== start) result.say(`${onto?.name} has new commits; updating the result`);
  const verdict = await verifyAll(result, { commit, target: onto?.commit });
  if (await isStale()) return { kind: 'stale' };
  const moved = commit !== start || isPartlyChecked ? onto : undefined;
  if (verdict.kind === 'failed') {
    if (omitted === undefined || onto?.received !== undefined) return blame(result, verdict, moved);
    return refuseBase(result, omitted, { kind: 'failed', reason: verdict.reason });
  }
  const notices = [...(omitted === undefined ? [] : [`left out ${omitted.text}`]), ...verdict.notices];
  const change = { from: head, to: commit, rewritten, verified: verdict.kind === 'passed', flaky: verdict.flaky };
  if (commit !== head || change.verified) await result.decide(change, notices);
  result.checkedCommits.add(commit);
  return ready;
}

/** Whether the head may have taken in the user's commits with a task, and so has passed only the check of that task. */
async function isMovedByQueue(result: HeldResult, head: string, onto: NamedCommit | undefined): Promise<boolean> {
  const { checks, origin } = await result.work();
  if (onto === undefined || checks.length < 2 || result.checkedCommits.has(head)) return false;
  return origin.base === null || !(await result.port.isAncestor(result.place, onto.commit, origin.base));
}

/**
 * Finds out whether a failed check is due to the result, the target or their combination. `moved` is the target, if the
 * failure may be due to its new commits.
 */
async function blame(result: HeldResult, failure: FailedCheck, moved: NamedCommit | undefined): Promise<Blocker> {
  if (moved === undefined) return { kind: 'result-fails', reason: failure.reason };
  const { commit: target, name: into } = moved;
  result.say(`verifying ${into} without the result`);
  const alone = await verifyTarget(result, target, failure.check);
  if (alone.kind === 'passed' || (alone.kind === 'failed' && (await needsWork(result, failure.check)))) {
    return { ...failure, kind: 'incompatible', into, target };
  }
  const merge = await result.port.mergeCommand(result.place, into, await result.name());
  return { kind: 'target-fails', into, reason: alone.reason, merge };
}
