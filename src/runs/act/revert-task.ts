/** Builds the task that reverts merged work, and checks that no other does. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { listRevertedItemIds, markReverted, revertSourceOf, withoutRevert } from '#domain/task/reverts.ts';
import { sandboxSpecOf } from '#domain/task/sandbox.ts';
import { isFinished, isPrompt, isSettled, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { nameItem } from '#views/item-names.ts';
import { configuresAgent } from '#work/executors/variables.ts';
import type { RevertTarget } from './revert-target.ts';
import { alreadyReverted } from './revert-target.ts';

/** How much of a task's id goes into the id of its revert. It leaves room for the prefix and a number in 64 characters. */
const MAX_STEM_CHARS = 52;

/**
 * Checks that the target can be reverted. `tasks` are all tasks of the project, with full ids. `openRun` is the id of the
 * unfinished run that would get the revert.
 *
 * @throws SwarmError WRONG_STATE if the task is not merged, is reverted, or has an unfinished revert.
 */
export function checkRevertible(
  { items, name, task }: Pick<RevertTarget, 'items' | 'name' | 'task'>,
  tasks: readonly TaskJson[],
  openRun?: string,
): void {
  const { id, merged, state } = task;
  if (state !== 'completed' || !merged) {
    const remedy = isFinished(state) ? '' : `; to stop it, run: raft-manager task cancel ${id}`;
    const cause = state === 'completed' ? 'it has merged no changes' : `it is ${state}, not merged${remedy}`;
    throw new SwarmError('WRONG_STATE', `cannot revert ${id}: ${cause}`);
  }
  const done = markReverted(tasks).find((other) => other.id === id)?.revertedBy;
  if (done !== undefined) throw alreadyReverted(id, done);
  // A failed task keeps its run from landing until it is retried or dropped.
  const isOpen = (revert: TaskJson): boolean =>
    revert.state === 'failed' && openRun !== undefined && revert.runId === openRun;
  // The revert of other items may include one of these.
  const findItem = (other: TaskJson): string | undefined =>
    other.source?.startsWith(`revert:${task.runId}/`)
      ? listRevertedItemIds(other).find((one) => items.includes(one))
      : undefined;
  const pending = tasks
    .filter((other) => (other.source === revertSourceOf(task) || findItem(other)) && other.id !== id)
    .find((revert) => !isFinished(revert.state) || isOpen(revert));
  if (pending === undefined) return;
  const item = findItem(pending);
  const subject = item === undefined || item === items[0] ? name : `${nameItem(item)}, which needs ${name},`;
  const message = `${subject} is already being reverted by ${pending.id}, which is ${pending.state}; see "raft-manager ${isSettled(pending.state) ? 'review' : `task show ${pending.id}`}"`;
  throw new SwarmError('WRONG_STATE', message);
}

export interface TaskToRevert extends Pick<RevertTarget, 'items' | 'task'> {
  readonly spec: TaskSpec & { readonly worktree: WorktreeSpec };
  /** The commits that added the work to the result, newest first, and the subject of the revert. */
  readonly commits: readonly string[];
  readonly subject: string;
}

/**
 * Builds the spec of a revert, with the checks, variables, sandbox and limits of the reverted task. It is a prompt if
 * `hasAgent`, so that the agent gets conflicts and failures of `verify`. `taken` has the bare ids of the run that
 * receives the revert.
 */
export function revertSpec(
  { commits, items, spec, subject, task }: TaskToRevert,
  { hasAgent, taken }: { readonly hasAgent: boolean; readonly taken: ReadonlySet<string> },
): TaskSpec {
  const stem = `revert-${(items[0] ?? bareId(task.id)).slice(0, MAX_STEM_CHARS)}`;
  let id = stem;
  for (let number = 2; taken.has(id); number++) id = `${stem}-${number}`;
  const { env, envFrom, maxCostMicros, maxTokens, maxTurns, model, requires, retries, stallMs, timeoutMs } = spec;
  // A command may set variables that would lift the restrictions of an agent.
  const isSafe = isPrompt(spec) || ![...Object.keys(env), ...(envFrom ?? [])].some(configuresAgent);
  const [reverts, ...earlier] = commits;
  const command = `git revert --no-commit -m 1 ${commits.join(' ')}`;
  const added = `commit${earlier.length === 0 ? '' : 's'} ${commits.join(', ')}`;
  const prompt = [
    `Revert ${items.join(', ') || `task ${bareId(task.id)}`}, which ${added} added. Undo its changes and keep all later work.`,
    `If the worktree does not have the revert yet, start with: ${command}`,
  ].join('\n');
  return present({
    ...{ id, title: subject, source: revertSourceOf(task, ...items), priority: 'critical' as const, dependsOn: [] },
    ...{ env, envFrom, requires, retries, timeoutMs, ...sandboxSpecOf(spec) },
    ...(hasAgent && isSafe ? { prompt, maxCostMicros, maxTokens, maxTurns, model, stallMs } : { run: command }),
    worktree: {
      ...withoutRevert(spec.worktree),
      ...present({ reverts }),
      ...(earlier.length > 0 && { revertsAlso: earlier }),
    },
  });
}
