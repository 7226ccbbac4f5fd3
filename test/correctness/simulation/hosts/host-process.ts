/** One process that hosts a run: the real host, on the simulated adapter of its port. */

import { externalError, SwarmError } from '#base/errors/errors.ts';
import { type Clock, pause } from '#base/time/clock.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import { hasEnded } from '#domain/run/run.ts';
import type { Sharing } from '#domain/run/sharing.ts';
import { hostRun } from '#runs/host/loop.ts';
import type { RunReport } from '#runs/host/report.ts';
import type { HostLoopOptions } from '#runs/host/run-options.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { RunEvent } from '#runs/record/events.ts';
import type { ClientOptions } from '#swarm/client/client.ts';
import type { LandingActor } from '#views/landing-outcome.ts';
import { createNodeClock } from '../../../support/simulation/virtual-time.ts';
import type { Repository } from '../merge-queue/repository.ts';
import type { World } from '../merge-queue/world.ts';
import type { Clone } from './clone.ts';
import type { Order } from './planned-run.ts';
import { SimulatedPort } from './port.ts';

export type HostWorld = Pick<World, 'chance' | 'fail' | 'note' | 'time'>;

/** The workers that a host has started. */
export interface Crew {
  /** Which members help the run. Absent if it stays on this machine. */
  readonly sharing?: Sharing | undefined;
  /** Resolves when the workers have released their tasks. */
  drain(): Promise<void>;
  stop(): Promise<void>;
}

/** A move of the target branch by a host or by `land`. */
export interface Landing {
  readonly by: LandingActor;
  readonly process: HostProcess;
  readonly from: string;
  readonly to: string;
}

/** The model of git, as one machine sees it. */
export interface SiteGit {
  readonly repository: Repository;
  readonly clone: Clone;
  /** Whether the result is restacked onto new commits of the target, instead of merged with them. */
  readonly isLinear: boolean;
  /** Whether the machine cannot reach the remote now. */
  isOffline(): boolean;
  /** Called just before the target moves. */
  onLanding(landing: Landing): void;
}

/** The machine of a host, as each simulation provides it. It outlives the processes. */
export interface HostSite {
  readonly name: string;
  /** What the directory of the run holds. Undefined while there is none. */
  order: Order | undefined;
  /** Absent in a simulation without worktrees. */
  readonly git?: SiteGit | undefined;
  /** The names that a new run must not get. */
  readonly taken?: readonly string[];
  clientOptions(process: HostProcess): ClientOptions;
  /** @throws SwarmError BAD_INPUT if the machine lacks the client of a worker. */
  startWorkers(process: HostProcess, run: PlannedRun): Crew;
  /** Called before each step of a host, and may start a fault. */
  onStep?(step: HostStep): void;
  onEvent?(event: RunEvent): void;
}

/** How a process has ended. */
export type Exit =
  | { readonly kind: 'reported'; readonly report: RunReport }
  | { readonly kind: 'failed'; readonly error: SwarmError }
  | { readonly kind: 'killed' };

/** What a host does besides its requests to the log. */
export const HOST_STEPS = [
  ...[
    'launch',
    'start',
    'open',
    'push',
    'announce',
    'update result',
    'plan check',
    'land',
    'clean up',
    'archive',
    'stop',
  ],
  ...['release', 'visit', 'fetch', 'follow', 'read target', 'update', 'verify', 'pin', 'decide', 'advance', 'record'],
] as const;

export type HostStep = (typeof HOST_STEPS)[number] | 'trial';

const MAX_STEP_MS: Millis = 30;

export class HostProcess {
  /** The owner of its timers, which `VirtualTime.pause` takes. */
  readonly id: NodeId;
  readonly clock: Clock;
  readonly world: HostWorld;
  readonly site: HostSite;
  readonly run: PlannedRun;
  /** Whether this is the command `land`, which delivers an ended run also if that is not due. */
  readonly isExplicit: boolean;
  readonly exited: Promise<Exit>;
  /** Resolves to true once the host has told its caller that the run has started, or to false if it exits before. */
  readonly started: Promise<boolean>;
  readonly #interrupt = new AbortController();
  readonly #cleanUps: (() => void)[] = [];
  #isAlive = true;
  #onExit: (exit: Exit) => void = () => undefined;
  #onStarted: (hasStarted: boolean) => void = () => undefined;

  constructor(
    world: HostWorld,
    site: HostSite,
    run: PlannedRun,
    {
      isExplicit = false,
      ...options
    }: Partial<Pick<HostLoopOptions, 'budget' | 'review'> & { isExplicit: boolean }> = {},
  ) {
    this.id = nodeId(`${site.name}-host`);
    this.world = world;
    this.site = site;
    this.run = run;
    this.isExplicit = isExplicit;
    const clock = createNodeClock(world.time, this.id, { offsetMs: 0, rate: 1 });
    this.clock = { ...clock, setTimer: (at, callback) => clock.setTimer(at, () => this.#isAlive && callback()) };
    this.exited = new Promise((resolve) => (this.#onExit = resolve));
    this.started = new Promise((resolve) => (this.#onStarted = resolve));
    this.note(`${run.duty ?? 'user'} launches a host`);
    this.#host(options).then(
      (report) => this.#exit({ kind: 'reported', report }),
      (error: unknown) => (error instanceof SwarmError ? this.#exit({ kind: 'failed', error }) : world.fail(error)),
    );
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Aborted by `interrupt`. */
  get signal(): AbortSignal {
    return this.#interrupt.signal;
  }

  readonly random = (): number => this.world.chance.fraction();

  readonly onEvent = (event: RunEvent): void => {
    if (event.type === 'started') this.#onStarted(true);
    if (event.type === 'warning') this.note('warning', () => event.text);
    this.site.onEvent?.(event);
  };

  async #host(options: Partial<HostLoopOptions>): Promise<RunReport> {
    const { clock, onEvent, random, run, signal, site } = this;
    await this.step('launch');
    const warn = (text: string): void => onEvent({ type: 'warning', text });
    const surroundings = { clock, machine: site.name, onEvent, port: new SimulatedPort(this), random, signal, warn };
    const report = await hostRun(run, { budget: {}, isAttended: false, ...options, ...surroundings });
    await this.step('release');
    if (hasEnded(report.run.state)) site.order = undefined;
    return report;
  }

  /** Lets time pass before a step, so that any fault can occur between two of them. Never resolves if the process is killed. */
  async step(name: HostStep, maxMs = MAX_STEP_MS, signal?: AbortSignal): Promise<void> {
    this.note(`before ${name}`);
    this.site.onStep?.(name);
    await pause(this.clock, this.world.chance.integer(1, maxMs), signal);
  }

  /** A step that needs the remote. @throws SwarmError transient if this machine cannot reach it. */
  async reachRemote(name: HostStep): Promise<void> {
    await this.step(name);
    if (this.site.git?.isOffline()) throw externalError('unavailable', 'remote origin is unreachable');
  }

  note(event: string, details?: () => string): void {
    this.world.note(this.id, event, details);
  }

  /** Registers what ends with the process, however that ends. */
  onExit(cleanUp: () => void): void {
    this.#cleanUps.push(cleanUp);
  }

  /** Ctrl-C. */
  interrupt(): void {
    this.#interrupt.abort();
  }

  kill(): void {
    this.#exit({ kind: 'killed' });
  }

  #exit(exit: Exit): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.note(`host ${exit.kind}`, () => (exit.kind === 'failed' ? `${exit.error.code} ${exit.error.message}` : ''));
    for (const cleanUp of this.#cleanUps) cleanUp();
    this.#onStarted(false);
    this.#onExit(exit);
  }
}
