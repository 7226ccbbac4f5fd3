import { randomUUID } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import { newId } from '#base/shell/random-id.ts';
import { KEYS, TASK_KEYS } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { NewTask, SubmitOptions } from './client-port.ts';
import { type Connection, severalRuns } from './connect.ts';

/** The keys of the task file that the log does not have. */
const FILE_KEYS = TASK_KEYS.filter((key) => key === 'workspace' || KEYS[key].worktree || KEYS[key].field);

/** Tasks that need no branch, defaults or warnings take one command. All others go through the service. */
export async function submitThrough(
  connection: Connection,
  tasks: readonly NewTask[],
  options: SubmitOptions,
): Promise<readonly string[]> {
  const { candidates, run, swarm } = connection;
  const { key = randomUUID(), onWarning = (text) => process.emitWarning(text) } = options;
  const specs = tasks.map(withId);
  const isPlain =
    run.id === null && options.onWarning === undefined && !tasks.some(hasFileKey) && !connection.hasProjectFile();
  // `execute` validates them by the rules of the log, which accepts more than `admitTasks`, such as the id `RUN/TASK`.
  if (isPlain) return (await swarm.execute({ kind: 'submit', key, tasks: specs as readonly TaskSpec[] })).taskIds;
  if (candidates.length > 0) throw severalRuns(candidates);
  const { submitTasks } = await import('#runs/act/submit.ts');
  const { taskIds, warnings } = await submitTasks(connection.projectOfSwarm(), { key, tasks: specs });
  for (const warning of warnings) onWarning(warning);
  return run.id === null ? taskIds : taskIds.map(bareId);
}

/** @throws SwarmError BAD_INPUT if it has neither `prompt` nor `run`. */
function withId(task: NewTask): NewTask {
  if (task.prompt !== undefined || task.run !== undefined) return { ...task, id: task.id ?? newId('task') };
  const name = task.id ?? task.title;
  const subject = name === undefined ? 'a task' : `task ${name}`;
  throw new SwarmError('BAD_INPUT', `${subject} requires a prompt or a run command`);
}

function hasFileKey(task: NewTask): boolean {
  return FILE_KEYS.some((key) => key in task);
}
