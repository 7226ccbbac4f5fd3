/** A host keeps a swarm up for as long as it needs it, and provides its own workers. */

import { existsSync } from 'node:fs';
import { hasCode, ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { memberIdOf } from '../data-dir/identity.ts';
import { loadRoster } from '../data-dir/roster.ts';
import { replacedError, wasReplaced } from '../data-dir/running-record.ts';
import type { Assignment } from './assignment.ts';
import { abandonedCrews, createCrew, removeCrew } from './crew.ts';
import {
  type EmbeddedLaunch,
  type Instances,
  type LaunchedSwarm,
  launchInstances,
  launchSwarm,
  supervisorOf,
} from './launch.ts';
import { NODE_COMMAND } from './own-program.ts';
import type { SupervisorEvent } from './supervisor.ts';

export interface HostOptions {
  readonly folder: SwarmFolder;
  readonly assignment: Assignment;
  /** All workers join as a crew, and the caller keeps the swarm up. */
  readonly crewOnly?: boolean;
  /** The version of this package. */
  readonly version: string;
  /** The environment of the instances. */
  readonly environment: NodeJS.ProcessEnv;
  /** Runs the workers in this process. Default: each is a child process. */
  readonly embedWorkers?: ((launch: EmbeddedLaunch) => Instances) | undefined;
  onEvent(event: SupervisorEvent): void;
  /** The swarm has lost its quorum, or this host all its workers, and restarting them does not help. */
  onFailed(error: SwarmError): void;
}

type Launched = LaunchedSwarm<Instances>;

/** How often a host checks that the swarm still has a supervisor. */
const POLL_MS: Millis = 100;

/**
 * Starts the swarm if it is down; its instances are then the first workers. Other workers join as a crew. The caller must
 * hold the start lock.
 *
 * @throws SwarmError the error of an instance that cannot start.
 */
export async function openHost(options: HostOptions): Promise<Host> {
  const host = new Host(options);
  try {
    await host.start();
  } catch (error) {
    await host.stop();
    throw error;
  }
  return host;
}

/** When the swarm loses its supervisor, every host tries to take over. The instances then only keep the log. */
export class Host {
  readonly #options: HostOptions;
  /** Instances that will not be restarted, as `directory/name`. */
  readonly #down = new Set<string>();
  readonly #workers: string[] = [];
  #members: readonly string[] = [];
  #swarm: Launched | undefined;
  #crew: { readonly folder: SwarmFolder; launched?: Launched } | undefined;
  #poll: NodeJS.Timeout | undefined;
  #takingOver: Promise<void> | undefined;
  #isHalted = false;

  constructor(options: HostOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const { assignment, folder } = this.#options;
    const abandoned = abandonedCrews(folder);
    if (this.#options.crewOnly !== true) {
      await this.#supervise(assignment);
      if (this.#swarm === undefined) this.#poll = setInterval(() => this.#takeOver(), POLL_MS);
    }
    const wanted = assignment.workers?.nodes ?? [];
    const own = this.#swarm === undefined ? [] : loadRoster(folder).nodes.slice(0, wanted.length);
    this.#workers.push(...own.map(({ id }) => `${folder.root}/${id}`));
    for (const crew of abandoned) await this.#remove(crew);
    if (assignment.workers !== undefined && own.length < wanted.length) {
      await this.#startCrew({ ...assignment, workers: { ...assignment.workers, nodes: wanted.slice(own.length) } });
    }
  }

  /** The member ids of its crew. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** The crew takes no more tasks, and continues those that it has. */
  async withdraw(): Promise<void> {
    await this.#crew?.launched?.supervisor.withdraw();
  }

  /** The workers release their tasks and take no more. The swarm stays up. */
  async drain(): Promise<void> {
    await Promise.all([this.#crew?.launched?.supervisor.drain(), this.#swarm?.supervisor.drain()]);
  }

  /** Removes the crew, and stops the swarm if this host supervises it. `whileUp` runs in between, unless it was halted. */
  async stop(whileUp?: () => Promise<void>): Promise<void> {
    await this.#crew?.launched?.stop();
    if (this.#crew !== undefined && !this.#isHalted) await this.#remove(this.#crew.folder);
    if (!this.#isHalted) await whileUp?.().catch(ifSwarmError);
    clearInterval(this.#poll);
    await this.#takingOver;
    await this.#swarm?.stop();
  }

  /** Kills all instances of this host, with the processes of their tasks. */
  async halt(): Promise<void> {
    this.#isHalted = true;
    clearInterval(this.#poll);
    await Promise.all([this.#crew?.launched?.supervisor.halt(), this.#swarm?.supervisor.halt()]);
  }

  /** Does nothing if another process supervises the swarm. */
  async #supervise(assignment: Assignment): Promise<void> {
    try {
      this.#swarm = await this.#launch(this.#options.folder, assignment);
    } catch (error) {
      if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
    }
  }

  #takeOver(): void {
    const { assignment, folder, onFailed } = this.#options;
    if (this.#takingOver !== undefined || this.#swarm !== undefined || supervisorOf(folder) !== undefined) return;
    const { workers: _workers, ...idle } = assignment;
    this.#takingOver = this.#supervise(idle)
      .catch((error: unknown) => {
        clearInterval(this.#poll);
        const message = `failed to restart the swarm: ${messageOf(error)}`;
        onFailed(wasReplaced(folder) ? replacedError(folder) : new SwarmError('NO_QUORUM', message));
      })
      .finally(() => {
        this.#takingOver = undefined;
      });
  }

  async #startCrew(assignment: Assignment & Required<Pick<Assignment, 'workers'>>): Promise<void> {
    const name = `${Date.now().toString(36)}-${process.pid}`;
    const folder = createCrew(this.#options.folder, name, assignment.workers);
    this.#crew = { folder };
    this.#workers.push(...loadRoster(folder).nodes.map(({ id }) => `${folder.root}/${id}`));
    this.#crew.launched = await this.#launch(folder, assignment);
    this.#members = loadRoster(folder).nodes.map(({ id }) => memberIdOf(folder, id as NodeId));
  }

  /** A crew that cannot be removed now is removed by a later host. */
  async #remove(crew: SwarmFolder): Promise<void> {
    await removeCrew(this.#options.folder, crew, this.#options.version).catch(ifSwarmError);
  }

  #launch(folder: SwarmFolder, assignment: Assignment): Promise<Launched> {
    const { embedWorkers, environment } = this.#options;
    const onEvent = (event: SupervisorEvent): void => this.#onEvent(folder, event);
    const onReplaced = (): void => {
      void this.halt();
      this.#options.onFailed(replacedError(this.#options.folder));
    };
    if (embedWorkers !== undefined && assignment.workers !== undefined) {
      return launchInstances({ assignment, folder, onReplaced }, () => embedWorkers({ assignment, folder, onEvent }));
    }
    return launchSwarm({ folder, assignment, environment, nodeCommand: NODE_COMMAND, onEvent, onReplaced });
  }

  #onEvent({ root }: SwarmFolder, event: SupervisorEvent): void {
    const { folder, onEvent, onFailed } = this.#options;
    onEvent(event);
    if (event.type !== 'gave-up') return;
    if (!existsSync(folder.roster)) return onFailed(replacedError(folder));
    this.#down.add(`${root}/${event.id}`);
    const { engine, nodes } = loadRoster(folder);
    const voters = nodes.filter(({ voter }) => voter).map(({ id }) => id);
    const down = voters.filter((id) => this.#down.has(`${folder.root}/${id}`));
    // With the log in etcd, one instance is enough.
    if (voters.length - down.length < (engine === undefined ? majority(voters.length) : 1)) {
      const message = `quorum lost: ${down.length} of ${voters.length} voters could not be restarted (${down.join(', ')})`;
      onFailed(new SwarmError('NO_QUORUM', message));
    } else if (this.#workers.length > 0 && this.#workers.every((worker) => this.#down.has(worker))) {
      onFailed(new SwarmError('NO_QUORUM', 'none of the workers could be restarted'));
    }
  }
}
