/** Decides when a second pass begins, and how it ends. */

import { present } from '#base/values/present.ts';
import type { SecondPass } from '#domain/task/second-pass-record.ts';
import { FAILED } from '../../executors/results/failures.ts';
import type { BeforePass, RoundReport } from '../steps.ts';
import { approvalOf } from './gate.ts';
import type { AttemptState, Transition } from './state.ts';

/** The failures of a budget, an account or a service. They say nothing about the pass, so the next attempt continues it. */
const INTERRUPTIONS: readonly unknown[] = [
  ...[FAILED.BUDGET, FAILED.API_KEY, FAILED.BILLING, FAILED.USAGE_LIMIT, FAILED.RATE_LIMITED],
  ...[FAILED.OVERLOADED, FAILED.MODEL_TIMEOUT, FAILED.UNREACHABLE],
].map(({ code }) => code);

/** The verdict that gives the pass a round without feedback. Its prompt has all that it needs. */
export const PASS_TURN = { kind: 'commented', message: undefined } as const;

export function isPassDue({ secondPass }: AttemptState): boolean {
  return secondPass?.state === 'due';
}

function obstacleOf(state: AttemptState): string | undefined {
  return approvalOf(state) === undefined ? state.facts.passObstacle : 'a user has approved the commit';
}

/** The mark of a step on work that a second pass will follow; otherwise empty. */
export function markBeforePass(state: AttemptState): BeforePass {
  const isNext = state.facts.spec.secondPass && state.secondPass === undefined && obstacleOf(state) === undefined;
  return isNext ? { isBeforePass: true } : {};
}

/** The state of the second pass once `commit` is published; undefined if it stays as it is. */
export function passAfterCommit(state: AttemptState, commit: string): SecondPass | undefined {
  const { facts, round, secondPass } = state;
  if (!facts.spec.secondPass || (secondPass !== undefined && secondPass.state !== 'due')) return undefined;
  const reason = obstacleOf(state);
  if (reason !== undefined) return { state: 'not-done', reason };
  if (secondPass === undefined) return { state: 'due', authorCommit: commit };
  const { authorCommit } = secondPass;
  return { state: 'done', authorCommit, commit, ...present({ notSearched: round.search?.notSearched }) };
}

/** Gives the second pass its turn. */
export function runPass(state: AttemptState): Transition {
  const notice = "second pass: running and repairing the author's change\n";
  return { state: { ...state, phase: { kind: 'working' } }, step: { kind: 'beginRevision', cause: PASS_TURN, notice } };
}

/** Whether the round has failed in a way that ends only the second pass, and not the attempt. */
export function failsSecondPass(state: AttemptState, round: RoundReport): boolean {
  const { code, hold, isInterrupted, isSuspended, outcome } = round;
  const mayContinue = (hold ?? isInterrupted ?? isSuspended) !== undefined || INTERRUPTIONS.includes(code);
  // The next attempt continues a pass that has timed out. The last one gives it up, so that the author's work still lands.
  const hasFailed = outcome === 'failed' || (outcome === 'timed-out' && !state.facts.hasRetryLeft);
  return isPassDue(state) && hasFailed && !mayContinue;
}

/** Gives up the second pass for `cause`, and returns to the author's commit. */
export function abandonPass(state: AttemptState, cause: string): Transition {
  return { state, step: { kind: 'abandonPass', reason: `it failed: ${cause}`, round: state.round } };
}
