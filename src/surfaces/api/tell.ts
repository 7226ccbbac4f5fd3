/** Sends a program's message to the agent of a task. */
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { type Told, tellTask, tellTaskOfRun } from '#runs/act/tell.ts';
import type { Project } from '#runs/project/project.ts';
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

/** Sends a message to a task. With a `runId`, only the tasks of that run count, and the result has bare ids. */
export async function tellInRun(project: Project, runId: string | null, message: Message): Promise<Told> {
  const { options, taskId, text } = checked(messageSchema, message, 'tell', 'BAD_INPUT');
  const request = { ...options, text, by: project.context.identity.name };
  return runId === null ? tellTask(project, taskId, request) : tellTaskOfRun(project, { runId, name: taskId }, request);
}
