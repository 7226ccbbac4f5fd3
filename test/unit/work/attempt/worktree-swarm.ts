import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import { isSettled, PROMPT_WORK, type TaskJson, WORKTREE_WORK } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { createSwarmTools } from '#swarm/server/swarm-tools.ts';
import type { AttemptOptions, InstanceServices } from '#work/attempt/worker/attempt-options.ts';
import { mergeSettingsOf } from '#work/attempt/worker/queue-workspace.ts';
import { Worker } from '#work/attempt/worker/worker.ts';
import { createAttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import type { Execution, ExecutionResult, Executor } from '#work/executors/port.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import { Log } from '../../../support/domain/log.ts';
import { agentOf } from '../../../support/executors/execution.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { waitFor } from '../../../support/waits.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

/** What an agent does when it is asked for the n-th time, counted from 1. Returns its answer, or a whole result. */
export type Script = (execution: Execution, round: number) => Answer | Promise<Answer>;

type Answer = string | Partial<ExecutionResult>;

interface Plan {
  readonly files?: Readonly<Record<string, string>>;
  readonly verify?: string;
  readonly setup?: string;
  readonly setupInputs?: readonly string[];
  /** The script of the agent's pre hook. */
  readonly preHook?: string;
  /** The `disallowedTools` of the agent file. */
  readonly denied?: string;
  readonly agents?: number;
  /** The name of each agent's executor. Default: `scripted`. */
  readonly executors?: readonly string[];
  /** Whether the executors claim to report their tool calls. */
  readonly streams?: true | undefined;
  readonly history?: 'linear' | 'merge';
  readonly commitPerItem?: true;
  readonly batch?: number;
  readonly maxFileBytes?: number;
  readonly review?: ReviewSpec;
  readonly secondPass?: true;
  readonly verifyJobs?: number;
  /** Variables of the workers besides `PATH` and `HOME`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** With it, the tasks belong to the run `r1`. */
  readonly goal?: RunGoal;
  /** Each agent works on a machine of its own, with a clone of the repository. */
  readonly machines?: 'one' | 'several';
  /** The tasks belong to the shared run `r1`, which all agents help. */
  readonly isShared?: true;
  /** The tasks belong to the run `r1`, which the caller starts with the key `r1`. */
  readonly hasOwnRun?: true;
  /** The setting of the run `r1`. */
  readonly pushUnfinished?: boolean | undefined;
  /** The clock of the attempts. */
  readonly clock?: Clock;
}

/** Workers with scripted agents that share a log, in a real repository. */
export class WorktreeSwarm {
  readonly log = new Log();
  readonly repository: TestRepository;
  /** What each agent was told, by task. */
  readonly told = new Map<string, (string | undefined)[]>();
  readonly #workers = new Map<string, Worker>();
  readonly #factories = new Map<string, () => Worker>();
  readonly #spec: Readonly<Record<string, unknown>>;
  readonly #verifyJobs: number | undefined;
  /** Of the workers. */
  readonly environment: Record<string, string>;
  readonly #runKey: string | undefined;
  readonly #prefix: string;
  readonly #clock: Clock | undefined;
  readonly #agentKeys: string;
  /** The Raft term that the workers see. */
  term = 1;
  /** The tasks in the order in which agents were called for them. */
  readonly calls: string[] = [];
  readonly scripts = new Map<string, Script>();
  #onChange: () => void = () => undefined;
  /** Called before a command of a worker is applied. */
  beforeCommand: (command: TaskCommand) => void = () => undefined;

  constructor({
    files = { 'a.txt': 'a\n' },
    agents = 1,
    machines = 'one',
    verifyJobs,
    environment,
    preHook,
    denied,
    executors = [],
    streams,
    goal,
    isShared,
    hasOwnRun,
    pushUnfinished,
    clock,
    ...steps
  }: Plan = {}) {
    this.#verifyJobs = verifyJobs;
    this.#clock = clock;
    this.#runKey = (goal ?? hasOwnRun) && 'r1';
    this.#prefix = goal || isShared || hasOwnRun ? 'r1/' : '';
    const hooks = preHook === undefined ? '' : `hooks:\n  pre: ${JSON.stringify(preHook)}\n`;
    this.#agentKeys = denied === undefined ? hooks : `${hooks}disallowedTools: ${denied}\n`;
    this.repository = TestRepository.withFiles(files);
    this.environment = { PATH, HOME: this.repository.folder, ...environment };
    const base = this.repository.git('rev-parse', 'HEAD');
    const remote = machines === 'one' ? {} : { remote: 'origin' };
    if (machines === 'several') this.#makeRemote();
    this.log.at = Date.now();
    this.log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
    const sharing = isShared && { host: 'alpha', helpers: 'all' };
    const plan = { settings: JSON.stringify({ pushUnfinished }), sharesBudget: true, ...present({ goal, sharing }) };
    if (goal || isShared) this.log.ok({ kind: 'start-run', key: 'r1', name: 'r1', taken: [], plan });
    this.#spec = { run: 'r1', base, ...remote, ...steps };
    for (let agent = 1; agent <= agents; agent++) {
      const top = machines === 'one' || agent === 1 ? this.repository.top : this.#clone(agent);
      const create = () => this.#employ(`agent-${agent}`, top, executors[agent - 1], streams);
      this.#factories.set(`agent-${agent}`, create);
      this.#workers.set(`agent-${agent}`, create());
    }
    // Workers clean up after their last report. This runs before the repository is removed.
    onTestFinished(async () => {
      await Promise.all([...this.#workers.values()].map((worker) => worker.abandon('lost')));
    });
  }

  #makeRemote(): void {
    this.repository.in(this.repository.folder, 'init', '--quiet', '--bare', 'origin.git');
    this.repository.git('remote', 'add', 'origin', '../origin.git');
    this.repository.git('push', '--quiet', 'origin', 'main', 'HEAD:refs/heads/raft/r1/result');
  }

  #clone(agent: number): string {
    const name = `clone-${agent}`;
    this.repository.in(this.repository.folder, 'clone', '--quiet', '--branch', 'main', 'origin.git', name);
    return join(this.repository.folder, name);
  }

  /** Adds tasks and works until all have ended or wait for a person. */
  async work(
    scripts: Readonly<Record<string, Script>>,
    specs: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {},
  ): Promise<Readonly<Record<string, TaskJson>>> {
    for (const [id, script] of Object.entries(scripts)) this.scripts.set(id, script);
    for (const worker of this.#workers.values()) await worker.join();
    const tasks = Object.keys(scripts).map((id) =>
      present({ id: this.#prefix + id, prompt: `do ${id}`, worktree: this.#spec, ...specs[id] }),
    );
    await this.execute(parseCommand({ kind: 'submit', key: `${this.log.index}`, tasks }));
    return this.settled();
  }

  async stop(agent: string): Promise<void> {
    await this.#workers.get(agent)?.leave();
    this.#workers.delete(agent);
  }

  /** Starts a stopped agent again, in the same clone. */
  async restart(agent: string): Promise<void> {
    const worker = this.#factories.get(agent)?.();
    if (worker === undefined) throw new Error(`there is no ${agent}`);
    this.#workers.set(agent, worker);
    await worker.join();
  }

  /** Resolves when no task can change without a person. */
  async settled(): Promise<Readonly<Record<string, TaskJson>>> {
    const isOver = (): boolean => [...this.log.machine.tasks.values()].every(({ phase }) => isSettled(phase.state));
    while (!isOver()) {
      const change = new Promise<void>((resolve) => {
        this.#onChange = resolve;
      });
      await waitFor(() => this.#describeUnsettled(), change);
    }
    return Object.fromEntries(
      [...this.log.machine.tasks.values()].map((record) => [bareId(record.id), toJson(record)]),
    );
  }

  /** Shows an unexpected failure: no timer assigns the retry, so the test times out. */
  #describeUnsettled(): string {
    const unsettled = [...this.log.machine.tasks.values()].filter(({ phase }) => !isSettled(phase.state));
    return unsettled.map(({ id, phase, reason }) => `${id}, which is ${phase.state} (${reason})`).join('; ');
  }

  /** As the node of an instance does, and its coordinator. */
  readonly execute = async (command: TaskCommand): Promise<never> => {
    this.beforeCommand(command);
    const { result, events } = this.log.append(encodeEnvelope({ at: Date.now(), body: command }));
    for (const worker of this.#workers.values()) worker.onApplied(events);
    const assignments = this.log.machine.plan(Date.now());
    if (assignments.length > 0) await this.execute({ kind: 'assign', assignments });
    this.#onChange();
    if (!result.ok) throw new SwarmError(result.code, result.message);
    return result.value as never;
  };

  #employ(instanceId: string, workspace: string, executorName?: string, streams?: true): Worker {
    const { machine } = this.log;
    const session = { execute: this.execute } as never;
    const definition = agentOf(`---\nname: coder\ndescription: writes code\n${this.#agentKeys}---\nWrite code.\n`);
    const attempts: AttemptOptions = {
      instanceId,
      definition,
      machine,
      executor: { ...this.#executor, ...present({ name: executorName, streams }) },
      swarmName: 's',
      swarmRoot: '/s',
      life: 'first',
      hooks: { kind: 'allowed' },
      workspace,
      verifyJobs: this.#verifyJobs,
      environment: this.environment,
      status: () => ({ term: this.term, leaderId: instanceId, role: 'leader', configuration: {}, peers: [] }) as never,
    };
    const services: InstanceServices = {
      session,
      blobs: {} as never,
      onTrouble: () => undefined,
      toolsFor: (task) => createSwarmTools({ machine, session, instanceId } as never, task),
    };
    const options = {
      ...attempts,
      ...services,
      agent: 'coder',
      capabilities: [PROMPT_WORK, WORKTREE_WORK],
      capacity: 1,
      runKey: this.#runKey,
      machineName: `host-${instanceId}`,
      executorName,
      account: `scripted@host-${instanceId}`,
    };
    return new Worker({
      ...options,
      runAttempt: createAttemptRunner({ ...options, clock: this.#clock }),
      createKeeper: (worker) => new QueueKeeper({ ...options, ...mergeSettingsOf(options), ...worker }),
    });
  }

  readonly #executor: Executor = {
    name: 'scripted',
    refuse: () => undefined,
    execute: async (execution) => {
      const told = this.told.get(execution.taskId) ?? [];
      this.told.set(execution.taskId, told);
      this.calls.push(execution.taskId);
      told.push(execution.followUp);
      const answer = (await this.scripts.get(execution.taskId)?.(execution, told.length)) ?? '';
      const done = { outcome: 'completed', exitCode: 0, reason: undefined, durationMs: 0, output: '' } as const;
      return typeof answer === 'string' ? { ...done, output: answer } : { ...done, ...answer };
    },
  };
}
