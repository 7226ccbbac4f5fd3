/** Sends a program's message to the agent of a task. */
import * as z from 'zod';
import { removeLog } from '../compose.ts';
import { checked } from '../protocol/checked.ts';
import { SwarmError } from '../protocol/errors.ts';
import { Project } from '../runs/project.ts';
import type { Told } from '../runs/tell.ts';
import { tellTask } from '../runs/tell.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import { splitTaskId } from '../tasks/task-id.ts';
import type { Connection } from './connect.ts';
import type { TellOptions } from './run-port.ts';

interface Message {
  readonly taskId: string;
  readonly text: string;
  readonly options: TellOptions;
}

const messageSchema = z.object({
  taskId: z.string(),
  text: z.string(),
  options: z.strictObject({ interrupt: z.boolean().optional() }),
});

/** With a `runId`, only the tasks of that run count, and the result has bare ids. */
export async function tellInRun(project: Project, runId: string | undefined, message: Message): Promise<Told> {
  const { options, taskId, text } = checked(messageSchema, message, 'tell', 'BAD_INPUT');
  const request = { ...options, text, by: project.context.identity.name };
  if (runId === undefined) return tellTask(project, taskId, request);
  const { run = runId, task: id } = splitTaskId(taskId);
  if (run !== runId) throw new SwarmError('UNKNOWN_TASK', `task ${taskId} is not in run ${runId}`);
  const told = await tellTask(project, `${run}/${id}`, request);
  return { ...told, task: withBareIds(runId, told.task) };
}

export function tellThrough({ identity, project, scope }: Connection, message: Message): Promise<Told> {
  const warn = (text: string): void => process.emitWarning(text);
  const context = { cwd: process.cwd(), environment: process.env, identity, project, removeLog, warn };
  return tellInRun(new Project(context), scope.runId, message);
}
