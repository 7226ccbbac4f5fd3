/** Continues the conversation of a finished task as a new task. */

import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { DEFAULT_CHECKS } from '../swarm/task-file/checks.ts';
import { SHARED_KEYS, writeKeys } from '../swarm/task-file/fields.ts';
import type { InlineTask } from '../swarm/task-file/inline-tasks.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { TOP_DIRECTORY } from '../tasks/directory.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import { secretWarning } from '../tasks/secrets.ts';
import { bareId, qualifiedId } from '../tasks/task-id.ts';
import { findRepository } from '../workspace/check.ts';
import { commitOf, resultBranch } from '../workspace/place.ts';
import { withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import { keepsTarget, planContinuation } from './continuation.ts';
import { tryResume } from './decide.ts';
import { type Destination, destinationIn } from './destination.ts';
import { detachRun } from './detach.ts';
import { followUpId, followUpSpec } from './follow-up-task.ts';
import { submitTasks } from './submit.ts';
import { historyNameOf } from './transcript.ts';
import { isSharedResult } from './worktree-plan.ts';

export interface FollowUpRequest {
  /** `RUN/TASK` or an unambiguous bare id. */
  readonly task: string;
  /** The next message for the agent. */
  readonly text: string;
  /** The bare id of the new task. Default: `TASK-follow-up`, with a number if that is taken. */
  readonly id?: string | undefined;
}

export interface FollowUp {
  /** Of the new task: `RUN/TASK` in a run. */
  readonly taskId: string;
  /** Null: the default run. */
  readonly runId: string | null;
  /** The earlier run had ended, so the task is in a new, detached one. */
  readonly isNewRun: boolean;
  /** Surfaces must show them. */
  readonly warnings: readonly string[];
}

/**
 * Adds the follow-up to the run of the finished task, or starts a new run with the same settings if that has ended. A run
 * that needs review is resumed for it, and its other tasks stay as they are.
 *
 * @throws SwarmError UNKNOWN_TASK; WRONG_STATE unless it is a finished prompt task; BAD_INPUT; DUPLICATE_TASK; NOT_RUNNING for
 *   a task without a run whose swarm is down; the errors of starting a run.
 */
export async function followUp(context: RunContext, request: FollowUpRequest): Promise<FollowUp> {
  const { run, spec } = await withCatalog(context, async (catalog) => {
    const entry = await catalog.task(request.task);
    const { log, task } = entry;
    const earlier = await log.spec(task.id);
    if (earlier === null) throw new SwarmError('UNKNOWN_TASK', `task ${task.id} was removed from the history`);
    const siblings = (await log.tasks(entry.run?.id)).filter((one) => one.runId === task.runId);
    const taken = siblings.map((one) => bareId(one.id));
    const { id = followUpId(task.id, taken), text } = request;
    if (id.includes('/')) throw new SwarmError('BAD_INPUT', `invalid id ${id}: expected an id without a run`);
    return { run: entry.run, spec: followUpSpec({ task, spec: earlier, history: historyNameOf(entry) }, { id, text }) };
  });
  if (run === undefined || !hasEnded(run.state)) return addTask(context, spec, run);
  const planned = await planContinuation(context, spec, run);
  await detachRun(planned, { budget: {}, keep: false, withPatches: false, isAttended: false }, context);
  const { id: runId } = await withCatalog(context, async (catalog) => (await catalog.run(planned.key)).run);
  return { taskId: qualifiedId(runId, spec.id), runId, isNewRun: true, warnings: warningsAbout(spec) };
}

/** Where `followUp` would put its task. @throws SwarmError UNKNOWN_TASK */
export async function previewFollowUp(context: RunContext, name: string): Promise<Destination> {
  const { run, task } = await withCatalog(context, (catalog) => catalog.task(name));
  const destination = destinationIn(context, run);
  if (run === undefined) return destination;
  // Unlike a run that needs review, an interrupted one is not resumed.
  const placement = run.state === 'interrupted' ? 'added' : destination.placement;
  const isDelivered = task.worktree !== null && (placement !== 'new' || keepsTarget(run));
  return { ...destination, placement, ...(!isDelivered && { into: null, pullRequestBase: null }) };
}

async function addTask(context: RunContext, spec: TaskSpec, run: RunJson | undefined): Promise<FollowUp> {
  const request = {
    tasks: [await placed(context, spec, run)],
    renewsBase: true,
    ...present({ run: run?.key, remote: spec.worktree?.remote }),
  };
  const { runId, taskIds, warnings } = await submitTasks(context, request);
  const added = { taskId: taskIds[0] ?? spec.id, runId, isNewRun: false };
  if (run?.state !== 'needs-review') return { ...added, warnings };
  await tryResume(context, run.key, { by: context.identity.name, decisions: new Map() });
  return { ...added, warnings: warningsAbout(spec) };
}

/** Outside runs a result branch is deleted or reset once it is merged; the task then starts from `HEAD`. */
async function placed({ cwd }: RunContext, spec: TaskSpec, run: RunJson | undefined): Promise<InlineTask> {
  const { worktree, ...task } = spec;
  if (worktree === undefined) return { ...task, workspace: 'shared' };
  if (worktree.run === run?.id) return spec;
  const result = await commitOf({ repository: await findRepository(cwd) }, `refs/heads/${resultBranch(worktree.run)}`);
  if (result !== undefined && !isSharedResult(worktree.run)) return spec;
  const keys = writeKeys(SHARED_KEYS, { directory: TOP_DIRECTORY, ...DEFAULT_CHECKS, ...worktree });
  return { ...task, ...keys, workspace: 'worktree' };
}

function warningsAbout(spec: TaskSpec): readonly string[] {
  return [secretWarning([spec]) ?? []].flat();
}
