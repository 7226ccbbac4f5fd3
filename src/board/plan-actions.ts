/** Translates requests about the plan for a goal into calls of the planner. */
import * as z from 'zod';
import { checked } from '../protocol/checked.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { draftPlan } from '../runs/planning/draft.ts';
import type { GoalPlan, GoalRequest, PlanDraft, PlanningEvent } from '../runs/planning/goal-plan.ts';
import { readPlan } from '../runs/planning/read-plan.ts';
import { plainLines } from '../shell/plain-text.ts';
import { shapeOf } from '../task-file/surface-schemas.ts';
import { usageSchema } from '../tasks/commands/schema.ts';
import type { Actor } from './actions.ts';
import { costOf } from './cards.ts';
import type { LineStream } from './line-stream.ts';
import type { DraftedPlan, PlanMessage } from './plan-wire.ts';
import { executorSchema, PLAN_NAME, planProblemsOf } from './run-actions.ts';

const text = z.string().trim().min(1, 'must not be empty');

const editedPlan = z.strictObject({
  text: z.string(),
  origin: z
    .strictObject({
      choices: z.array(
        z.object({ what: z.enum(['client', 'setup', 'verify']), value: z.string().nullable(), reason: z.string() }),
      ),
      executor: executorSchema.nullable(),
      planner: executorSchema.exactOptional(),
      specification: z.string().exactOptional(),
      usage: usageSchema.exactOptional(),
    })
    .exactOptional(),
});

/** Each option has the name of its flag of `raft-manager plan`. */
const newPlan = z.strictObject({
  goal: text,
  executor: executorSchema.exactOptional(),
  planner: executorSchema.exactOptional(),
  model: text.exactOptional(),
  ...shapeOf('boardPlan'),
});

const revisedPlan = z.strictObject({ plan: editedPlan, revision: text });

/** @throws SwarmError BAD_INPUT */
export function goalRequestOf(body: unknown): GoalRequest {
  if (!Object.hasOwn(body ?? {}, 'plan')) return checked(newPlan, body, 'invalid request', 'BAD_INPUT');
  const { plan, revision } = checked(revisedPlan, body, 'invalid request', 'BAD_INPUT');
  return { revise: { plan: draftOf(plan), text: revision } };
}

function draftOf({ origin, text: file }: z.output<typeof editedPlan>): PlanDraft {
  return { ...origin, text: file };
}

/** Streams the planner's progress and then its plan or error. It is stopped when the stream or the board closes. */
export async function streamPlan({ context, signal }: Actor, request: GoalRequest, stream: LineStream): Promise<void> {
  const closed = new AbortController();
  stream.onClosed(() => closed.abort());
  const send = (message: PlanMessage): void => stream.write(JSON.stringify(message));
  const warnings: string[] = [];
  const onEvent = (event: PlanningEvent): void => {
    if (event.type === 'warning') warnings.push(event.text);
    const progress = progressOf(event);
    if (progress !== undefined && stream.isReady) send({ type: 'progress', text: progress });
  };
  try {
    const options = { out: PLAN_NAME, onEvent, signal: AbortSignal.any([signal, closed.signal]) };
    const plan = await draftPlan({ ...request, ...options }, context);
    send({ type: 'plan', plan: drafted(plan, warnings) });
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const { missingClient } = error.details;
    const failure = { type: 'failed', error: error.message, code: error.code, ...planProblemsOf(error) } as const;
    send(typeof missingClient === 'string' ? { ...failure, missingClient } : failure);
  }
  stream.end();
}

const MAX_PROGRESS_CHARS = 200;

function progressOf(event: PlanningEvent): string | undefined {
  switch (event.type) {
    case 'started':
      return `Planning with ${event.planner}…`;
    case 'output':
      return plainLines(event.text)
        .findLast((line) => line.trim() !== '')
        ?.slice(0, MAX_PROGRESS_CHARS);
    case 'rejected':
      return 'The planner is correcting an invalid plan…';
    case 'warning':
      return undefined;
  }
}

/** Validates a task file that the user has edited. @throws SwarmError BAD_INPUT with the position of each problem. */
export async function checkPlan({ context }: Actor, body: unknown): Promise<DraftedPlan> {
  const draft = draftOf(checked(editedPlan, body, 'invalid request', 'BAD_INPUT'));
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  return drafted(await readPlan(draft, PLAN_NAME, { ...context, warn }), warnings);
}

function drafted(plan: GoalPlan, warnings: readonly string[]): DraftedPlan {
  const { choices, executor, goal, into = null, planner, specification, text: file, usage } = plan;
  const tasks = new Map(plan.tasks.map((task) => [task.id, task]));
  return {
    text: file,
    origin: { choices, executor, ...present({ planner, specification, usage }) },
    goal,
    executor,
    choices,
    stages: plan.stages.map((ids) => ids.flatMap((id) => tasks.get(id) ?? [])),
    into,
    ...present({ pr: plan.pr }),
    ...costOf(usage ?? null),
    warnings,
  };
}
