/** Decides which tasks have the same checks, so that one outcome holds for all of them. */

import type { TaskId } from '#base/values/ids.ts';
import type { TaskSpec } from '../commands/command.ts';
import type { SandboxSpec } from '../task/sandbox.ts';
import type { WorktreeSpec } from '../task/worktree.ts';

interface Checks extends Pick<TaskSpec, 'env' | 'envFrom'>, SandboxSpec {
  readonly taskId: TaskId;
  readonly worktree: WorktreeSpec;
}

/** A command that reads one of these variables checks one task. */
const PER_TASK = /\b(?:TASK_ID|TASK_ATTEMPT|FENCE)\b/;

/** Whether the commands depend on the task for which they run. */
export function isPerTask({ worktree: { setup = '', verify: command = '' } }: Pick<Checks, 'worktree'>): boolean {
  return PER_TASK.test(`${setup}\n${command}`);
}

/** Equal for tasks whose `setup` and `verify` do the same on the same files. */
export function checkKey(task: Checks): string {
  const { directory, setup, setupInputs, testReport, verify: command } = task.worktree;
  const variables = [Object.entries(task.env).sort(), [...(task.envFrom ?? [])].sort()];
  const checkedTask = isPerTask(task) ? task.taskId : undefined;
  const parts = [setup, command, directory, variables, checkedTask, testReport, confinementKey(task)];
  // The key names files that earlier releases have written.
  return JSON.stringify(setupInputs === undefined ? parts : [...parts, setupInputs]);
}

/** Equal for tasks whose `setup` and `verify` run in the same sandbox. Undefined for the default one. */
export function confinementKey({ sandbox, sandboxHosts = [], sandboxPaths = [] }: SandboxSpec): string | undefined {
  if (sandbox === 'off') return sandbox;
  const hosts = sandbox === 'strict' ? JSON.stringify([...new Set(sandboxHosts)].sort()) : undefined;
  return sandboxPaths.length === 0 ? hosts : JSON.stringify([hosts, [...new Set(sandboxPaths)].sort()]);
}
