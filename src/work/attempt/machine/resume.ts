/** Decides where an attempt begins, from what earlier attempts have left. */

import { present } from '#base/values/present.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import { resultIn } from '../endings/worktree-ending.ts';
import { NO_REVISIONS } from '../policy.ts';
import type { RoundReport } from '../steps.ts';
import { isPassDue, PASS_TURN } from './second-pass.ts';
import type { AttemptFacts, AttemptState, Transition } from './state.ts';

/** The first state and step. No agent repeats work that is merged, approved, in review or submitted. */
export function resume(facts: AttemptFacts): Transition {
  const { entry, merged, task, tip } = facts;
  const round = initialRound(facts);
  const state: AttemptState = {
    facts,
    round,
    phase: { kind: 'resuming' },
    revisions: NO_REVISIONS,
    mayDefer: true,
    secondPass: task.secondPass,
    committedResult: task.authorWork?.result,
  };
  const starting: AttemptState = { ...state, phase: { kind: 'starting', conflicts: [] } };
  if (entry.kind === 'open-claim') return { state: starting, step: { kind: 'updateWorktree' } };
  if (entry.kind === 'complete-claim') {
    const continued = { ...state, missingProgram: facts.record.claim?.missingProgram };
    return examineEarlier(continued) ?? { state: continued, step: { kind: 'takeComments' } };
  }
  if (tip !== undefined && merged !== undefined) {
    const step = { kind: 'enqueue', requested: { commit: tip, start: tip }, round, work: merged } as const;
    return { state: { ...state, phase: { kind: 'recovering' } }, step };
  }
  const finished = facts.earlier?.kind === 'merged' ? undefined : withFinishedWork(state);
  if (finished !== undefined) return { state: finished, step: { kind: 'runSetup' } };
  if (isPassDue(state))
    return { state: { ...state, phase: { kind: 'resuming', verdict: PASS_TURN } }, step: { kind: 'runSetup' } };
  const start = task.approvedCommit === undefined ? 'updateWorktree' : 'checkApprovedCommit';
  return examineEarlier(state) ?? { state: starting, step: { kind: start } };
}

/** The state in which the commit of the worktree is delivered without its agent; undefined if it needs the agent. */
function withFinishedWork(state: AttemptState): AttemptState | undefined {
  const { facts, round } = state;
  const { earlier, isAsSubmitted, record, task, tip } = facts;
  // An agent that has stopped or has unfinished changes must run again, even if its commit is approved or in review.
  const hasStopped = task.prompt !== undefined && (isStop(resultIn(round)) || record.isUnfinished || record.isRevising);
  if (tip !== undefined && !hasStopped) {
    if (task.approvedCommit === tip) return state;
    // The base may pass now. If it does not, the agent has nothing to fix either.
    if (isAsSubmitted && earlier === undefined && task.prompt !== undefined) return state;
    if (task.pendingReview?.commit === tip) {
      const { output, result } = task.pendingReview;
      return { ...state, round: { ...round, output, ...present({ result }) } };
    }
  }
  const needsOnlyGate = earlier?.kind === 'rejected' && earlier.rejection.isUnchecked && isAsSubmitted;
  return needsOnlyGate ? { ...state, mayDefer: false } : undefined;
}

/** The transition that examines the merge queue's verdict on previously submitted work; undefined without a verdict. */
export function examineEarlier(state: AttemptState, message?: string): Transition | undefined {
  const { earlier: verdict } = state.facts;
  const phase = { kind: 'examining-earlier', message } as const;
  return verdict && { state: { ...state, phase }, step: { kind: 'showEarlierVerdict', verdict } };
}

function initialRound({ entry }: AttemptFacts): RoundReport {
  if (entry.kind === 'complete-claim') return entry.report;
  const { denied, output = '', result } = (entry.kind === 'run' && entry.last) || {};
  return { exitCode: 0, output, ...present({ denied, result }) };
}
