/** Translates requests to follow up or revert a task or an item into operations. Its run may have ended. */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { bareId, splitTaskId } from '#domain/task/task-id.ts';
import { type FollowUp, planFollowUp, startFollowUp } from '#runs/act/follow-up.ts';
import { startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { Project } from '#runs/project/project.ts';
import type { Actor } from './actions.ts';
import type { RevertPreview, StartedTask, TaskPreview } from './task-wire.ts';

/** A plan of a service, as the board previews and starts it. */
interface PlannedAction {
  /** The bare id of the new task. */
  readonly id: string;
  readonly preview: Omit<TaskPreview, 'version'> | Omit<RevertPreview, 'version'>;
  start(): Promise<FollowUp>;
}

type Planner = (project: Project) => Promise<PlannedAction>;

export interface HistoryAction {
  parse(body: unknown): { readonly text?: string; readonly version?: string };
  /** `name` is that of the task or item. A preview may have no `text` yet. */
  plan(project: Project, name: string, text: string | undefined): Promise<PlannedAction>;
}

const revertRequest = z.strictObject({ version: z.string().exactOptional() });
const followUpRequest = revertRequest.extend({ text: z.string().trim().min(1, 'must not be empty') });

export const followUpAction: HistoryAction = {
  parse: (body) => checked(followUpRequest, body, 'invalid request', 'BAD_INPUT'),
  async plan(project, task, text = 'TEXT') {
    const plan = await planFollowUp(project, { task, text });
    const { destination, effects, spec } = plan;
    return {
      id: spec.id,
      preview: { ...destination, effects, warnings: [] },
      start: () => startFollowUp(project, plan),
    };
  },
};

export const revertAction: HistoryAction = {
  parse: (body) => checked(revertRequest, body, 'invalid request', 'BAD_INPUT'),
  async plan(project, name) {
    const plan = await planRevert(project, name);
    const { dependents, destination, effects, spec, warnings } = plan;
    const preview = {
      ...{ ...destination, effects, warnings, commit: spec.worktree?.reverts ?? '' },
      ...present({ earlierCommits: spec.worktree?.revertsAlso?.length }),
      dependents: dependents.map(({ id, state }) => ({ id: bareId(id), runId: splitTaskId(id).run ?? null, state })),
    };
    return { id: spec.id, preview, start: () => startRevert(project, plan) };
  },
};

export async function previewAction(actor: Actor, plan: Planner): Promise<TaskPreview> {
  const { planned, reported, version } = await prepare(actor, plan);
  return { ...planned.preview, warnings: [...new Set([...reported, ...planned.preview.warnings])], version };
}

/** The latest request to start a task. Each waits for the one before, so that it is planned with that task in the log. */
let latestStart: Promise<unknown> = Promise.resolve();

/** @throws SwarmError WRONG_STATE if `shown` is the version of an outdated preview; the errors of the service. */
export function startAction(actor: Actor, plan: Planner, shown: string | undefined): Promise<StartedTask> {
  const started = latestStart.then(async () => {
    const { planned, reported, version } = await prepare(actor, plan);
    if (shown !== undefined && shown !== version) {
      const cause = 'the runs have changed since the preview, perhaps because the same was requested elsewhere';
      throw new SwarmError('WRONG_STATE', `nothing was started: ${cause}; check that before you confirm again`);
    }
    const { isNewRun, runId, taskId, warnings } = await planned.start();
    return { id: bareId(taskId), runId, isNewRun, warnings: [...new Set([...reported, ...warnings])] };
  });
  latestStart = Promise.allSettled([started]);
  return started;
}

/**
 * Makes the plan. Its version changes with what it does, and once it is started: then there is a newer run, or the id of the
 * task is taken. `reported` collects the warnings, which belong in the response and not in the terminal of the board.
 */
async function prepare({ context }: Actor, plan: Planner) {
  const reported: string[] = [];
  const project = new Project({ ...context, warn: (warning) => void reported.push(warning) });
  const planned = await plan(project);
  const [newest] = await project.runs();
  const version = hash('sha256', JSON.stringify([planned.preview.effects, planned.id, newest?.record.key]));
  return { planned, reported, version };
}
