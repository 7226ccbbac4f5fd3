/** The one entry point through which every surface starts, reads and changes runs. */
import type { ClusterClient } from '../swarm/client/client.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import type { PlanSource } from '../swarm/task-file/source.ts';
import type { TaskSpec } from '../tasks/command.ts';
import type { Decision } from '../tasks/decision.ts';
import type { RunJson } from '../tasks/run.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import type { DecideContext, Decided } from './decide.ts';
import type { Destination } from './destination.ts';
import type { FollowUp, FollowUpRequest } from './follow-up.ts';
import type { LandOptions } from './land-ended.ts';
import type { Landing } from './landing.ts';
import { executeRun, type RunHost, type RunOptions } from './lifecycle.ts';
import { type PlannedRun, type PlanOptions, planRun, stagesOf } from './plan.ts';
import type { GoalPlan, GoalRequest, PlanDraft, SavedPlan, SaveOptions } from './planning/goal-plan.ts';
import type { RunReport } from './report.ts';
import { planResume, type ResumeChoice, type ResumeOptions } from './resume.ts';
import type { Revert } from './revert.ts';
import type { PlannedRevert } from './revert-plan.ts';
import { effectiveRevertOf } from './revert-task.ts';
import type { TellRequest, Told } from './tell.ts';
import type { OpenTranscript } from './transcript.ts';
import type { RunUpdate, WaitOptions } from './wait.ts';
import type { RunChange } from './watch.ts';

export type { RunContext };

/** What a run would do. */
export interface RunPreview {
  readonly tasks: readonly TaskSpec[];
  /** Task ids in groups. The tasks of one group can run concurrently. */
  readonly stages: readonly (readonly string[])[];
  /** Null for a run without worktrees. */
  readonly base: string | null;
  readonly into: string | null;
}

/**
 * The runs of a project. Reading needs no running swarm. A run is named by its id, its key or the start of its id, and a
 * task by `RUN/TASK` or an unambiguous bare id. Other names are rejected with UNKNOWN_RUN or UNKNOWN_TASK and the candidates.
 */
export class RunService {
  // Methods load their modules on demand: starting a run would otherwise wait for all of them.
  readonly #context: DecideContext;

  constructor(context: DecideContext) {
    this.#context = context;
  }

  /** Newest first. */
  list(): Promise<readonly RunJson[]> {
    return withCatalog(this.#context, async (catalog) => (await catalog.runs()).map(({ run }) => run));
  }

  /** A run and its tasks, with bare ids. */
  get(name: string): Promise<{ readonly run: RunJson; readonly tasks: readonly TaskJson[] }> {
    return withCatalog(this.#context, async (catalog) => {
      const { log, run } = await catalog.run(name);
      return { run, tasks: withBareIds(run.id, await log.tasks(run.id)) };
    });
  }

  /** The tasks of all runs and those without a run, with full ids. */
  tasks(): Promise<readonly TaskJson[]> {
    return withCatalog(this.#context, (catalog) => catalog.tasks());
  }

  /** With its full id. */
  task(name: string): Promise<TaskDetail> {
    return withCatalog(this.#context, async (catalog) => (await catalog.task(name)).task);
  }

  /** The full id of the merged task, in any run, that has reverted the task with the full id `id`; null if there is none. */
  async revertedBy(id: string): Promise<string | null> {
    const tasks = await this.tasks();
    const task = tasks.find((one) => one.id === id);
    return (task && effectiveRevertOf(tasks)(task)?.id) ?? null;
  }

  /** Asks the planner for a task file, or for a revision of one; see `draftPlan`. */
  async draftPlan(request: GoalRequest): Promise<GoalPlan> {
    const { draftPlan } = await import('./planning/draft.ts');
    return draftPlan(request, this.#context);
  }

  /** Validates a drafted plan that the user has edited; see `readPlan`. */
  async readPlan(draft: PlanDraft, name?: string): Promise<GoalPlan> {
    const { DEFAULT_PLAN_FILE, readPlan } = await import('./planning/read-plan.ts');
    return readPlan(draft, name ?? DEFAULT_PLAN_FILE, this.#context);
  }

  /** Call it before `draftPlan`, so that no model is paid for a plan that cannot be saved. See `checkPlanPath`. */
  async checkPlanPath(options: SaveOptions): Promise<void> {
    const { checkPlanPath } = await import('./planning/save.ts');
    checkPlanPath(options, this.#context.cwd);
  }

  /** Writes the plan with a comment that points to the schema; see `savePlan`. */
  async savePlan(plan: Pick<GoalPlan, 'text'>, options: SaveOptions): Promise<SavedPlan> {
    const { savePlan } = await import('./planning/save.ts');
    return savePlan(plan.text, options, this.#context);
  }

  /** Validates a plan like `plan` does. */
  async preview(source: PlanSource, options: PlanOptions): Promise<RunPreview> {
    const { base = null, into = null, tasks } = await this.plan(source, options);
    return { tasks, stages: stagesOf(tasks), base, into };
  }

  /** See `planRun`. */
  plan(source: PlanSource, options: PlanOptions): Promise<PlannedRun> {
    return planRun(source, options, this.#context);
  }

  /** See `planResume`. */
  planResume(which: ResumeChoice, options: ResumeOptions): Promise<PlannedRun> {
    return planResume(which, options, this.#context);
  }

  /** Hosts a run in this process; see `executeRun`. */
  execute(run: PlannedRun, options: RunOptions, host: RunHost): Promise<RunReport> {
    return executeRun(run, options, host, this.#context);
  }

  /** Hosts a run in a process that outlives this one. Resolves once its tasks are in the log. */
  async detach(run: PlannedRun, options: RunOptions): Promise<RunJson> {
    const { detachRun } = await import('./detach.ts');
    await detachRun(run, options, this.#context);
    return withCatalog(this.#context, async (catalog) => (await catalog.run(run.key)).run);
  }

  /** See `decideTask`. */
  async decide(task: string, decision: Decision, by: string): Promise<Decided> {
    const { decideTask } = await import('./decide.ts');
    return decideTask(this.#context, task, decision, by);
  }

  /** See `tellTask`. */
  async tell(task: string, request: TellRequest): Promise<Told> {
    const { tellTask } = await import('./tell.ts');
    return tellTask(this.#context, task, request);
  }

  /** See `openTranscript`. */
  async transcript(task: string): Promise<OpenTranscript> {
    const { openTranscript } = await import('./transcript.ts');
    return openTranscript(this.#context, task);
  }

  /** See `previewFollowUp`. */
  async previewFollowUp(task: string): Promise<Destination> {
    const { previewFollowUp } = await import('./follow-up.ts');
    return previewFollowUp(this.#context, task);
  }

  /** See `followUp`. */
  async followUp(request: FollowUpRequest): Promise<FollowUp> {
    const { followUp } = await import('./follow-up.ts');
    return followUp(this.#context, request);
  }

  /** See `planRevert`. */
  async planRevert(task: string, run?: string): Promise<PlannedRevert> {
    const { planRevert } = await import('./revert-plan.ts');
    return planRevert(this.#context, task, run);
  }

  /** See `startRevert`. */
  async startRevert(plan: PlannedRevert): Promise<Revert> {
    const { startRevert } = await import('./revert.ts');
    return startRevert(this.#context, plan);
  }

  /** See `awaitRevert`. */
  async awaitRevert(revert: Revert, signal?: AbortSignal): Promise<Revert> {
    const { awaitRevert } = await import('./revert.ts');
    return awaitRevert(this.#context, revert, signal);
  }

  /** See `waitForRun`. */
  async wait(name: string, options: WaitOptions): Promise<RunUpdate> {
    const { waitForRun } = await import('./wait.ts');
    return waitForRun(this.#context, name, options);
  }

  /** See `untilStopped`. */
  async untilStopped(name: string, signal?: AbortSignal): Promise<void> {
    const { untilStopped } = await import('./watch.ts');
    return untilStopped(this.#context, name, signal);
  }

  /** See `watchRun`. */
  async *watch(name: string, signal?: AbortSignal): AsyncGenerator<RunChange> {
    const { watchRun } = await import('./watch.ts');
    yield* watchRun(this.#context, name, signal);
  }

  /** See `cancelRun`. */
  async cancel(name: string, by: string): Promise<RunJson> {
    const { cancelRun } = await import('./actions.ts');
    return cancelRun(this.#context, name, by);
  }

  /** See `landEndedRun`. */
  async land(name: string, options: LandOptions = {}): Promise<Landing> {
    const { landEndedRun } = await import('./land-ended.ts');
    return landEndedRun(this.#context, name, options);
  }

  /** See `deleteRun`. */
  async delete(name: string): Promise<RunJson> {
    const { deleteRun } = await import('./actions.ts');
    return deleteRun(this.#context, name);
  }

  /** See `withRunClient`. */
  async withSwarm<T>(name: string, use: (client: ClusterClient, run: RunJson) => Promise<T>): Promise<T> {
    const { withRunClient } = await import('./connect.ts');
    const entry = await withCatalog(this.#context, (catalog) => catalog.run(name));
    return withRunClient(this.#context, entry, (client) => use(client, entry.run));
  }
}
