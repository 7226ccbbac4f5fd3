/** Validates the options of runs, and translates them for the service. */
import { resolve } from 'node:path';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { MAX_LEASE_MS, MAX_TURNS, MAX_USAGE, MAX_VERIFY_JOBS, MIN_LEASE_MS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { EXPECTED_EXECUTORS, type ExecutorName, isExecutorName } from '#definitions/agents/executor-name.ts';
import { isNotifyTarget } from '#definitions/task-file/notify-target.ts';
import type { PlanSource } from '#definitions/task-file/source.ts';
import { readOptions, shapeOf } from '#definitions/task-file/surface-schemas.ts';
import { GRANT_SCOPES } from '#domain/task/denial.ts';
import { microsOf, type UsageLimits, usdOf } from '#domain/task/usage.ts';
import type { PlanOptions } from '#runs/prepare/plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import type { RunBudget, RunPlanOptions } from './run-port.ts';
import type { TaskPlan } from './task-plan.ts';

export const text = z.string().min(1);
const isFunction = (value: unknown): boolean => typeof value === 'function';
const isExecutor = (value: unknown): boolean => typeof value === 'string' && isExecutorName(value);
export const callback: z.ZodType = z.custom(isFunction, 'expected a function');
export const executorName: z.ZodType = z.custom(isExecutor, `expected ${EXPECTED_EXECUTORS}`);
/** An executor's command line must not take it for an option. */
export const modelName = text.regex(/^[^-]/, 'expected a model name such as sonnet');
const notify = text.refine(isNotifyTarget, 'expected "desktop", or an http:// or https:// URL without credentials');
const signal = z.instanceof(AbortSignal);
const budget = z
  .strictObject({
    maxTokens: z.int().min(1).max(MAX_USAGE),
    maxCostUsd: z.number().min(usdOf(1)).max(usdOf(MAX_USAGE)),
  })
  .partial();

const decision = z.strictObject({ version: z.int().positive() });
const project = z.strictObject({ cwd: text, dir: text, onWarning: callback });
const open = project.extend({ executor: callback, signal, detach: z.boolean() });

const SCHEMAS = {
  listRuns: project,
  openRun: open,
  runPlan: open.extend({
    name: text,
    executor: z.custom((value) => isFunction(value) || isExecutor(value), `expected a function, ${EXPECTED_EXECUTORS}`),
    agents: z.int().min(1).max(MAX_LOCAL_INSTANCES),
    workers: z.array(executorName).min(1).max(MAX_LOCAL_INSTANCES),
    agentFiles: z.array(text).min(1),
    model: modelName,
    maxTurns: z.int().min(1).max(MAX_TURNS),
    budget,
    ...shapeOf('api'),
    comment: z.boolean(),
    prePush: z.boolean(),
    withBase: z.boolean(),
    verifyJobs: z.int().min(1).max(MAX_VERIFY_JOBS),
    leaseMs: z.int().min(MIN_LEASE_MS).max(MAX_LEASE_MS),
    notify,
  }),
  resume: z.strictObject({ budget, executor: executorName, hardBudget: z.boolean(), signal }),
  ...{ answer: decision, approve: decision, drop: decision, retry: decision },
  grant: decision.extend({ scope: z.enum(GRANT_SCOPES) }),
  revert: z.strictObject({ signal }),
  follow: z.strictObject({ budget, followBots: z.array(text), hardBudget: z.boolean(), notify, signal }),
  land: z.strictObject({
    comment: z.boolean(),
    into: text,
    pr: z.boolean(),
    prePush: z.boolean(),
    withBase: z.boolean(),
    signal,
  }),
};

/** @throws SwarmError BAD_INPUT that names each invalid or unknown option. */
export function checkOptions(call: keyof typeof SCHEMAS, options: unknown): void {
  const schema: z.ZodObject = SCHEMAS[call];
  checkArguments(call, z.object({ options: schema.partial() }), { options });
}

/** @throws SwarmError BAD_INPUT with the path of each invalid value in the `named` arguments. */
export function checkArguments(call: string, schema: z.ZodType, named: object): void {
  const { error } = schema.safeParse(named);
  if (error === undefined) return;
  const faults = error.issues.map(({ message, path }) => ({ path: path.join('.'), message }));
  const lines = faults.map(({ message, path }) => `${path}: ${message}`);
  throw new SwarmError('BAD_INPUT', `${call}: ${lines.join('; ')}`, { faults });
}

/** @throws SwarmError BAD_INPUT if `plan` is neither a path nor an object. The service checks its content. */
export function sourceOf(plan: string | TaskPlan, cwd: string, name = 'plan'): PlanSource {
  if (typeof plan === 'string') return { path: resolve(cwd, plan) };
  if (typeof plan !== 'object' || plan === null || Array.isArray(plan)) {
    throw new SwarmError(
      'BAD_INPUT',
      'runPlan: expected the path of a task file, or an object such as { tasks: [...] }',
    );
  }
  // Task n is on line n + 1, so that the line in an error message identifies the task.
  const { tasks, ...topLevel } = plan;
  return { name, plan: { ...topLevel, tasks }, layout: 'task-per-line' };
}

export function planOptionsOf(options: RunPlanOptions, cwd: string): PlanOptions {
  const { agentFiles, agents, executor, leaseMs, maxTurns, model, workers } = options;
  const { budget: { maxCostUsd, maxTokens } = {}, comment, prePush, verifyJobs, withBase } = options;
  // A function replaces the executor of every worker, including one that its agent file names.
  const name: ExecutorName | undefined = typeof executor === 'function' ? 'command' : executor;
  return {
    ...BOOTSTRAP_DEFAULTS,
    ...present({ agents, maxTurns, model, verifyJobs }),
    ...present({ agentFile: agentFiles?.map((file) => resolve(cwd, file)), executor: name, worker: workers }),
    ...present({ comment, lease: leaseMs, prePush, withBase }),
    ...present({ budgetTokens: maxTokens, budgetUsd: maxCostUsd && microsOf(maxCostUsd) }),
    ...readOptions('api', options),
  };
}

export function limitsFrom({ maxCostUsd, maxTokens }: RunBudget = {}): UsageLimits {
  return present({ maxTokens, maxCostMicros: maxCostUsd === undefined ? undefined : microsOf(maxCostUsd) });
}
