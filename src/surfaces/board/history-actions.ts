/** Translates requests to follow up on a task or to revert it into operations. Its run may have ended. */
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { present } from '#base/values/present.ts';
import { bareId, splitTaskId } from '#domain/task/task-id.ts';
import type { FollowUp } from '#runs/act/follow-up.ts';
import { addFollowUp, followUpDestination } from '#runs/act/follow-up.ts';
import { startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { Project } from '#runs/project/project.ts';
import type { Actor } from './actions.ts';
import type { Destination, RevertPreview, StartedTask } from './task-wire.ts';

const followUpRequest = z.strictObject({ text: z.string().trim().min(1, 'must not be empty') });

export async function previewFollowUp({ context }: Actor, task: string): Promise<Destination> {
  return followUpDestination(await new Project(context).task(task));
}

export function followUp(actor: Actor, task: string, body: unknown): Promise<StartedTask> {
  const { text } = checked(followUpRequest, body, 'invalid request', 'BAD_INPUT');
  return start(actor, (project) => addFollowUp(project, { task, text }));
}

export async function previewRevert({ context }: Actor, task: string): Promise<RevertPreview> {
  const { dependents, destination, spec } = await planRevert(new Project(context), task);
  return {
    ...destination,
    commit: spec.worktree?.reverts ?? '',
    ...present({ earlierCommits: spec.worktree?.revertsAlso?.length }),
    dependents: dependents.map(({ id, state }) => ({ id: bareId(id), runId: splitTaskId(id).run ?? null, state })),
  };
}

export function revert(actor: Actor, task: string, body: unknown): Promise<StartedTask> {
  checked(z.strictObject({}), body, 'invalid request', 'BAD_INPUT');
  return start(actor, async (project) => startRevert(project, await planRevert(project, task)));
}

/** The warnings of a run that starts belong in the response, not in the terminal of the board. */
async function start({ context }: Actor, add: (project: Project) => Promise<FollowUp>): Promise<StartedTask> {
  const reported: string[] = [];
  const project = new Project({ ...context, warn: (warning) => void reported.push(warning) });
  const { isNewRun, runId, taskId, warnings } = await add(project);
  return { id: bareId(taskId), runId, isNewRun, warnings: [...new Set([...reported, ...warnings])] };
}
