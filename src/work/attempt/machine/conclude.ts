/** Decides what follows the verdict on a round: another round, or the end of the attempt. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import { parked, reportOfRound } from '../outcome.ts';
import { claimantVerdict, countRevision, type FinalVerdict, type RoundVerdict } from '../policy.ts';
import type { RoundReport } from '../steps.ts';
import { abandonPass, isPassDue } from './second-pass.ts';
import type { AttemptState, AttemptStep, Transition } from './state.ts';

export function conclude(state: AttemptState, verdict: RoundVerdict): Transition {
  const working: AttemptState = { ...state, phase: { kind: 'working' } };
  if (state.facts.entry.kind !== 'run') return { state: working, step: claimantStep(state, verdict) };
  if (verdict.kind === 'commented') return { state: working, step: { kind: 'beginRevision', cause: verdict } };
  if (verdict.kind !== 'retry') return end(state, outcomeOf(state, verdict));
  const isCommand = state.facts.task.prompt === undefined;
  const revisions = countRevision(state.revisions, verdict, isCommand ? 'command' : 'agent');
  if (revisions === undefined && isPassDue(state)) return abandonPass(state, verdict.reason);
  if (revisions === undefined) return end(state, outcomeOf(state, parked(verdict)));
  const reason = shortened(verdict.reason.replace(/\.$/, ''), MAX_LINE_CHARS);
  const unchanged = verdict.isRepeated ? '; nothing has changed since, so it was not run again' : '';
  const step: AttemptStep = isCommand
    ? { kind: 'discardWork', notice: `${reason}; rerunning the command on the merged files\n` }
    : { kind: 'beginRevision', cause: verdict, notice: `${reason}${unchanged}; sending feedback to the agent\n` };
  return { state: { ...working, revisions }, step };
}

export function end(state: AttemptState, outcome: FinalVerdict): Transition {
  return { state, step: { kind: 'end', outcome } };
}

/** The latest round, with the result that describes its work. */
export function reported({ result, round }: AttemptState): RoundReport {
  return { ...round, ...present({ result }) };
}

function outcomeOf(state: AttemptState, verdict: FinalVerdict): FinalVerdict {
  const report = reportOfRound(reported(state));
  if (verdict.kind === 'completed') return { ...report, ...verdict };
  const work = verdict.work ?? { branch: state.facts.branch, merged: false, verified: false };
  return { ...report, ...verdict, work, reason: shortened(verdict.reason, MAX_LINE_CHARS) };
}

/**
 * The step that follows a verdict on a claimant's work. A claimant decides by itself how often to revise its work, and
 * whether to wait for reserved files.
 */
function claimantStep(state: AttemptState, given: RoundVerdict): AttemptStep {
  const { entry } = state.facts;
  const verdict = claimantVerdict(given, state.earlier);
  if (verdict.kind === 'completed' || (verdict.kind === 'failed' && verdict.code !== 'RESERVED')) {
    const report = entry.kind === 'complete-claim' && entry.report;
    return { kind: 'end', outcome: { ...report, ...present({ result: state.result }), ...verdict } };
  }
  if (verdict.kind === 'retry' && verdict.rejection !== undefined) return { kind: 'beginRevision', cause: verdict };
  return { kind: 'runAgent', cause: verdict, message: verdict.kind === 'failed' ? undefined : verdict.message };
}
