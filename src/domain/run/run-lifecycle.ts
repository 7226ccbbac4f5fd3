/** The commands that start, stop, cancel and delete runs. */

import { isOutageReason } from '#base/errors/reasons.ts';
import { MAX_ENDED_RUN_CHARS, MAX_ENDED_RUN_TASKS, MAX_ENDED_RUNS, MAX_UNFINISHED_RUNS } from '#base/limits/tasks.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf, RunFence } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { dueCheck, listDueRemovals } from '../goal/due-steps.ts';
import { accept, type Change, dropQueue, forgetTask, putRun, putTask, refuse, unknownRun } from '../machine/change.ts';
import { budgetEvent, limitsAfter } from '../machine/controls.ts';
import { endHolds } from '../machine/holds.ts';
import type { MachineState } from '../machine/state.ts';
import { markMerged } from '../queue/merge-decision.ts';
import { forgetMachines, releaseQueueOfRun } from '../queue/queue-lease.ts';
import { isDecided } from '../queue/queue-record.ts';
import { completeAsSubmitted, returnLease } from '../task/lease.ts';
import { cancel } from '../task/lifecycle.ts';
import { isFinished, leaseOf, type TaskRecord } from '../task/task.ts';
import { qualifiedId, renameTask } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { hardBudgetError, NO_USAGE } from '../task/usage.ts';
import { canProgressAt, hasActiveTask, isFinal } from './completion.ts';
import { budgetStageOf, goalOfRun, hasEnded, restFactsOf, runWithKey, tasksOfRun } from './run.ts';
import type { RunPhase, RunRecord } from './run-record.ts';
import type { EarlyLanding } from './run-result.ts';

/** Creates a run, or resumes the one with this key under a new fence. Accounts on hold are tried again. */
export function startRun(change: Change, command: CommandOf<'start-run'>): TaskResult<'start-run'> {
  const known = runWithKey(change.state, command.key);
  if (known !== undefined && hasEnded(known.phase)) return ended(known);
  const error = hardBudgetError(command, known?.budget);
  if (error !== undefined) return refuse('BAD_INPUT', error);
  const created = known ?? createRun(change, command);
  if ('ok' in created) return created;
  const { paused: _resumed, renewedAt: _ofFormerHost, ...run } = withoutTimeReserve(created);
  const budget = limitsAfter(run.budget, command);
  const { paused } = command;
  const plan = { ...present({ attachments: run.plan.attachments, planning: run.plan.planning }), ...command.plan };
  const renewedAt = plan.sharing && change.index;
  enter(change, { ...run, plan, fence: change.index, budget, ...present({ paused, renewedAt }) }, 'running');
  if (known === undefined && command.adopt === true) adoptTasks(change, run.id);
  releaseQueueOfRun(change, run.id);
  forgetMachines(change, run.id);
  endHolds(change);
  return accept({ runId: run.id, fence: change.index });
}

function createRun({ at, index, state }: Change, command: CommandOf<'start-run'>): RunRecord | Refusal {
  const unfinished = [...state.runs.values()].filter(({ phase }) => !hasEnded(phase)).length;
  if (unfinished >= MAX_UNFINISHED_RUNS) {
    return refuse('LIMIT_EXCEEDED', `${unfinished} runs are unfinished, which is the limit; cancel or delete some`);
  }
  const { adopt = false, key, name, plan, taken } = command;
  const reserved = new Set(taken);
  let id = name;
  for (let number = 2; state.runs.has(id) || reserved.has(id); number++) id = `${name}-${number}`;
  const usage = adopt ? (state.usage ?? NO_USAGE) : NO_USAGE;
  if (adopt) state.runUsage = usage;
  if (adopt) state.allRunUsage = usage;
  const budget = adopt ? limitsAfter(state.settings, {}) : {};
  return {
    id,
    key,
    plan,
    phase: 'running',
    fence: index,
    changedIndex: index,
    createdAt: at,
    changedAt: at,
    budget,
    usage,
  };
}

/** Moves the tasks without a run into `runId`. Releases before level 6 kept each run in a log of its own. */
function adoptTasks(change: Change, runId: string): void {
  const { state } = change;
  const withoutRun = (): readonly TaskRecord[] => [...state.tasks.values()].filter((task) => task.runId === undefined);
  for (const record of withoutRun()) {
    const lease = leaseOf(record);
    if (lease !== undefined) returnLease(change, { ok: true, record, lease }, 'the run was interrupted');
  }
  const records = withoutRun();
  for (const { id } of records) forgetTask(change, id);
  const rename = (id: TaskId): FullId => qualifiedId(runId, id);
  for (const record of records) {
    const id = rename(record.id);
    const spec = renameTask(record.spec, rename);
    const phase = record.phase.state === 'blocked' ? { ...record.phase, by: rename(record.phase.by) } : record.phase;
    putTask(change, { ...record, id, spec, phase, runId });
  }
  // A task may precede its dependencies.
  for (const record of tasksOfRun(state, runId)) state.index.refresh(record);
}

/** Ends the work of a run. Rejected while a task can progress, so that a task added just before is not abandoned. */
export function closeRun(change: Change, command: CommandOf<'close-run'>): TaskResult<'close-run'> {
  const run = findHosted(change.state, command);
  if ('ok' in run) return run;
  const tasks = tasksOfRun(change.state, run.id).map(toJson);
  const mayStart = canProgressAt(budgetStageOf(change.state, run), tasks);
  if (mayStart || hasActiveTask(tasks)) {
    return refuse('WRONG_STATE', `run ${run.id} has tasks that can progress`);
  }
  const facts = { ...restFactsOf(change.state, run), goal: goalOfRun(change.state, run) };
  if (listDueRemovals(facts, tasks).length > 0) {
    return refuse('WRONG_STATE', `the unmet items of run ${run.id} must be taken out first`);
  }
  if (dueCheck(facts, tasks, change.state.level) !== undefined) {
    return refuse('WRONG_STATE', `the goal of run ${run.id} must be checked first`);
  }
  const phase = isFinal(tasks) ? 'landing' : 'stopped';
  enter(change, facts.goal?.unfinished === undefined ? run : { ...run, closedIndex: change.index }, phase);
  return accept({ runId: run.id, phase });
}

/** Attempts that are running continue until their workers release them. */
export function stopRun(change: Change, command: CommandOf<'stop-run'>): TaskResult<'stop-run'> {
  const run = findHosted(change.state, command);
  if ('ok' in run) return run;
  enter(change, run, 'stopped');
  return accept({ runId: run.id });
}

export function reportRun(change: Change, command: CommandOf<'report-run'>): TaskResult<'report-run'> {
  const hosted = findHosted(change.state, command);
  if ('ok' in hosted) return hosted;
  const { reason: _replaced, ...run } = hosted;
  const { issues, reason, timeReserve } = command;
  const reserve = timeReserve && run.plan.goal?.unfinished && ({ unit: 'timeMs', ...timeReserve } as const);
  putRun(change, { ...run, ...present({ reason: reason || undefined, issues, reserve }) }, 'reported');
  if (reserve !== undefined) change.events.push(budgetEvent(change.state, run.id));
  return accept({ runId: run.id });
}

/** Also after its expiry, unless another host has resumed the run. */
export function renewRun(change: Change, command: CommandOf<'renew-run'>): TaskResult<'renew-run'> {
  const run = findHosted(change.state, command);
  if ('ok' in run) return run;
  putRun(change, { ...run, renewedAt: change.index }, 'reported');
  return accept({ runId: run.id });
}

/** Rejected after a later renewal, like the expiry of a task's lease. */
export function expireRun(change: Change, command: CommandOf<'expire-run'>): TaskResult<'expire-run'> {
  const hosted = findHosted(change.state, command);
  if ('ok' in hosted) return hosted;
  const { renewedAt, ...run } = hosted;
  if (renewedAt !== command.renewedAt) {
    return refuse('STALE_EXPIRY', `the host of run ${run.id} has renewed or expired after index ${command.renewedAt}`);
  }
  putRun(change, run, 'reported');
  return accept({ runId: run.id });
}

export function finishRun(change: Change, command: CommandOf<'finish-run'>): TaskResult<'finish-run'> {
  const run = findHosted(change.state, command);
  if ('ok' in run) return run;
  if (run.phase !== 'landing') return refuse('WRONG_STATE', `run ${run.id} must be closed before it can finish`);
  enter(change, run, 'finished');
  forgetEndedRuns(change, run.id);
  return accept({ runId: run.id });
}

/** Cancels every unfinished task. Work that is already merged stays on the result branch. */
export function cancelRun(change: Change, { reason, runId }: CommandOf<'cancel-run'>): TaskResult<'cancel-run'> {
  const run = change.state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  if (run.phase === 'cancelled') return accept({ runId });
  if (run.phase === 'finished' || run.phase === 'landing') return ended(run);
  completeDecided(change, runId);
  for (const { id, phase } of tasksOfRun(change.state, runId)) {
    if (!isFinished(phase.state)) cancel(change, { kind: 'cancel', taskId: id, reason });
  }
  enter(change, run, 'cancelled');
  forgetEndedRuns(change, runId);
  return accept({ runId });
}

/**
 * Work whose merge is decided cannot be cancelled, and no worker may be left to complete it. The decision stays pending,
 * because until the branches have followed, the pin of its holder is the only ref to the head.
 */
function completeDecided(change: Change, runId: string): void {
  for (const { id, merge } of tasksOfRun(change.state, runId)) {
    if (!isDecided(merge)) continue;
    markMerged(change, id);
    const record = change.state.tasks.get(id);
    const lease = record && leaseOf(record);
    if (record !== undefined && lease !== undefined) returnLease(change, { ok: true, record, lease }, '');
    else if (record?.merge?.hasPostHook) completeAsSubmitted(change, record, 'missed');
  }
}

export function landRun(change: Change, { hostFence, result, runId }: CommandOf<'land-run'>): TaskResult<'land-run'> {
  const run = change.state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  // A user may have landed the cancelled run meanwhile, and the failure of its host must not replace that.
  if (hostFence !== undefined && run.phase === 'cancelled' && result.error !== undefined) return accept({ runId });
  const landedPart = result.part && { ...result.part, ...present({ machine: result.machine }) };
  const [url, commit] = [result.pullRequest, change.state.queues.get(runId)?.head];
  const proposal = applies('keepProposal', change.state) && url && commit ? { url, commit } : undefined;
  putRun(change, { ...run, result, ...present({ landedPart, proposal }) }, 'landed');
  if (result.part !== undefined) markLanded(change, runId, result.part);
  return accept({ runId });
}

/** Marks the tasks of an early landing. If the result has changed since, they are judged again with the rest. */
function markLanded(change: Change, runId: string, { commit }: EarlyLanding): void {
  if (change.state.queues.get(runId)?.head !== commit) return;
  for (const record of tasksOfRun(change.state, runId)) {
    if (record.phase.state !== 'completed' || record.isLanded) continue;
    putTask(change, { ...record, isLanded: true });
    change.events.push({ type: 'phase', taskId: record.id, phase: null });
  }
}

export function followRun(change: Change, { follow, runId }: CommandOf<'follow-run'>): TaskResult<'follow-run'> {
  const run = change.state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  if (!hasEnded(run.phase)) return refuse('WRONG_STATE', `run ${runId} has not ended`);
  if (follow.version !== (run.follow?.version ?? 0) + 1) {
    return refuse('STALE_VERSION', `another process has started to follow the pull request of run ${runId}`);
  }
  putRun(change, { ...run, follow }, 'reported');
  return accept({ runId });
}

export function deleteRun(change: Change, { runId }: CommandOf<'delete-run'>): TaskResult<'delete-run'> {
  const run = change.state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  if (run.phase === 'running' || run.phase === 'landing') {
    return refuse('WRONG_STATE', `run ${runId} is running; cancel it first`);
  }
  completeDecided(change, runId);
  // Cancelling also releases the reservations of a task that is still claimed.
  for (const record of tasksOfRun(change.state, runId)) {
    if (leaseOf(record) !== undefined) cancel(change, { kind: 'cancel', taskId: record.id, reason: 'run deleted' });
  }
  forgetRun(change, runId);
  return accept({ runId });
}

/** Why a task cannot be added to the run or started again in it; undefined if it can. */
export function whySealed(state: MachineState, runId: string): Refusal | undefined {
  const run = state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  return run.phase === 'running' || run.phase === 'stopped' ? undefined : ended(run);
}

function ended({ id, phase }: RunRecord): Refusal {
  return refuse(
    'WRONG_STATE',
    `run ${id} ${phase === 'cancelled' ? 'was cancelled' : 'has finished'}; start a new run`,
  );
}

/** The run, if the sender of a command is still its host. */
export function findHosted(state: MachineState, { fence, runId }: RunFence): RunRecord | Refusal {
  const run = state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  if (run.fence === fence && (run.phase === 'running' || run.phase === 'landing')) return run;
  return refuse('STALE_FENCE', `fence ${fence} is not valid: run ${runId} is ${run.phase} under fence ${run.fence}`);
}

/** Only the reason for a stop outlasts the phase in which it was reported. */
function enter(change: Change, { reason, ...run }: RunRecord, phase: RunPhase): void {
  const kept = phase === 'stopped' && !isOutageReason(reason) ? present({ reason }) : {};
  const finalHead = hasEnded(phase) ? run.plan.goal && change.state.queues.get(run.id)?.head : undefined;
  putRun(
    change,
    { ...run, ...kept, ...present({ finalHead }), phase, changedIndex: change.index, changedAt: change.at },
    phase,
  );
}

/** Enforces the limits of the history by dropping whole runs, those that ended first. Keeps `latest` and followed runs. */
function forgetEndedRuns(change: Change, latest: string): void {
  const { index, runs } = change.state;
  const newestFirst = [...runs.values()]
    .filter(({ phase }) => hasEnded(phase))
    .sort((a, b) => b.changedIndex - a.changedIndex);
  const total = { runs: 0, tasks: 0, chars: 0 };
  for (const { follow, id, plan } of newestFirst) {
    total.runs += 1;
    total.tasks += index.ofRun(id).ids.size;
    total.chars += index.ofRun(id).chars + (plan.goal?.specification?.length ?? 0);
    const fits =
      total.runs <= MAX_ENDED_RUNS && total.tasks <= MAX_ENDED_RUN_TASKS && total.chars <= MAX_ENDED_RUN_CHARS;
    if (!fits && id !== latest && follow?.status.state !== 'following') forgetRun(change, id);
  }
}

function forgetRun(change: Change, runId: string): void {
  const { events, hash, state } = change;
  for (const { id } of tasksOfRun(state, runId)) forgetTask(change, id);
  dropQueue(change, runId);
  state.runs.delete(runId);
  hash.value(runId);
  events.push({ type: 'run', runId, change: 'deleted' });
}

/** A time limit ends with the host that had it. Any other record stays as it is, because the order of its keys enters the state hash. */
function withoutTimeReserve(run: RunRecord): RunRecord {
  const { reserve, ...rest } = run;
  return reserve?.unit === 'timeMs' ? rest : run;
}
