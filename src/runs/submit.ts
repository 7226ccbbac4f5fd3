/** Adds tasks to the default run or to a run, for every surface. */

import { randomUUID } from 'node:crypto';
import { hasCode, SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { isLarge, keyOf } from '../swarm/client/large-submission.ts';
import { recordOf } from '../swarm/client/task-requests.ts';
import { type CheckKeys, checkSpecOf, overlay, withRunChecks } from '../swarm/task-file/checks.ts';
import { type Besides, type MergeOptions, mergeOptionsOf, withOverrides } from '../swarm/task-file/fields.ts';
import { type InlineTask, readInlineTasks, type UnplacedTask } from '../swarm/task-file/inline-tasks.ts';
import type { SubmitCommand, TaskSpec } from '../tasks/command.ts';
import { TOP_DIRECTORY, worktreeSpec } from '../tasks/directory.ts';
import { type SandboxSpec, sandboxSpecOf } from '../tasks/sandbox.ts';
import { parseCommand } from '../tasks/schema.ts';
import { secretWarning } from '../tasks/secrets.ts';
import type { TaskDetail } from '../tasks/task.ts';
import { qualifiedId, splitTaskId } from '../tasks/task-id.ts';
import type { WorktreeSpec } from '../tasks/worktree.ts';
import { checkLevelForChecks, checkNotLoosened, defaultsFor, withKnownHints } from './submit-checks.ts';
import { type SubmitContext, type Target, type TargetChoice, withTarget } from './submit-target.ts';
import { warningsAbout } from './submit-warnings.ts';
import { checkPlacement, planBranches } from './submit-worktrees.ts';
import { checkNoWorktrees, taskDefaults, type WorktreeOptions } from './worktree-plan.ts';

/** A task file: its path (`-` is standard input), or its YAML or JSON text with a name for messages. */
type TaskSource = { readonly path: string } | { readonly name: string; readonly text: string };

export interface SubmitRequest
  extends TargetChoice,
    CheckKeys,
    SandboxSpec,
    Pick<WorktreeOptions, 'batch' | 'history' | 'remote' | 'setup' | 'verify' | 'workspace'> {
  /** `workspace`, `setup`, `verify`, `retries` and the `CheckKeys` of the request apply to tasks without their own. */
  readonly tasks: readonly InlineTask[] | TaskSource;
  readonly retries?: number;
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
  const read = await openTasks(request.tasks);
  try {
    return await withTarget(context, request, (target) => submitTo(target, { context, read, request }));
  } catch (error) {
    // Invalid tasks are reported first, because starting a swarm would not help.
    if (hasCode(error, 'NOT_RUNNING'))
      commandOf(readFor(read, request, { known: 'any' }).tasks.map(({ spec }) => spec));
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

interface ReadTasks extends MergeOptions {
  readonly tasks: readonly UnplacedTask[];
  /** The name of the task file, if there is one; also `into` and `executor`. */
  readonly file?: string;
  readonly into?: string;
  readonly executor?: string;
  readonly fileWarnings?: readonly string[];
}

/** Validation depends on the run and the log, but standard input can be read only once. */
type Reader = (besides: Besides) => ReadTasks;

async function openTasks(source: SubmitRequest['tasks']): Promise<Reader> {
  if (isInline(source)) {
    return ({ given = {}, otherwise = {} }) => ({
      tasks: withOverrides(readInlineTasks(source, overlay(otherwise, given)), given),
    });
  }
  // Inline tasks do not need the YAML parser.
  const { parseTaskFile, readTaskText } = await import('../swarm/task-file/task-file.ts');
  const { name, text } = 'path' in source ? { name: source.path, text: await readTaskText(source.path) } : source;
  return (besides) => {
    const { batch, executor, history, into, origin, warnings } = parseTaskFile(name, text, besides);
    return { tasks: origin.tasks, file: name, fileWarnings: warnings, ...present({ batch, executor, history, into }) };
  };
}

function isInline(source: SubmitRequest['tasks']): source is readonly InlineTask[] {
  return Array.isArray(source);
}

function readFor(read: Reader, request: SubmitRequest, besides: Besides): ReadTasks {
  const result = read({ ...besides, given: taskDefaults(request) });
  if (result.tasks.every(({ steps }) => steps === undefined)) checkNoWorktrees(request);
  return result;
}

async function submitTo(
  target: Target,
  {
    context,
    read,
    request,
  }: { readonly context: SubmitContext; readonly read: Reader; readonly request: SubmitRequest },
): Promise<Submission> {
  const existing = isInline(request.tasks) ? [] : await target.client.query({ kind: 'tasks' });
  const known = existing.map(({ id }) => id);
  const defaults = await defaultsFor(target, context);
  const {
    executor,
    file,
    fileWarnings = [],
    into,
    tasks,
    ...keys
  } = readFor(read, request, { otherwise: defaults, known });
  await checkLevelForChecks(
    target,
    tasks.map(({ spec, steps }) => ({ ...(steps ?? spec.worktree), ...sandboxSpecOf(spec) })),
  );
  const merging = { ...keys, ...mergeOptionsOf(request) };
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
    ...fileWarnings,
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
  const { directory = TOP_DIRECTORY, maxFileBytes, reverts, setup, verify } = worktree;
  return { ...present({ directory, maxFileBytes, setup, verify, reverts }), ...checkSpecOf(worktree) };
}

function commandOf(tasks: readonly TaskSpec[], key?: string): SubmitCommand {
  const command = parseCommand({ kind: 'submit', key: key ?? randomUUID(), tasks }) as SubmitCommand;
  return key === undefined && isLarge(command) ? { ...command, key: keyOf(command.tasks) } : command;
}
