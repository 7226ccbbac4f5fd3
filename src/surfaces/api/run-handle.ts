import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { collectFindings } from '#domain/findings/collect.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { Decision } from '#domain/task/decision.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { withVersion } from '#domain/task/version.ts';
import { cancelRun } from '#runs/act/cancel.ts';
import { decideTask } from '#runs/act/decide.ts';
import { deleteRun } from '#runs/act/delete.ts';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { awaitRevert, startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { submitTasks } from '#runs/act/submit.ts';
import type { Told } from '#runs/act/tell.ts';
import { awaitFollower } from '#runs/follow/wait.ts';
import { progressOf } from '#runs/inspect/progress.ts';
import { readTiming } from '#runs/inspect/timing/timing.ts';
import { planResume } from '#runs/prepare/resume.ts';
import type { NamedRun } from '#runs/project/run.ts';
import { incidentsOf } from '#runs/read/incidents.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import { resumeArguments } from '#views/interruption.ts';
import { isWorkDone, workCountsOf } from '#views/run-result.ts';
import type { RunTiming } from '#views/timing.ts';
import type { Hosting } from './run-hosting.ts';
import { checkOptions, limitsFrom } from './run-options.ts';
import type {
  DecisionOptions,
  Run,
  RunLanding,
  RunOutcome,
  RunProgress,
  RunRevert,
  RunStatus,
  RunSummary,
  TellOptions,
} from './run-port.ts';
import { tellInRun } from './tell.ts';

type Options<Method extends 'add' | 'events' | 'follow' | 'land' | 'result' | 'resume'> = NonNullable<
  Parameters<Run[Method]>[0]
>;

type GrantOptions = NonNullable<Parameters<Run['grant']>[2]>;

export function summaryOf(run: RunJson): RunSummary {
  const { base, branch, budget, createdAt, endedAt, file, id, into, paused, result, state, usage } = run;
  const { queue = null } = run;
  const incidents = incidentsOf(run);
  return {
    id,
    state,
    ...present({ reason: run.reason, goal: run.goal, follow: run.follow, landedPart: run.landedPart }),
    ...(incidents.length > 0 && { incidents }),
    ...present({ pendingReverts: run.pendingReverts }),
    ...present({ reverted: run.reverted, revertedTasks: run.revertedTasks }),
    ...(state === 'interrupted' && { resumeCommand: `raft-manager ${resumeArguments(run)}` }),
    file,
    counts: workCountsOf(run),
    usage,
    wholeCost: wholeCostOf(run),
    budget,
    paused,
    base,
    branch,
    queue,
    into,
    result,
    createdAt,
    endedAt,
  };
}

/** See `Run`. */
export class RunHandle implements Run {
  readonly id: string;
  /** The run's key, which unlike the id is never given to another run. */
  readonly #key: string;
  readonly #hosting: Hosting;

  constructor({ id, key }: Pick<RunJson, 'id' | 'key'>, hosting: Hosting) {
    this.id = id;
    this.#key = key;
    this.#hosting = hosting;
  }

  #run(): Promise<NamedRun> {
    return this.#hosting.project.run(this.#key);
  }

  async status(): Promise<RunStatus> {
    const run = await this.#run();
    const tasks = await run.tasks();
    return {
      ...summaryOf(run.record),
      findings: collectFindings(tasks),
      tasks: tasks.map((task) => withVersion(task, tasks)),
    };
  }

  async timing(): Promise<RunTiming | null> {
    const run = await this.#run();
    return readTiming(run, await run.tasks());
  }

  async *events({ signal }: Options<'events'> = {}): AsyncGenerator<RunProgress, void, undefined> {
    for await (const event of progressOf(() => this.#run(), signal)) {
      yield event.type === 'run' ? { type: 'run', run: summaryOf(event.run) } : event;
    }
    if (signal?.aborted !== true) await this.#hosting.idle();
  }

  async result({ signal }: Options<'result'> = {}): Promise<RunOutcome> {
    for (;;) {
      await (await this.#run()).wait({ signal });
      signal?.throwIfAborted();
      await this.#hosting.idle();
      const status = await this.status();
      const { result, state, tasks } = status;
      // A decision may have resumed it in the meantime.
      if (state === 'running') continue;
      const succeeded = state === 'finished' && isWorkDone(status, tasks) && result?.error == null;
      return { ...status, state, succeeded, ...this.#hosting.night };
    }
  }

  answer(taskId: string, text: string, options?: DecisionOptions): Promise<TaskDetail> {
    return this.#decide(taskId, { choice: 'answer', text }, options);
  }

  approve(taskId: string, options?: DecisionOptions): Promise<TaskDetail> {
    return this.#decide(taskId, { choice: 'approve' }, options);
  }

  async grant(taskId: string, commands: readonly string[], options: GrantOptions = {}): Promise<TaskDetail> {
    checkOptions('grant', options);
    if (!Array.isArray(commands) || commands.some((command) => typeof command !== 'string')) {
      throw new SwarmError('BAD_INPUT', 'grant: expected an array of commands');
    }
    return this.#decide(taskId, { choice: 'grant', commands, scope: options.scope ?? 'task' }, options);
  }

  retry(taskId: string, options?: DecisionOptions): Promise<TaskDetail> {
    return this.#decide(taskId, { choice: 'retry' }, options);
  }

  drop(taskId: string, options?: DecisionOptions): Promise<TaskDetail> {
    return this.#decide(taskId, { choice: 'drop' }, options);
  }

  async #decide(taskId: string, decision: Decision, options: DecisionOptions = {}): Promise<TaskDetail> {
    checkOptions(decision.choice, options);
    const { context, project } = this.#hosting;
    const found = await project.task(taskId, { run: this.#key });
    const { task } = await decideTask(
      found,
      { ...decision, ...present({ version: options.version }) },
      context.identity.name,
    );
    return { ...task, id: found.id, dependsOn: task.dependsOn.map(bareId) };
  }

  tell(taskId: string, text: string, options: TellOptions = {}): Promise<Told> {
    return tellInRun(this.#hosting.project, this.id, { taskId, text, options });
  }

  async add(tasks: Options<'add'>): Promise<readonly string[]> {
    // The service would take another object for the name of a file.
    if (!Array.isArray(tasks)) throw new SwarmError('BAD_INPUT', 'add: expected an array of tasks');
    const { context, project } = this.#hosting;
    const { taskIds, warnings } = await submitTasks(project, { run: this.#key, tasks });
    for (const warning of warnings) context.warn(warning);
    return taskIds.map(bareId);
  }

  async cancel(): Promise<void> {
    await cancelRun(await this.#run(), this.#hosting.context.identity.name);
  }

  async resume(options: Options<'resume'> = {}): Promise<void> {
    checkOptions('resume', options);
    const planned = await planResume(
      { run: this.#key },
      present({ executor: options.executor }),
      this.#hosting.context,
    );
    if (options.signal !== undefined) this.#hosting.interruptOn(options.signal);
    const budget = { ...limitsFrom(options.budget), ...present({ hardBudget: options.hardBudget }) };
    await this.#hosting.start(planned, { budget });
  }

  async land(options: Options<'land'> = {}): Promise<RunLanding> {
    checkOptions('land', options);
    const target = { ...options, pr: options.pr === true || undefined };
    const { into, pullRequest = null, setup } = await landEndedRun(await this.#run(), target);
    return { into, pullRequest, ...present({ setup }) };
  }

  async follow(options: Options<'follow'> = {}): Promise<FollowStatus> {
    checkOptions('follow', options);
    const { followBots, hardBudget, notify, signal } = options;
    await this.result(present({ signal }));
    const budget = { ...limitsFrom(options.budget), ...present({ hardBudget }) };
    const key = await this.#hosting.follow(this.#key, { budget, ...present({ followBots, notify }) });
    return awaitFollower(this.#hosting.context, key, signal);
  }

  async revert(taskId: string, options: { readonly signal?: AbortSignal } = {}): Promise<RunRevert> {
    checkOptions('revert', options);
    const { context, project } = this.#hosting;
    const started = await startRevert(project, await planRevert(project, taskId, this.#key));
    for (const warning of started.warnings) context.warn(warning);
    const { branch, commit, dependents, error } = await awaitRevert(project, started, options.signal);
    options.signal?.throwIfAborted();
    if (started.isNewRun) await this.#hosting.idle();
    if (error !== null || commit === null)
      throw new SwarmError('WRONG_STATE', error ?? `${started.taskId} is not merged`);
    return { taskId: started.taskId, commit, branch, dependents: dependents.map(({ id }) => bareId(id)) };
  }

  async delete(): Promise<void> {
    await deleteRun(await this.#run());
  }
}
