import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import { cpuMs } from '../children.ts';

const MAIN = fileURLToPath(new URL('../../dist/bin/main.js', import.meta.url));
const LOOK_MS = 10;

/** A swarm started by `raft-manager up`, as users do. */
export class Service {
  readonly folder: SwarmFolder;
  readonly #root: string;
  /** Pid of the last command. */
  #command = 0;

  constructor(root: string) {
    this.#root = root;
    this.folder = swarmFolder(join(root, 'swarm'));
  }

  get ids(): readonly NodeId[] {
    return loadRoster(this.folder).nodes.map(({ id }) => id as NodeId);
  }

  /** Pids of the nodes that have not stopped gracefully. */
  get nodes(): readonly number[] {
    return this.ids.flatMap((id) => findEndpoint(this.folder, id)?.pid ?? []);
  }

  async up(...options: readonly string[]): Promise<void> {
    await this.run('up', ...options);
  }

  async down(): Promise<void> {
    await this.run('down');
  }

  client(only?: NodeId): ClusterClient {
    return new ClusterClient({
      folder: this.folder,
      name: 'bench',
      version: 'bench',
      ...(only === undefined ? {} : { only }),
    });
  }

  /** Kills supervisor and nodes at once, as a power cut would. */
  async killAll(): Promise<void> {
    const pids = [supervisorOf(this.folder), ...this.nodes].flatMap((pid) => pid ?? []);
    for (const pid of pids.filter(isAlive)) process.kill(pid, 'SIGKILL');
    while (pids.some(isAlive)) await delay(LOOK_MS);
  }

  /**
   * Processor time of the command, the supervisor and its instances with what they have started, without other processes of
   * this machine.
   */
  cpuMs(): number {
    const supervisor = supervisorOf(this.folder);
    const instances = childrenOf(supervisor);
    const pids = [this.#command, supervisor, ...instances, ...instances.flatMap(childrenOf)].flatMap(
      (pid) => pid ?? [],
    );
    return pids.filter(isAlive).reduce((sum, pid) => sum + cpuMs(pid), 0);
  }

  /** Allocated disk space of all nodes, including preallocated blocks. */
  diskBytes(): number {
    const nodes = join(this.folder.root, 'nodes');
    const files = readdirSync(nodes, { recursive: true, encoding: 'utf8' });
    return files.reduce((sum, file) => sum + blocksOf(join(nodes, file)), 0);
  }

  /** Runs a command of `raft-manager` to its end. */
  run(...args: readonly string[]): Promise<void> {
    const child = spawn(process.execPath, [MAIN, ...args, '--dir', this.#root], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    this.#command = child.pid ?? 0;
    return new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code) => {
        if (code === 0) resolve();
        else reject(new Error(`raft-manager ${args[0]} exited with code ${code}`));
      });
    });
  }
}

/** A segment may be removed between listing and reading. */
function blocksOf(path: string): number {
  return (statSync(path, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
}

/** proc(5) */
function childrenOf(pid: number | undefined): readonly number[] {
  if (pid === undefined) return [];
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    // ESRCH: the process has ended.
    return false;
  }
}
