/** Turns what the planner of a running run proposes into tasks. It chooses their work and agent, never their settings. */
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '../commands/command.ts';
import { cyclesIn } from '../task/cycles.ts';
import { isFinished, isPrompt, type TaskRecord } from '../task/task.ts';
import { bareId, qualifiedId, TASK_ID_PATTERN } from '../task/task-id.ts';
import type { ProposedTask } from './goal.ts';

/** The planner's task, and all tasks of its run. */
interface Situation {
  readonly planner: TaskRecord;
  readonly tasks: readonly TaskRecord[];
}

/** The task that waits for `planner`. Undefined if a user has decided on it meanwhile. */
export function subjectOf({ planner, tasks }: Situation): TaskRecord | undefined {
  const subject = tasks.find(({ id }) => bareId(id) === planner.spec.role?.subject);
  const isWaiting = subject?.phase.state === 'queued' || subject?.phase.state === 'blocked';
  return isWaiting && subject.spec.dependsOn.includes(planner.id) ? subject : undefined;
}

/** Whether the planner may replace the work of a task. */
export function isReplaceable({ attempts, id, phase, spec }: TaskRecord, planner: TaskRecord): boolean {
  if (!isPrompt(spec) || (spec.role ?? spec.worktree?.reverts ?? spec.worktree?.takesOut) !== undefined) return false;
  return bareId(id) === planner.spec.role?.subject || (attempts === 0 && !isFinished(phase.state));
}

/** The settings of `spec` for other work. The agent and the waivers of one task do not extend to it; a check has those of its run. */
export function settingsOf(spec: TaskSpec<FullId>): TaskSpec<FullId> {
  const { agentName: _agent, continues: _continues, files: _files, role, source: _source, ...settings } = spec;
  if (role !== undefined || spec.worktree === undefined) return { ...settings, dependsOn: [] };
  const {
    accepts: _accepts,
    acceptsTests: _keys,
    checkChanges: _checks,
    testChanges: _tests,
    ...worktree
  } = spec.worktree;
  return { ...settings, dependsOn: [], worktree };
}

/** What keeps a proposal from being applied, in words for the planner. */
export function proposalErrors(proposed: readonly ProposedTask[], { planner, tasks }: Situation): readonly string[] {
  const known = new Map(tasks.map((task) => [bareId(task.id), task]));
  const ids = proposed.map(({ id }) => id);
  const canFinish = (id: string): boolean => {
    const task = known.get(id);
    if (task === undefined) return ids.includes(id);
    return task.spec.role === undefined && !['blocked', 'cancelled', 'failed'].includes(task.phase.state);
  };
  const errors = proposed.flatMap(({ agentName, dependsOn, id }, at) => {
    const task = known.get(id);
    if (!TASK_ID_PATTERN.test(`run/${id}`))
      return `the id "${id}" must have 1 to 64 of the characters A-Z a-z 0-9 . _ -`;
    if (ids.indexOf(id) < at) return `the id ${id} is used twice`;
    if (task !== undefined && !isReplaceable(task, planner)) return `task ${id} cannot be replaced; choose a new id`;
    const kept = task?.spec.agentName;
    if (kept !== undefined && (agentName ?? kept) !== kept) return `task ${id} must keep its agent ${kept}`;
    return dependsOn
      .filter((other) => !canFinish(other))
      .map((other) => `${id} cannot depend on ${other}, which is not a coding task that is completed or still to come`);
  });
  if (errors.length > 0) return errors;
  const graph = new Map([...known].map(([id, { spec }]) => [id, spec.dependsOn.map(bareId)]));
  for (const { dependsOn, id } of proposed) graph.set(id, [...(graph.get(id) ?? []), ...dependsOn]);
  const [cycle] = cyclesIn(graph);
  return cycle === undefined ? [] : [`these tasks would wait for each other: ${cycle.join(', ')}`];
}

/**
 * Builds the spec of a proposed task; the proposal must have no errors. A new task has the settings of `subject`. A
 * replaced task keeps its own settings and its dependencies.
 */
export function specOf(
  proposed: ProposedTask,
  subject: TaskRecord,
  replaced: TaskRecord | undefined,
): TaskSpec<FullId> {
  const { agentName, dependsOn, files, id, prompt, title } = proposed;
  const inRun = (bare: string): string => qualifiedId(subject.runId ?? '', bare);
  const settings = replaced?.spec ?? settingsOf(subject.spec);
  const dependencies = new Set([...settings.dependsOn, ...dependsOn.map(inRun)]);
  return { ...settings, ...present({ agentName, files }), id: inRun(id), title, prompt, dependsOn: [...dependencies] };
}
