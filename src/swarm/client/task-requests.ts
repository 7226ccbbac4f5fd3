/** Requests about tasks that all surfaces share. */

import { SwarmError } from '#base/errors/errors.ts';
import type { TaskCommand } from '#consensus/tasks/commands/command.ts';
import type { ResultValues } from '#consensus/tasks/commands/result.ts';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import type { TaskDetail } from '#consensus/tasks/task/task.ts';
import { VERSION_LEVEL, whyOutdated } from '#consensus/tasks/task/version.ts';
import type { ExecuteOptions, Swarm } from '../port.ts';

/** Validates a command that was built from user input, and executes it. */
export function execute<C extends TaskCommand>(
  client: Pick<Swarm, 'execute'>,
  command: C,
): Promise<ResultValues[C['kind']]> {
  return client.execute(parseCommand(command) as C);
}

/**
 * Executes a command that may name the `version` of its task. Below the level at which the log checks that, it is compared just
 * before the command is sent.
 *
 * @throws SwarmError STALE_VERSION if the task has another version.
 */
export async function executeOnVersion<C extends TaskCommand>(
  client: Pick<Swarm, 'execute' | 'query'>,
  command: C,
  options?: ExecuteOptions,
): Promise<ResultValues[C['kind']]> {
  const valid = parseCommand(command);
  if (!('version' in valid) || (await client.query({ kind: 'overview' }, options)).level >= VERSION_LEVEL)
    return client.execute(valid as C, options);
  const { version, ...unversioned } = valid;
  const task = await recordOf(client, valid.taskId);
  const tasks = task.runId == null ? [] : await client.query({ kind: 'tasks', runId: task.runId }, options);
  const refusal = whyOutdated(version, task, tasks);
  if (refusal !== undefined) throw new SwarmError(refusal.code, refusal.message);
  return client.execute(unversioned as C, options);
}

/** @throws SwarmError UNKNOWN_TASK */
export async function recordOf(client: Pick<Swarm, 'query'>, id: string): Promise<TaskDetail> {
  const task = await client.query({ kind: 'task', id });
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist; see "raft-manager task list"`);
  return task;
}
