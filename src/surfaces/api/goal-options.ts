/** Validates the arguments of `planGoal`, and translates them for the service. */
import { resolve } from 'node:path';
import * as z from 'zod';
import { present } from '#base/values/present.ts';
import { readOptions, shapeOf } from '#definitions/task-file/surface-schemas.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import type { PlanGoalOptions } from './goal-port.ts';
import { callback, checkArguments, executorName, modelName, text } from './run-options.ts';

/** A revision keeps what these have written. */
const NEW_PLAN_OPTIONS = { from: text, ...shapeOf('plan') };

/** The longest delay of a timer. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

const optionsSchema = z
  .strictObject({
    ...NEW_PLAN_OPTIONS,
    cwd: text,
    dir: text,
    executor: executorName,
    planner: executorName,
    model: modelName,
    revise: z.looseObject({ text }, 'expected a plan that planGoal has returned'),
    out: text,
    overwrite: z.boolean(),
    timeoutMs: z.int().min(1).max(MAX_TIMEOUT_MS),
    signal: z.instanceof(AbortSignal),
    ask: callback,
    onProgress: callback,
    onWarning: callback,
  })
  .partial()
  .superRefine((options, context) => {
    const reject = (key: string, message: string): void => context.addIssue({ code: 'custom', path: [key], message });
    if (options.overwrite === true && options.out === undefined) reject('overwrite', 'requires out');
    if (options.revise === undefined) return;
    for (const key of Object.keys(NEW_PLAN_OPTIONS)) {
      if (Reflect.get(options, key) !== undefined)
        reject(key, 'does not apply to a revision; edit the text of the plan');
    }
  });

/** @throws SwarmError BAD_INPUT that names each invalid or unknown option. */
export function goalRequestOf(goal: string, options: PlanGoalOptions): GoalRequest {
  checkArguments('planGoal', z.object({ goal: z.string(), options: optionsSchema }), { goal, options });
  const { ask, cwd = '.', executor, from, model, out, planner, revise, signal, timeoutMs } = options;
  const planning = present({ ask, executor, model, out, planner, signal, timeoutMs });
  if (revise !== undefined) return { ...planning, revise: { plan: revise, text: goal } };
  const request = from === undefined ? { goal } : { from: resolve(cwd, from), ...(goal.trim() !== '' && { goal }) };
  return { ...planning, ...request, ...readOptions('plan', options) };
}
