/** Builds the task that reverts a merged one, and finds the tasks that are related to that. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { markReverted, revertSourceOf } from '#consensus/tasks/task/reverts.ts';
import { sandboxSpecOf } from '#consensus/tasks/task/sandbox.ts';
import { isFinished, isPrompt, isSettled, type TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import { configuresAgent } from '#work/executors/variables.ts';

/** How much of a task's id goes into the id of its revert. It leaves room for the prefix and a number in 64 characters. */
const MAX_STEM_CHARS = 52;

/**
 * Checks that `task` can be reverted. `tasks` are all tasks of the project, with full ids. `openRun` is the id of the
 * unfinished run that would get the revert.
 *
 * @throws SwarmError WRONG_STATE if the task is not merged, is reverted, or has an unfinished revert.
 */
export function checkRevertible(task: TaskJson, tasks: readonly TaskJson[], openRun?: string): void {
  const { id, merged, state } = task;
  if (state !== 'completed' || !merged) {
    const remedy = isFinished(state) ? '' : `; to stop it, run: raft-manager task cancel ${id}`;
    const cause = state === 'completed' ? 'it has merged no changes' : `it is ${state}, not merged${remedy}`;
    throw new SwarmError('WRONG_STATE', `cannot revert ${id}: ${cause}`);
  }
  const done = markReverted(tasks).find((other) => other.id === id)?.revertedBy;
  if (done !== undefined) {
    const message = `${id} is already reverted by ${done}; to restore it, run: raft-manager task revert ${done}`;
    throw new SwarmError('WRONG_STATE', message);
  }
  // A failed task keeps its run from landing until it is retried or dropped.
  const isOpen = (revert: TaskJson): boolean =>
    revert.state === 'failed' && openRun !== undefined && revert.runId === openRun;
  const pending = tasks
    .filter((other) => other.source === revertSourceOf(task) && other.id !== id)
    .find((revert) => !isFinished(revert.state) || isOpen(revert));
  if (pending === undefined) return;
  const message = `${id} is already being reverted by ${pending.id}, which is ${pending.state}; see "raft-manager ${isSettled(pending.state) ? 'review' : `task show ${pending.id}`}"`;
  throw new SwarmError('WRONG_STATE', message);
}

/** The tasks that depend on `id`, directly or not, in the order of `tasks`. Cancelled and reverted ones are left out. */
export function dependentsOf(id: string, tasks: readonly TaskJson[]): readonly TaskJson[] {
  const direct = new Map<string, string[]>();
  for (const task of tasks) {
    for (const dependency of task.dependsOn) {
      if (direct.get(dependency)?.push(task.id) === undefined) direct.set(dependency, [task.id]);
    }
  }
  const found = new Set(direct.get(id));
  // Iteration also visits the ids that are added meanwhile.
  for (const one of found) for (const next of direct.get(one) ?? []) found.add(next);
  return tasks.filter(
    ({ id: one, revertedBy, state }) => found.has(one) && state !== 'cancelled' && revertedBy === undefined,
  );
}

export interface TaskToRevert {
  readonly task: TaskJson;
  readonly spec: TaskSpec & { readonly worktree: WorktreeSpec };
  /** The commit that added the task to the result, and the subject of the revert. */
  readonly commit: string;
  readonly subject: string;
}

/**
 * Builds the spec of a revert, with the checks, variables, sandbox and limits of the reverted task. It is a prompt if
 * `hasAgent`, so that the agent gets conflicts and failures of `verify`. `taken` has the bare ids of the run that
 * receives the revert.
 */
export function revertSpec(
  { commit, spec, subject, task }: TaskToRevert,
  { hasAgent, taken }: { readonly hasAgent: boolean; readonly taken: ReadonlySet<string> },
): TaskSpec {
  const stem = `revert-${bareId(task.id).slice(0, MAX_STEM_CHARS)}`;
  let id = stem;
  for (let number = 2; taken.has(id); number++) id = `${stem}-${number}`;
  const { env, envFrom, maxCostMicros, maxTokens, maxTurns, model, requires, retries, stallMs, timeoutMs } = spec;
  // A command may set variables that would lift the restrictions of an agent.
  const isSafe = isPrompt(spec) || ![...Object.keys(env), ...(envFrom ?? [])].some(configuresAgent);
  const command = `git revert --no-commit -m 1 ${commit}`;
  const prompt = [
    `Revert task ${bareId(task.id)}, which commit ${commit} added. Undo its changes and keep all later work.`,
    `If the worktree does not have the revert yet, start with: ${command}`,
  ].join('\n');
  return present({
    ...{ id, title: subject, source: revertSourceOf(task), priority: 'critical' as const, dependsOn: [] },
    ...{ env, envFrom, requires, retries, timeoutMs, ...sandboxSpecOf(spec) },
    ...(hasAgent && isSafe ? { prompt, maxCostMicros, maxTokens, maxTurns, model, stallMs } : { run: command }),
    worktree: { ...spec.worktree, reverts: commit },
  });
}
