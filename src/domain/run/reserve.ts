/** Stops the coders of a backlog early, so that the rest of the budget or of the time limit pays for judging and landing their work. */

import { dismiss } from '../goal/referral.ts';
import { checkRounds } from '../goal/round.ts';
import { hasWorkToLand } from '../goal/scope.ts';
import { goalStanding } from '../goal/standing.ts';
import { type Change, keepNetChanges, putRun } from '../machine/change.ts';
import { budgetEvent } from '../machine/controls.ts';
import type { MachineState } from '../machine/state.ts';
import { isInQueue } from '../queue/queue-record.ts';
import { cancel } from '../task/lifecycle.ts';
import { isSettled, type TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';
import { isBound, NO_USAGE, tokensOf, type Usage } from '../task/usage.ts';
import { isActive, mayUseReserve } from './completion.ts';
import { budgetsOf, goalOfRun, limitExhaustion, reserveOf, tasksOfRun } from './run.ts';
import { OUT_OF_TIME, type Reserve, type RunRecord } from './run-record.ts';

/** What a goal check is assumed to use, as a share of what the work has used, unless an earlier check has used more. */
const CHECK_SHARE = 1 / 6;
/** An item that is taken out needs a second check. */
const RESERVED_CHECKS = 2;
/** The largest share of a limit that is kept for checks. Coders get the rest, however expensive a check is. */
const MAX_RESERVED_SHARE = 1 / 2;

type Meter = (usage: Usage) => number;

const METERS: readonly (readonly [Exclude<Reserve['unit'], 'timeMs'>, Meter])[] = [
  ['maxTokens', tokensOf],
  ['maxCostMicros', ({ costMicros }) => costMicros],
];

/**
 * Sets and lifts the reserves of runs. Runs after every command, because usage, limits and merges all matter. A reserve is
 * stored, because the estimate falls once the agents have stopped, which would start them again.
 */
export function updateReserves(change: Change): void {
  const { events, state } = change;
  for (const run of state.runs.values()) {
    cancelStoppedTasks(change, run);
    const goal = run.plan.goal;
    if (goal?.unfinished === undefined || goal.tester === undefined || goal.criteria.length === 0) continue;
    if (run.phase !== 'running' || reserveOf(state, run) !== undefined) continue;
    const { reserve: outdated, ...rest } = run;
    const reserve = findDueReserve(state, run);
    if ((reserve ?? outdated) !== undefined) putRun(change, reserve === undefined ? rest : { ...rest, reserve });
    if (reserve !== undefined) events.push(budgetEvent(state, run.id));
  }
}

/**
 * Cancels the tasks that get none of the remaining time. Unlike a budget, a time limit cannot be raised, so the run does not wait
 * for them: it ends, and leaves their items to a later run.
 */
function cancelStoppedTasks(change: Change, run: RunRecord): void {
  if (run.reserve?.unit !== 'timeMs' || run.phase !== 'running') return;
  const stopped = tasksOfRun(change.state, run.id).filter(
    (task) => !isSettled(task.phase.state) && !isInQueue(task.merge) && !mayUseReserve(toJson(task)),
  );
  if (stopped.length === 0) return;
  // The planners come first, because their end puts the tasks that wait for them back into their former state.
  for (const task of stopped) if (task.spec.role !== undefined) dismiss(change, task, OUT_OF_TIME);
  for (const { id: taskId, spec } of stopped)
    if (spec.role === undefined) cancel(change, { kind: 'cancel', taskId, reason: OUT_OF_TIME }, 'time-limit');
  keepNetChanges(change.events);
}

/** The reserve that a run has reached. Undefined also if no coder would be stopped, or no work awaits a verdict. */
function findDueReserve(state: MachineState, run: RunRecord): Reserve | undefined {
  const limits = budgetsOf(state, run).flatMap(({ budget, usage }) =>
    METERS.flatMap(([unit, meter]) => {
      const limit = budget[unit];
      return isBound(limit) ? { unit, meter, limit, kept: limit - meter(usage) } : [];
    }),
  );
  if (limits.length === 0 || limitExhaustion(state, run) !== undefined) return undefined;
  const tasks = tasksOfRun(state, run.id).filter(({ isLanded }) => !isLanded);
  const reached = limits.find(
    ({ kept, limit, meter }) =>
      kept <= Math.min(estimateChecks(tasks, meter), limit * MAX_RESERVED_SHARE) + estimateTurns(tasks, run, meter),
  );
  if (reached === undefined) return undefined;
  const all = tasks.map(toJson);
  if (all.every((task) => isSettled(task.state) || mayUseReserve(task))) return undefined;
  const awaitsVerdict =
    tasks.some(({ merge }) => isInQueue(merge)) || (hasWorkToLand(all) && !goalStanding(goalOfRun(state, run)).mayLand);
  return awaitsVerdict ? { unit: reached.unit, limit: reached.limit, kept: reached.kept } : undefined;
}

/** What the checks of `tasks` will use. More and larger items cost more to build, and more to judge. */
function estimateChecks(tasks: readonly TaskRecord[], meter: Meter): number {
  const sum = (some: readonly TaskRecord[]): number =>
    some.reduce((total, { usage = NO_USAGE }) => total + meter(usage), 0);
  const work = sum(tasks.filter(({ spec }) => spec.role === undefined));
  return RESERVED_CHECKS * Math.max(work * CHECK_SHARE, ...checkRounds(tasks).map(sum));
}

/** One average turn of each running agent. One that has reported none counts with the average of its run. */
function estimateTurns(tasks: readonly TaskRecord[], run: RunRecord, meter: Meter): number {
  return tasks
    .filter(({ merge, phase }) => isActive(phase.state) && !isInQueue(merge))
    .map(({ usage = NO_USAGE }) => (usage.turns > 0 ? usage : run.usage))
    .reduce((total, usage) => total + (usage.turns > 0 ? meter(usage) / usage.turns : 0), 0);
}
