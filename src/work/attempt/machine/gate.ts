/** Decides whether a task's commit may enter the merge queue, or needs its agent, its reviewer or a user first. */

import { MAX_EVIDENCE_ITEMS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import type { ApprovedWork, Checks, Hold, Review } from '#domain/task/evidence.ts';
import { exemptsPlainRevert, isReviewRequired, reviewScopeOf } from '#domain/task/review.ts';
import { rejectionText } from '#prompts/feedback.ts';
import { acceptedKinds, holdOf, holdReason, requestOnTests } from '../endings/holds.ts';
import { parked } from '../outcome.ts';
import type { RoundVerdict } from '../policy.ts';
import type { ReviewOutcome } from '../reviewer/port.ts';
import type { CommittedChange, GateFindings } from '../steps.ts';
import type { AttemptState, GatePass } from './state.ts';

export interface InspectedChange {
  readonly change: CommittedChange;
  readonly findings: GateFindings;
  /** The outcome of the review. Absent until the reviewer has been asked. */
  readonly review?: ReviewOutcome | undefined;
}

/** The commit that a user has approved, if it is the one being submitted. Its squashed form counts as approved too. */
export function approvalOf({ facts: { task }, phase }: AttemptState): string | undefined {
  return phase.kind === 'submitting' && task.approvedCommit === phase.tip ? phase.tip : undefined;
}

/** What the approvals of users cover in a change. Reports show only this as approved. */
function approvedWork(
  state: AttemptState,
  { change: { approvedContent }, findings }: InspectedChange,
): ApprovedWork | undefined {
  const [approvals, commit] = [state.facts.task.evidence?.approvals ?? [], approvalOf(state)];
  if (state.facts.task.approvedCommit === undefined && approvals.length === 0) return undefined;
  const accepted = acceptedKinds(approvals, commit);
  // An approval of this commit keeps the merge queue from counting its tests, and the reviewer from being asked.
  const unchecked = approvals
    .flatMap((approval) => (approval.commit === commit ? approval.holds : []))
    .filter(({ kind }) => kind === 'test-loss' || kind === 'review');
  const holds = [
    ...(approvedContent === undefined ? [] : [holdOf('content', approvedContent)]),
    ...unchecked,
    ...findings.holds.filter(({ kind }) => accepted.has(kind)),
  ];
  const distinct = [...new Map(holds.map((hold) => [hold.text, hold])).values()];
  return { holds: distinct.slice(0, MAX_EVIDENCE_ITEMS), ...present({ commit }) };
}

/**
 * Decides on all findings of a change at once. They go to the reviewer if the task has one, and otherwise to a user.
 * `needs-review` and `needs-earlier-tests` name the evidence that is missing for a decision.
 */
export function decideGate(
  state: AttemptState,
  { change, findings, review }: InspectedChange,
):
  | GatePass
  | RoundVerdict
  | { readonly kind: 'needs-review'; readonly scope: Review['scope'] }
  | { readonly kind: 'needs-earlier-tests' } {
  const { spec, task } = state.facts;
  const { changesGuards, earlierTests, failure, holds, isRequested, machineFault, reviews } = findings;
  const { held } = change;
  const approved = approvalOf(state);
  const accepted = acceptedKinds(task.evidence?.approvals ?? [], approved);
  // `checks` is set even if empty, so that an approval of this commit accepts only the listed holds, not all kinds.
  const work = { ...change.work, checks: {} };
  const checksWith = (all: readonly Hold[]): Checks =>
    present({
      holds: all.length === 0 ? undefined : all.slice(0, MAX_EVIDENCE_ITEMS),
      approved: approvedWork(state, { change, findings }),
      earlierTests,
    });
  const askUser = (...added: readonly Hold[]): RoundVerdict => {
    const pending = [...added, ...holds.filter(({ kind }) => !accepted.has(kind))];
    const lacksReviewer = spec.review === undefined && held === undefined && !changesGuards && !hasDamage(findings);
    const said = state.result?.testChanges ?? (state.round.ownSummary || state.result?.summary);
    const reason = holdReason(pending, { said, lacksReviewer });
    return parked({ code: 'NEEDS_APPROVAL', reason, work: { ...work, checks: checksWith([...added, ...holds]) } });
  };
  const pass = (reviewed: string | undefined): GatePass => {
    const kinds = new Set([...accepted, ...holds.map(({ kind }) => kind)]);
    const tests = isRequested ? { tests: 'may-lose' as const } : requestOnTests(kinds, findings);
    return { kind: 'pass', checks: checksWith(holds), request: { ...tests, ...present({ reviewed }) } };
  };

  // Held-back content must not reach a reviewer, who may be another vendor's.
  if (held !== undefined) return askUser(holdOf('content', held));
  if (machineFault !== undefined) {
    const reason = `the earlier tests cannot run, because the base fails here: ${machineFault.reason}`;
    return { kind: 'failed', next: 'retry', isDeclined: true, code: machineFault.code, reason, work };
  }
  if (failure !== undefined) {
    const message = rejectionText({ ...failure, hasOtherWork: false, ignored: [] });
    return { kind: 'retry', about: 'check', code: failure.code, reason: failure.reason, message, work };
  }
  const areAccepted = holds.every(({ kind }) => accepted.has(kind));
  const isNeeded = !areAccepted || isReviewRequired(spec, state.secondPass, reviews);
  if (spec.review === undefined || !isNeeded || excludesReviewer(findings, accepted)) {
    return areAccepted ? pass(spec.review && approved) : askUser();
  }
  if (isRequested && exemptsPlainRevert(spec, reviews)) {
    const passed = pass(undefined);
    return { ...passed, request: { ...passed.request, isPlainRevert: true } };
  }
  switch (review?.kind) {
    case undefined:
      return { kind: 'needs-review', scope: reviewScopeOf(spec, state.secondPass) };
    case 'approved':
      return pass(review.review.diff);
    case 'changes':
      return { ...review, kind: 'retry', about: 'held', code: 'NEEDS_APPROVAL', work };
    case 'escalated':
      // The user decides once, so earlier tests whose result is still open run now.
      return areEarlierTestsSettled(findings)
        ? { ...askUser(holdOf('review', review.reason)), ...present({ cause: review.cause }) }
        : { kind: 'needs-earlier-tests' };
  }
}

/** Whether a user has decided in the reviewer's place, or must decide first: guards restrict agents, so none may accept their change, nor known damage. */
function excludesReviewer(findings: GateFindings, accepted: ReadonlySet<Hold['kind']>): boolean {
  if (hasDamage(findings) && !accepted.has('damage')) return true;
  return accepted.has('review') || (findings.changesGuards === true && !accepted.has('weakened'));
}

function hasDamage({ holds }: GateFindings): boolean {
  return holds.some(({ kind }) => kind === 'damage');
}

/** False if the earlier tests were left to a later run, or their edits to the reviewer. */
function areEarlierTestsSettled({ earlierTests }: GateFindings): boolean {
  return earlierTests?.outcome !== 'deferred' && earlierTests?.outcome !== 'reviewed';
}
