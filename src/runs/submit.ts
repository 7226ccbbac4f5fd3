/** Adds tasks to the default run or to a run, for every surface. */

import { randomUUID } from 'node:crypto';
import { hasCode, SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { isLarge, keyOf } from '../swarm/client/large-submission.ts';
import { recordOf } from '../swarm/client/task-requests.ts';
import { admitTasks, type Besides, type TaskFile, type TaskInput } from '../swarm/task-file/admit.ts';
import { withRunChecks, worktreeStepsOf } from '../swarm/task-file/checks.ts';
import { type KeyOptions, mergeOptionsOf, taskDefaults } from '../swarm/task-file/fields.ts';
import type { InlineTask } from '../swarm/task-file/inline-tasks.ts';
import { openTasks, type PlanSource } from '../swarm/task-file/source.ts';
import type { SubmitCommand, TaskSpec } from '../tasks/command.ts';
import { TOP_DIRECTORY, worktreeSpec } from '../tasks/directory.ts';
import { sandboxSpecOf } from '../tasks/sandbox.ts';
import { parseCommand } from '../tasks/schema.ts';
import { secretWarning } from '../tasks/secrets.ts';
import type { TaskDetail } from '../tasks/task.ts';
import { qualifiedId, splitTaskId } from '../tasks/task-id.ts';
import type { WorktreeSpec } from '../tasks/worktree.ts';
import { checkLevelForChecks, checkNotLoosened, defaultsFor, withKnownHints } from './submit-checks.ts';
import { type SubmitContext, type Target, type TargetChoice, withTarget } from './submit-target.ts';
import { warningsAbout } from './submit-warnings.ts';
import { checkPlacement, planBranches } from './submit-worktrees.ts';
import { checkNoWorktrees, type WorktreeOptions } from './worktree-plan.ts';

export interface SubmitRequest extends TargetChoice, Omit<KeyOptions, 'into'>, Pick<WorktreeOptions, 'remote'> {
  /** The `KeyOptions` of the request apply to tasks without their own. */
  readonly tasks: readonly InlineTask[] | PlanSource;
  /** Idempotency key: repeating a submission with it adds nothing, and returns the original ids. */
  readonly key?: string;
  /** An inline task with a `worktree` joins that result as a new task would, so its base and `history` are chosen again. */
  readonly renewsBase?: boolean;
  /** An inline task with a `worktree` has copied it from unrelated work; see `withRunChecks`. */
  readonly renewsChecks?: boolean;
  /** Also return the `records` of the tasks, at the cost of a query each. */
  readonly withRecords?: boolean;
}

export interface Submission {
  /** As in the log, in the order of the request: `RUN/TASK` in a run. */
  readonly taskIds: readonly string[];
  /** Null: the default run. */
  readonly runId: string | null;
  /** The key had been used before, so nothing was added. */
  readonly repeated: boolean;
  /** What the user should know, such as why no worker can take a task. Surfaces must show them. */
  readonly warnings: readonly string[];
  /** Present with `withRecords`. */
  readonly records?: readonly TaskDetail[];
}

/**
 * Adds all tasks or none. They may depend on each other and on tasks in the log.
 *
 * @throws SwarmError BAD_INPUT for invalid tasks, or if several runs could be meant; NOT_RUNNING; UNKNOWN_RUN;
 *   WRONG_STATE if the run has ended; DUPLICATE_TASK, UNKNOWN_DEPENDENCY, CYCLIC_DEPENDENCY, LIMIT_EXCEEDED;
 *   LEVEL_TOO_LOW; OWN_WORK if the caller is a task and loosens the checks.
 */
export async function submitTasks(context: SubmitContext, given: SubmitRequest): Promise<Submission> {
  const request = withRunOfIds(given);
  const input = await openTasks(request.tasks);
  try {
    return await withTarget(context, request, (target) => submitTo(target, { context, input, request }));
  } catch (error) {
    // Invalid tasks are reported first, because starting a swarm would not help.
    if (hasCode(error, 'NOT_RUNNING')) commandOf(admitFor(request, input, { known: 'any' }).tasks);
    throw error;
  }
}

/** An id of the form `RUN/TASK` names the run, as `run` does. */
function withRunOfIds(request: SubmitRequest): SubmitRequest {
  if (!isInline(request.tasks)) return request;
  let { run } = request;
  const tasks = request.tasks.map((task) => {
    // Programs may pass anything; the reader reports it.
    const named = typeof task?.id === 'string' ? splitTaskId(task.id) : undefined;
    if (named?.run === undefined || named.run === '') return task;
    if (run !== undefined && run !== named.run) {
      throw new SwarmError('BAD_INPUT', `task ${task.id} is not in run ${run}; add the tasks of each run separately`);
    }
    run = named.run;
    return { ...task, id: named.task };
  });
  return { ...request, tasks, ...present({ run }) };
}

function isInline(source: SubmitRequest['tasks']): source is readonly InlineTask[] {
  return Array.isArray(source);
}

function admitFor(request: SubmitRequest, input: TaskInput, besides: Besides): TaskFile {
  const admitted = admitTasks(input, { ...besides, given: taskDefaults(request) });
  if (admitted.origin.tasks.every(({ steps }) => steps === undefined)) checkNoWorktrees(request);
  return admitted;
}

async function submitTo(
  target: Target,
  {
    context,
    input,
    request,
  }: { readonly context: SubmitContext; readonly input: TaskInput; readonly request: SubmitRequest },
): Promise<Submission> {
  const existing = isInline(request.tasks) ? [] : await target.client.query({ kind: 'tasks' });
  const known = existing.map(({ id }) => id);
  const defaults = await defaultsFor(target, context);
  const admitted = admitFor(request, input, { otherwise: defaults, known });
  const { executor, into } = admitted;
  const { tasks } = admitted.origin;
  const file = isInline(request.tasks) ? undefined : input.name;
  await checkLevelForChecks(
    target,
    tasks.map(({ spec, steps }) => ({ ...(steps ?? spec.worktree), ...sandboxSpecOf(spec) })),
  );
  const merging = { ...mergeOptionsOf(admitted), ...mergeOptionsOf(request) };
  const joined = request.renewsBase ? tasks.find(({ spec }) => spec.worktree !== undefined)?.spec.worktree : undefined;
  const branches =
    joined !== undefined || tasks.some(({ steps }) => steps !== undefined)
      ? await planBranches(target, { ...context, merging, tasks, ...present({ file, joined, remote: request.remote }) })
      : undefined;
  const specs = tasks.map(({ spec, steps }) => {
    const own = steps ?? (joined && spec.worktree && stepsOf(spec.worktree));
    if (branches === undefined || own === undefined) return spec;
    const worktree = worktreeSpec(branches.place, own);
    return { ...spec, worktree: request.renewsChecks && !steps ? withRunChecks(worktree, defaults) : worktree };
  });
  checkNotLoosened(specs, defaults, context);
  const command = commandOf(await withKnownHints(target, specs), request.key);
  const notes = await checkPlacement(target, context, command.tasks);
  const { repeated, taskIds } = await target.client.execute(command);
  const warnings = [
    ...admitted.warnings,
    ...(branches?.notes ?? []),
    ...notes,
    ...(into === undefined || into === target.run?.into
      ? []
      : [`results will not be merged into ${into}; only "run" does that`]),
    ...(executor === undefined ? [] : ['`executor` is ignored: added tasks go to the existing workers']),
    ...(repeated ? [secretWarning(specs) ?? []].flat() : await warningsAbout(command.tasks, target, context)),
  ];
  const runId = target.run?.id ?? null;
  const inLog = (id: string): string => (runId === null ? id : qualifiedId(runId, id));
  const recordInLog = async (id: string): Promise<TaskDetail> => {
    const record = await recordOf(target.client, id);
    return { ...record, id: inLog(id), dependsOn: record.dependsOn.map(inLog) };
  };
  const records = request.withRecords ? await Promise.all(taskIds.map(recordInLog)) : undefined;
  return { taskIds: taskIds.map(inLog), runId, repeated, warnings, ...present({ records }) };
}

function stepsOf(worktree: WorktreeSpec): Partial<WorktreeSpec> {
  return { directory: TOP_DIRECTORY, ...worktreeStepsOf(worktree), ...present({ reverts: worktree.reverts }) };
}

function commandOf(tasks: readonly TaskSpec[], key?: string): SubmitCommand {
  const command = parseCommand({ kind: 'submit', key: key ?? randomUUID(), tasks }) as SubmitCommand;
  return key === undefined && isLarge(command) ? { ...command, key: keyOf(command.tasks) } : command;
}
