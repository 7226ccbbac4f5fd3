/**
 * The one round in which a run repairs the defects of a result that meets its criteria. The merge queue remembers that
 * result as its `fallback`, and returns to it if the repair does not end with a check that passes.
 */
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip, counted } from '#base/values/text.ts';
import { type Change, keepNetChanges, putQueue, putTask } from '../machine/change.ts';
import { isInQueue, type QueueRecord } from '../queue/queue-record.ts';
import { canProgress, isActive, isFinal } from '../run/completion.ts';
import { goalOfRun, hasEnded, runExhaustion, tasksOfRun } from '../run/run.ts';
import type { RunRecord } from '../run/run-record.ts';
import { finishTask } from '../task/lease.ts';
import type { TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { isGoalOpen } from './goal.ts';
import { dismiss, refer } from './referral.ts';
import { hasArea, isCheck, latestCheck, roundOf } from './round.ts';
import { verdictOf } from './verdict.ts';

type Repairing = QueueRecord & Required<Pick<QueueRecord, 'fallback'>>;

/** Sends the defects that the round of `check` has found to the planner, once in a run. The round has just passed. */
export function startRepairIfDue(change: Change, check: TaskRecord): void {
  const { state } = change;
  const [run, queue] = [state.runs.get(check.runId ?? ''), state.queues.get(check.runId ?? '')];
  if (run?.plan.goal?.planner === undefined || runExhaustion(state, run) !== undefined) return;
  const tasks = tasksOfRun(state, run.id);
  const { commit, defects = [] } = verdictOf(roundOf(check, tasks), run.plan.goal) ?? {};
  if (defects.length === 0 || tasks.some(({ replannedFor }) => replannedFor === 'defects')) return;
  // Other work changes the result, and the check is repeated after it.
  if (queue === undefined || queue.head !== commit || !isFinal(tasks.map(toJson))) return;
  putQueue(change, { ...queue, fallback: { head: queue.head, verified: queue.verified, index: change.index } });
  const reason = `every criterion is met, with ${counted(defects.length, 'defect')}`;
  refer(change, check, { planner: run.plan.goal.planner, reason, state: 'completed' });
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
  const exhausted = runExhaustion(state, run);
  if (tasks.some(({ merge, phase }) => isActive(phase.state) || isInQueue(merge))) return;
  if (exhausted === undefined && canProgress(tasks.map(toJson))) return;
  const isOfRepair = ({ replannedFor, spec, submittedIndex }: TaskRecord): boolean =>
    replannedFor === 'defects' || (spec.role !== undefined && submittedIndex > queue.fallback.index);
  // A task of the user may build on the repair. The first check is unfinished only while it waits for its planner.
  if (!isFinal(tasks.filter((task) => !isOfRepair(task) && !isCheck(task)).map(toJson))) return;
  const repair = tasks.filter(isOfRepair);
  const stopped = repair.find(({ phase }) => phase.state !== 'completed' && phase.state !== 'blocked');
  // Dropping a check is a request not to land.
  const isDropped = latestCheck(tasks)?.phase.state === 'cancelled';
  const { fallback: _ended, ...ended } = queue;
  if (isDropped || (stopped === undefined && !isGoalOpen(goalOfRun(state, run)))) return putQueue(change, ended);
  const cause = exhausted === undefined ? stopped && whyStopped(stopped) : `the budget is exhausted (${exhausted})`;
  // Without a cause, the host has yet to add the second check.
  if (cause === undefined) return;
  const reason = clip(`the repair of the defects was abandoned: ${cause}`, MAX_LINE_CHARS);
  for (const { id } of repair) abandon(change, id, reason);
  restoreHead(change, queue, repair);
  keepNetChanges(change.events);
}

function whyStopped({ id, phase, reason }: TaskRecord): string {
  return `${bareId(id)} ${phase.state === 'cancelled' ? 'was dropped' : 'did not pass'}: ${reason}`;
}

/** Completed means merged, so a task whose work leaves the result becomes cancelled. Its branch keeps that work. */
function abandon(change: Change, id: string, reason: string): void {
  const record = change.state.tasks.get(id);
  if (record === undefined) return;
  const { last, phase, spec } = record;
  // The report of a single area must not outlast its round.
  if (spec.role !== undefined && phase.state === 'completed' && !hasArea(record)) return;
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
