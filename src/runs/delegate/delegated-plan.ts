/** Turns a model's request for a run into a plan. The model chooses the work; the user chooses who does it. */

import { existsSync, statSync } from 'node:fs';
import { extname, resolve, sep } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import { admitTasks } from '#definitions/task-file/admit.ts';
import {
  type Fields,
  type KeyOf,
  keysOf,
  pickFields,
  taskDefaults,
  type Written,
} from '#definitions/task-file/fields.ts';
import { inlineInput } from '#definitions/task-file/inline-tasks.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { PlanSource } from '#definitions/task-file/source.ts';
import { openTasks } from '#definitions/task-file/source.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import { isPrompt } from '#domain/task/task.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { executorOf, loadRoster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { BOOTSTRAP_DEFAULTS, workforceFrom } from '#swarm/hosting/bootstrap.ts';
import { configuresAgent } from '#work/executors/variables.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { overridesSecondPass } from '../config/restrictions.ts';
import { whyNoSecondPass } from '../planning/plan-checks.ts';
import type { PlanOptions } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import type { AttachmentContext, TaskWithAttachments } from '../submit/attachments.ts';

/** A model's request for a run. It has either `tasks` or `file`; the other fields are those of `raft-manager run`. */
export interface DelegatedPlan
  extends Fields<KeyOf<'mcpRun'>>,
    Written<'assumptions' | 'criteria' | 'title'>,
    Pick<PlanOptions, 'agents' | 'withBase'> {
  readonly tasks?: readonly TaskWithAttachments[];
  /** Paths of the files that every agent of the run receives. */
  readonly attachments?: readonly string[];
  /** A task file in the project, relative to the working directory. */
  readonly file?: string;
  /** The start of the id of a run with inline tasks. */
  readonly name?: string;
  /** When a reviewer reads the tasks in worktrees. By itself, this option never replaces the `review` of the user's file. */
  readonly reviewWhen?: NonNullable<ReviewSpec['when']>;
}

/** The user's choice of workers for the runs that a model starts. */
export type WorkerChoice = Pick<PlanOptions, 'agentFile' | 'executor'>;

const DEFAULT_EXECUTOR: ExecutorName = 'claude-code';

/**
 * Returns the source of a requested run: the path of its task file, or a plan with its validated inline tasks.
 *
 * @throws SwarmError BAD_INPUT
 */
export function sourceOf(
  { assumptions, criteria, file, name = 'run', tasks, title, ...plan }: DelegatedPlan,
  cwd: string,
  project?: ProjectKeys,
): PlanSource {
  const goal = present({ title, criteria, assumptions });
  if (file !== undefined && Object.keys(goal).length > 0) {
    throw new SwarmError('BAD_INPUT', `${Object.keys(goal).join(', ')}: valid only with tasks; a file has its own`);
  }
  if (file !== undefined && tasks === undefined) return { path: planFile(file, cwd) };
  if (tasks === undefined || file !== undefined) throw new SwarmError('BAD_INPUT', 'specify either tasks or file');
  // A command that follows a coding task must see its changes, so all tasks get worktrees.
  const isCoding =
    tasks.some(({ run }) => run === undefined) ||
    (plan.verify ?? plan.setup ?? plan.into ?? plan.history ?? plan.batch) !== undefined ||
    Boolean(plan.review || plan.pr || plan.follow || criteria?.length);
  const defaults = isCoding && project?.workspace !== 'worktree' ? ({ workspace: 'worktree' } as const) : {};
  const named = tasks.map((task, at) => ({ id: `task-${at + 1}`, ...task }));
  // The errors of this check name the task. Those of a plan would name a position in text that the model has not seen.
  admitTasks(inlineInput(named), { project: { ...project, ...defaults }, given: taskDefaults(plan) });
  return { name, plan: { ...goal, ...defaults, tasks: named } };
}

/**
 * Resolves the path of a task file, which must be a regular YAML or JSON file inside `cwd`. Validation errors quote the
 * file, so other files must not be readable this way. Nor may the file be the server's input.
 */
function planFile(file: string, cwd: string): string {
  const path = realPathOf(resolve(cwd, file));
  if (!path.startsWith(`${realPathOf(cwd)}${sep}`) || !['.json', '.yaml', '.yml'].includes(extname(path))) {
    throw new SwarmError('BAD_INPUT', `file: expected a .yaml, .yml or .json file inside ${cwd}, got ${file}`);
  }
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return path;
  throw new SwarmError('BAD_INPUT', `file: ${path} does not exist or is not a regular file`);
}

/** The options of the run. Its workers follow `choice`, and otherwise are like those of the project's swarm. */
export function optionsOf(plan: DelegatedPlan, project: ProjectFolder, choice: WorkerChoice): PlanOptions {
  const work = { ...pickFields(keysOf('mcpRun'), plan), ...present({ agents: plan.agents, withBase: plan.withBase }) };
  return {
    ...BOOTSTRAP_DEFAULTS,
    ...swarmWorkers(project),
    ...choice,
    ...work,
    ...(plan.tasks && { areCommandsGuessed: true }),
  };
}

/** The context for reading attachments, which obey the agent files of the workers that the user has chosen. */
export function attachmentContext(context: RunContext, choice: WorkerChoice): AttachmentContext {
  return { ...context, agentFiles: choice.agentFile ?? swarmWorkers(context.project).agentFile ?? [] };
}

/**
 * The worker options that the user chose with `up`. Their agent files restrict tools and run hooks, which a run must
 * not bypass.
 */
function swarmWorkers(project: ProjectFolder): Partial<PlanOptions> {
  const folder = standingSwarm(project);
  if (!existsSync(folder.roster) || existsSync(folder.implicit)) return {};
  const roster = loadRoster(folder);
  const files = roster.nodes.flatMap(({ agentFile, isAgentChosen }) =>
    isAgentChosen || agentFile !== DEFAULT_AGENT ? agentFile : [],
  );
  return present({
    agentFile: files.length === 0 ? undefined : [...new Set(files)],
    executor: roster.nodes.map((node) => executorOf(roster, node)).find((name) => name !== 'command'),
    model: roster.model,
    maxTurns: roster.maxTurns,
    requireHooks: roster.requireHooks ? (true as const) : undefined,
  });
}

/** Applies `reviewWhen` if the plan has work to review. */
export async function withDefaultReview(
  options: PlanOptions,
  source: PlanSource,
  { reviewWhen: when }: DelegatedPlan,
  project?: ProjectKeys,
): Promise<PlanOptions> {
  if (when === undefined) return options;
  const { origin } = admitTasks(await openTasks(source), { given: taskDefaults(options), project });
  if (origin.tasks.every(({ steps }) => steps === undefined)) return options;
  return options.review === true ? { ...options, review: { when } } : { ...options, defaultReview: { when } };
}

/**
 * Removes the option `secondPass`, with a warning, if it would override the task file or the project's `keys`, or if the
 * coders could do no pass. The packaged skill passes the option for every plan, so it must not fail.
 */
export async function withAllowedSecondPass(
  options: PlanOptions,
  source: PlanSource,
  { cwd, environment, keys: project, warn }: RunContext & { readonly keys: ProjectKeys | undefined },
): Promise<PlanOptions> {
  const { secondPass, ...others } = options;
  if (secondPass === undefined) return options;
  const input = await openTasks(source);
  const { review: _review, ...unreviewed } = taskDefaults(others);
  const chosen = admitTasks(input, { given: unreviewed, project });
  if (!chosen.origin.tasks.some(({ spec, steps }) => isPrompt(spec) && steps !== undefined)) return others;
  const { defaults, origin } = admitTasks(input, { given: taskDefaults(options), project });
  const overrides =
    overridesSecondPass(defaults, chosen.defaults) ||
    origin.tasks.some(({ steps = {} }, at) => overridesSecondPass(steps, chosen.origin.tasks[at]?.steps ?? {}));
  const coders = { ...defaults, environment, executor: DEFAULT_EXECUTOR, workers: options };
  const reason = overrides
    ? "it would override the user's `secondPass`, or narrow their `review`"
    : secondPass && (await whyNoSecondPass({ ...coders, repository: await findRepository(cwd) }));
  if (!reason) return options;
  warn(`ignoring \`secondPass\`: ${reason}`);
  return others;
}

/** Adds the default executor for prompts, reviewers and the tester, unless the user has named one. */
export async function withPromptExecutor(
  options: PlanOptions,
  source: PlanSource,
  project?: ProjectKeys,
): Promise<PlanOptions> {
  if (options.executor !== undefined || (await workforceFrom(options)).name !== 'command') return options;
  // The project's executor is passed as an option, because the model's file must not choose another.
  if (project?.executor !== undefined) return { ...options, executor: project.executor };
  const besides = { given: taskDefaults(options), project, otherwise: present({ review: options.defaultReview }) };
  const { origin, runGoal, tasks } = admitTasks(await openTasks(source), besides);
  const lendsExecutor = [runGoal?.tester, ...origin.tasks.map(({ steps }) => steps?.review)].some(
    (agent) => agent && agent.executor === undefined,
  );
  return lendsExecutor || tasks.some(isPrompt) ? { ...options, executor: DEFAULT_EXECUTOR } : options;
}

/**
 * Checks that no prompt sets a variable that lifts its agent's restrictions, or redirects the user's credentials. A shell
 * command has neither, so it may set any. The user has allowed the values of `project`.
 *
 * @throws SwarmError BAD_INPUT
 */
export function checkAgentVariables(
  tasks: readonly Partial<Pick<TaskSpec, 'env' | 'run'>>[],
  project?: ProjectKeys,
): void {
  const names = tasks.flatMap(({ env = {}, run }) =>
    run === undefined ? Object.keys(env).filter((name) => env[name] !== project?.env?.[name]) : [],
  );
  const rejected = [...new Set(names.filter(configuresAgent))];
  if (rejected.length === 0) return;
  throw new SwarmError(
    'BAD_INPUT',
    `env: ${rejected.join(', ')} would configure the agent's program, which only the user may do; set it in the verify or setup command instead, or ask the user to use the command line`,
  );
}
