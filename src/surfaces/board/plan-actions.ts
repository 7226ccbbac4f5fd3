/** Translates requests about the plan for a goal into calls of the planner. */

import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { SwarmError } from '#base/errors/errors.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { shapeOf } from '#definitions/task-file/surface-schemas.ts';
import { objectId } from '#domain/commands/evidence-schema.ts';
import { usageSchema } from '#domain/commands/field-schema.ts';
import { projectForge } from '#runs/config/forge.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalPlan, GoalRequest, PlanDraft, PlanningEvent } from '#runs/planning/goal-plan.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { describeCiOffer } from '#runs/planning/trial-text.ts';
import type { Actor } from './actions.ts';
import { costOf } from './cards.ts';
import { httpError } from './http.ts';
import type { LineStream } from './line-stream.ts';
import type { DraftedPlan, PlanMessage } from './plan-wire.ts';
import { executorSchema, PLAN_NAME, planProblemsOf } from './run-actions.ts';

const text = z.string().trim().min(1, 'must not be empty');

const editedPlan = z.strictObject({
  text: z.string(),
  origin: z
    .strictObject({
      base: objectId.exactOptional(),
      choices: z.array(
        z.object({
          what: z.enum(['client', 'setup', 'verify']),
          value: z.string().nullable(),
          reason: z.string(),
          source: z.enum(['request', 'project-file']).exactOptional(),
          ci: z.object({ checks: z.array(z.string()), others: z.array(z.string()) }).exactOptional(),
        }),
      ),
      executor: executorSchema.nullable(),
      planner: executorSchema.exactOptional(),
      specification: z.string().exactOptional(),
      usage: usageSchema.exactOptional(),
    })
    .exactOptional(),
});

/** A request to plan a goal. Except for `ask`, each option has the name of its flag of `raft-manager plan`. */
const newPlan = z.strictObject({
  goal: text,
  executor: executorSchema.exactOptional(),
  planner: executorSchema.exactOptional(),
  model: text.exactOptional(),
  ask: z.boolean().exactOptional(),
  ...shapeOf('boardPlan'),
});

const revisedPlan = z.strictObject({ plan: editedPlan, revision: text });

type Request = Omit<GoalRequest, 'ask'> & { readonly ask?: boolean };

/** @throws SwarmError BAD_INPUT */
export function goalRequestOf(body: unknown): Request {
  if (!Object.hasOwn(body ?? {}, 'plan')) return checked(newPlan, body, 'invalid request', 'BAD_INPUT');
  const { plan, revision } = checked(revisedPlan, body, 'invalid request', 'BAD_INPUT');
  return { revise: { plan: draftOf(plan), text: revision } };
}

function draftOf({ origin, text: file }: z.output<typeof editedPlan>): PlanDraft {
  return { ...origin, text: file };
}

/** A planner that has asked questions. It needs no connection, so that the page can be reloaded. */
interface WaitingPlanner {
  /** Continues on a new stream. @throws SwarmError BAD_INPUT, and keeps waiting. */
  answer(body: unknown, openStream: () => LineStream): void;
  cancel(): void;
}

export type WaitingPlanners = Map<string, WaitingPlanner>;

/** A page that was closed never answers, and its planner holds a checkout. */
const MAX_ANSWER_WAIT_MS = 60 * 60_000;

/** @throws SwarmError with the status 404 */
export function waitingPlanner(waiting: WaitingPlanners, id: string): WaitingPlanner {
  const planner = waiting.get(id);
  if (planner === undefined) throw httpError(404, 'the planner no longer waits for these answers; plan the goal again');
  return planner;
}

/** Streams the planner's progress and then its plan or error. It is stopped when the stream or the board closes. */
export async function streamPlan(
  { actor, waiting }: { readonly actor: Actor; readonly waiting: WaitingPlanners },
  { ask: mayAsk, ...request }: Request,
  first: LineStream,
): Promise<void> {
  const cancelled = new AbortController();
  const cancel = (): void => cancelled.abort();
  const signal = AbortSignal.any([actor.signal, cancelled.signal]);
  let stream: LineStream | undefined;
  const attach = (next: LineStream): void => {
    stream = next;
    next.onClosed(() => stream === next && cancel());
  };
  attach(first);
  const send = (message: PlanMessage): void => stream?.write(JSON.stringify(message));
  const ask = (questions: readonly string[]): Promise<readonly string[]> => {
    signal.throwIfAborted();
    const id = randomUUID();
    send({ type: 'questions', id, questions });
    stream?.end();
    stream = undefined;
    const schema = z.strictObject({ answers: z.array(z.string().trim()).length(questions.length) });
    const timer = setTimeout(cancel, MAX_ANSWER_WAIT_MS);
    return new Promise<readonly string[]>((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason));
      const answer: WaitingPlanner['answer'] = (body, openStream) => {
        resolve(checked(schema, body, 'invalid request', 'BAD_INPUT').answers);
        attach(openStream());
        send({ type: 'progress', text: 'The planner is continuing…' });
      };
      waiting.set(id, { answer, cancel });
    }).finally(() => {
      clearTimeout(timer);
      waiting.delete(id);
    });
  };
  const warnings: string[] = [];
  const onEvent = (event: PlanningEvent): void => {
    if (event.type === 'warning') warnings.push(event.text);
    const progress = progressOf(event);
    if (progress !== undefined && stream?.isReady) send({ type: 'progress', text: progress });
  };
  try {
    const options = { out: PLAN_NAME, onEvent, signal, ...(mayAsk && { ask }) };
    const plan = await draftPlan({ ...request, ...options }, actor.context);
    send({ type: 'plan', plan: await drafted(plan, warnings, actor.context) });
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const { missingClient } = error.details;
    const failure = { type: 'failed', error: error.message, code: error.code, ...planProblemsOf(error) } as const;
    send(typeof missingClient === 'string' ? { ...failure, missingClient } : failure);
  } finally {
    stream?.end();
  }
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
  return drafted(await readPlan(draft, PLAN_NAME, { ...context, warn }), warnings, context);
}

async function drafted(plan: GoalPlan, warnings: readonly string[], context: Actor['context']): Promise<DraftedPlan> {
  const { base, choices, executor, goal, into = null, planner, specification, text: file, usage } = plan;
  const tasks = new Map(plan.tasks.map((task) => [task.id, task]));
  return {
    text: file,
    origin: { choices, executor, ...present({ base, planner, specification, usage }) },
    goal,
    executor,
    choices,
    ci: describeCiOffer(plan),
    stages: plan.stages.map((ids) => ids.flatMap((id) => tasks.get(id) ?? [])),
    into,
    ...present({ base, pr: plan.pr, title: plan.title, criteria: plan.criteria, assumptions: plan.assumptions }),
    ...(plan.pr && { forge: await projectForge(context) }),
    ...costOf(usage ?? null),
    warnings,
  };
}
