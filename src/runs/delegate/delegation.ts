/** Starts and continues runs on behalf of a model, within the limits that the user has set. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { Decision } from '#domain/task/decision.ts';
import { isPrompt, type TaskJson } from '#domain/task/task.ts';
import type { UsageLimits } from '#domain/task/usage.ts';
import { readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { Overview, Swarm } from '#swarm/port.ts';
import { landCommand } from '#views/landing-text.ts';
import { cancelRun } from '../act/cancel.ts';
import { type DecideResult, decideTask } from '../act/decide.ts';
import { type LandOptions, landEndedRun } from '../act/land-ended.ts';
import { type LandedCommit, readLandedCommit } from '../act/landed-commit.ts';
import { type Revert, startRevert } from '../act/revert.ts';
import { planRevert } from '../act/revert-plan.ts';
import { type TellRequest, type Told, tellTask } from '../act/tell.ts';
import { loadProjectFile } from '../config/project-file.ts';
import {
  checkGoalWithin,
  checkLandingWithin,
  checkRunWithin,
  checkSecondPassKept,
  checkTasksWithin,
} from '../config/restrictions.ts';
import { detachFollower } from '../follow/detach.ts';
import { detachRun, UNATTENDED } from '../host/detach.ts';
import { type PlanTrialOptions, tryPlan } from '../host/plan-trial.ts';
import type { Landing } from '../land/landing-outcome.ts';
import { reportFoundFiles } from '../prepare/agent-files.ts';
import { type PlannedRun, planRun } from '../prepare/plan.ts';
import { planResume } from '../prepare/resume.ts';
import { Project } from '../project/project.ts';
import { thenFollow } from '../read/following.ts';
import type { RunContext } from '../record/context.ts';
import { checkNotWorker } from '../record/own-work.ts';
import { settingsOf } from '../record/settings.ts';
import { continuedRuns } from '../result/result-work.ts';
import { attachToTasks, readAttachments } from '../submit/attachments.ts';
import { projectKeysOf } from '../submit/submit-checks.ts';
import {
  attachmentContext,
  checkAgentVariables,
  type DelegatedPlan,
  optionsOf,
  sourceOf,
  type WorkerChoice,
  withAllowedSecondPass,
  withDefaultReview,
  withPromptExecutor,
} from './delegated-plan.ts';

/** The session on whose behalf runs are started. */
export interface Delegate {
  /** The project's swarm. */
  readonly swarm: Pick<Swarm, 'query'>;
  /** Every name under which the session claims tasks. The first is the author of its decisions. */
  readonly names: readonly [string, ...string[]];
  readonly workers: WorkerChoice;
}

/**
 * The operations on runs that a model's session may call. Methods that start workers reject with PAUSED or
 * BUDGET_EXHAUSTED where the user's commands would lift a pause or renew a budget. The other errors are those of the
 * operations that they call.
 */
export class DelegatedRuns {
  readonly #context: RunContext;
  readonly #project: Project;
  readonly #delegate: Delegate;

  constructor(context: RunContext, delegate: Delegate) {
    // These variables would give a run a separate swarm, outside the budget of the project's swarm.
    const { RAFT_MANAGER_ENGINE: _engine, RAFT_MANAGER_COMPACT_ETCD: _compact, ...environment } = context.environment;
    this.#context = { ...context, environment };
    this.#project = new Project(this.#context);
    this.#delegate = delegate;
  }

  /** Starts a detached run that shares the swarm's budget. `budget` limits it further. `wait` is for the trial of its base. */
  async start(
    plan: DelegatedPlan,
    budget: UsageLimits,
    wait: Pick<PlanTrialOptions, 'maxWaitMs' | 'onProgress' | 'signal'> = {},
  ): Promise<RunJson> {
    const context = attachmentContext(this.#context, this.#delegate.workers);
    const attachments = await readAttachments(plan.attachments ?? [], context);
    const tasks = plan.tasks && (await attachToTasks(plan.tasks, context));
    const planned = { ...(await this.#plan({ ...plan, ...present({ tasks }) }, budget)), ...present({ attachments }) };
    checkWithinProject(planned, budget);
    const allowed = await this.#withinLimits(planned);
    const { lines, run, trial } = await tryPlan(allowed, { ...wait, location: 'detached' }, this.#context);
    for (const line of lines) this.#context.warn(line);
    return detachRun(run, { ...UNATTENDED, budget }, this.#context, trial?.host);
  }

  async #withinLimits(planned: PlannedRun): Promise<PlannedRun> {
    checkBudgetLeft('the swarm', await this.#checkSwarm());
    return { ...planned, settings: { ...planned.settings, sharesBudget: true } };
  }

  /** Resumes a stopped run, detached, and retries its failed and parked tasks. */
  async resume(name: string): Promise<RunJson> {
    const { run, tasks } = await (await this.#project.run(name)).read();
    const planned = await this.#planResume(run);
    for (const task of tasks) checkTaskBudget(task);
    return detachRun(planned, UNATTENDED, this.#context);
  }

  /**
   * Decides on a parked or failed task in the session's name.
   *
   * @throws SwarmError OWN_WORK if the session approves, or grants a command to, a task that it worked on.
   */
  async decide(name: string, decision: Decision): Promise<DecideResult> {
    const { names } = this.#delegate;
    const found = await this.#project.task(name);
    const { run, task } = found;
    if (decision.choice === 'approve') checkNotWorker('approve', [task], names);
    if (decision.choice === 'grant') checkNotWorker('grant commands for', [task], names);
    if (decision.choice !== 'drop') checkTaskBudget(task);
    if (run.record !== undefined && run.isStopped) await this.#planResume(run.record);
    return decideTask(found, decision, names[0]);
  }

  /** Sends a message in the session's name. @throws SwarmError OWN_WORK if the session has worked on the task. */
  async tell(name: string, message: Pick<TellRequest, 'interrupt' | 'text'>): Promise<Told> {
    const { names } = this.#delegate;
    const { task } = await this.#project.task(name);
    checkNotWorker('steer', [task], names);
    return tellTask(this.#project, task.id, { ...message, by: names[0] });
  }

  /** Adds a task that reverts a merged one. @throws SwarmError OWN_WORK if that would land work of the session. */
  async revert(name: string): Promise<Revert> {
    const plan = await planRevert(this.#project, name);
    const { newRun, run } = plan;
    checkBudgetLeft('the swarm', await this.#checkSwarm());
    if (run === undefined || run.state === 'running') return startRevert(this.#project, plan);
    if (newRun === undefined) {
      await this.#planResume(run);
      return startRevert(this.#project, plan);
    }
    checkBudgetLeft(`run ${run.id}`, run);
    const merged = (await this.#project.tasks({ run: run.key })).filter((task) => task.merged);
    if (newRun.into !== undefined || newRun.settings.worktrees?.pullRequest !== undefined) {
      checkNotWorker('land', merged, this.#delegate.names);
    }
    return startRevert(this.#project, {
      ...plan,
      newRun: { ...newRun, settings: { ...newRun.settings, sharesBudget: true } },
    });
  }

  /** Follows the pull request of a run, detached. The repairs share the swarm's budget. */
  async follow(name: string): Promise<RunJson> {
    const run = await this.#project.run(name);
    checkBudgetLeft('the swarm', await this.#checkSwarm());
    return detachFollower(run, { sharesBudget: true });
  }

  async cancel(name: string): Promise<RunJson> {
    return cancelRun(await this.#project.run(name), this.#delegate.names[0]);
  }

  /**
   * Lands the result of a run that has ended.
   *
   * @throws SwarmError OWN_WORK if the session worked on a merged task of the run; GOAL_UNMET; as `checkLandingWithin`.
   */
  async land(name: string, options: LandOptions): Promise<Landing & { readonly landed: LandedCommit }> {
    const run = await this.#project.run(name);
    const merged = (await run.tasks()).filter((task) => task.merged);
    checkNotWorker('land', merged, this.#delegate.names);
    checkLandingWithin(settingsOf(this.#context.project, run.record), options);
    checkGoalSettled(run.record);
    // The work of the runs that this run continues lands with it.
    const continued = run.record.goal === undefined ? await continuedRuns(this.#context, run.record) : [];
    for (const { record } of await this.#project.runs()) {
      if (continued.includes(record.id) && record.result?.into == null) checkGoalSettled(record);
    }
    const landing = await landEndedRun(run, { ...options, beforeAgent: (planned) => this.#withinLimits(planned) });
    return { ...landing, landed: await readLandedCommit(this.#project, run.record.key, landing.into) };
  }

  async #plan(plan: DelegatedPlan, budget: UsageLimits): Promise<PlannedRun> {
    const { cwd, project, warn } = this.#context;
    const keys = (await loadProjectFile(this.#context))?.keys;
    const source = sourceOf(plan, cwd, keys);
    const options = await withDefaultReview(optionsOf(plan, project, this.#delegate.workers), source, plan, keys);
    const complete = await withPromptExecutor(options, source, keys);
    const allowed = await withAllowedSecondPass(complete, source, { ...this.#context, keys });
    const limits = present({
      budgetTokens: budget.maxTokens ?? undefined,
      budgetUsd: budget.maxCostMicros ?? undefined,
    });
    const planned = await planRun(source, { ...allowed, ...limits }, this.#context);
    checkAgentVariables(planned.tasks, keys);
    await reportFoundFiles(planned, this.#context);
    if (planned.tasks.some((task) => isPrompt(task) && task.worktree === undefined)) {
      warn('prompts without `workspace: worktree` share the checkout, and their changes are not verified or merged');
    }
    return planned;
  }

  async #planResume(run: RunJson): Promise<PlannedRun> {
    const planned = await planResume({ run: run.key }, {}, this.#context);
    await this.#checkSwarm();
    checkNotPaused(`run ${run.id}`, run);
    checkBudgetLeft(`run ${run.id}`, run);
    // The model may have edited the task file.
    const keys = await projectKeysOf(run, this.#context);
    checkAgentVariables(planned.changed, planned.settings.besides.project);
    checkRunWithin(keys, planned.settings.defaults ?? {});
    checkTasksWithin(keys, planned.changed);
    checkGoalWithin(planned.settings.besides, planned.goal, run.plannedGoal);
    checkEditedSecondPasses(planned, run, this.#context);
    return planned;
  }

  async #checkSwarm(): Promise<Overview> {
    const overview = await this.#delegate.swarm.query({ kind: 'overview' });
    checkNotPaused('the swarm', overview);
    return overview;
  }
}

function checkGoalSettled(run: RunJson): void {
  const { goal, id, state } = run;
  const standing = goalStanding(goal);
  if (standing.mayLand) return;
  const command = `"${thenFollow(landCommand(id), run)}"${hasEnded(state) ? '' : ' after the run has ended'}`;
  throw new SwarmError(
    'GOAL_UNMET',
    `the goal of run ${id} is ${standing.is}; only the user may land it, with ${command}`,
  );
}

function checkWithinProject({ goal, hardBudget, settings, tasks }: PlannedRun, budget: UsageLimits): void {
  const { besides, defaults, pushUnfinished, roster, startKeys, worktrees } = settings;
  const { project = {} } = besides;
  const options = present({ agents: roster.nodes.length, budgetUsd: budget.maxCostMicros ?? undefined, hardBudget });
  // The option takes precedence over both files.
  const pr = worktrees && { pr: worktrees.pullRequest !== undefined };
  checkRunWithin(project, { ...defaults, ...startKeys, ...options, ...pr, ...present({ pushUnfinished }) });
  checkTasksWithin(project, tasks);
  checkGoalWithin(besides, goal);
}

/** Compares the second passes of a run that is resumed as `planned` with those that it has saved. */
function checkEditedSecondPasses({ changed, settings }: PlannedRun, run: RunJson, { project }: RunContext): void {
  checkSecondPassKept('the task file', { chosen: settingsOf(project, run).defaults, keys: settings.defaults });
  const saved = new Map(readRunOrder(runFolderOf(project, run.key))?.tasks.map(({ id, worktree }) => [id, worktree]));
  for (const { id, worktree: keys } of changed) checkSecondPassKept(`task ${id}`, { chosen: saved.get(id), keys });
}

function checkNotPaused(name: string, { paused }: Pick<Overview, 'paused'>): void {
  if (paused !== null) throw new SwarmError('PAUSED', `${name} is paused${paused === '' ? '' : ` (${paused})`}`);
}

function checkBudgetLeft(name: string, { budget: { exhausted } }: Pick<Overview, 'budget'>): void {
  if (exhausted !== null) throw new SwarmError('BUDGET_EXHAUSTED', `the budget of ${name} is used up: ${exhausted}`);
}

/** Rejects a task that is parked because it has used up its budget, since a retry would give it the whole budget again. */
function checkTaskBudget({ code, history = [], id, state }: TaskJson): void {
  if (state !== 'parked' || (code !== 'BUDGET' && history.at(-1)?.outcome !== 'over-budget')) return;
  throw new SwarmError(
    'BUDGET_EXHAUSTED',
    `task ${id} has used up its budget; the user can renew it with "raft-manager review"`,
  );
}
