/** One process of a worker: the real `Worker` and `CommandSession`, on a replica that lags behind the shared log. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import type { Entry } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import type { TaskResult } from '#domain/commands/result.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { CommandSession } from '#swarm/client/session.ts';
import type { InstancePlugin } from '#swarm/server/instance-plugin.ts';
import { Worker, type WorkerOptions } from '#work/attempt/worker/worker.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import { createNodeClock } from '../../../support/simulation/virtual-time.ts';
import { modelAttempts } from './attempt.ts';
import { LOST_RESPONSE, QUEUE } from './plan.ts';
import type { SharedLog } from './shared-log.ts';
import { ModelWorkspace } from './workspace.ts';
import type { Host, MachineFaults, World } from './world.ts';

export interface Surroundings {
  readonly world: World;
  readonly log: SharedLog;
  /** The files on which `verify` has run. */
  readonly tried: Set<string>;
  /** Called at each step of a process, and may start a fault. */
  onStep(process: WorkerProcess): void;
  isGitDown(): boolean;
  /** True if the response to a command is to be lost. */
  losesResponse(): boolean;
}

interface ProcessOptions {
  readonly id: string;
  readonly capacity: number;
  /** For a worker of a shared run. */
  readonly member?: {
    readonly faults: MachineFaults;
    readonly registration: Pick<
      WorkerOptions,
      'account' | 'executorName' | 'isJoined' | 'machineName' | 'runKey' | 'staleFence'
    >;
    /** Creates a plugin that runs beside the worker. */
    readonly plugin?: ((process: WorkerProcess) => InstancePlugin) | undefined;
  };
}

const MAX_LATENCY_MS = 20;

export class WorkerProcess implements Host {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly workspace: ModelWorkspace;
  readonly faults: MachineFaults | undefined;
  /** Its replica. */
  readonly machine = new TaskMachine();
  readonly #surroundings: Surroundings;
  readonly #plugin: InstancePlugin | undefined;
  readonly #session: CommandSession;
  readonly #worker: Worker;
  #isAlive = true;
  #isCatchingUp = false;
  /** When the leader last heard from it, and until when it has no connection. */
  #contactAt: Millis;
  #cutUntil: Millis = 0;

  constructor(surroundings: Surroundings, { capacity, id, member }: ProcessOptions) {
    const { log, tried, world } = surroundings;
    const clock = createNodeClock(world.time, nodeId(id), { offsetMs: 0, rate: 1 });
    const random = (): number => world.chance.fraction();
    this.id = nodeId(id);
    this.faults = member?.faults;
    this.clock = { ...clock, setTimer: (at, callback) => clock.setTimer(at, () => this.#isAlive && callback()) };
    this.workspace = new ModelWorkspace(world, this, tried);
    this.#surroundings = surroundings;
    this.#contactAt = world.time.now;
    this.#session = new CommandSession((data) => this.#send(data), { clock: this.clock, random });
    log.install(this.machine);
    const options = {
      instanceId: id,
      agent: 'worker',
      capabilities: [PROMPT_WORK, WORKTREE_WORK],
      capacity,
      life: `life-${world.time.now}`,
      runKey: world.plan.hasRun ? QUEUE : undefined,
      ...member?.registration,
      machine: this.machine,
      session: this,
      runAttempt: modelAttempts({ world, host: this, delays: log.delays, ledger: log.ledger, machine: this.machine }),
      onTrouble: (error: unknown) => {
        if (!(error instanceof SwarmError) || error.code === 'BAD_INPUT') world.fail(error);
      },
      clock: this.clock,
      random,
    };
    const merging = { openWorkspace: () => this.workspace, jobs: world.plan.jobs };
    this.#worker = new Worker({
      ...options,
      createKeeper: (worker) => new QueueKeeper({ ...options, ...merging, ...worker }),
    });
    this.#worker.join().catch(world.fail);
    this.#plugin = member?.plugin?.(this);
    this.#plugin?.start?.();
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  silentMs(): Millis {
    const { time } = this.#surroundings.world;
    if (this.#isAlive && !time.isPaused(this.id) && time.now >= this.#cutUntil) this.#contactAt = time.now;
    return time.now - this.#contactAt;
  }

  /** A command whose response is lost may be applied after the caller has continued. */
  readonly execute: CommandSession['execute'] = async (command, options) => {
    const { losesResponse, onStep, world } = this.#surroundings;
    if (command.kind === 'renew') return this.#session.execute(command, options);
    parseCommand(command);
    onStep(this);
    const response = this.#session.execute(command, options);
    if (!losesResponse()) return response;
    world.note(this.id, 'response lost', () => command.kind);
    response.catch(ifSwarmError);
    await pause(this.clock, world.chance.integer(1, 2 * MAX_LATENCY_MS));
    throw new SwarmError('OUTCOME_UNKNOWN', LOST_RESPONSE);
  };

  step(maxMs: Millis, signal?: AbortSignal): Promise<void> {
    this.#surroundings.onStep(this);
    return pause(this.clock, this.#surroundings.world.chance.integer(maxMs / 10, maxMs), signal);
  }

  async git(signal?: AbortSignal): Promise<void> {
    await this.step(50, signal);
    if (signal?.aborted) throw new SwarmError('STOPPED', 'git was interrupted');
    if (this.#surroundings.isGitDown()) throw new SwarmError('TIMEOUT', 'the remote is unreachable');
  }

  async #send(data: Uint8Array): Promise<TaskResult> {
    const { chance, time } = this.#surroundings.world;
    if (!this.#isAlive || time.now < this.#cutUntil) throw new SwarmError('NO_QUORUM', 'no connection to the leader');
    const result = await new Promise<TaskResult>((resolve) => {
      const run = (): void => resolve(this.#surroundings.log.append(data));
      time.schedule({ at: time.now + chance.integer(1, MAX_LATENCY_MS), owner: undefined, run });
    });
    await pause(this.clock, Math.max(this.#cutUntil - time.now, chance.integer(1, MAX_LATENCY_MS)));
    this.#catchUp();
    return result;
  }

  onAppended(): void {
    if (this.#isCatchingUp) return;
    const { chance, time } = this.#surroundings.world;
    this.#isCatchingUp = true;
    this.clock.setTimer(Math.max(this.#cutUntil, time.now + chance.integer(1, 3 * MAX_LATENCY_MS)), () => {
      this.#isCatchingUp = false;
      if (time.now < this.#cutUntil) this.onAppended();
      else this.#catchUp();
    });
  }

  #catchUp(): void {
    const { log, world } = this.#surroundings;
    const missing = log.entries.slice(this.machine.appliedIndex);
    if (missing.length > 20 && world.chance.happens(0.5)) {
      world.note(this.id, 'snapshot installed');
      log.install(this.machine);
      this.#worker.onRestored();
      this.#plugin?.onRestored?.();
    } else for (const entry of missing) this.#apply(entry);
    if (this.machine.stateHash !== log.machine.stateHash) world.fail(new Error(`the state of ${this.id} diverges`));
  }

  #apply(entry: Entry): void {
    const { events } = this.machine.apply(entry);
    this.#worker.onApplied(events);
    this.#plugin?.onApplied?.(entry.index, events);
  }

  /** Resolves when the replica is current. @throws SwarmError NO_QUORUM */
  async readBarrier(): Promise<void> {
    await this.step(MAX_LATENCY_MS);
    if (this.#surroundings.world.time.now < this.#cutUntil)
      throw new SwarmError('NO_QUORUM', 'no connection to the leader');
    this.#catchUp();
  }

  /** It loses the connection to the log, but can still use git. */
  cut(durationMs: Millis): void {
    this.#cutUntil = Math.max(this.#cutUntil, this.#surroundings.world.time.now + durationMs);
  }

  kill(): void {
    this.#isAlive = false;
  }

  /** Hands its tasks back, as after SIGTERM. */
  leave(): Promise<void> {
    return this.#worker.leave();
  }
}
