/** The commands with which the holder of a merge queue decides: merge, reject and land. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { RequestId, Rewrite } from '../commands/queue-command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { goalStanding } from '../goal/standing.ts';
import { type FoldedWork, rewriteWork, undividedNote } from '../item/division.ts';
import { accept, addNote, type Change, putQueue, putRun, putTask, refuse } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { goalOfRun, hasEnded, tasksOfRun } from '../run/run.ts';
import type { Verification } from '../task/evidence.ts';
import { completeMerged } from '../task/lease.ts';
import { leaseOf, type TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { afterMerge, afterRejection } from './machines.ts';
import { returnWork } from './merge-request.ts';
import { fenceOf, findQueue, type LeasedQueue, type Requester, vacate, wakeStandby } from './queue-lease.ts';
import { isMergeable, type MergeDecision, type QueueRecord } from './queue-record.ts';

type Decide = CommandOf<'decide-merge'>;

export function decideMerge(change: Change, command: Decide): TaskResult<'decide-merge'> {
  const { state } = change;
  const held = findQueue(state, command);
  if ('ok' in held) return held;
  const { flaky, folded, from, rewritten, tasks, to, verified } = command;
  const refusal = whyNotAtHead(held, from) ?? whyNotMergeable(state, command);
  if (refusal !== undefined) return refusal;
  const moved = [
    ...(folded === undefined ? applyRewrites(change, held.name, rewritten) : applyFold(change, command, folded)),
    ...tasks.flatMap((one) => decide(change, one, command)),
  ];
  const { failure, fallback, ...rest } = held;
  // Returning to the fallback must remove nothing but the repair.
  const isOnlyRepair = tasks.length === 0 ? to === from : tasks.every(({ taskId }) => isRepair(state, taskId));
  const queue = { ...rest, ...present({ fallback: isOnlyRepair && rewritten.length === 0 ? fallback : undefined }) };
  const replaced = rewritten.length > 0 || folded !== undefined ? from : undefined;
  const names = tasks.map(({ taskId }) => bareId(taskId)).join(', ') || 'the result';
  const notice = flaky === undefined ? undefined : `flaky: with ${names}, ${flaky}, then passed on the same files`;
  // Work without a `verify` says nothing about whether the head still fails.
  const health = { verified, ...present({ failure: verified ? undefined : failure, replaced }) };
  const remotes = moved.flatMap(({ taskId }) => state.tasks.get(taskId)?.spec.worktree?.remote ?? []);
  const decision = { from, to, tasks: moved, ...present({ remote: remotes[0] }) };
  const machines = afterMerge(state, held, { verified, verifiedFor: tasks[0]?.taskId });
  putQueue(change, { ...queue, ...health, ...machines, head: to, decision }, present({ notice }));
  if (verified || to !== from) wakeStandby(change, held.name);
  return accept(fenceOf(command));
}

function isRepair({ tasks }: MachineState, taskId: string): boolean {
  return tasks.get(taskId)?.replannedFor === 'defects';
}

function whyNotAtHead({ decision, head, name }: LeasedQueue, commit: string): Refusal | undefined {
  if (decision !== undefined) return refuse('WRONG_STATE', `the previous merge of ${name} is not recorded yet`);
  return commit === head ? undefined : refuse('WRONG_STATE', `the head of ${name} is ${head}, not ${commit}`);
}

function whyNotMergeable(
  state: MachineState,
  { passesEarlierTests, queue, tasks, verified }: Decide,
): Refusal | undefined {
  if (new Set(tasks.map(({ taskId }) => taskId)).size < tasks.length) {
    return refuse('BAD_INPUT', 'a task can be merged only once');
  }
  if (tasks.length > 0 && state.runs.get(queue)?.plan.isOnTrial) {
    return refuse('WRONG_STATE', `the checks of ${queue} are not settled yet`);
  }
  for (const request of tasks) {
    const record = findRequester(state, queue, request);
    if ('ok' in record) return record;
    if (!verified && record.spec.worktree?.verify !== undefined) {
      return refuse('WRONG_STATE', `${record.id} must pass its verify command before it is merged`);
    }
    if (record.merge.work.addedTests !== undefined && passesEarlierTests !== true) {
      return refuse('WRONG_STATE', `${record.id} must pass its earlier tests before it is merged`);
    }
  }
  return undefined;
}

function findRequester(
  { tasks }: MachineState,
  queue: string,
  { index, taskId }: RequestId<FullId>,
): Requester | Refusal {
  const record = tasks.get(taskId);
  const merge = record?.merge;
  if (record?.spec.worktree?.run === queue && merge?.index === index && isMergeable(merge)) return { ...record, merge };
  return refuse('WRONG_STATE', `${taskId} has left the merge queue`);
}

function decide(change: Change, stacked: Decide['tasks'][0], command: Decide): MergeDecision['tasks'] {
  const { commit, parts, taskId, whyUndivided } = stacked;
  const record = change.state.tasks.get(taskId);
  if (record?.merge === undefined) return [];
  const { flaky, output, verified } = command;
  const { result, work } = record.merge;
  const verification = verificationOf(record, command);
  const files = work.addedTests;
  // Below level 15, such work has only added lines, and has no evidence of its own.
  const deferred = result.work.checks?.earlierTests;
  // The order of the fields enters the state hash.
  const added = files && { outcome: 'passed', files, failing: [], onlyAdded: true };
  const edits = deferred?.outcome === 'deferred' ? deferred : added;
  const earlierTests = files && edits && ({ ...edits, outcome: 'passed' } as const);
  const checks =
    verification === undefined
      ? result.work.checks
      : { ...result.work.checks, ...present({ earlierTests }), verification };
  // A task without changes was only verified.
  const landed = result.work.commit === undefined ? {} : { commit, merged: true, ...present({ parts }) };
  const merge = {
    ...record.merge,
    status: 'decided',
    result: { ...result, work: { ...result.work, ...landed, verified, ...present({ checks }) } },
    ...present({ output: output === undefined ? undefined : clip(output, MAX_NOTE_CHARS) }),
  } as const;
  const phase = record.phase.state === 'parked' ? ({ state: 'queued', notBefore: 0 } as const) : record.phase;
  const isDivisible = record.spec.worktree?.commitPerItem && applies('itemFacts', change.state);
  const undivided = isDivisible && { whyUndivided: whyUndivided ?? record.whyUndivided ?? null };
  const decided = { ...record, merge, phase, reason: '', ...undivided };
  const notes = [
    flaky !== undefined && `flaky: ${flaky}, then passed on the same files`,
    whyUndivided && undividedNote(whyUndivided),
  ];
  const text = notes.filter(Boolean).join('\n');
  if (text === '') putTask(change, decided);
  else addNote(change, decided, { agent: 'merge queue', text });
  return [{ taskId, from: work.commit, to: commit }];
}

function verificationOf(
  { spec }: TaskRecord,
  { flaky, parentTests, setupReused, tasks, tests, tree }: Decide,
): Verification | undefined {
  const command = spec.worktree?.verify;
  if (command === undefined || tree === undefined) return undefined;
  return { command, tree, batchSize: tasks.length, ...present({ tests, parentTests, flaky, setupReused }) };
}

/** Gives merged tasks the ids of their restacked commits. */
function applyRewrites(change: Change, name: string, rewritten: readonly Rewrite[]): MergeDecision['tasks'] {
  if (rewritten.length === 0) return [];
  const { state } = change;
  const replacements = new Map(rewritten.map(({ from, to }) => [from, to]));
  const records = state.runs.has(name) ? tasksOfRun(state, name) : [...state.tasks.values()];
  return records.flatMap((record) => {
    const work = record.merge?.result.work ?? record.last?.work;
    const from = record.spec.worktree?.run === name && work?.merged === true ? work.commit : undefined;
    const to = replacements.get(from ?? '');
    if (work === undefined || from === undefined || to === undefined) return [];
    putTask(change, withWork(record, rewriteWork(work, replacements)));
    change.events.push({ type: 'phase', taskId: record.id, phase: null });
    return [{ taskId: record.id, from, to }];
  });
}

/** Gives merged tasks their folded commits. The files have not changed, so a verdict on the former head holds for the new one. */
function applyFold(change: Change, { from, queue, to }: Decide, folded: readonly FoldedWork[]): MergeDecision['tasks'] {
  const run = change.state.runs.get(queue);
  if (run?.finalHead === from) putRun(change, { ...run, finalHead: to }, 'reported');
  return tasksOfRun(change.state, queue).flatMap((record) => {
    const { id: taskId, last } = record;
    const result = last?.result;
    if (last !== undefined && result?.check?.commit === from)
      putTask(change, { ...record, last: { ...last, result: { ...result, check: { ...result.check, commit: to } } } });
    const work = record.merge?.result.work ?? last?.work;
    const { commit, parts } = folded.find((one) => one.taskId === taskId) ?? {};
    if (commit === undefined || work?.commit === undefined || !work.merged) return [];
    putTask(change, withWork(record, { ...work, commit, ...present({ parts }) }));
    change.events.push({ type: 'phase', taskId, phase: null });
    return [{ taskId, from: work.commit, to: commit }];
  });
}

function withWork(record: TaskRecord, work: Requester['merge']['result']['work']): TaskRecord {
  const { last, merge } = record;
  if (merge !== undefined) return { ...record, merge: { ...merge, result: { ...merge.result, work } } };
  return { ...record, last: last && { ...last, work } };
}

export function recordMerge(change: Change, command: CommandOf<'record-merge'>): TaskResult<'record-merge'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  if (held.decision?.to === command.head) settleDecision(change, held, command.notice);
  return accept(fenceOf(command));
}

function settleDecision(change: Change, queue: QueueRecord, notice?: string): void {
  const { decision, isAhead: _replaced, ...rest } = queue;
  if (decision === undefined) return;
  const isNew = notice !== undefined && !queue.notices.includes(notice);
  putQueue(change, notice === undefined ? rest : { ...rest, isAhead: true }, isNew ? { notice } : {});
  for (const { taskId } of decision.tasks) markMerged(change, taskId);
}

/** Completes a task with decided work if its attempt has ended. Otherwise the attempt completes it. */
export function markMerged(change: Change, taskId: FullId): void {
  const record = change.state.tasks.get(taskId);
  if (record?.merge?.status !== 'decided') return;
  if (leaseOf(record) === undefined) completeMerged(change, record);
  else putTask(change, { ...record, merge: { ...record.merge, status: 'merged' }, reason: '' });
}

export function rejectMerge(change: Change, command: CommandOf<'reject-merge'>): TaskResult<'reject-merge'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  const record = whyNotAtHead(held, command.rejection.head) ?? findRequester(change.state, held.name, command);
  if ('ok' in record) return record;
  if (record.merge.status === 'standby') return accept(fenceOf(command));
  const referred = afterRejection(change.state, held, command);
  if (referred === undefined) returnWork(change, record, command.rejection);
  else vacate(change, referred.queue, referred.notice);
  return accept(fenceOf(command));
}

export function decideLanding(change: Change, command: CommandOf<'decide-landing'>): TaskResult<'decide-landing'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  const { into, to } = command;
  const refusal = whyNotAtHead(held, to);
  if (refusal !== undefined) return refusal;
  const run = change.state.runs.get(held.name);
  // Only a user lands a run that has ended.
  if (run !== undefined && !hasEnded(run.phase) && !goalStanding(goalOfRun(change.state, run)).mayLand) {
    return refuse('WRONG_STATE', `the goal of run ${run.id} was not shown to work in ${to}`);
  }
  putQueue(change, { ...held, landing: { into, to } }, {});
  return accept(fenceOf(command));
}
