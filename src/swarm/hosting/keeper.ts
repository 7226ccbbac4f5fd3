/** Runs the workers of `up` or of a session, beside the runs that use the same swarm. */
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, ifSwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { withClient } from '../client/client.ts';
import { loadRoster, type RosterNode } from '../data-dir/roster.ts';
import { isTemporary, takeKeeping } from './background-swarm.ts';
import { type Host, openHost } from './host.ts';
import { type LaunchedSwarm, launchSwarm, supervisorOf } from './launch.ts';
import { NODE_COMMAND } from './own-program.ts';
import type { SupervisorEvent } from './supervisor.ts';
import { pendingRoster } from './wanted-roster.ts';

export interface KeeperOptions {
  readonly folder: SwarmFolder;
  /** The version of this package. */
  readonly version: string;
  onEvent(event: SupervisorEvent): void;
  /** Called while this process supervises the swarm, with whether anything needs it. */
  onNeeded(isNeeded: boolean): void;
  /** The swarm could not be taken over from a run, or its directory was replaced. */
  onFailed(error: unknown): void;
}

const POLL_MS: Millis = 50;
const FINISH_POLL_MS: Millis = 500;

/**
 * Supervises the swarm. While a run's host does that, a crew of stand-ins does the work of the swarm's instances; they
 * leave once this process has taken over and they have finished their tasks. Workers beyond the swarm's instances are
 * another crew.
 */
export class Keeper {
  readonly #options: KeeperOptions;
  readonly #release: () => void;
  readonly #stopping = new AbortController();
  #swarm: LaunchedSwarm | undefined;
  #standIns: Promise<Host> | undefined;
  #surplus: Host | undefined;
  #learners: readonly string[] = [];
  #takingOver: Promise<void> | undefined;

  /** @throws SwarmError ALREADY_RUNNING if the swarm has a keeper. */
  constructor(options: KeeperOptions) {
    this.#options = options;
    this.#release = takeKeeping(options.folder);
  }

  /** The low disk space warning of an instance that this process supervises. */
  get shortage(): string | undefined {
    return this.#swarm?.supervisor.shortage;
  }

  /** The member ids of the learners that `start` has added. They are admitted a moment later. */
  get learners(): readonly string[] {
    return this.#learners;
  }

  /** The caller must hold the start lock, and call `stop` even after an error. @throws the error of an instance. */
  async start(): Promise<void> {
    const { folder, onFailed } = this.#options;
    const { length } = loadRoster(folder).nodes;
    const { nodes } = pendingRoster(folder) ?? loadRoster(folder);
    await this.#supervise();
    if (this.#swarm === undefined) {
      this.#standIns = this.#openCrew(nodes.slice(0, length));
      this.#takingOver = this.#takeOver().catch(onFailed);
      await this.#standIns;
    }
    // A crew would count as a use of a temporary swarm, which would then never stop.
    this.#surplus = await this.#openCrew(isTemporary(folder) ? [] : nodes.slice(length));
    this.#learners = (await this.#crews()).flatMap(({ members }) => members);
  }

  /** The workers release their tasks and exit. If runs use the swarm, one of their hosts takes it over. */
  async stop(): Promise<void> {
    const crews = await this.#crews();
    // Otherwise a task that one worker releases could be assigned to another, which counts as an attempt.
    if (crews.some(({ members }) => members.length > 0)) {
      await Promise.all([this.#swarm?.supervisor, ...crews].map((workers) => workers?.withdraw()));
    }
    for (const crew of crews) await crew.stop();
    this.#stopping.abort();
    await this.#takingOver;
    await this.#swarm?.stop();
    this.#release();
  }

  /** Kills all instances of this process, with the processes of their tasks. */
  async halt(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([this.#swarm?.supervisor, ...(await this.#crews())].map((workers) => workers?.halt()));
  }

  async #crews(): Promise<readonly Host[]> {
    // `start` has reported the error.
    const standIns = await this.#standIns?.catch(() => undefined);
    return [standIns, this.#surplus].filter((crew) => crew !== undefined);
  }

  /** Does nothing while another process supervises the swarm. */
  async #supervise(): Promise<void> {
    const { folder, onEvent, onFailed, onNeeded } = this.#options;
    if (supervisorOf(folder) !== undefined) return;
    const workers = pendingRoster(folder);
    const launch = {
      folder,
      nodeCommand: NODE_COMMAND,
      onEvent,
      onNeeded,
      onReplaced: onFailed,
      ...present({ assignment: workers && { workers } }),
    };
    this.#swarm = await launchSwarm(launch).catch(ifCode('ALREADY_RUNNING'));
  }

  async #takeOver(): Promise<void> {
    const { signal } = this.#stopping;
    while (this.#swarm === undefined) {
      await delay(POLL_MS);
      if (signal.aborted) return;
      await this.#supervise();
    }
    const standIns = await this.#standIns?.catch(() => undefined);
    if (standIns === undefined) return;
    await standIns.withdraw();
    while (!signal.aborted && (await this.#mayHoldTasks(standIns))) await delay(FINISH_POLL_MS);
    if (signal.aborted) return;
    await standIns.stop();
    this.#standIns = undefined;
  }

  async #mayHoldTasks({ members }: Host): Promise<boolean> {
    const { folder, version } = this.#options;
    const asker = { folder, name: `keeper-${process.pid}`, version, timeoutMs: 2_000 };
    const overview = await withClient(asker, (client) => client.query({ kind: 'overview' })).catch(ifSwarmError);
    return overview?.instances.some(({ busy, id }) => busy > 0 && members.includes(id)) ?? true;
  }

  #openCrew(nodes: readonly RosterNode[]): Promise<Host> {
    const { folder, onEvent, version } = this.#options;
    const workers = { ...(pendingRoster(folder) ?? loadRoster(folder)), nodes: [...nodes] };
    // Each instance that stays down is reported as an event.
    const onFailed = (): void => undefined;
    return openHost({
      folder,
      assignment: { workers },
      crewOnly: true,
      environment: process.env,
      onEvent,
      onFailed,
      version,
    });
  }
}
