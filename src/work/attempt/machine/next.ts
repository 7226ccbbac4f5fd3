/** Decides what an attempt does after each step. */

import { invariant } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import {
  conflictText,
  joinedMessage,
  lostTestsText,
  rejectionText,
  setupText,
  unchangedText,
} from '#prompts/feedback.ts';
import { missingProgramIn } from '../../git/hook-programs.ts';
import type { MergeVerdict } from '../../merge-queue/merger.ts';
import { firstLine } from '../../merge-queue/output.ts';
import type { Refusal } from '../../worktree/record/refusal.ts';
import { stopOf } from '../endings/stops.ts';
import { missingProgramReason, noChanges, refusedCommit, rejectionReason } from '../endings/unmerged-reasons.ts';
import {
  needsEmptyRequest,
  noChangeIn,
  resultOfCommit,
  UNDECLARED_CHANGES,
  unverifiedNoChange,
} from '../endings/worktree-ending.ts';
import { parked } from '../outcome.ts';
import {
  isConclusive,
  NO_REVISIONS,
  type RetryVerdict,
  type RoundVerdict,
  subjectOfRejection,
  uncheckedVerdict,
} from '../policy.ts';
import type { CommittedChange, EffectResult } from '../steps.ts';
import { conclude, end, reported } from './conclude.ts';
import { approvalOf, decideGate, type InspectedChange } from './gate.ts';
import { examineEarlier } from './resume.ts';
import { abandonPass, failsSecondPass, isPassDue, markBeforePass, passAfterCommit, runPass } from './second-pass.ts';
import type { AttemptEvent, AttemptState, CommitPhase, GatePass, SubmitPhase, Transition } from './state.ts';

/** The most conflicts in a row that are resolved without the agent, such as those in lock files. */
const MAX_AUTOMATIC_MERGES = 20;

/** The transition after `event`, which is the step that `state` came with and the value that the step returned. */
export function next(state: AttemptState, event: AttemptEvent): Transition {
  switch (event.kind) {
    case 'checkApprovedCommit':
      if (event.value === undefined) return { state, step: { kind: 'updateWorktree' } };
      return conclude(state, parked({ code: 'NEEDS_APPROVAL', reason: event.value }));
    case 'updateWorktree':
      return onUpdated(state, event);
    case 'runSetup':
      return onSetUp(state, event);
    case 'runAgent':
      return onRound({ ...state, round: event.value });
    case 'recordRound':
      return onRecorded({ ...state, result: event.value.result }, event.value.isDeclared);
    case 'commit':
      return onCommitted(state, event);
    case 'listIgnored':
      return conclude(state, { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...noChanges(event.value) });
    case 'noChangeRequest':
      return event.value === undefined ? completeUnchanged(state) : submitUnchanged(state, event.value);
    case 'screen':
      return onScreened(state, event);
    case 'publish':
      return onPublished(state, event.value);
    case 'recordPass':
      return onPassRecorded({ ...state, secondPass: event.pass }, event.change);
    case 'abandonPass':
      return onPassAbandoned(state, event);
    case 'fingerprint':
      return onFingerprint(state, event);
    case 'inspect':
      return atGate(state, { ...event, findings: event.value });
    case 'review':
      if (state.phase.kind === 'committing') return onUnchangedReviewed(state, event);
      return atGate(state, { ...event, review: event.value });
    case 'forgetLostTests':
      return conclude(state, event.verdict);
    case 'prepareSubmission':
      return onPrepared(state, event);
    case 'enqueue':
    case 'showEarlierVerdict':
      return onMergeVerdict(state, event.value);
    case 'archive':
      return onVerdict(state, { kind: 'completed', work: event.value });
    case 'findOtherWork':
      return onOtherWork(state, event);
    case 'recordLostTests':
      return onLossRecorded(state, event);
    case 'awaitQueueTurn':
      return event.rejection.isUnchecked ? resubmit(state, 'unchecked') : { state, step: { kind: 'takeComments' } };
    case 'takeComments':
      return onComments(state, event.value);
    case 'catchUp':
      return onCaughtUp(state, event);
    case 'beginRevision':
      return onRevision(state, event);
    case 'discardWork':
      return { state, step: { kind: 'runAgent' } };
  }
}

// Before the first round

function onUpdated(state: AttemptState, { value: { conflicts, missing } }: EffectResult<'updateWorktree'>): Transition {
  const { entry, isNew } = state.facts;
  if (missing !== undefined) {
    const last = entry.kind === 'run' && { output: state.round.output };
    return end(state, { kind: 'failed', next: 'final', code: 'BAD_INPUT', reason: missing, ...last });
  }
  const isFresh = isNew && conflicts.length === 0;
  return { state: { ...state, phase: { kind: 'starting', conflicts } }, step: { kind: 'runSetup', isFresh } };
}

function onSetUp(state: AttemptState, { value: failure }: EffectResult<'runSetup'>): Transition {
  const { facts, phase, round } = state;
  // The clean checkout decides whether `setup` works for existing work: here it may fail on files that a commit regenerates.
  if (phase.kind === 'resuming') {
    return phase.verdict ? conclude(state, phase.verdict) : { state, step: { kind: 'recordRound', round } };
  }
  invariant(phase.kind === 'starting', 'a worktree is prepared at the beginning of an attempt');
  // Conflict markers in a manifest make `setup` fail.
  if (phase.conflicts.length > 0) return firstRound(state, conflictText(phase.conflicts));
  if (failure === undefined) return firstRound(state, undefined);
  // An agent's unfinished work may have broken `setup`. The agent must then run, or every attempt would fail here.
  const hasWorked = facts.task.prompt !== undefined && !facts.isNew && facts.record.wasPrepared;
  if (hasWorked) return firstRound(state, setupText(failure));
  const { advice: reason, code, output } = failure;
  // The exit code in the log is never that of `setup`, which `reason` has.
  const exit = facts.entry.kind === 'run' && { exitCode: 0 };
  return end(state, { kind: 'failed', next: 'retry', code, reason, output, ...exit });
}

/**
 * Starts the first round, or first examines the verdict on earlier work. Only a claimant gets here with such a verdict,
 * because its worktree is opened in any case.
 */
function firstRound(state: AttemptState, message: string | undefined): Transition {
  const working: AttemptState = { ...state, phase: { kind: 'working' } };
  return examineEarlier(state, message) ?? { state: working, step: { kind: 'runAgent', message } };
}

/** Continues after the verdict on earlier work. `message` is what a claimant is told unless `verdict` asks for a revision. */
function onEarlierVerdict(state: AttemptState, verdict: RoundVerdict, message: string | undefined): Transition {
  // Forming the verdict has taken these comments, so the log counts them as delivered.
  const comments = verdict.kind === 'commented' ? verdict.message : undefined;
  switch (state.facts.entry.kind) {
    case 'run':
      return { state: { ...state, phase: { kind: 'resuming', verdict } }, step: { kind: 'runSetup' } };
    case 'open-claim':
      return {
        state: { ...state, phase: { kind: 'working' } },
        step:
          verdict.kind === 'retry'
            ? { kind: 'beginRevision', cause: verdict }
            : { kind: 'runAgent', message: joinedMessage(message, comments) },
      };
    case 'complete-claim':
      if (verdict.kind === 'completed' || comments !== undefined) return conclude(state, verdict);
      return { state: { ...state, earlier: verdict, phase: { kind: 'resuming' } }, step: { kind: 'takeComments' } };
  }
}

/**
 * Continues after the comments of users were taken. A claimant learns of them when it completes its task, before
 * anything is committed.
 */
function onComments(state: AttemptState, message: string | undefined): Transition {
  const mayDeliver = state.phase.kind === 'resuming' && message === undefined;
  if (mayDeliver) return { state, step: { kind: 'runSetup', showsFailure: true } };
  return onVerdict(state, { kind: 'commented', message });
}

// From a round to its commit

function onRound(state: AttemptState): Transition {
  const { round } = state;
  if (!failsSecondPass(state, round)) return { state, step: { kind: 'recordRound', round } };
  if (round.outcome === 'timed-out') return abandonPass(state, 'it needed a higher `timeout`');
  return abandonPass(state, round.cause?.problem ?? round.reason ?? 'no result');
}

/** Commits the work of a round, or parks the task if its agent has stopped. Partial work then stays uncommitted. */
function onRecorded(state: AttemptState, isDeclared: boolean): Transition {
  const round = reported(state);
  const stop = isStop(round.result) ? stopOf(round, state.facts.task.id) : undefined;
  if (stop !== undefined) return conclude(state, parked(stop));
  return commit({ ...state, round }, { kind: 'committing', isDeclared, merges: 0 });
}

function commit(state: AttemptState, phase: CommitPhase): Transition {
  return { state: { ...state, phase }, step: { kind: 'commit', round: state.round, ...markBeforePass(state) } };
}

function onCommitted(state: AttemptState, { value }: EffectResult<'commit'>): Transition {
  const { phase } = state;
  invariant(phase.kind === 'committing', 'a commit is made in its phase');
  if ('lockFailure' in value) return conclude(state, refusedCommit(value.lockFailure));
  if ('refused' in value) return onRefused(state, value);
  if (value.commit === undefined && isPassDue(state)) return abandonPass(state, 'it undid the whole change');
  if (value.commit === undefined || !phase.isDeclared) return withoutChange(state, value.commit);
  const result = resultOfCommit(state.round.result, state.committedResult);
  const { merges, pass } = phase;
  return submit({ ...state, result, committedResult: result }, { kind: 'submitting', tip: value.commit, merges, pass });
}

function onRefused(before: AttemptState, { advice, isFinal, isQuestion, onTold, refused }: Refusal): Transition {
  if (isQuestion)
    return conclude(before, {
      ...refusedCommit({ reason: refused }),
      about: 'held',
      message: refused,
      ...present({ onTold }),
    });
  if (isFinal) return conclude(before, parked({ code: 'COMMIT_REFUSED', reason: firstLine(refused) }));
  const { spec } = before.facts;
  const line = missingProgramIn(refused);
  const state = { ...before, missingProgram: line };
  // The agent cannot install what a git hook needs. With `setup`, its changes may be the cause, so it is told once.
  if (line !== undefined && (spec.setup === undefined || line === before.missingProgram)) {
    return conclude(state, parked({ code: 'COMMIT_REFUSED', reason: missingProgramReason(line, spec) }));
  }
  const explained = advice === undefined ? {} : { advice, output: refused };
  return conclude(state, { ...refusedCommit({ reason: refused, ...explained }), ...present({ onTold }) });
}

/**
 * Handles a round that has no changes to deliver. A command may make none, but an agent must give a reason, and
 * `verify` must pass. `leftover` is the commit of changes that the agent has not declared done.
 */
function withoutChange(before: AttemptState, leftover: string | undefined): Transition {
  const { facts, round } = before;
  const { spec, task } = facts;
  const state = task.prompt === undefined ? before : { ...before, result: round.result ?? noChangeIn(round.output) };
  const denial = stopOf(reported(state), task.id);
  if (denial !== undefined) return conclude(state, parked(denial));
  if (leftover !== undefined) {
    return conclude(state, { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...UNDECLARED_CHANGES });
  }
  if (task.prompt !== undefined && state.result?.status !== 'no-change')
    return { state, step: { kind: 'listIgnored' } };
  const needsRequest = needsEmptyRequest(task, spec) || hasUnresolvedReview(state);
  return needsRequest ? { state, step: { kind: 'noChangeRequest' } } : completeUnchanged(state);
}

function hasUnresolvedReview({ facts: { spec, task } }: AttemptState): boolean {
  return task.unresolvedReviewIndex !== undefined && spec.review !== undefined;
}

/** Submits a task without changes. After an unresolved review it is reviewed first, because undoing the work does not resolve that. */
function submitUnchanged(state: AttemptState, requested: RequestedWork): Transition {
  if (!hasUnresolvedReview(state)) return enqueue(state, requested, noWork(state));
  const change = { start: requested.start, commit: requested.commit, work: noWork(state) };
  return { state, step: { kind: 'review', change, findings: { holds: [], details: '' }, round: reported(state) } };
}

function onUnchangedReviewed(state: AttemptState, { change, value }: EffectResult<'review'>): Transition {
  const requested = { commit: change.commit, start: change.start };
  if (value.kind === 'approved') return { state, step: { kind: 'prepareSubmission', requested, work: change.work } };
  const failure = { ...value, code: 'NEEDS_APPROVAL' } as const;
  return conclude(state, failure.kind === 'changes' ? { ...failure, kind: 'retry', about: 'held' } : parked(failure));
}

function completeUnchanged(state: AttemptState): Transition {
  return { state, step: { kind: 'archive', work: noWork(state) } };
}

function noWork({ facts }: AttemptState): WorktreeResult {
  return { branch: facts.branch, merged: false, verified: false };
}

// From a commit through the gate to the merge queue

function submission({ phase }: AttemptState): SubmitPhase {
  invariant(phase.kind === 'submitting', 'only a commit passes the gate');
  return phase;
}

function submit(state: AttemptState, phase: SubmitPhase): Transition {
  return {
    state: { ...state, phase, hasSubmitted: true },
    step: { kind: 'screen', tip: phase.tip, round: state.round, ...markBeforePass({ ...state, phase }) },
  };
}

function resubmit(state: AttemptState, repeats: 'unchecked' | 'loss'): Transition {
  return submit(state, { ...submission(state), pass: undefined, repeats });
}

function onScreened(state: AttemptState, { value: { warning, ...change } }: EffectResult<'screen'>): Transition {
  if (warning !== undefined)
    return conclude(state, { kind: 'retry', about: 'held', code: 'COMMIT_REFUSED', ...warning });
  const remote = change.held === undefined ? state.facts.spec.remote : undefined;
  return { state, step: { kind: 'publish', ...change, remote, ...markBeforePass(state) } };
}

function onPublished(state: AttemptState, change: CommittedChange): Transition {
  const secondPass = passAfterCommit(state, change.commit);
  if (secondPass !== undefined)
    return { state, step: { kind: 'recordPass', change, pass: secondPass, round: reported(state) } };
  const { pass } = submission(state);
  if (pass !== undefined && change.held === undefined) return onPassed(state, change, pass);
  const mayBeRepeated = state.failure !== undefined && change.held === undefined;
  return mayBeRepeated ? { state, step: { kind: 'fingerprint', change } } : inspect(state, change);
}

function onPassRecorded(state: AttemptState, change: CommittedChange): Transition {
  return isPassDue(state) ? runPass(state) : onPublished(state, change);
}

/** Submits the author's commit, unless users have asked the pass for changes, which a new conversation then makes. */
function onPassAbandoned(before: AttemptState, { reason, value }: EffectResult<'abandonPass'>): Transition {
  const { comments: message, commit: tip, round } = value;
  const { result } = round;
  const secondPass = { state: 'not-done', reason } as const;
  const state = { ...before, secondPass, round, result, committedResult: result, revisions: NO_REVISIONS };
  if (message !== undefined) return conclude(state, { kind: 'commented', message });
  return submit(state, { kind: 'submitting', tip, merges: 0 });
}

/**
 * Inspects a change unless it is the same work that has failed before, which is not verified again. Its agent is told
 * so once, and then the planner or a user decides.
 */
function onFingerprint(state: AttemptState, { change, value }: EffectResult<'fingerprint'>): Transition {
  const { failure } = state;
  const keys = ['tree', 'head', 'commentsUpTo'] as const;
  if (failure === undefined || keys.some((key) => value?.[key] !== failure.fingerprint[key])) {
    return inspect({ ...state, failure: undefined }, change);
  }
  const { verdict } = failure;
  // A user approves the tip of the branch, which a merge of the head or a new message may have moved.
  const work = { ...verdict.work, ...change.work };
  if (verdict.isRepeated) return conclude(state, parked({ ...verdict, work }));
  return conclude(state, { ...verdict, work, isRepeated: true, message: unchangedText(verdict.message) });
}

function inspect(state: AttemptState, change: CommittedChange): Transition {
  // The earlier tests are not left to the merge queue if a user decides on the commit, who must see their result.
  const mayDefer = state.mayDefer && (approvalOf(state) ?? change.held) === undefined;
  return { state, step: { kind: 'inspect', change, mayDefer } };
}

function atGate(state: AttemptState, inspected: InspectedChange): Transition {
  const { change, findings, review } = inspected;
  const decision = decideGate(state, inspected);
  switch (decision.kind) {
    case 'pass':
      return onPassed(state, change, decision);
    case 'needs-review':
      return { state, step: { kind: 'review', change, findings, round: reported(state), scope: decision.scope } };
    case 'needs-earlier-tests':
      return { state, step: { kind: 'inspect', change, mayDefer: false, ...present({ review }) } };
    case 'failed':
      return { state, step: { kind: 'forgetLostTests', verdict: decision } };
    default:
      return conclude(state, decision);
  }
}

function onPassed(state: AttemptState, { work, ...change }: CommittedChange, pass: GatePass): Transition {
  const requested = { commit: change.commit, start: change.start, ...pass.request };
  return {
    state: { ...state, phase: { ...submission(state), pass } },
    step: { kind: 'prepareSubmission', requested, work: { ...work, checks: pass.checks } },
  };
}

function onPrepared(state: AttemptState, { requested, value, work }: EffectResult<'prepareSubmission'>): Transition {
  if ('comments' in value) return conclude(state, { kind: 'commented', message: value.comments });
  if (!('reserved' in value)) return enqueue(state, { ...requested, ...value }, work);
  const reason = `the task changes files reserved by ${value.reserved.holder}: ${value.reserved.paths.join(', ')}`;
  return conclude(state, parked({ code: 'RESERVED', reason, work }));
}

function enqueue(state: AttemptState, requested: RequestedWork, work: WorktreeResult): Transition {
  return { state, step: { kind: 'enqueue', requested, round: reported(state), work } };
}

// After the merge queue

function onMergeVerdict(state: AttemptState, verdict: MergeVerdict): Transition {
  const { work } = verdict;
  if (verdict.kind === 'merged') return { state, step: { kind: 'archive', work } };
  const { rejection } = verdict;
  if (rejection.isUnchecked) {
    const strict = { ...state, mayDefer: false };
    const isFirst = state.phase.kind === 'submitting' && state.phase.repeats === undefined;
    // The tasks of a batch that the queue has returned take turns, or all would run their earlier tests at once.
    if (isFirst) return { state: strict, step: { kind: 'awaitQueueTurn', rejection } };
    return onVerdict(strict, uncheckedVerdict(rejection, work));
  }
  switch (rejection.code) {
    case 'MERGE_FAILED':
      return onVerdict(state, parked({ ...rejection, work }));
    case 'TESTS_LOST':
      if (work.commit === undefined) return onVerdict(state, parked({ ...rejection, work }));
      return { state, step: { kind: 'recordLostTests', commit: work.commit, rejection, work } };
    case 'NEW_COMMENTS':
      return { state, step: { kind: 'awaitQueueTurn', rejection } };
    default:
      return { state, step: { kind: 'findOtherWork', rejection, work } };
  }
}

/** Asks the agent once to restore lost tests or to explain. If there is nothing to ask, the gate decides. */
function onLossRecorded(state: AttemptState, { rejection, value, work }: EffectResult<'recordLostTests'>): Transition {
  const { facts, phase, result } = state;
  const isExplained = facts.task.prompt === undefined || result?.testChanges !== undefined || value.wasAsked;
  if (isExplained && phase.kind === 'submitting' && phase.repeats !== 'loss') return resubmit(state, 'loss');
  const { code, reason } = rejection;
  const feedback = { message: lostTestsText(rejection), onTold: value.onTold };
  return onVerdict(state, { kind: 'retry', about: 'check', code, reason, rejection, work, ...feedback });
}

function onOtherWork(
  state: AttemptState,
  { rejection, value: hasOtherWork, work }: EffectResult<'findOtherWork'>,
): Transition {
  const { facts, phase, result } = state;
  const described = { ...rejection, hasOtherWork, ignored: rejection.ignored ?? [] };
  const about = subjectOfRejection(described);
  const feedback =
    work.commit === undefined && about !== 'conflict'
      ? unverifiedNoChange(rejection, result)
      : { reason: rejectionReason(described), message: rejectionText(described) };
  const verdict: RetryVerdict = { kind: 'retry', about, code: rejection.code, rejection, work, ...feedback };
  const mayMerge =
    phase.kind === 'submitting' && phase.merges < MAX_AUTOMATIC_MERGES && facts.task.prompt !== undefined;
  if (about === 'conflict' && mayMerge) return { state, step: { kind: 'catchUp', conflict: verdict } };
  return onVerdict(state, verdict);
}

function onCaughtUp(state: AttemptState, { conflict, value: isResolved }: EffectResult<'catchUp'>): Transition {
  if (!isResolved) return conclude(state, conflict);
  const { merges, pass } = submission(state);
  return commit(state, { kind: 'committing', isDeclared: true, merges: merges + 1, pass });
}

function onRevision(
  state: AttemptState,
  { cause, value: { fingerprint, message } }: EffectResult<'beginRevision'>,
): Transition {
  // A failure is kept so that the same work is not verified twice. One from before a retry or a resume is not kept,
  // because its cause may be gone.
  const isKept = cause.kind === 'retry' && fingerprint && state.hasSubmitted && isConclusive(cause, fingerprint.head);
  const failure = isKept ? { verdict: cause, fingerprint } : undefined;
  return { state: { ...state, failure }, step: { kind: 'runAgent', message, cause } };
}

/** Routes a verdict that may be about earlier work. */
function onVerdict(state: AttemptState, verdict: RoundVerdict): Transition {
  return state.phase.kind === 'examining-earlier'
    ? onEarlierVerdict(state, verdict, state.phase.message)
    : conclude(state, verdict);
}
