/** Validates tasks against the run that receives them, places them and submits them: the body of `Run.add`. */

import { randomUUID } from 'node:crypto';
import type { FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { admitTasks, type KeySources, type TaskFile, type TaskInput } from '#definitions/task-file/admit.ts';
import { withRunChecks, worktreeStepsOf } from '#definitions/task-file/checks.ts';
import { type KeyOptions, mergeOptionsOf, START_KEYS, taskDefaults } from '#definitions/task-file/fields.ts';
import type { InlineTask } from '#definitions/task-file/inline-tasks.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { openTasks, type PlanSource } from '#definitions/task-file/source.ts';
import type { SubmitCommand, TaskSpec } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { TOP_DIRECTORY, worktreeSpec } from '#domain/task/directory.ts';
import { isPrompt, type TaskDetail } from '#domain/task/task.ts';
import { fullIdOf, renameTask } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { isLarge, keyOf } from '#swarm/client/large-submission.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import { secretWarning } from '#views/secrets.ts';
import { checkSecondPassKept, checkTasksWithin } from '../config/restrictions.ts';
import { checkNotLoosened, defaultsFor, unusedKeyWarnings } from './submit-checks.ts';
import type { SubmitContext, SubmitTarget } from './submit-target.ts';
import { warningsAbout } from './submit-warnings.ts';
import { checkPlacement, planBranches } from './submit-worktrees.ts';
import { checkNoWorktrees } from './worktree-plan.ts';

export interface AddRequest extends Omit<KeyOptions, 'into' | 'tester'> {
  /** The tasks to add, or their source. The `KeyOptions` of the request apply to tasks without their own. */
  readonly tasks: readonly InlineTask[] | PlanSource;
  /** The content of `tasks`, if the caller has already opened them. Standard input can be read only once. */
  readonly input?: TaskInput;
  /** The keys of the project file, from `projectKeysOf`. Absent for a task that copies the settings of an earlier one. */
  readonly projectKeys?: ProjectKeys;
  /** Whether a model chose the tasks. They then may not loosen `projectKeys`. */
  readonly isDelegated?: boolean;
  /** Idempotency key: repeating a submission with it adds nothing, and returns the original ids. */
  readonly key?: string;
  /**
   * If true, an inline task with a `worktree` joins that result as a new task would, so its base and `history` are
   * chosen again.
   */
  readonly renewsBase?: boolean;
  /**
   * If true, an inline task has copied its `worktree` from unrelated work, so its waivers and reviewer are chosen
   * again; see `withRunChecks`.
   */
  readonly renewsChecks?: boolean;
  /** Also return the `records` of the tasks, at the cost of a query each. */
  readonly withRecords?: boolean;
}

export interface AddResult {
  /** The ids of the tasks as the log has them, in the order of the request: `RUN/TASK` in a run. */
  readonly taskIds: readonly FullId[];
  /** The run that has received the tasks; null for the default run. */
  readonly runId: string | null;
  /** Whether the idempotency key had been used before, so that nothing was added. */
  readonly repeated: boolean;
  /** Warnings that surfaces must show to the user, such as why no worker can take a task. */
  readonly warnings: readonly string[];
  /** The records of the tasks. Present if the request has `withRecords`. */
  readonly records?: readonly TaskDetail<FullId>[];
}

export function isInline(source: AddRequest['tasks']): source is readonly InlineTask[] {
  return Array.isArray(source);
}

function admitFor(request: AddRequest, input: TaskInput, sources: KeySources): TaskFile {
  const admitted = admitTasks(input, { ...sources, given: taskDefaults(request), tester: false });
  if (admitted.origin.tasks.every(({ steps }) => steps === undefined)) checkNoWorktrees(request);
  return admitted;
}

/** Validates tasks as far as is possible without a log. @throws SwarmError BAD_INPUT */
export function checkWithoutLog(request: AddRequest, input: TaskInput): void {
  commandOf(admitFor(request, input, { known: 'any', project: request.projectKeys }).tasks);
}

export async function addTasks(target: SubmitTarget, request: AddRequest, context: SubmitContext): Promise<AddResult> {
  const input = request.input ?? (await openTasks(request.tasks));
  const existing = isInline(request.tasks) ? [] : await target.client.query({ kind: 'tasks' });
  const known = existing.map(({ id }) => id);
  const { projectKeys = {} } = request;
  const defaults = await defaultsFor(target, context, projectKeys);
  const admitted = admitFor(request, input, { otherwise: defaults, known });
  const { tasks } = admitted.origin;
  const file = isInline(request.tasks) ? undefined : input.name;
  const merging = { ...mergeOptionsOf(projectKeys), ...mergeOptionsOf(admitted), ...mergeOptionsOf(request) };
  const joined = request.renewsBase ? tasks.find(({ spec }) => spec.worktree !== undefined)?.spec.worktree : undefined;
  const remote = request.remote ?? (target.run === undefined ? (admitted.remote ?? projectKeys.remote) : undefined);
  const branches =
    joined !== undefined || tasks.some(({ steps }) => steps !== undefined)
      ? await planBranches(target, { ...context, merging, tasks, ...present({ file, joined, remote }) })
      : undefined;
  const specs = tasks.map(({ spec, steps }) => {
    if (branches === undefined) return spec;
    if (steps !== undefined) return { ...spec, worktree: worktreeSpec(branches.place, steps) };
    if (!request.renewsBase || spec.worktree === undefined) return spec;
    const renewed = worktreeSpec(branches.place, stepsOf(spec.worktree));
    return { ...spec, worktree: request.renewsChecks ? withRunChecks(renewed, defaults) : renewed };
  });
  checkNotLoosened(specs, defaults, context);
  if (request.isDelegated) checkDelegated(specs, { defaults, projectKeys });
  const command = commandOf(specs, request.key);
  const notes = await checkPlacement(target, context, command.tasks);
  const aboutAgents = await checkAgents(target, context, command.tasks);
  const { repeated, taskIds } = await target.client.execute(command);
  const warnings = [
    ...admitted.warnings,
    ...unusedKeyWarnings(projectKeys, specs),
    ...(branches?.notes ?? []),
    ...notes,
    ...aboutAgents,
    ...ignoredKeyWarnings(admitted, target),
    ...(repeated ? [secretWarning(specs) ?? []].flat() : await warningsAbout(command.tasks, target, context)),
  ];
  const runId = target.run?.id ?? null;
  const inLog = (id: TaskId): FullId => fullIdOf({ runId }, id);
  const recordInLog = async (id: TaskId) => renameTask(await recordOf(target.client, id), inLog);
  const records = request.withRecords ? await Promise.all(taskIds.map(recordInLog)) : undefined;
  return { taskIds: taskIds.map(inLog), runId, repeated, warnings, ...present({ records }) };
}

/** Checks that a model's tasks keep the second pass of their run, and loosen no key of the project file. */
function checkDelegated(
  tasks: readonly TaskSpec[],
  { defaults, projectKeys }: Record<'defaults' | 'projectKeys', ProjectKeys>,
): void {
  for (const { id, worktree: keys } of tasks.filter(isPrompt))
    if (keys || defaults.workspace === 'worktree') checkSecondPassKept(`task ${id}`, { chosen: defaults, keys });
  // A task passes on the sandbox that the user has given it.
  const { sandbox, sandboxPaths } = defaults;
  checkTasksWithin({ ...projectKeys, ...present({ sandboxPaths }), ...(sandbox === 'off' && { sandbox }) }, tasks);
}

/**
 * Checks the agents that the tasks name, and returns notices. Most submissions name no agent, and need not load the
 * readers of agent files.
 */
async function checkAgents(
  target: SubmitTarget,
  context: SubmitContext,
  tasks: readonly TaskSpec[],
): Promise<readonly string[]> {
  if (tasks.every(({ agentName }) => agentName === undefined)) return [];
  return (await import('./named-agents.ts')).checkAddedAgents(target, context, tasks);
}

function ignoredKeyWarnings(admitted: TaskFile, target: SubmitTarget): readonly string[] {
  const { executor, into, runGoal } = admitted;
  return [
    ...(into === undefined || into === target.run?.into
      ? []
      : [`results will not be merged into ${into}; only "run" does that`]),
    ...(executor === undefined ? [] : ['`executor` is ignored: added tasks go to the existing workers']),
    ...(runGoal?.criteria.length ? ['the `criteria` of this file will not be checked; only "run" does that'] : []),
    ...(runGoal?.specification
      ? ['the tasks will not receive the `specification` of this file; only "run" passes it on']
      : []),
    ...(admitted.pushUnfinished === undefined ? [] : ['`pushUnfinished` is ignored: only "run" applies it']),
    ...[...START_KEYS, 'notify' as const]
      .filter((key) => admitted[key] && (key !== 'remote' || target.run !== undefined))
      .map((key) => `\`${key}\` is ignored: it applies only when "run" starts a new run`),
  ];
}

function stepsOf(worktree: WorktreeSpec): Partial<WorktreeSpec> {
  return {
    directory: TOP_DIRECTORY,
    ...worktreeStepsOf(worktree),
    ...present({ accepts: worktree.accepts, acceptsTests: worktree.acceptsTests }),
    ...present({ reverts: worktree.reverts, revertsAlso: worktree.revertsAlso }),
  };
}

function commandOf(tasks: readonly TaskSpec[], key?: string): SubmitCommand {
  const command = parseCommand({ kind: 'submit', key: key ?? randomUUID(), tasks }) as SubmitCommand;
  return key === undefined && isLarge(command) ? { ...command, key: keyOf(command.tasks) } : command;
}
