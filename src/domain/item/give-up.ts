/** Gives up on the items that stay unmet, so that the others can land. Only for `unfinished: skip`. */

import { isPassing, type RunGoal } from '../goal/goal.ts';
import { dismiss, referIfDue } from '../goal/referral.ts';
import { isCheck, latestCheck, roundOf } from '../goal/round.ts';
import { isAtRest, narrowGoal } from '../goal/scope.ts';
import { verdictsIn } from '../goal/status.ts';
import { reportOf, verdictOf } from '../goal/verdict.ts';
import { type Change, keepNetChanges, putTask } from '../machine/change.ts';
import { budgetStageOf, hasEnded, restFactsOf, tasksOfRun } from '../run/run.ts';
import { OUT_OF_TIME, type RunRecord } from '../run/run-record.ts';
import { finishTask } from '../task/lease.ts';
import { markReverted } from '../task/reverts.ts';
import { isSettled, type TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';
import { collectItems } from './collect.ts';
import { isRemovalRefused, listKeptCommits } from './delivery.ts';

/** Runs after every command, because a run can come to rest through any of its tasks, and through its budget. */
export function settleBacklogs(change: Change): void {
  const { events, state } = change;
  const runIds = events.flatMap((event) => {
    // A resume may have raised the budget.
    if (event.type === 'budget' || (event.type === 'run' && event.change === 'running')) return event.runId ?? [];
    return (event.type === 'task' && state.tasks.get(event.taskId)?.runId) || [];
  });
  for (const id of new Set(runIds)) {
    const run = state.runs.get(id);
    // A repair of defects that breaks an item is abandoned instead.
    if (run?.plan.goal?.unfinished === undefined || hasEnded(run.phase) || state.queues.get(id)?.fallback) continue;
    const before = events.length;
    settleCheck(change, run, run.plan.goal);
    if (events.length > before) keepNetChanges(events);
  }
}

function settleCheck(change: Change, run: RunRecord, goal: RunGoal): void {
  const { state } = change;
  const readCheck = (): TaskRecord | undefined => latestCheck(tasksOfRun(state, run.id));
  const [planner] = readCheck()?.spec.dependsOn.flatMap((id) => state.tasks.get(id) ?? []) ?? [];
  if (planner?.phase.state === 'queued' && budgetStageOf(state, run) === 'reserve')
    dismiss(change, planner, run.reserve?.unit === 'timeMs' ? OUT_OF_TIME : 'the budget is exhausted');
  const found = readCheck();
  if (found === undefined || !isLastWord(change, found, run)) return;
  // The run was not at rest when the tester reported, so the planner has not been asked.
  if (found.phase.state === 'parked' && (found.referral?.index ?? 0) < (found.last?.fence ?? 0))
    referIfDue(change, found);
  const check = readCheck();
  if (check !== undefined && isSettled(check.phase.state)) giveUp(change, check, { goal, run });
}

/** Whether the round of `check` has judged the present result, and no task can change that without the user. */
function isLastWord({ state }: Change, check: TaskRecord, run: RunRecord): boolean {
  const { abandoned, acceptedBy, givenUp, phase } = check;
  if ((phase.state !== 'parked' && phase.state !== 'completed') || (abandoned ?? acceptedBy ?? givenUp)) return false;
  const tasks = tasksOfRun(state, run.id);
  const round = roundOf(check, tasks);
  const head = state.queues.get(run.id)?.head ?? run.plan.base;
  if (round.some((tester) => reportOf(tester)?.commit !== head)) return false;
  const startedAt = Math.min(...round.map(({ last }) => last?.fence ?? 0));
  const others = tasks.filter((task) => !isCheck(task)).map(toJson);
  const isLater = others.some(
    (task) => !task.role && task.state === 'completed' && (task.finishedIndex ?? 0) > startedAt,
  );
  return !isLater && isAtRest(restFactsOf(state, run), others);
}

/** Ends the check with the items that it has not found met. Without any, a criterion that is not met leaves it to the user. */
function giveUp(
  change: Change,
  check: TaskRecord,
  { goal: whole, run }: { readonly goal: RunGoal; readonly run: RunRecord },
): void {
  const tasks = tasksOfRun(change.state, check.runId ?? '');
  const all = markReverted(tasks.map(toJson));
  const goal = narrowGoal(whole, all);
  const verdicts = verdictsIn(goal, verdictOf(roundOf(check, tasks), goal));
  // A tester that could find out nothing has failed, which says nothing about the items.
  if (verdicts.length > 0 && verdicts.every(({ status }) => status === 'blocked')) return;
  const failing = verdicts
    .filter((verdict) => !isPassing(verdict) && verdict.status !== 'unchecked')
    .map(({ id }) => id);
  const items = goal.criteria.flatMap(({ id, item }) => (item !== undefined && failing.includes(id) ? id : []));
  if (items.some((id) => isRemovalRefused(id, all)) || (items.length === 0 && failing.length > 0)) return;
  const needsRemoval = collectItems(whole, all).some(
    (item) => items.includes(item.id) && listKeptCommits(item, all).length > 0,
  );
  // Nothing can land without another check, and with more budget the planner may still repair the items.
  if (needsRemoval && budgetStageOf(change.state, run) === 'spent') return;
  const marked = items.length === 0 ? check : { ...check, givenUp: { index: change.index, items } };
  if (check.phase.state === 'parked') finishTask(change, marked, { state: 'completed', reason: check.reason });
  else if (marked !== check) {
    putTask(change, marked);
    change.events.push({ type: 'phase', taskId: check.id, phase: null });
  }
}
