/** The rules for what may land. They use no git, so that the simulator can run them. */

import { NO_DAMAGE } from '#domain/goal/damage.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { itemState } from '#domain/item/item-state.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { Blocker, LandingActor, Refusal } from '#views/landing-outcome.ts';
import type { RunEnding } from './landing-outcome.ts';

/** The checks with which the state and the goal of a run can refuse its landing. */
export interface LandingVeto {
  /** Asked before `commit` is verified and replaces the head, so a refusal leaves the result as it is. */
  beforeUpdate(commit: string): Refusal | undefined;
  /** Asked when the result is up to date, before the target moves. */
  beforeLanding(): Promise<Refusal | undefined>;
}

/** The effects of a landing on a local branch. */
export interface BranchPort {
  readRun(): Promise<RunJson>;
  /** Brings the result up to date with the branch and moves the branch, unless `veto` refuses. Returns why it did not. */
  moveBranch(veto: LandingVeto): Promise<Blocker | undefined>;
}

interface Situation {
  readonly ending: RunEnding;
  readonly into: string | undefined;
  readonly pullRequest: object | undefined;
  readonly hasMerged: boolean;
  readonly isAborted: boolean;
  /** Whether the run skips unfinished items, and has finished ones that may land. */
  readonly hasFinishedPart?: boolean;
}

/** Whether a machine that returns to a run, which another host has finished, is to deliver the result from its clone. */
export function isLandingDue(
  { goal, into, result, state }: RunJson,
  { wantsPullRequest }: { readonly wantsPullRequest: boolean },
): boolean {
  if (state !== 'finished' || result?.pullRequest != null) return false;
  if (wantsPullRequest) return result?.into == null;
  return into !== null && (result?.into ?? into) === into && goalStanding(goal).mayLand;
}

/** Where the result of a closed run goes. While tasks are left, a branch receives only the finished part of a backlog. */
export function destinationOf(situation: Situation): 'branch' | 'pull-request' | 'none' {
  const { ending, hasFinishedPart, hasMerged, into, isAborted, pullRequest } = situation;
  const isDue = ending === 'complete' || (ending === 'incomplete' && !isAborted);
  if (pullRequest !== undefined) return isDue ? 'pull-request' : 'none';
  return isDue && into !== undefined && (ending === 'complete' ? hasMerged : hasFinishedPart) ? 'branch' : 'none';
}

/** Lands the result on a local branch if `by` may do that. Returns why the branch was not moved, or undefined on success. */
export async function landOnBranch(by: LandingActor, run: RunJson, port: BranchPort): Promise<Blocker | undefined> {
  const veto: LandingVeto = {
    beforeUpdate: (commit) => (by === 'returned' ? uncheckedRefusal(run, commit) : undefined),
    beforeLanding: async () => (by === 'user' ? undefined : automaticRefusal(await port.readRun())),
  };
  if (by !== 'stand-in') return port.moveBranch(veto);
  // No user has asked for the run in the clone of a stand-in, so none of its branches moves.
  return (await veto.beforeLanding()) ?? { kind: 'left-to-starter', starter: run.sharing?.standsInFor };
}

/**
 * Why `by` may no longer push the result of a run to a pull request. `fence` is that of the run when its landing began. A
 * forge knows no fences, so this is asked before each step that others can see.
 */
export function proposalRefusal(by: LandingActor, fence: number, run: RunJson): Refusal | undefined {
  if (by === 'user') return undefined;
  if (run.state === 'cancelled') return { kind: 'cancelled' };
  return run.fence === fence ? undefined : { kind: 'interrupted' };
}

/**
 * The refusal to propose a result with known damage, or whose earlier tests are due, unless a user asks for that. A pull request
 * opens despite any other unmet criterion. With `prPerItem`, an item with damage gets none, so only damage outside items holds
 * back the others.
 */
export function damageRefusal(
  by: LandingActor,
  goal: RunJson['goal'],
  { prPerItem }: { readonly prPerItem?: true | undefined },
): Refusal | undefined {
  if (by === 'user' || goal === undefined || goal.status === 'accepted') return undefined;
  if (goal.hasDueTests) return { kind: 'goal-open', goal };
  const isInResult = (id: string): boolean =>
    !goal.items?.some((item) => item.id === id && itemState(item).delivery === 'skipped');
  const damaged = goal.criteria.filter(({ damage, id }) => damage !== undefined && isInResult(id));
  return damaged.some(({ id }) => !prPerItem || id === NO_DAMAGE.id) ? { kind: 'goal-open', goal } : undefined;
}

/** Why only a user may land the head of `run`. The log accepts any landing of an ended run that has no `hostFence`. */
function automaticRefusal(run: RunJson): Refusal | undefined {
  const { goal, queue, state } = run;
  if (state === 'cancelled') return { kind: 'cancelled' };
  if (!goalStanding(goal).mayLand) return { kind: 'goal-open', goal };
  return hasEnded(state) ? uncheckedRefusal(run, queue?.head) : undefined;
}

/**
 * Why a run that has ended must not land `commit` unasked. No tester is left, so a goal that was met counts only for the
 * commit that was checked, and for one that a user has already landed in another clone.
 */
function uncheckedRefusal({ goal, queue, result }: RunJson, commit: string | undefined): Refusal | undefined {
  const checked = goalStanding(goal).checkedCommit;
  if (checked === undefined || commit === checked || (result?.into != null && commit === queue?.head)) return undefined;
  return { kind: 'goal-outdated', checked };
}
