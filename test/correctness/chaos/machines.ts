import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import { nodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { memberIdOf } from '#swarm/data-dir/identity.ts';
import {
  type Command,
  type Ended,
  eventually,
  kill,
  openProject,
  type Project,
  ROOT,
} from '../../support/process/harness.ts';
import type { Network } from './network.ts';

const FAKETIME = ['x86_64', 'aarch64']
  .map((processor) => `/usr/lib/${processor}-linux-gnu/faketime/libfaketimeMT.so.1`)
  .find((path) => existsSync(path));
const AGENT_FILE = join(ROOT, 'agents/raft-manager.md');
const ANSWER_MS = 1_000;

/** Exit codes of an instance, see docs/reference/errors.md. */
const DATA_DAMAGED = 65;
const NEVER_EXPECTED = [70, 76, 78];

/** Reports a missing tool before a test fails for an unclear reason. */
export function requireFaketime(): void {
  if (FAKETIME === undefined) throw new Error('clocks jump by faketime: "apt-get install faketime"');
}

/**
 * A machine of a test: a folder, an address, a clock, and one instance. The first machine founds the swarm, and its
 * instance has a supervisor; the others join it.
 */
export class Machine {
  readonly name: string;
  readonly folder: SwarmFolder;
  readonly hasSupervisor: boolean;
  readonly #project: Project;
  readonly #startArgs: readonly string[];
  #agent: Command | undefined;

  constructor(name: string, network: Network, founder?: Machine) {
    this.name = name;
    this.hasSupervisor = founder === undefined;
    this.#project = openProject();
    // A supervisor gives its instances no such variables.
    if (founder !== undefined) Object.assign(this.#project.env, this.#fakeClock());
    this.folder = swarmFolder(join(this.#project.state, founder === undefined ? 'swarm' : `joined/${name}`));
    const { host, port, advertised } = network.placeOf(name);
    this.#startArgs =
      founder === undefined
        ? ['up', '--agents', '1', '--host', host, '--port', `${port}`, '--advertise', advertised]
        : [
            'agent',
            AGENT_FILE,
            '--name',
            name,
            '--voter',
            '--listen',
            `${host}:${port}`,
            '--advertise',
            advertised,
            '--join',
            `ws://${network.placeOf(founder.name).advertised}`,
            '--token-file',
            founder.folder.token,
          ];
  }

  /** The time of day is what the file says; the monotonic clock is the real one. */
  #fakeClock(): NodeJS.ProcessEnv {
    return {
      LD_PRELOAD: FAKETIME,
      FAKETIME_TIMESTAMP_FILE: this.#project.write('clock', '+0\n'),
      FAKETIME_CACHE_DURATION: '1',
      DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    };
  }

  /** What the folder calls the instance. */
  get #instance() {
    return nodeId(this.hasSupervisor ? 'raft-manager-1' : this.name);
  }

  /** Its id in the swarm, another one after it has lost its data. */
  get memberId() {
    return memberIdOf(this.folder, this.#instance);
  }

  get pid(): number {
    const endpoint = findEndpoint(this.folder, this.#instance);
    if (endpoint === undefined) throw new Error(`${this.name} has no process`);
    return endpoint.pid;
  }

  run(...args: readonly string[]): Promise<Ended> {
    return this.#project.run(args);
  }

  /** Starts the instance, or leaves that to its supervisor. */
  async start(): Promise<void> {
    if (!this.hasSupervisor) {
      this.#agent = this.#project.start(this.#startArgs);
      return;
    }
    if (existsSync(this.folder.roster)) return;
    const { exitCode, stderr } = await this.#project.run(this.#startArgs);
    if (exitCode !== 0) throw new Error(`up: exit code ${exitCode}: ${stderr}`);
  }

  signal(name: NodeJS.Signals): void {
    kill(this.pid, name);
  }

  /** Ends the instance, and starts it again. `between`: what happens to its data meanwhile. */
  async restart(how: 'SIGKILL' | 'SIGINT', between: () => void = () => undefined): Promise<void> {
    const { pid } = this;
    // What a process writes while its data change would be found by its next life.
    if (how === 'SIGKILL') kill(pid, 'SIGSTOP');
    between();
    kill(pid, how);
    await this.#agent?.ended;
    await this.start();
  }

  /** Waits until the process has ended by itself, and starts it again. */
  async startAfterEnd(): Promise<void> {
    await this.#agent?.ended;
    await this.start();
  }

  loseData(): void {
    rmSync(this.folder.nodeFolder(this.#instance), { recursive: true, force: true });
  }

  /** Flips one bit of the log, `where` between 0 and 1. */
  flipBit(where: number): void {
    const wal = this.folder.wal(this.#instance);
    const segments = readdirSync(wal).filter((name) => name.endsWith('.wal'));
    const path = join(wal, segments.sort().at(-1) ?? '');
    const bytes = readFileSync(path);
    // The file ends with space for more.
    const used = bytes.findLastIndex((byte) => byte !== 0);
    const at = Math.floor(where * used);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    writeFileSync(path, bytes);
  }

  /** Sets the time of day ahead, or back, from what it is. */
  setClock(seconds: number): void {
    this.#project.write('clock', `${seconds < 0 ? '' : '+'}${seconds}\n`);
  }

  /** A client that connects as programs on this machine do. */
  connect(): ClusterClient {
    const client = new ClusterClient({ folder: this.folder, name: `chaos-${this.name}`, version: 'test' });
    onTestFinished(() => client.close());
    return client;
  }

  /** Lets `work` talk to this machine's instance alone. */
  async with<T>(work: (client: ClusterClient) => Promise<T>): Promise<T> {
    const client = new ClusterClient({ folder: this.folder, only: this.memberId, name: 'chaos', version: 'test' });
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  /** Resolves when its instance votes, follows a leader or leads, and its log is whole. */
  async isWell(): Promise<void> {
    await eventually(
      () => `${this.name} to vote again`,
      async () => {
        await this.#startAgain();
        const status = await this.#status();
        if (status === undefined || status.repairing !== undefined || status.leaderId === undefined) return false;
        return status.configuration.voters.includes(this.memberId) && status.configuration.votersOutgoing.length === 0;
      },
    );
  }

  async #status(): Promise<NodeStatus | undefined> {
    try {
      return await this.with((client) => client.query({ kind: 'status' }, { timeoutMs: ANSWER_MS }));
    } catch {
      return undefined;
    }
  }

  /** Does what a supervisor or an operator does when an instance has ended by itself. */
  async #startAgain(): Promise<void> {
    const ended = await Promise.race([this.#agent?.ended, Promise.resolve(undefined)]);
    if (ended === undefined) return;
    const { exitCode, stderr } = ended;
    if (NEVER_EXPECTED.includes(exitCode ?? 0)) throw new Error(`${this.name} ended with ${exitCode}: ${stderr}`);
    console.log(`${this.name} ended with ${exitCode}: ${stderr.trim()}`);
    if (exitCode === DATA_DAMAGED) this.loseData();
    await this.start();
  }
}
