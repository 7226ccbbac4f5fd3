/** Requests about tasks that all surfaces share. */

import { SwarmError } from '#base/errors/errors.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { ExecuteOptions, Swarm } from '../port.ts';

/** Validates a command that was built from user input, and executes it. */
export function execute<C extends TaskCommand>(
  client: Pick<Swarm, 'execute'>,
  command: C,
  options?: ExecuteOptions,
): Promise<ResultValues[C['kind']]> {
  return client.execute(parseCommand(command) as C, options);
}

/** @throws SwarmError UNKNOWN_TASK */
export async function recordOf(client: Pick<Swarm, 'query'>, id: string): Promise<TaskDetail> {
  const task = await client.query({ kind: 'task', id });
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist; see "raft-manager task list"`);
  return task;
}
