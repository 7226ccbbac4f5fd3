/** Whether a worker can do a task. What it cannot do, it leaves to the others. */

import { hasCode, isTransient } from '#base/errors/errors.ts';
import { isExecutorName } from '#definitions/agents/executor-name.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { startingMachineOf } from '#domain/run/sharing.ts';
import { usesWorkerModel } from '#domain/task/task.ts';
import { runsModel } from '../../executors/model-support.ts';
import { checkExecutor, createExecutor } from '../../executors/registry.ts';
import { checkRemote } from '../../git/remote-refs.ts';
import { whyStepsUnconfined } from '../../sandbox/unconfined-steps.ts';
import { findRepository } from '../../worktree/checkout/check.ts';
import { fetchCommits } from '../../worktree/result/result-branch.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { whyNotConfined } from './strict-attempt.ts';

/**
 * Why this machine can neither work for another machine's run nor hold its merge queue: it lacks the sandbox or the
 * remote. Undefined if it has them, or if an outage keeps it from knowing.
 */
export async function whyUnfitForRun(
  spec: TaskSpec,
  options: AttemptOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { environment, workspace } = options;
  const others = tasksOfOtherMachine(options, spec.worktree?.run ?? '');
  const unconfined = (await whyNotConfined(spec, options)) ?? (await whyStepsUnconfined(others, environment));
  if (unconfined !== undefined || spec.worktree?.remote === undefined) return unconfined;
  const { base, remote, run } = spec.worktree;
  return missingIn(async () => {
    const clone = { repository: await findRepository(workspace), root: workspace, run };
    await checkRemote(clone, remote);
    await fetchCommits(clone, [base], { remote, signal });
  });
}

/**
 * The tasks of a run that was started on another machine; none for any other run. Its user was not told if this machine
 * has no sandbox, so it must not run their `setup` and `verify` without one.
 */
export function* tasksOfOtherMachine(
  { instanceId, machine }: Pick<AttemptOptions, 'instanceId' | 'machine'>,
  runId: string,
): Iterable<TaskSpec> {
  const sharing = machine.runs.get(runId)?.plan.sharing;
  const self = machine.instances.get(instanceId);
  if (sharing === undefined || self?.runKey !== undefined) return;
  // Two machines may have one name, so the name decides only if the host has no workers of its own.
  if (sharing.helpers === 'all' && startingMachineOf(sharing) === self?.machine) return;
  for (const record of machine.tasks.values()) if (record.runId === runId) yield record.spec;
}

/** Why this machine cannot run the reviewer or the role of a task; undefined if it has their clients. */
export function whyNoClient(
  { role, worktree }: TaskSpec,
  { environment }: AttemptOptions,
): Promise<string | undefined> {
  const clients = [role?.executor, worktree?.review?.executor].flatMap((name) => name ?? []).filter(isExecutorName);
  return missingIn(async () => {
    for (const name of clients) await checkExecutor(await createExecutor(name), environment);
  });
}

async function missingIn(check: () => Promise<void>): Promise<string | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (isTransient(error)) return undefined;
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    return error.message;
  }
}

/** Returns a model that the task names for its worker's executor, and that `executor` cannot be expected to run. */
export function foreignModel(spec: TaskSpec, executor: string): string | undefined {
  const { model, role, worktree } = spec;
  const own = usesWorkerModel(spec) ? (role?.model ?? model) : undefined;
  const ofReviewer = worktree?.review?.executor === undefined ? worktree?.review?.model : undefined;
  return [own, ofReviewer].find((name) => name !== undefined && !runsModel(executor, name));
}
