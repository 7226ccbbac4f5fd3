/** Hosts runs for a program: in its process, or detached. */

import { resolve } from 'node:path';
import { ifCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { removeLog } from '#compose/log.ts';
import { detachFollower } from '#runs/follow/detach.ts';
import { hostNight } from '#runs/follow/night.ts';
import type { FollowOptions } from '#runs/follow/start.ts';
import { detachRun, UNATTENDED } from '#runs/host/detach.ts';
import { executeRun } from '#runs/host/lifecycle.ts';
import { tryPlan } from '#runs/host/plan-trial.ts';
import type { RunReport } from '#runs/host/report.ts';
import type { RunHost, RunOptions } from '#runs/host/run-options.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { Project } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { EmbeddedInstances } from './embedded-instances.ts';
import { resolveExecutor } from './executor.ts';
import type { RunPlanOptions } from './run-port.ts';

type HostingOptions = Pick<RunPlanOptions, 'cwd' | 'detach' | 'dir' | 'executor' | 'onWarning' | 'signal'>;

/** @throws SwarmError BAD_INPUT for options that contradict each other; DATA_FOREIGN. */
export async function openHosting(options: HostingOptions): Promise<Hosting> {
  const { detach = false, executor: choice, onWarning = (text) => process.emitWarning(text), signal } = options;
  const executor = typeof choice === 'function' ? await resolveExecutor({ executor: choice }) : undefined;
  if (detach && executor !== undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      'a detached run cannot call a function of this process; specify an executor by name',
    );
  }
  const cwd = resolve(options.cwd ?? '.');
  const context: RunContext = {
    project: await takeOverProject({ cwd, dir: options.dir && resolve(cwd, options.dir) }),
    cwd,
    environment: process.env,
    identity: { name: `program-${process.pid}`, version: 'library' },
    warn: onWarning,
    removeLog,
    ...(executor && { embedWorkers: (launch) => new EmbeddedInstances({ ...launch, executor }) }),
  };
  const hosting = new Hosting(context, detach ? 'detached' : 'here');
  if (signal !== undefined) hosting.interruptOn(signal);
  return hosting;
}

/** The project of one run, and the executions of that run in this process. */
export class Hosting {
  readonly context: RunContext;
  /** What the report of a night adds, once that has stopped in this process. The log does not have it. */
  night: Pick<RunReport, 'earlierPulls' | 'nightCost'> = {};
  readonly #location: 'here' | 'detached';
  /** Two overlap while one stops its workers and the next waits for the lock. They never reject. */
  readonly #executions = new Set<Promise<void>>();
  #signal = new AbortController().signal;
  #failure: { readonly error: unknown } | undefined;

  constructor(context: RunContext, location: 'here' | 'detached') {
    this.#location = location;
    this.context = context;
  }

  /** A new one for each call: the program may have changed a stopped run since the last, without yielding to the event loop. */
  get project(): Project {
    return new Project({ ...this.context, resume: (run, options) => this.start(run, options) });
  }

  /** Applies to later starts. @throws SwarmError BAD_INPUT if they are detached. */
  interruptOn(signal: AbortSignal): void {
    if (this.#location === 'detached') {
      throw new SwarmError('BAD_INPUT', 'a signal cannot interrupt a detached run; remove `signal` or `detach`');
    }
    this.#signal = signal;
  }

  /** Returns the id of the run once its tasks are in the log. */
  async start(
    planned: PlannedRun,
    { notify, ...given }: Pick<RunOptions, 'budget' | 'review'> & { readonly notify?: string | undefined },
  ): Promise<string> {
    const options = { ...UNATTENDED, ...given, ...present({ notify }) };
    this.#signal.throwIfAborted();
    const { lines, run, trial } = await tryPlan(
      planned,
      { location: this.#location, signal: this.#signal },
      this.context,
    ).catch((error: unknown) => {
      throw this.#signal.aborted ? this.#signal.reason : error;
    });
    for (const line of lines) this.context.warn(line);
    if (this.#location === 'detached') return (await detachRun(run, options, this.context, trial?.host)).id;
    return new Promise((resolveId, reject) => {
      let onError = reject;
      const onEvent = (event: RunEvent): void => {
        this.#warnAbout(event);
        if (event.type !== 'started') return;
        this.#failure = undefined;
        onError = (error: unknown) => {
          this.#failure = { error };
        };
        resolveId(event.runId);
      };
      const host = { ...this.#host(onEvent), trial };
      const execute = (begun: PlannedRun, budget: RunOptions['budget']) =>
        executeRun(begun, { ...options, budget }, host, this.context);
      const execution: Promise<void> = hostNight(run, { ...host, budget: options.budget, execute }, this.context)
        .then(async ({ earlierPulls, nightCost, page, run: { id, key }, toFollow }) => {
          if (page !== undefined) this.context.warn(`${page.file} is not updated while a program hosts the run`);
          this.night = { ...this.night, ...present({ earlierPulls, nightCost }) };
          resolveId(id);
          if (toFollow !== undefined) await this.follow(key, toFollow);
        })
        .catch((error: unknown) => onError(error))
        .finally(() => this.#executions.delete(execution));
      this.#executions.add(execution);
    });
  }

  /** Starts to follow the pull request of a run, unless it is followed already. Returns the key of the run that has its record. */
  async follow(runKey: string, options: FollowOptions): Promise<string> {
    const { followPullRequest, runToFollow } = await import('#runs/follow/start.ts');
    const run = await runToFollow(await this.project.run(runKey));
    const followHere = () =>
      new Promise<unknown>((resolveStart, reject) => {
        let onError = reject;
        const onStatus = (): void => {
          onError = (error: unknown) =>
            this.context.warn(`the pull request is no longer followed: ${messageOf(error)}`);
          resolveStart(undefined);
        };
        const host = { ...this.#host((event) => this.#warnAbout(event)), onStatus };
        followPullRequest(run, options, host).catch((error: unknown) => onError(error));
      });
    if (run.record.follow?.state !== 'following') {
      await (this.#location === 'detached' ? detachFollower(run, options) : followHere()).catch(
        ifCode('ALREADY_RUNNING'),
      );
    }
    return run.record.key;
  }

  /** Each has its own signals, so that its listeners do not accumulate on the caller's. */
  #host(onEvent: RunHost['onEvent']): RunHost {
    return { signal: AbortSignal.any([this.#signal]), haltSignal: new AbortController().signal, onEvent };
  }

  #warnAbout(event: RunEvent): void {
    if (event.type === 'warning') this.context.warn(event.text);
    if (event.type === 'supervisor' && event.event.type === 'warning') this.context.warn(event.event.text);
  }

  /**
   * Waits until the executions so far have stopped their workers.
   *
   * @throws the error that ended the latest one.
   */
  async idle(): Promise<void> {
    await Promise.all(this.#executions);
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
