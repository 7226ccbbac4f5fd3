/**
 * The repair of the defects of a result that meets its criteria. The merge queue remembers that result as its `fallback`,
 * and returns to it unless the repair ends with a check that passes, and finds no damage or less than it has cured.
 */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip, counted, oneLine } from '#base/values/text.ts';
import { applies } from '../commands/level-rules.ts';
import type { Finding } from '../findings/finding.ts';
import { type Change, keepNetChanges, putQueue, putTask } from '../machine/change.ts';
import { isInQueue, type QueueRecord } from '../queue/queue-record.ts';
import { canProgressAt, isActive } from '../run/completion.ts';
import {
  budgetStageOf,
  goalOfRun,
  hasEnded,
  limitExhaustion,
  restFactsOf,
  runExhaustion,
  tasksOfRun,
} from '../run/run.ts';
import { OUT_OF_TIME, type RunRecord } from '../run/run-record.ts';
import { finishTask } from '../task/lease.ts';
import type { TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { isCorrectionOfDefectsDue } from './correction.ts';
import { dismiss, isSinceLastClose, refer } from './referral.ts';
import { findOutweighingCure, measureRepair, type RepairEffect } from './repair-effect.ts';
import { hasArea, isCheck, latestCheck, roundOf } from './round.ts';
import { isAtRest } from './scope.ts';
import { goalStanding } from './standing.ts';
import { verdictOf } from './verdict.ts';

type Repairing = QueueRecord & Required<Pick<QueueRecord, 'fallback'>>;

const NO_EFFECT: RepairEffect = { cured: [], damage: [] };

/** Sends the defects that the round of `check` has found to the planner, once in a run, and again after each early landing. The round has just passed. */
export function startRepairIfDue(change: Change, check: TaskRecord): void {
  const { state } = change;
  const [run, queue] = [state.runs.get(check.runId ?? ''), state.queues.get(check.runId ?? '')];
  if (run?.plan.goal?.planner === undefined || runExhaustion(state, run) !== undefined) return;
  const tasks = tasksOfRun(state, run.id);
  const { commit, defects = [] } = verdictOf(roundOf(check, tasks), run.plan.goal) ?? {};
  const isFirst = !tasks.some((task) => task.replannedFor === 'defects' && isSinceLastClose(task, run));
  if (defects.length === 0) return;
  if (!isFirst && !isCorrectionOfDefectsDue(check, { goal: run.plan.goal, level: state.level, tasks })) return;
  // Other work changes the result, and the check is repeated after it.
  if (queue === undefined || queue.head !== commit || !isAtRest(restFactsOf(state, run), tasks.map(toJson))) return;
  if (queue.fallback !== undefined && run.plan.goal.unfinished !== undefined) return;
  const { fallback = { head: queue.head, verified: queue.verified, index: change.index } } = queue;
  putQueue(change, { ...queue, fallback });
  const reason = `every criterion is met, with ${counted(defects.length, 'defect')}`;
  refer(change, check, {
    planner: run.plan.goal.planner,
    reason,
    state: 'completed',
    ...(queue.fallback && { isCorrection: true }),
  });
  keepNetChanges(change.events);
}

/** Runs after every command, because a task can also stop through an expiry, a budget or the end of another task. */
export function endFinishedRepairs(change: Change): void {
  if (change.events.length === 0) return;
  for (const queue of change.state.queues.values()) {
    const { decision, fallback, name } = queue;
    if (fallback === undefined || decision !== undefined) continue;
    const run = change.state.runs.get(name);
    if (run !== undefined && !hasEnded(run.phase)) endIfFinished(change, run, { ...queue, fallback });
  }
}

function endIfFinished(change: Change, run: RunRecord, queue: Repairing): void {
  const { state } = change;
  const tasks = tasksOfRun(state, run.id);
  if (tasks.some(({ merge, phase }) => isActive(phase.state) || isInQueue(merge))) return;
  if (canProgressAt(budgetStageOf(state, run), tasks.map(toJson))) return;
  const isOfRepair = ({ changedIndex = 0, replannedFor, spec, submittedIndex }: TaskRecord): boolean =>
    (replannedFor === 'defects' && changedIndex >= queue.fallback.index) ||
    (spec.role !== undefined && submittedIndex > queue.fallback.index);
  // A task of the user may build on the repair. The first check is unfinished only while it waits for its planner.
  const others = tasks.filter((task) => !isOfRepair(task) && !isCheck(task));
  if (!isAtRest(restFactsOf(state, run), others.map(toJson))) return;
  const repair = tasks.filter(isOfRepair);
  const stopped = repair.find(({ phase }) => phase.state !== 'completed' && phase.state !== 'blocked');
  // Dropping a check is a request not to land.
  const isDropped = latestCheck(tasks)?.phase.state === 'cancelled';
  const { fallback: _ended, ...ended } = queue;
  const hasPassed = stopped === undefined && goalStanding(goalOfRun(state, run)).mayLand;
  const { level } = state;
  const effect =
    hasPassed && applies('correctRepairs', state) ? measureRepair(tasks, { isOfRepair, level }) : NO_EFFECT;
  const [damage] = effect.damage;
  if (isDropped || (hasPassed && damage === undefined)) return putQueue(change, ended);
  const cure = applies('cureOutweighsDamage', state) ? findOutweighingCure(effect) : undefined;
  if (cure !== undefined) {
    const notice = `the repair stays despite its damage, because it has cured a more severe finding (${cure.id})`;
    return putQueue(change, ended, { notice });
  }
  // The reserve pays for the check of a repair that is merged.
  const exhausted = stopped === undefined ? limitExhaustion(state, run) : runExhaustion(state, run);
  const cause = whyAbandoned({ damage, exhausted, isOutOfTime: run.reserve?.unit === 'timeMs', stopped });
  // Without a cause, the host has yet to add the second check.
  if (cause === undefined) return;
  const reason = clip(`the repair of the defects was abandoned: ${cause}`, MAX_LINE_CHARS);
  for (const { id } of repair) abandon(change, id, reason);
  restoreHead(change, queue, repair);
  keepNetChanges(change.events);
}

/** What can end a repair: a finding that it has caused, the run's budget or time limit, or one of its tasks. */
interface Obstacles {
  readonly damage: Finding | undefined;
  readonly exhausted: string | undefined;
  readonly isOutOfTime: boolean;
  readonly stopped: TaskRecord | undefined;
}

function whyAbandoned({ damage, exhausted, isOutOfTime, stopped }: Obstacles): string | undefined {
  if (damage !== undefined) return `it caused a regression: ${oneLine(damage.summary)}`;
  if (exhausted !== undefined) return isOutOfTime ? OUT_OF_TIME : `the budget is exhausted (${exhausted})`;
  if (stopped === undefined) return undefined;
  const { id, phase, reason } = stopped;
  return `${bareId(id)} ${phase.state === 'cancelled' ? 'was dropped' : 'did not pass'}: ${reason}`;
}

/** Completed means merged, so a task whose work leaves the result becomes cancelled. Its branch keeps that work. */
function abandon(change: Change, id: string, reason: string): void {
  const record = change.state.tasks.get(id);
  if (record === undefined) return;
  const { last, phase, spec } = record;
  // The report of a check must not outlast the repair. Without the rule, only that of a single area could.
  const hasReport = applies('abandonAllChecks', change.state) ? isCheck(record) : hasArea(record);
  if (spec.role !== undefined && phase.state === 'completed' && !hasReport) return;
  if (spec.role !== undefined) return dismiss(change, { ...record, abandoned: true }, reason);
  const unmerged = last?.work === undefined ? last : { ...last, work: { ...last.work, merged: false } };
  const abandoned = { ...record, abandoned: true, last: unmerged } as const;
  if (phase.state !== 'cancelled') return finishTask(change, abandoned, { state: 'cancelled', reason });
  putTask(change, abandoned);
  change.events.push({ type: 'phase', taskId: id, phase: null });
}

/** The branches follow as after a restack: any holder of the queue completes the decision. */
function restoreHead(change: Change, { fallback, ...queue }: Repairing, repair: readonly TaskRecord[]): void {
  const { head, verified } = fallback;
  if (queue.head === head) return putQueue(change, queue, {});
  const { failure: _ofRepair, ...rest } = queue;
  const remote = repair.find(({ spec }) => spec.worktree?.remote !== undefined)?.spec.worktree?.remote;
  const decision = { from: queue.head, to: head, tasks: [], ...present({ remote }) };
  const notice = `the repair of the defects was removed from the result, which is ${head.slice(0, 12)} again`;
  putQueue(change, { ...rest, head, verified, replaced: queue.head, decision }, { notice });
}
