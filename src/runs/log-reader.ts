/** Reads runs and tasks from one log: through its swarm while that is up, and from disk otherwise. */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { ClusterClient } from '../swarm/client/client.ts';
import { queryRuns } from '../swarm/client/run-scope.ts';
import { isUp } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { type RunArchive, readArchive } from '../swarm/data-dir/run-folder.ts';
import { findDetail, findTask } from '../swarm/server/queries.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { TaskMachine } from '../tasks/machine.ts';
import type { RunJson } from '../tasks/run.ts';
import { type TaskDetail, type TaskJson, toJson } from '../tasks/task.ts';
import { bareId } from '../tasks/task-id.ts';
import { NO_USAGE, type Usage } from '../tasks/usage.ts';
import type { ReadContext } from './context.ts';
import { adoptInMemory, adoptionOf } from './released-run.ts';

/** Task ids in results are full ids. */
export interface RunLog {
  /** Newest first. Default: all runs. */
  runs(runId?: string): Promise<readonly RunJson[]>;
  /** Default: all tasks. */
  tasks(runId?: string): Promise<readonly TaskJson[]>;
  /** @throws SwarmError UNKNOWN_TASK if a bare id is ambiguous. */
  task(name: string): Promise<TaskDetail | null>;
  spec(id: string): Promise<TaskSpec | null>;
  /** The usage of tasks without a run, including those that the log no longer keeps. */
  defaultRunUsage(): Promise<Usage>;
}

function machineLog(machine: TaskMachine): RunLog {
  return {
    runs: async (runId) => machine.describeRuns(runId).toReversed(),
    tasks: async (runId) => (runId === undefined ? [...machine.tasks.values()] : machine.tasksOfRun(runId)).map(toJson),
    task: async (name) => findDetail(machine, name),
    spec: async (id) => findTask(machine, id)?.spec ?? null,
    defaultRunUsage: async () => machine.defaultRunUsage,
  };
}

export function archiveLog({ run, tasks }: RunArchive): RunLog {
  const find = (name: string): RunArchive['tasks'][number] | undefined =>
    tasks.find(({ spec }) => spec.id === name || bareId(spec.id) === name);
  return {
    runs: async () => [run],
    tasks: async () => tasks.map(({ detail }) => detail),
    task: async (name) => find(name)?.detail ?? null,
    spec: async (id) => find(id)?.spec ?? null,
    defaultRunUsage: async () => NO_USAGE,
  };
}

function liveLog(client: ClusterClient): RunLog {
  return {
    runs: (runId) => (runId === undefined ? queryRuns(client) : client.query({ kind: 'runs', runId })),
    tasks: (runId) => client.query(runId === undefined ? { kind: 'tasks' } : { kind: 'tasks', runId }),
    task: (id) => client.query({ kind: 'task', id }),
    spec: (id) => client.query({ kind: 'spec', id }),
    async defaultRunUsage() {
      const { usage, defaultRunUsage = usage } = await client.query({ kind: 'overview' });
      return defaultRunUsage;
    },
  };
}

const POLL_MS: Millis = 100;

/** The log of a swarm that may start or stop at any time. */
export class SwarmLog implements RunLog {
  readonly #context: ReadContext;
  readonly #folder: SwarmFolder;
  #client: ClusterClient | undefined;
  /** Valid until the swarm is seen running. */
  #stopped: RunLog | undefined;

  constructor(context: ReadContext, folder: SwarmFolder) {
    this.#context = context;
    this.#folder = folder;
  }

  runs(runId?: string): Promise<readonly RunJson[]> {
    return this.#read((log) => log.runs(runId));
  }

  tasks(runId?: string): Promise<readonly TaskJson[]> {
    return this.#read((log) => log.tasks(runId));
  }

  task(name: string): Promise<TaskDetail | null> {
    return this.#read((log) => log.task(name));
  }

  spec(id: string): Promise<TaskSpec | null> {
    return this.#read((log) => log.spec(id));
  }

  defaultRunUsage(): Promise<Usage> {
    return this.#read((log) => log.defaultRunUsage());
  }

  async close(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.close();
  }

  async #read<T>(read: (log: RunLog) => Promise<T>): Promise<T> {
    for (;;) {
      const wasUp = isUp(this.#folder);
      try {
        if (wasUp) return await this.#whileUp(read);
        this.#stopped ??= await this.#readStopped();
        return await read(this.#stopped);
      } catch (error) {
        // The swarm has started or stopped during the read.
        if (isUp(this.#folder) === wasUp && !hasCode(error, 'ALREADY_RUNNING', 'STOPPED')) throw error;
        await this.close();
        await delay(POLL_MS);
      }
    }
  }

  /** A client would wait for its whole timeout for a swarm that has stopped. */
  async #whileUp<T>(read: (log: RunLog) => Promise<T>): Promise<T> {
    this.#stopped = undefined;
    this.#client ??= new ClusterClient({ ...this.#context.identity, folder: this.#folder });
    let poll: NodeJS.Timeout | undefined;
    const stopped = new Promise<never>((_, reject) => {
      poll = setInterval(() => {
        if (!isUp(this.#folder)) reject(new SwarmError('STOPPED', 'the swarm has stopped'));
      }, POLL_MS);
    });
    return Promise.race([read(liveLog(this.#client)), stopped]).finally(() => clearInterval(poll));
  }

  async #readStopped(): Promise<RunLog> {
    const folder = this.#folder;
    const { createdAt, engine } = loadRoster(folder);
    const adoption = adoptionOf(this.#context.project, folder);
    if (engine !== undefined && adoption === undefined) {
      const archive = readArchive(folder);
      if (archive !== undefined) return archiveLog(archive);
      const message = `the log of the swarm in ${folder.root} is in etcd; start the swarm to read it`;
      throw new SwarmError('NOT_RUNNING', message);
    }
    const { readStoppedSwarm } = await import('../swarm/cluster/surviving-data.ts');
    const machine = (engine === undefined ? await readStoppedSwarm(folder) : undefined) ?? new TaskMachine();
    if (adoption !== undefined) adoptInMemory(machine, adoption, Date.parse(createdAt));
    return machineLog(machine);
  }
}
