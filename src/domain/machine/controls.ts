import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import type { BudgetStage } from '../run/completion.ts';
import { budgetStageOf, hasEnded, runExhaustion, usageWithoutRuns } from '../run/run.ts';
import type { RunRecord } from '../run/run-record.ts';
import type { TaskRecord } from '../task/task.ts';
import {
  applyUsageUpdate,
  exhaustion,
  hardBudgetError,
  isBound,
  NO_USAGE,
  type Usage,
  type UsageLimits,
  type UsageUpdate,
  usageSince,
  usageUpdate,
} from '../task/usage.ts';
import { accept, type Change, putRun, refuse, type TaskEvent, unknownRun } from './change.ts';
import { endHolds } from './holds.ts';
import { endExclusions } from './stand-aside.ts';
import type { MachineState } from './state.ts';

// What holds back new work: a pause, and budgets.

/** Starts no new work until `resume`; running attempts continue. If already paused, replaces the reason. */
export function pause(change: Change, { reason, runId }: CommandOf<'pause'>): TaskResult<'pause'> {
  const { state, hash, events } = change;
  if (runId !== undefined && !state.runs.has(runId)) return unknownRun(runId);
  for (const run of affectedRuns(state, runId)) {
    if (run.paused !== reason) events.push({ type: 'paused', reason, runId: run.id });
    putRun(change, { ...run, paused: reason });
  }
  if (runId !== undefined) return accept({ paused: true });
  if (state.paused !== reason) events.push({ type: 'paused', reason });
  state.paused = reason;
  hash.value(reason);
  return accept({ paused: true });
}

/** Also lets accounts work again that were on hold. */
export function resume(change: Change, { runId }: CommandOf<'resume'>): TaskResult<'resume'> {
  const { state, hash, events } = change;
  if (runId !== undefined && !state.runs.has(runId)) return unknownRun(runId);
  for (const { paused, ...run } of affectedRuns(state, runId)) {
    if (paused !== undefined) events.push({ type: 'resumed', runId: run.id });
    putRun(change, run);
    endExclusions(change, run);
  }
  if (runId === undefined) {
    if (state.paused !== undefined) events.push({ type: 'resumed' });
    state.paused = undefined;
    hash.value(undefined);
  }
  endHolds(change);
  return accept({ paused: false });
}

function affectedRuns({ runs }: MachineState, runId: string | undefined): readonly RunRecord[] {
  return [...runs.values()].filter(({ id, phase }) => (runId === undefined ? phase === 'running' : id === runId));
}

export function configure(change: Change, command: CommandOf<'configure'>): TaskResult<'configure'> {
  const { state, hash, events } = change;
  const { runId } = command;
  const run = runId === undefined ? undefined : state.runs.get(runId);
  if (runId !== undefined && run === undefined) return unknownRun(runId);
  const error = hardBudgetError(command, run?.budget ?? state.settings);
  if (error !== undefined) return refuse('BAD_INPUT', error);
  const { maxActive, attempts, leaseMs } = state.settings;
  const before = budgetsAffectedBy(state, run);
  const shared = {
    maxActive: command.maxActive ?? maxActive,
    attempts: command.attempts ?? attempts,
    leaseMs: command.leaseMs ?? leaseMs,
  };
  const budget = limitsAfter(run?.budget ?? state.settings, command);
  state.settings = { ...shared, ...(run === undefined ? budget : limitsAfter(state.settings, {})) };
  if (run !== undefined) putRun(change, { ...run, budget });
  hash.value(state.settings);
  events.push({ type: 'configured' });
  emitBudgetEvents(change, before);
  return accept({ ...shared, ...budget });
}

/** The state contains no null: a removed limit is stored as 0. A budget stays hard while it has a limit. */
export function limitsAfter(before: RunRecord['budget'], changed: UsageLimits): RunRecord['budget'] {
  const {
    maxTokens = before.maxTokens,
    maxCostMicros = before.maxCostMicros,
    hardBudget = before.hardBudget,
  } = changed;
  return {
    ...(maxTokens === undefined ? {} : { maxTokens: maxTokens ?? 0 }),
    ...(maxCostMicros === undefined ? {} : { maxCostMicros: maxCostMicros ?? 0 }),
    ...(hardBudget === true && (isBound(maxTokens) || isBound(maxCostMicros)) && { hardBudget }),
  };
}

/** Why the budget of a run, or else of the swarm, does not allow `task`, or else new work; undefined while some is left. */
export function exhaustionOf(state: MachineState, runId: string | undefined, task?: TaskRecord): string | undefined {
  const run = runId === undefined ? undefined : state.runs.get(runId);
  return run === undefined ? exhaustion(usageWithoutRuns(state), state.settings) : runExhaustion(state, run, task);
}

/** Why no task of a run, or no task without a run, may start now; undefined if one may. `task` may get the reserve. */
export function whyHeldBack(state: MachineState, runId: string | undefined, task?: TaskRecord): Refusal | undefined {
  const run = runId === undefined ? undefined : state.runs.get(runId);
  if (runId !== undefined && run?.phase !== 'running') return refuse('NOT_CLAIMABLE', `run ${runId} is not running`);
  const name = run === undefined ? 'the swarm' : `run ${runId}`;
  const paused = run === undefined ? state.paused : run.paused;
  if (paused !== undefined) return refuse('PAUSED', `${name} is paused (${paused}); claim again once it is resumed`);
  const exhausted = exhaustionOf(state, runId, task);
  if (exhausted === undefined) return undefined;
  return refuse('BUDGET_EXHAUSTED', `${name}'s budget is used up (${exhausted}); claim again once it is raised`);
}

/** Why the task's budget allows no further attempt. Usage before the last `retry` does not count. */
export function taskExhaustion({ spec, usage = NO_USAGE, usageBefore }: TaskRecord): string | undefined {
  return exhaustion(usageBefore === undefined ? usage : usageSince(usageBefore, usage), spec);
}

/**
 * Adds the usage of the attempt under `fence` to the record, which the caller stores. Attempts report their total
 * each time, so repeated reports are not counted twice.
 */
export function countUsage(
  change: Change,
  record: TaskRecord,
  { fence, usage }: { readonly fence: number; readonly usage: Usage },
): TaskRecord {
  const known = record.progress?.fence === fence ? record.progress : undefined;
  const update = usageUpdate(known?.usage ?? NO_USAGE, usage);
  return { ...updateTotals(change, record, update), progress: { fence, turn: known?.turn ?? 0, usage: update.after } };
}

/** Updates the usage of the swarm, of the task's run and of the record, which the caller stores. */
export function updateTotals(change: Change, record: TaskRecord, update: UsageUpdate): TaskRecord {
  const { state } = change;
  const { runId } = record;
  const run = runId === undefined ? undefined : state.runs.get(runId);
  const budgets = budgetsAffectedBy(state, run);
  state.usage = applyUsageUpdate(state.usage, update);
  if (run !== undefined) {
    state.allRunUsage = applyUsageUpdate(state.allRunUsage, update);
    if (run.plan.sharesBudget !== true) state.runUsage = applyUsageUpdate(state.runUsage, update);
    putRun(change, { ...run, usage: applyUsageUpdate(run.usage, update) });
  }
  emitBudgetEvents(change, budgets);
  return { ...record, usage: applyUsageUpdate(record.usage, update) };
}

/** The stage of each budget, by run id; undefined is the swarm. */
type BudgetStates = ReadonlyMap<string | undefined, BudgetStage>;

function stageOf(state: MachineState, runId: string | undefined): BudgetStage {
  const run = runId === undefined ? undefined : state.runs.get(runId);
  if (run !== undefined) return budgetStageOf(state, run);
  return exhaustionOf(state, undefined) === undefined ? 'open' : 'spent';
}

/** The budgets that can change with the usage or the limits of `run`, or else of the swarm. */
function budgetsAffectedBy(state: MachineState, run: RunRecord | undefined): BudgetStates {
  const isSeparate = run !== undefined && run.plan.sharesBudget !== true;
  const sharing = isSeparate ? [] : [...state.runs.values()].filter(({ plan }) => plan.sharesBudget === true);
  const ids = isSeparate ? [run.id] : [undefined, ...sharing.flatMap(({ id, phase }) => (hasEnded(phase) ? [] : id))];
  return new Map(ids.map((id) => [id, stageOf(state, id)]));
}

/** Notifies watchers when a budget is used up, or available again. */
function emitBudgetEvents({ state, events }: Change, before: BudgetStates): void {
  for (const [runId, stage] of before) if (stageOf(state, runId) !== stage) events.push(budgetEvent(state, runId));
}

/** The event that reports the present stage of the budget of a run, or else of the swarm. */
export function budgetEvent(state: MachineState, runId: string | undefined): TaskEvent<FullId> {
  const hasReserve = stageOf(state, runId) === 'reserve' || undefined;
  return { type: 'budget', exhausted: exhaustionOf(state, runId), ...present({ hasReserve, runId }) };
}
