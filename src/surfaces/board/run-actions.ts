/** Translates requests about whole runs into operations. */

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { present } from '#base/values/present.ts';
import { COMMAND_PREFIXES, EXECUTOR_NAMES } from '#definitions/agents/executor-name.ts';
import { isNotifyTarget } from '#definitions/task-file/notify-target.ts';
import type { PlanSource } from '#definitions/task-file/source.ts';
import { readOptions, shapeOf } from '#definitions/task-file/surface-schemas.ts';
import { objectId } from '#domain/commands/evidence-schema.ts';
import { microsOf } from '#domain/task/usage.ts';
import { cancelRun as cancel } from '#runs/act/cancel.ts';
import { landEndedRun, listLocalLandingWarnings } from '#runs/act/land-ended.ts';
import { stopRun as stop } from '#runs/act/stop.ts';
import { detachFollower } from '#runs/follow/detach.ts';
import { detachRun, UNATTENDED } from '#runs/host/detach.ts';
import { tryPlan } from '#runs/host/plan-trial.ts';
import type { RunOptions } from '#runs/host/run-options.ts';
import { reportFoundFiles } from '#runs/prepare/agent-files.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { planResume } from '#runs/prepare/resume.ts';
import { Project } from '#runs/project/project.ts';
import { type PublicRun, publicRun } from '#runs/read/public-run.ts';
import type { RunContext } from '#runs/record/context.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import type { Actor } from './actions.ts';
import type { FailingBase } from './plan-wire.ts';
import type { Landed, LandingPreview, Refused } from './wire.ts';

const text = z.string().trim().min(1, 'must not be empty');

export const executorSchema = z.union([
  z.enum(EXECUTOR_NAMES),
  z.templateLiteral([z.enum(COMMAND_PREFIXES), z.string()]),
]);

/** The name of a task file that is sent as text, in messages and in the id of its run. */
export const PLAN_NAME = 'plan.yaml';

/** The positions in an error about that task file. */
export function planProblemsOf({ details: { file, problems } }: SwarmError): Pick<Refused, 'problems'> {
  return file === PLAN_NAME && Array.isArray(problems) ? { problems } : {};
}

/** The options of a start that also apply to a resumed run. */
const hosting = {
  budgetTokens: z.int().positive().exactOptional(),
  budgetUsd: z.number().positive().exactOptional(),
  notify: text.refine(isNotifyTarget, 'expected "desktop", or an http:// or https:// URL').exactOptional(),
};

const landing = z.strictObject({
  into: text.exactOptional(),
  pr: z.boolean().exactOptional(),
  comment: z.boolean().exactOptional(),
  prePush: z.boolean().exactOptional(),
  withBase: z.boolean().exactOptional(),
});

/** Each option but `plannedBase` and `isAttended` has the name of its flag of `raft-manager run`, in camel case. */
const newRun = z.strictObject({
  ...hosting,
  file: text.exactOptional(),
  /** The tasks, written with the keys of the task file, whose parser validates them. */
  tasks: z.array(z.unknown()).exactOptional(),
  /** A task file in YAML or JSON. */
  text: z.string().exactOptional(),
  /** The start of the id of a run with `tasks` or `text`. */
  name: text.exactOptional(),
  executor: executorSchema.exactOptional(),
  agents: z.int().min(1).max(MAX_LOCAL_INSTANCES).exactOptional(),
  agentFile: z.array(text).min(1).exactOptional(),
  model: text.exactOptional(),
  plannedBase: objectId.exactOptional(),
  /** Asks for a `FailingBase` instead of a run on such a base. */
  isAttended: z.boolean().exactOptional(),
  ...landing.shape,
  ...shapeOf('board'),
});

/** Null removes a limit. */
const resumption = z.strictObject({
  ...hosting,
  budgetTokens: z.int().positive().nullable().exactOptional(),
  budgetUsd: z.number().positive().nullable().exactOptional(),
  hardBudget: z.boolean().exactOptional(),
});

/** How long a start waits for the `setup` of its base. Browsers give up on a response after five minutes. */
const MAX_TRIAL_MS = 4 * 60_000;

type StartedRun = PublicRun & { readonly warnings: readonly string[] };

function parse<T>(schema: z.ZodType<T>, body: unknown): T {
  return checked(schema, body, 'invalid request', 'BAD_INPUT');
}

/** Starts a run in a process that outlives the board. */
export function startRun(actor: Actor, body: unknown): Promise<StartedRun | FailingBase> {
  const {
    budgetTokens,
    budgetUsd,
    file,
    isAttended,
    name,
    notify,
    tasks,
    text: content,
    ...options
  } = parse(newRun, body);
  const source = sourceOf(present({ file, name, tasks, text: content }), actor.context.cwd);
  const limits = present({ budgetTokens, budgetUsd: budgetUsd && microsOf(budgetUsd) });
  return detach(actor, present({ isAttended, notify }), (context) =>
    planRun(source, { ...BOOTSTRAP_DEFAULTS, ...options, ...readOptions('board', options), ...limits }, context),
  );
}

export function resumeRun(actor: Actor, run: string, body: unknown): Promise<StartedRun | FailingBase> {
  return detach(actor, parse(resumption, body), (context) => planResume({ run }, {}, context));
}

export async function cancelRun({ by, context }: Actor, run: string, body: unknown): Promise<PublicRun> {
  parse(z.strictObject({}), body);
  return publicRun(await cancel(await new Project(context).run(run), by));
}

/** Follows the pull request in a process that outlives the board. */
export async function followRun({ context }: Actor, run: string, body: unknown): Promise<PublicRun> {
  const { followBots, notify, ...limits } = parse(
    resumption.extend({ followBots: z.array(text).exactOptional() }),
    body,
  );
  const options = { budget: budgetOf(limits), ...present({ followBots, notify }) };
  return publicRun(await detachFollower(await new Project(context).run(run), options));
}

export async function stopRun({ context }: Actor, run: string, body: unknown): Promise<PublicRun> {
  parse(z.strictObject({}), body);
  const found = await new Project(context).run(run);
  return publicRun((await stop(found)).runs[0] ?? found.record);
}

export async function previewLanding({ context }: Actor, run: string): Promise<LandingPreview> {
  return { warnings: await listLocalLandingWarnings(await new Project(context).run(run)) };
}

export async function landRun({ context, signal }: Actor, run: string, body: unknown): Promise<Landed> {
  const options = { ...parse(landing, body), signal };
  return landEndedRun(await new Project(context).run(run), options);
}

function sourceOf(
  { file, name, tasks, text: content }: Pick<z.output<typeof newRun>, 'file' | 'name' | 'tasks' | 'text'>,
  cwd: string,
): PlanSource {
  if (content !== undefined && (file ?? tasks) === undefined) return { name: name ?? PLAN_NAME, text: content };
  if (tasks !== undefined && (file ?? content) === undefined)
    return { name: name ?? 'run', plan: { tasks }, layout: 'indented' };
  if (file === undefined || (tasks ?? content ?? name) !== undefined) {
    throw new SwarmError('BAD_INPUT', 'specify either file, or tasks or text with an optional name');
  }
  // Reading standard input or a pipe would block the request.
  const path = resolve(cwd, file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return { path };
  throw new SwarmError('BAD_INPUT', `file: ${path} does not exist or is not a regular file`);
}

function budgetOf({ budgetTokens, budgetUsd, hardBudget }: z.output<typeof resumption>): RunOptions['budget'] {
  return present({ maxTokens: budgetTokens, maxCostMicros: budgetUsd && microsOf(budgetUsd), hardBudget });
}

async function detach(
  actor: Actor,
  { isAttended = false, notify, ...limits }: z.output<typeof resumption> & { readonly isAttended?: boolean },
  plan: (context: RunContext) => Promise<PlannedRun>,
): Promise<StartedRun | FailingBase> {
  const warnings: string[] = [];
  const context: RunContext = { ...actor.context, warn: (warning) => void warnings.push(warning) };
  const options: RunOptions = { ...UNATTENDED, budget: budgetOf(limits), ...present({ notify }) };
  const planned = await plan(context);
  await reportFoundFiles(planned, context);
  const wait = { location: 'detached', isAttended, maxWaitMs: MAX_TRIAL_MS, signal: actor.signal } as const;
  const { isBaseFailing, lines, run, trial } = await tryPlan(planned, wait, context);
  if (isBaseFailing && isAttended) {
    await trial?.stop();
    return { baseFailure: lines };
  }
  return { ...publicRun(await detachRun(run, options, context, trial?.host)), warnings: [...warnings, ...lines] };
}
