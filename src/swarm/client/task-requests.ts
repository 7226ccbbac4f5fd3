/** Requests about tasks that all surfaces share. */
import { SwarmError } from '../../protocol/errors.ts';
import { newId } from '../../shell/random-id.ts';
import type { ResultValues, TaskCommand, TaskSpec } from '../../tasks/command.ts';
import { parseCommand } from '../../tasks/schema.ts';
import type { TaskDetail } from '../../tasks/task.ts';
import type { Swarm } from '../port.ts';

/**
 * Builds a task for a `submit` command, with a random id unless it has one. `parseCommand` validates it and fills in the
 * defaults.
 *
 * @throws SwarmError BAD_INPUT if it has neither `prompt` nor `run`.
 */
export function buildTask<T extends Partial<Pick<TaskSpec, 'id' | 'prompt' | 'run' | 'title'>>>(
  task: T,
): T & { id: string } {
  if (task.prompt !== undefined || task.run !== undefined) return { ...task, id: task.id ?? newId('task') };
  const name = task.id ?? task.title;
  throw new SwarmError(
    'BAD_INPUT',
    `${name === undefined ? 'a task' : `task ${name}`} requires a prompt or a run command`,
  );
}

/** Validates a command that was built from user input, and executes it. */
export function execute<C extends TaskCommand>(
  client: Pick<Swarm, 'execute'>,
  command: C,
): Promise<ResultValues[C['kind']]> {
  return client.execute(parseCommand(command) as C);
}

/** @throws SwarmError UNKNOWN_TASK */
export async function recordOf(client: Pick<Swarm, 'query'>, id: string): Promise<TaskDetail> {
  const task = await client.query({ kind: 'task', id });
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist; see "raft-manager task list"`);
  return task;
}
