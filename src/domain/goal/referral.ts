/** Sends a task that cannot continue to the planner instead of to a user, and applies the answer. */

import { MAX_GOAL_ROUNDS, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip, listText, oneLine } from '#base/values/text.ts';
import type { CommandOf, TaskSpec } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import { collectFindings } from '../findings/collect.ts';
import { type Finding, isDamage } from '../findings/finding.ts';
import { collectItems } from '../item/collect.ts';
import { hasState } from '../item/item-state.ts';
import { extendChains } from '../machine/chain.ts';
import { addNote, type Change, putQueue, putTask } from '../machine/change.ts';
import { taskExhaustion } from '../machine/controls.ts';
import { restFactsOf, runExhaustion, tasksOfRun } from '../run/run.ts';
import type { RunRecord } from '../run/run-record.ts';
import { dependentsOf } from '../task/decision.ts';
import { queueTask, updateDependents } from '../task/dependencies.ts';
import { endLease, finishTask } from '../task/lease.ts';
import { hasMessageAfter } from '../task/note.ts';
import { withReviewsFor } from '../task/review.ts';
import { newRecord } from '../task/submission.ts';
import { isPrompt, leaseOf, type TaskRecord, withoutSecondPass } from '../task/task.ts';
import { bareId, qualifiedId, unusedId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { isCorrectionDue, isCorrectionOfDefectsDue } from './correction.ts';
import { damageVerdicts } from './damage.ts';
import {
  type AgentChoice,
  type GoalJson,
  type GoalMarks,
  isPassing,
  LANDING_SOURCE,
  type ProposedTask,
  type RunGoal,
} from './goal.ts';
import { settingsOf, specOf, subjectOf } from './proposal.ts';
import { measureRepair } from './repair-effect.ts';
import { checkRounds, isCheck, roundOf } from './round.ts';
import { isAtRest, narrowGoal } from './scope.ts';
import { countNotMet, roundsIn, verdictsIn } from './status.ts';
import { unresolvedTasks, withRequiredReview, withUnresolvedReview } from './unresolved-review.ts';
import { reportOf, unbuiltCriteria, verdictOf } from './verdict.ts';

const MAX_LISTED_IDS = 5;

/** Adds a task for the planner if `record`, which has just stopped, is entitled to one. A check needs no `failure`. */
export function referIfDue(change: Change, record: TaskRecord, failure?: CommandOf<'fail'>): void {
  discardIncompleteFallback(change, record);
  const { state } = change;
  const { phase, reason } = record;
  const run = state.runs.get(record.runId ?? '');
  const goal = run?.plan.goal;
  if (run === undefined || goal?.planner === undefined || goal.criteria.length === 0) return;
  if (phase.state !== 'failed' && phase.state !== 'parked') return;
  if ((runExhaustion(state, run) ?? taskExhaustion(record)) !== undefined) return;
  const tasks = tasksOfRun(state, run.id);
  const referral = { planner: goal.planner, reason, state: phase.state };
  const subject = withUnresolvedReview(change, record);
  if (isCheck(record)) referCheckIfDue(change, record, { goal, referral, run });
  else if (failure && needsOtherPlan(subject, { ...failure, canLeaveOut: canLeaveOutItem(subject, { goal, tasks }) }))
    refer(change, subject, referral);
}

/**
 * Ends a repair of defects whose check has found an unbuilt criterion, or damage that the repair has not caused. The result before
 * the repair has that fault too, so the run must not return to it and call the goal met.
 */
function discardIncompleteFallback(change: Change, record: TaskRecord): void {
  const merging = change.state.queues.get(record.runId ?? '');
  if (merging?.fallback === undefined || !isCheck(record)) return;
  const tasks = tasksOfRun(change.state, merging.name);
  const round = roundOf(record, tasks);
  const reports = round.map(reportOf);
  const caused = measureRepair(tasks, { isOfRepair: (task) => round.includes(task), level: change.state.level }).damage;
  const found = findDamage(reports.flatMap(damageVerdicts), tasks);
  const hasOlderDamage = found.some(({ id }) => !caused.some((one) => one.id === id));
  const { fallback: _incomplete, ...ended } = merging;
  if (hasOlderDamage || reports.flatMap(unbuiltCriteria).length > 0) putQueue(change, ended);
}

/** A finding in the `damage` of a verdict, with the id of that verdict's criterion. */
type Damage = Finding & { readonly criterion: string };

function findDamage(verdicts: GoalJson['criteria'], tasks: readonly TaskRecord[]): readonly Damage[] {
  const findings = collectFindings(tasks.map(toJson)).filter(isDamage);
  return verdicts.flatMap(({ damage, id }) =>
    findings.flatMap((finding) => (damage?.includes(finding.summary) ? { ...finding, criterion: id } : [])),
  );
}

/** The damage to the criteria of `goal` that the round of `check` has found, and that no earlier round has sent to the planner. */
export function listUntriedDamage(check: TaskRecord, goal: RunGoal, tasks: readonly TaskRecord[]): readonly Damage[] {
  const round = roundOf(check, tasks);
  const referred = checkRounds(tasks).filter((one) => one[0] !== round[0] && one.some(({ referral }) => referral));
  const tried = referred.flat().flatMap((tester) => damageVerdicts(reportOf(tester)).flatMap(({ damage }) => damage));
  return findDamage(verdictsIn(goal, verdictOf(round, goal)), tasks).filter(({ summary }) => !tried.includes(summary));
}

/** How a task has ended, and the planner to which it goes. */
type Referral = Omit<NonNullable<GoalMarks['referral']>, 'index'> & { readonly planner: AgentChoice };

/** Adds a task for the planner, and lets `record` wait for it. */
export function refer(change: Change, record: TaskRecord, { isCorrection, planner, reason, state }: Referral): void {
  const { runId = '' } = record;
  const subject = bareId(record.id);
  const waiting = { ...record, referral: { index: change.index, state, reason, ...present({ isCorrection }) } };
  const purpose = purposeOf(waiting);
  const id = qualifiedId(runId, unusedId('replan', tasksOfRun(change.state, runId)));
  const title = {
    criteria: 'Plan tasks for the unmet criteria',
    defects: 'Plan tasks for the defects',
    task: `Revise the plan for ${subject}`,
  }[purpose];
  const { gate: _gate, ...settings } = settingsOf(record.spec);
  const role = { ...planner, name: 'planner', subject } as const;
  const task = newRecord(change, { ...settings, id, title, prompt: title, priority: 'high', role });
  queue(change, { ...task, ...present({ replannedFor: purpose === 'defects' ? purpose : undefined }) });
  queue(change, waitingFor(waiting, [id]), `sent to the planner: ${reason}`);
}

/** Why `subject` has gone to the planner. */
export function purposeOf(subject: TaskRecord): NonNullable<GoalMarks['replannedFor']> {
  if (!isCheck(subject)) return 'task';
  return subject.referral?.state === 'completed' || subject.referral?.isCorrection ? 'defects' : 'criteria';
}

/** Sends unmet criteria to the planner, as long as its rounds make progress. */
function referCheckIfDue(
  change: Change,
  check: TaskRecord,
  {
    goal: whole,
    referral,
    run: record,
  }: { readonly goal: RunGoal; readonly referral: Referral; readonly run: RunRecord },
): void {
  const { level, queues } = change.state;
  const all = tasksOfRun(change.state, record.id);
  const round = roundOf(check, all);
  const goal = withoutStuckItems(narrowGoal(whole, all.map(toJson)), all);
  const verdicts = verdictsIn(goal, verdictOf(round, goal));
  if (!verdicts.some((verdict) => verdict.status === 'unmet' && !isPassing(verdict))) return;
  // Unfinished or newly merged tasks may meet the unmet criteria, and the check is repeated after them.
  const others = all.filter(({ id }) => id !== check.id).map(toJson);
  const startedAt = check.last?.fence ?? 0;
  if (!isAtRest(restFactsOf(change.state, record), others)) return;
  if (others.some(({ changedIndex = 0, merged }) => merged && changedIndex > startedAt)) return;
  // A resume gives no new rounds to a verdict that waits for the user, who may be about to approve it.
  const isWaiting = applies('waitingVerdictKeepsRounds', change.state) && startedAt < (record.closedIndex ?? 0);
  const tasks = all.filter(
    (task) => round.includes(task) || (isWaiting ? !task.isLanded : isSinceLastClose(task, record)),
  );
  const run = { goal, level, tasks };
  // A repair of defects that breaks a criterion is abandoned, unless it is corrected.
  if (queues.get(check.runId ?? '')?.fallback !== undefined) {
    if (isCorrectionOfDefectsDue(check, run)) refer(change, check, { ...referral, isCorrection: true });
  } else if (isCorrectionDue(check, run) || hasRoundLeft(check, goal, tasks)) refer(change, check, referral);
}

/** Whether a task counts for the limits on the planner's rounds. They begin again after each early landing of a backlog. */
export function isSinceLastClose({ submittedIndex }: TaskRecord, { closedIndex = 0 }: RunRecord): boolean {
  return submittedIndex > closedIndex;
}

/** With `unfinished: skip`, `goal` without the items for which the planner can do nothing: the user has decided, or has to. */
export function withoutStuckItems(goal: RunGoal, tasks: readonly TaskRecord[]): RunGoal {
  if (goal.unfinished === undefined) return goal;
  const left = new Set(
    tasks.filter(({ abandoned, phase }) => phase.state !== 'completed' && !abandoned).map(({ id }) => bareId(id)),
  );
  const stuck = collectItems(goal, tasks.map(toJson)).filter(
    (item) => hasState(item, 'reverted') || item.tasks.some((id) => left.has(id)),
  );
  return { ...goal, criteria: goal.criteria.filter(({ id }) => !stuck.some((item) => item.id === id)) };
}

/** Whether the planner may have one item of a task left out, so that its others are delivered. */
export function canLeaveOutItem(
  { id }: TaskRecord,
  { goal, tasks }: { readonly goal: RunGoal; readonly tasks: readonly TaskRecord[] },
): boolean {
  if (goal.unfinished === undefined) return false;
  return collectItems(goal, tasks.map(toJson)).filter((item) => item.tasks.includes(bareId(id))).length > 1;
}

/**
 * Whether fewer criteria are open than before, and a round is left. A user's new message allows an extra round. New damage
 * needs no progress, and may have one round beyond the limit.
 */
function hasRoundLeft(check: TaskRecord, goal: RunGoal, tasks: readonly TaskRecord[]): boolean {
  const round = roundOf(check, tasks);
  const report = verdictOf(round, goal);
  const referredAt = Math.max(...round.map(({ referral }) => referral?.index ?? 0));
  if (round.some(({ notes }) => hasMessageAfter(notes, referredAt))) return true;
  if (roundsIn(tasks) <= MAX_GOAL_ROUNDS && listUntriedDamage(check, goal, tasks).length > 0) return true;
  const previous = checkRounds(tasks).findLast(([first]) => first.id !== round[0].id);
  const before = previous?.some(({ referral }) => referral) ? countNotMet(goal, verdictOf(previous, goal)) : 0;
  return roundsIn(tasks) < MAX_GOAL_ROUNDS && (before === 0 || countNotMet(goal, report) < before);
}

/**
 * Whether a task's failure calls for the planner. A question, a denied command, a hold other than an unresolved review,
 * or a failure of the base or of `setup` is not the plan's fault. Neither is a refused commit, unless one item may be its cause.
 */
function needsOtherPlan(
  record: TaskRecord,
  { canLeaveOut, code, next }: CommandOf<'fail'> & { readonly canLeaveOut: boolean },
): boolean {
  const { merge, referral, replannedFor, spec } = record;
  if ((merge ?? referral ?? spec.role ?? spec.worktree?.reverts ?? spec.worktree?.takesOut) !== undefined) return false;
  if (replannedFor === 'task' || replannedFor === 'defects') return false;
  if (!isPrompt(spec) || spec.worktree === undefined || spec.source === LANDING_SOURCE) return false;
  if (code === 'BLOCKED' || (code === 'COMMIT_REFUSED' && canLeaveOut)) return true;
  if (spec.retries === 0 || ['MISSING_VARIABLE', 'SANDBOX_UNAVAILABLE', 'SETUP_FAILED'].includes(code ?? ''))
    return false;
  return next === 'retry' || code === 'VERIFY_FAILED' || record.unresolvedReview !== undefined;
}

/** Ends a task's wait for `planner`, and applies the `proposed` tasks, which must have no `proposalErrors`. */
export function endReferral(change: Change, planner: TaskRecord, proposed: readonly ProposedTask[]): void {
  const waiting = subjectOf({ planner, tasks: tasksOfRun(change.state, planner.runId ?? '') });
  if (waiting?.referral === undefined) return;
  const { reason, state } = waiting.referral;
  const dependsOn = waiting.spec.dependsOn.filter((id) => id !== planner.id);
  const subject = { ...waiting, spec: { ...waiting.spec, dependsOn } };
  if (proposed.length > 0) {
    const changes = applyProposal(change, subject, proposed);
    putTask(change, { ...planner, reason: changes });
    return isCheck(subject)
      ? finishTask(change, subject, { state: 'completed', reason })
      : note(
          change,
          subject.id,
          `The plan was revised after the last attempt: ${changes}. Earlier notes may no longer apply.`,
        );
  }
  const said = planner.reason || oneLine(planner.last?.result?.summary ?? '');
  const outcome = clip(`no change to the plan${said === '' ? '' : `: ${said}`}`, MAX_LINE_CHARS);
  putTask(change, { ...planner, reason: outcome });
  // The planner may have found that a criterion is wrong.
  const explained = isCheck(subject) ? clip(`${reason}; ${outcome}`, MAX_LINE_CHARS) : reason;
  if (state !== 'parked') finishTask(change, subject, { state, reason });
  else putTask(change, { ...subject, phase: { state, cause: 'asked' }, reason: explained });
  updateDependents(change, subject.id);
  note(change, subject.id, outcome);
}

/** Ends the task of a role without an answer. It is not cancelled, because the run can still succeed. */
export function dismiss(change: Change, record: TaskRecord, reason: string): void {
  const lease = leaseOf(record);
  const ended = lease === undefined ? record : endLease(change, { ok: true, record, lease }, { outcome: 'cancelled' });
  finishTask(change, ended, { state: 'completed', reason });
  endReferral(change, change.state.tasks.get(record.id) ?? ended, []);
}

/** Returns a description of the changes. */
function applyProposal(change: Change, subject: TaskRecord, proposed: readonly ProposedTask[]): string {
  const { state } = change;
  const { runId = '' } = subject;
  const replannedFor = purposeOf(subject);
  const changes: Record<'added' | 'replaced', string[]> = { added: [], replaced: [] };
  const unresolved = unresolvedTasks(tasksOfRun(state, runId), change.index);
  queue(change, subject);
  for (const task of proposed) {
    const former = state.tasks.get(qualifiedId(runId, task.id));
    const spec = withRequiredReview(specOf(task, subject, former), unresolved);
    queue(change, { ...(former === undefined ? newRecord(change, spec) : withOtherWork(former, spec)), replannedFor });
    changes[former === undefined ? 'added' : 'replaced'].push(spec.id);
  }
  if (!isCheck(subject)) {
    const later = dependentsOf(subject.id, tasksOfRun(state, runId).map(toJson));
    const { pendingReview: _outdated, ...latest } = state.tasks.get(subject.id) ?? subject;
    const first = changes.added.filter((id) => !later.includes(id));
    queue(change, { ...waitingFor(latest, first), failures: 0, losses: 0, replannedFor });
  }
  extendChains(change, [...changes.added, ...changes.replaced, subject.id]);
  const parts = Object.entries(changes).filter(([, ids]) => ids.length > 0);
  return clip(
    parts.map(([verb, ids]) => `${verb} ${listText(ids.map(bareId), MAX_LISTED_IDS)}`).join('; '),
    MAX_LINE_CHARS,
  );
}

/** The conversation about the former work is dropped, and so is what a user has approved. An unresolved review stays. */
function withOtherWork(
  { approvedCommit: _commit, saved: _saved, ...record }: TaskRecord,
  spec: TaskSpec<FullId>,
): TaskRecord {
  const kept = record.unresolvedReview === undefined ? withReviewsFor(spec, record) : withoutSecondPass(record);
  return { ...kept, spec, approved: false };
}

function waitingFor(record: TaskRecord, ids: readonly FullId[]): TaskRecord {
  return { ...record, spec: { ...record.spec, dependsOn: [...new Set([...record.spec.dependsOn, ...ids])] } };
}

function queue(change: Change, record: TaskRecord, reason = ''): void {
  queueTask(change, record, { notBefore: 0, reason: clip(reason, MAX_LINE_CHARS) });
  updateDependents(change, record.id);
}

function note(change: Change, id: FullId, text: string): void {
  const record = change.state.tasks.get(id);
  if (record !== undefined) addNote(change, record, { agent: 'planner', text });
}
