import { MAX_LIVE_TASKS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf, TaskSpec } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { joinRound } from '../goal/join-round.ts';
import { isEarly } from '../goal/round.ts';
import { extendChains } from '../machine/chain.ts';
import { accept, type Change, forgetTask, refuse } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { whySealed } from '../run/run-lifecycle.ts';
import { refuseMixed } from '../run/strict-results.ts';
import { cyclesIn } from './cycles.ts';
import { blocksDependents, queueTask, updateDependents } from './dependencies.ts';
import { OUTLINE_TITLE, submissionOfGate, submissionStatus } from './submission-gate.ts';
import { isFinished, type TaskRecord } from './task.ts';
import { splitTaskId } from './task-id.ts';

/** Adds all tasks of a submission, or none. */
export function submit(change: Change, { key, tasks }: CommandOf<'submit'>): TaskResult<'submit'> {
  const { state } = change;
  const first = state.submissions.get(key);
  if (first !== undefined && !first.some((id) => isAbandoned(state, id))) {
    return accept({ taskIds: first, repeated: true });
  }
  const fault = findRunFault(state, tasks) ?? findFault(state, tasks) ?? refuseMixed(state, tasks);
  if (fault !== undefined) return fault;
  const replaced = new Set(tasks.flatMap(({ id }) => (isAbandoned(state, id) && forgetTask(change, id) ? [id] : [])));
  for (const spec of tasks) {
    const early = state.tasks.get(spec.id);
    if (early === undefined) queueTask(change, newRecord(change, spec), { notBefore: 0, reason: '' });
    else joinRound(change, early, newRecord(change, spec));
    // Dependents earlier in the submission were added before this task's state was known.
    if (replaced.has(spec.id) || blocksDependents(state, spec.id)) updateDependents(change, spec.id);
  }
  const taskIds = tasks.map((spec) => spec.id);
  // A replaced task keeps its dependents.
  extendChains(change, [...taskIds, ...[...replaced].flatMap((id) => [...state.index.dependentsOf(id)])]);
  state.submissions.set(key, taskIds);
  return accept({ taskIds, repeated: false });
}

export function newRecord({ state, index, at }: Change, spec: TaskSpec<FullId>): TaskRecord {
  const runId = applies('tasksInRuns', state) ? splitTaskId(spec.id).run : undefined;
  return {
    id: spec.id,
    spec,
    phase: { state: 'queued', notBefore: 0 },
    order: state.nextOrder++,
    submittedIndex: index,
    submittedAt: at,
    attempts: 0,
    failures: 0,
    losses: 0,
    approved: false,
    reason: '',
    notes: [],
    last: undefined,
    ...present({ runId }),
  };
}

/** A run must accept tasks, and dependencies stay within it, so that it can be removed as a whole. */
function findRunFault(state: MachineState, tasks: readonly TaskSpec<FullId>[]): Refusal | undefined {
  if (!applies('tasksInRuns', state)) return undefined;
  for (const { dependsOn, id } of tasks) {
    const { run } = splitTaskId(id);
    const sealed = run === undefined ? undefined : whySealed(state, run);
    if (sealed !== undefined) return sealed;
    const foreign = dependsOn.find((other) => splitTaskId(other).run !== run);
    if (foreign !== undefined) {
      return refuse('UNKNOWN_DEPENDENCY', `${id} cannot depend on ${foreign}: they are not in the same run`);
    }
  }
  return undefined;
}

function findFault(state: MachineState, tasks: readonly TaskSpec<FullId>[]): Refusal | undefined {
  const live = state.tasks.size - state.index.finished;
  if (live + tasks.length > MAX_LIVE_TASKS) {
    return refuse('LIMIT_EXCEEDED', `${live} tasks are open and at most ${MAX_LIVE_TASKS} may be; finish some first`);
  }
  const added = new Map<string, TaskSpec>();
  for (const spec of tasks) {
    const isJoining = isEarly(state.tasks.get(spec.id)) && spec.role?.name === 'tester' && !spec.role.isEarly;
    if (added.has(spec.id) || (state.tasks.has(spec.id) && !isAbandoned(state, spec.id) && !isJoining)) {
      return refuse('DUPLICATE_TASK', `there is a task ${spec.id} already; choose another id`);
    }
    added.set(spec.id, spec);
  }
  for (const spec of tasks) {
    const unknown = spec.dependsOn.find((id) => !added.has(id) && !state.tasks.has(id));
    if (unknown !== undefined) {
      const message = `${spec.id} depends on ${unknown}, which is neither submitted with it nor known`;
      return refuse('UNKNOWN_DEPENDENCY', message);
    }
  }
  // Existing tasks cannot depend on new ones.
  const [cycle] = cyclesIn(new Map(tasks.map(({ dependsOn, id }) => [id, dependsOn])));
  if (cycle === undefined) return undefined;
  return refuse('CYCLIC_DEPENDENCY', `tasks wait for each other: ${[...cycle, cycle[0]].join(' → ')}`);
}

/** True for a task that another submission may replace. */
function isAbandoned(state: MachineState, id: string): boolean {
  if (!applies('replaceAbandonedTasks', state)) return false;
  const record = state.tasks.get(id);
  return record?.phase.state === 'cancelled' && submissionStatus(record) === 'abandoned';
}

export interface IncompleteSubmission {
  /** Decreases with every part that arrives. */
  readonly left: number;
  /** `all`: all texts are in the log, and only gates are closed. */
  readonly has: 'all' | 'not all';
  /** Tasks that have not ended; those at the gate last, as they show that the submission is incomplete. */
  readonly taskIds: readonly FullId[];
}

/** Undefined when no task waits at the gate of this submission. */
export function incompleteSubmission(state: MachineState, key: string): IncompleteSubmission | undefined {
  const records = (state.submissions.get(key) ?? []).flatMap((id) => state.tasks.get(id) ?? []);
  const open = records.filter(({ phase }) => !isFinished(phase.state));
  const gated = open.filter((record) => submissionOfGate(record) === key);
  if (gated.length === 0) return undefined;
  const outlined = open.filter(({ spec }) => spec.title === OUTLINE_TITLE).length;
  const others = outlined === 0 ? [] : open.filter((record) => !gated.includes(record));
  return {
    left: gated.length + outlined,
    has: outlined === 0 ? 'all' : 'not all',
    taskIds: [...others, ...gated].map(({ id }) => id),
  };
}
