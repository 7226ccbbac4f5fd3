/** Validates the arguments of `planGoal`, and translates them for the service. */
import { resolve } from 'node:path';
import * as z from 'zod';
import { EXECUTOR_NAMES, isExecutorName } from '../agents/executor-name.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import type { GoalRequest } from '../runs/planning/goal-plan.ts';
import { shapeOf } from '../swarm/task-file/surface-schemas.ts';
import type { PlanGoalOptions } from './goal-port.ts';

const text = z.string().min(1);
const callback = z.custom((value) => typeof value === 'function', 'expected a function');
const executor = z.custom(
  (value) => typeof value === 'string' && isExecutorName(value),
  `expected ${EXECUTOR_NAMES.join(', ')}, or "exec: COMMAND"`,
);

const keys = shapeOf('api');

/** A revision keeps what these have written. */
const NEW_PLAN_OPTIONS = {
  from: text,
  setup: z.string(),
  verify: z.string(),
  into: keys.into,
  review: z.boolean(),
  sandbox: keys.sandbox,
  sandboxHosts: keys.sandboxHosts,
};

/** The longest delay of a timer. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

const optionsSchema = z
  .strictObject({
    ...NEW_PLAN_OPTIONS,
    cwd: text,
    dir: text,
    executor,
    planner: executor,
    // An executor's command line must not take it for an option.
    model: text.regex(/^[^-]/, 'expected a model name such as sonnet'),
    revise: z.looseObject({ text }, 'expected a plan that planGoal has returned'),
    out: text,
    overwrite: z.boolean(),
    timeoutMs: z.int().min(1).max(MAX_TIMEOUT_MS),
    signal: z.instanceof(AbortSignal),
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
  const { error } = z.object({ goal: z.string(), options: optionsSchema }).safeParse({ goal, options });
  if (error !== undefined) {
    const faults = error.issues.map(({ message, path }) => ({ path: path.join('.'), message }));
    const lines = faults.map(({ message, path }) => `${path}: ${message}`);
    throw new SwarmError('BAD_INPUT', `planGoal: ${lines.join('; ')}`, { faults });
  }
  const { cwd = '.', from, into, model, out, planner, review, revise, sandbox, sandboxHosts, setup, verify } = options;
  const { signal, timeoutMs } = options;
  const planning = present({ executor: options.executor, model, out, planner, signal, timeoutMs });
  if (revise !== undefined) return { ...planning, revise: { plan: revise, text: goal } };
  const request = from === undefined ? { goal } : { from: resolve(cwd, from), ...(goal.trim() !== '' && { goal }) };
  return { ...planning, ...request, ...present({ into, review, sandbox, sandboxHosts, setup, verify }) };
}
