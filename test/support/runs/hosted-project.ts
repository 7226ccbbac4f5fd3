/** A project whose swarm, hosts and workers are all in the test's process. A function stands in for the agents. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert, onTestFinished, vi } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { type StartContext, UNATTENDED } from '#runs/host/detach.ts';
import { executeRun } from '#runs/host/lifecycle.ts';
import type { RunReport } from '#runs/host/report.ts';
import type { RunHost, RunOptions } from '#runs/host/run-options.ts';
import { type PlannedRun, type PlanOptions, planRun } from '#runs/prepare/plan.ts';
import { planResume, type ResumeOptions } from '#runs/prepare/resume.ts';
import { Project } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { createSwarm } from '#surfaces/api/create-swarm.ts';
import { EmbeddedInstances } from '#surfaces/api/embedded-instances.ts';
import { resolveExecutor } from '#surfaces/api/executor.ts';
import { openHosting } from '#surfaces/api/run-hosting.ts';
import type { Assignment, Work, WorkResult } from '#surfaces/api/work.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import type { Executor } from '#work/executors/port.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { ownFolder } from '../shell/playground.ts';
import { waitFor } from '../waits.ts';
import type { TestRepository } from '../worktree/repository.ts';

/** One host of a run, from the moment at which the run's tasks are in the log. */
interface Execution {
  readonly id: string;
  readonly report: Promise<RunReport>;
  /** As Ctrl-C: running tasks get a grace period. */
  interrupt(): Promise<RunReport>;
}

export const FAILS: Work = () => ({ failed: 'it is broken' });

/** Parks its task until a user has answered. */
export const ASKS: Work = (assignment) =>
  assignment.notes.some(({ text }) => text.includes('8080')) ? succeed(assignment) : { failed: 'Port?', next: 'park' };

/** Returns the prompt, and in a worktree writes it to TASK.txt. */
function succeed({ prompt = '', taskId, worktree }: Assignment): string {
  if (worktree !== undefined) writeFileSync(join(worktree.path, `${taskId}.txt`), prompt);
  return prompt;
}

export function task(id: string, ...dependsOn: readonly string[]) {
  return { id, prompt: `Do ${id}.`, dependsOn };
}

/** A run's state, and that of each task by its id. */
export function statesOf({ run, tasks }: { run: { state: string } | undefined; tasks: readonly TaskJson[] }) {
  return { run: run?.state, ...Object.fromEntries(tasks.map(({ id, state }) => [id, state])) };
}

/** The output of `work` is read as the final message of an agent, with markers such as `QUESTION:`. */
async function asAgent(work: Work): Promise<Executor> {
  const executor = await resolveExecutor({ executor: work });
  assert(executor);
  return {
    ...executor,
    account: 'agent',
    async execute(execution) {
      const result = await executor.execute(execution);
      return result.outcome === 'completed' ? { ...result, ...endingOf({ text: result.output }, execution) } : result;
    },
  };
}

export class HostedProject {
  /** What the agent does in a task, by its bare id. */
  readonly work = new Map<string, Work>();
  /** What it does in all other tasks. */
  otherwise: Work = succeed;
  /** Delays a host between the start of its workers and that of its run. */
  afterLaunch = async (): Promise<void> => undefined;
  /** The task of each call of the agent. */
  readonly calls: string[] = [];
  readonly warnings: string[] = [];
  /** Outside the repository. */
  readonly folder = ownFolder();
  readonly #agentFile = this.write('agent.md', '---\nname: agent\ndescription: Works without hooks\n---\nWork.\n');
  readonly #executions: Promise<unknown>[] = [];
  readonly #ending = new AbortController();
  #context!: RunContext;
  #swarm!: { stop(): Promise<void> };

  private constructor() {}

  /** The swarm stays up between runs, because a change to a stopped run would otherwise start it as a process. */
  static async open(repository?: Pick<TestRepository, 'top'>): Promise<HostedProject> {
    const project = new HostedProject();
    await project.#start(repository?.top ?? project.folder);
    return project;
  }

  async #start(cwd: string): Promise<void> {
    vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(this.folder, 'trust'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const executor: Work = (assignment) => {
      this.calls.push(assignment.taskId);
      return (this.work.get(assignment.taskId) ?? this.otherwise)(assignment);
    };
    const dir = join(this.folder, 'state');
    const swarm = await createSwarm({ agents: [this.#agentFile], dir, executor, instances: 1, workspace: cwd });
    onTestFinished(async () => {
      this.#ending.abort();
      await Promise.allSettled(this.#executions);
      await swarm.stop();
    });
    this.#swarm = swarm;
    const { context } = await openHosting({ cwd, dir, onWarning: (text) => this.warnings.push(text) });
    const agent = await asAgent(executor);
    const embedWorkers: RunContext['embedWorkers'] = (launch) => {
      const instances = new EmbeddedInstances({ ...launch, executor: agent });
      const start = instances.start.bind(instances);
      return Object.assign(instances, { start: () => start().then(this.afterLaunch) });
    };
    this.#context = { ...context, embedWorkers };
  }

  /** A run that a change resumes is hosted here too. */
  get context(): StartContext {
    return { ...this.#context, resume: async (run, options) => (await this.host(run, options)).id };
  }

  /** A new one each time, as for each command. */
  get services(): Project {
    return new Project(this.context);
  }

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Writes a task file whose tasks have no retries, and returns its path. */
  writePlan(content: object, name = 'plan'): string {
    return this.write(`${name}.json`, JSON.stringify({ retries: 0, ...content }));
  }

  /** For one worker. */
  plan(path: string, options: Partial<PlanOptions> = {}): Promise<PlannedRun> {
    const workers = { agentFile: [this.#agentFile], agents: 1, executor: 'command' } as const;
    return planRun({ path }, { ...BOOTSTRAP_DEFAULTS, ...workers, ...options }, this.context);
  }

  async host(
    run: PlannedRun,
    { trial, ...options }: Partial<RunOptions> & Pick<RunHost, 'trial'> = {},
  ): Promise<Execution> {
    const interrupt = new AbortController();
    const signal = AbortSignal.any([interrupt.signal, this.#ending.signal]);
    const started = new AbortController();
    const onEvent = (event: RunEvent): void => {
      if (event.type === 'warning') this.warnings.push(event.text);
      if (event.type === 'started') started.abort(event.runId);
    };
    const host = { signal, haltSignal: new AbortController().signal, onEvent, trial };
    const execution = executeRun(run, { ...UNATTENDED, ...options }, host, this.#context);
    this.#executions.push(execution);
    await Promise.race([once(started.signal, 'abort'), execution]);
    const report = waitFor(() => `run ${run.name} to stop`, execution);
    return {
      id: started.signal.reason,
      report,
      interrupt() {
        interrupt.abort();
        return report;
      },
    };
  }

  /** Runs a task file until the run stops. */
  async run(path: string, options: Partial<PlanOptions> = {}): Promise<RunReport> {
    return (await this.host(await this.plan(path, options))).report;
  }

  /** Resumes the latest stopped run, until it stops again. */
  async resume(options: ResumeOptions & Partial<RunOptions> = {}): Promise<RunReport> {
    return (await this.host(await planResume({}, options, this.context), options)).report;
  }

  /** Stops the swarm, as the host of a run does that has started it. */
  stopSwarm(): Promise<void> {
    return this.#swarm.stop();
  }

  /** Waits until every host so far has stopped. */
  async idle(): Promise<void> {
    await waitFor(() => 'the hosts to stop', Promise.all(this.#executions));
  }

  /** Resolves when the agent is next called for this task. It then waits for the result that the test gives it. */
  hold(id: string): Promise<(result?: WorkResult) => void> {
    const called = new Promise<(result?: WorkResult) => void>((onCall) => {
      this.work.set(id, (assignment) => {
        this.work.delete(id);
        return new Promise((resolve) => {
          onCall((result) => resolve(result ?? succeed(assignment)));
          assignment.signal.addEventListener('abort', () => resolve({ failed: 'stopped' }));
        });
      });
    });
    return waitFor(() => `the agent of ${id}`, called);
  }
}
