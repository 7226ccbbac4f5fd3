/** Validates the options of runs, and translates them for the service. */
import { resolve } from 'node:path';
import * as z from 'zod';
import { EXECUTOR_NAMES, type ExecutorName, isExecutorName } from '../agents/executor-name.ts';
import { isNotifyTarget } from '../integrations/notifications/senders.ts';
import { SwarmError } from '../protocol/errors.ts';
import * as limits from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import type { PlanOptions, PlanSource } from '../runs/plan.ts';
import { BOOTSTRAP_DEFAULTS } from '../swarm/cluster/bootstrap.ts';
import { CHANGE_POLICIES, type CheckKeys, checkKeysOf } from '../swarm/task-file/checks.ts';
import { areValidChecks } from '../swarm/task-file/inline-tasks.ts';
import { GRANT_SCOPES } from '../tasks/denial.ts';
import { isSandboxHost, MAX_SANDBOX_HOSTS, SANDBOX_HOST_RULE, SANDBOX_MODES, sandboxSpecOf } from '../tasks/sandbox.ts';
import { microsOf, type UsageLimits, usdOf } from '../tasks/usage.ts';
import type { RunBudget, RunPlanOptions } from './run-port.ts';
import type { TaskPlan } from './task-plan.ts';

const text = z.string().min(1);
const isFunction = (value: unknown): boolean => typeof value === 'function';
const isExecutor = (value: unknown): boolean => typeof value === 'string' && isExecutorName(value);
const isValid = (key: keyof CheckKeys) => (value: unknown) => areValidChecks({ [key]: value });
const EXECUTORS = `${EXECUTOR_NAMES.join(', ')}, or "exec: COMMAND"`;
const signal = z.instanceof(AbortSignal);
const budget = z
  .strictObject({
    maxTokens: z.int().min(1).max(limits.MAX_USAGE),
    maxCostUsd: z.number().min(usdOf(1)).max(usdOf(limits.MAX_USAGE)),
  })
  .partial();

const project = z.strictObject({ cwd: text, dir: text, onWarning: z.custom(isFunction, 'expected a function') });
const open = project.extend({ executor: z.custom(isFunction, 'expected a function'), signal, detach: z.boolean() });

const SCHEMAS = {
  listRuns: project,
  openRun: open,
  runPlan: open.extend({
    name: text,
    executor: z.custom((value) => isFunction(value) || isExecutor(value), `expected a function, ${EXECUTORS}`),
    agents: z.int().min(1).max(limits.MAX_LOCAL_INSTANCES),
    workers: z
      .array(z.custom(isExecutor, `expected ${EXECUTORS}`))
      .min(1)
      .max(limits.MAX_LOCAL_INSTANCES),
    agentFiles: z.array(text).min(1),
    // An executor's command line must not take it for an option.
    model: text.regex(/^[^-]/, 'expected a model name such as sonnet'),
    maxTurns: z.int().min(1).max(limits.MAX_TURNS),
    budget,
    retries: z
      .int()
      .min(0)
      .max(limits.MAX_ATTEMPTS - 1),
    workspace: z.enum(['shared', 'worktree']),
    setup: text.max(limits.MAX_WORK_CHARS),
    verify: text.max(limits.MAX_WORK_CHARS),
    testReport: z.custom(isValid('testReport'), 'expected false, or a relative path or glob without ".." or ".git"'),
    testChanges: z.enum(CHANGE_POLICIES),
    checkChanges: z.enum(CHANGE_POLICIES),
    review: z.custom(
      isValid('review'),
      'expected true, false or { agent, executor, model } with the executor of a model',
    ),
    goal: text.max(limits.MAX_GOAL_CHARS),
    sandbox: z.enum(SANDBOX_MODES),
    sandboxHosts: z.array(z.string().refine(isSandboxHost, SANDBOX_HOST_RULE)).max(MAX_SANDBOX_HOSTS),
    history: z.enum(['linear', 'merge']),
    batch: z.int().min(1).max(limits.MAX_MERGE_BATCH),
    into: text,
    pr: z.boolean(),
    prePush: z.boolean(),
    withBase: z.boolean(),
    remote: text,
    verifyJobs: z.int().min(1).max(limits.MAX_VERIFY_JOBS),
    leaseMs: z.int().min(limits.MIN_LEASE_MS).max(limits.MAX_LEASE_MS),
    notify: text.refine(isNotifyTarget, 'expected "desktop", or an http:// or https:// URL without credentials'),
  }),
  resume: z.strictObject({ budget, signal }),
  grant: z.strictObject({ scope: z.enum(GRANT_SCOPES) }),
  revert: z.strictObject({ signal }),
  land: z.strictObject({ into: text, pr: z.boolean(), prePush: z.boolean(), withBase: z.boolean(), signal }),
};

/** @throws SwarmError BAD_INPUT that names each invalid or unknown option. */
export function checkOptions(call: keyof typeof SCHEMAS, options: unknown): void {
  const schema: z.ZodObject = SCHEMAS[call];
  const { error } = schema.partial().safeParse(options);
  if (error === undefined) return;
  const faults = error.issues.map(({ message, path }) => ({ path: ['options', ...path].join('.'), message }));
  const lines = faults.map(({ message, path }) => `${path}: ${message}`);
  throw new SwarmError('BAD_INPUT', `${call}: ${lines.join('; ')}`, { faults });
}

/** @throws SwarmError BAD_INPUT if `plan` is neither a path nor an object. The parser of task files checks its content. */
export function sourceOf(plan: string | TaskPlan, cwd: string, name = 'plan'): PlanSource {
  if (typeof plan === 'string') return { path: resolve(cwd, plan) };
  if (typeof plan === 'object' && plan !== null && !Array.isArray(plan)) return { name, text: textOf(plan) };
  throw new SwarmError('BAD_INPUT', 'runPlan: expected the path of a task file, or an object such as { tasks: [...] }');
}

/** JSON with task n on line n + 1, so that the line in an error message identifies the task. */
function textOf({ tasks, ...defaults }: TaskPlan): string {
  if (!Array.isArray(tasks)) return JSON.stringify({ ...defaults, tasks });
  const head = JSON.stringify({ ...defaults, tasks: [] }).slice(0, -2);
  return `${head}\n${tasks.map((task) => ` ${JSON.stringify(task ?? null)}`).join(',\n')}]}`;
}

export function planOptionsOf(options: RunPlanOptions, cwd: string): PlanOptions {
  const { agentFiles, agents, executor, into, leaseMs, maxTurns, model, pr, remote, workers } = options;
  const { batch, goal, history, prePush, retries, setup, verify, verifyJobs, withBase, workspace } = options;
  // A function replaces the executor of every worker, including one that its agent file names.
  const name: ExecutorName | undefined = typeof executor === 'function' ? 'command' : executor;
  return {
    ...BOOTSTRAP_DEFAULTS,
    ...present({ agents, into, maxTurns, model, remote, retries, setup, verify, verifyJobs, workspace }),
    ...present({ agentFile: agentFiles?.map((file) => resolve(cwd, file)), executor: name, worker: workers }),
    ...present({ batch, goal, history, lease: leaseMs, pr: pr === true ? pr : undefined, prePush, withBase }),
    ...checkKeysOf(options),
    ...sandboxSpecOf(options),
  };
}

export function limitsFrom({ maxCostUsd, maxTokens }: RunBudget = {}): UsageLimits {
  return present({ maxTokens, maxCostMicros: maxCostUsd === undefined ? undefined : microsOf(maxCostUsd) });
}
