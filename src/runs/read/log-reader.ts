/** Reads runs and tasks from one log: through its swarm while that is up, and from disk otherwise. */

import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { machineName, otherMachine } from '#base/shell/machine-name.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isActive } from '#domain/run/completion.ts';
import { type RunJson, withoutStaleHolder } from '#domain/run/run.ts';
import type { SharingJson } from '#domain/run/sharing.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { ClusterClient, expectRunning } from '#swarm/client/client.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { isUp, runFolders } from '#swarm/data-dir/discovery.ts';
import { hasUnfinishedSwarm, hostOf, isResumable, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { agentsDownText, lostHostText } from '#views/machines.ts';
import type { ReadContext } from '../record/context.ts';
import { archiveLog } from './archive-log.ts';
import { followerMachineOf } from './following.ts';
import { type LogReader, liveLog } from './run-log.ts';
import { SharedResource } from './shared-resource.ts';

/** The empty log of a directory whose run uses the project's swarm, or was deleted. */
const NO_LOG: LogReader = {
  runs: async () => [],
  tasks: async () => [],
  task: async () => null,
  spec: async () => null,
  defaultRunUsage: async () => NO_USAGE,
};

const POLL_MS: Millis = 100;

/** The log of a swarm that may start, stop or be replaced by an archive at any time. */
export class SwarmLog implements LogReader {
  readonly folder: SwarmFolder;
  /** Whether the log is reached only through its running swarm, whose processes and files the caller may be unable to see. */
  readonly isLive: boolean;
  readonly #context: ReadContext;
  readonly #heldClient: TaskClient | undefined;
  readonly #client = new SharedResource(
    () => new ClusterClient({ ...this.#context.identity, folder: this.folder }),
    (client) => client.close(),
  );
  readonly #stored = new SharedResource(() => this.#readStored());
  #isOutdated = false;

  /** Passing `live` sets `isLive`. Its `client` is used instead of a new connection, and stays open. */
  constructor(context: ReadContext, folder: SwarmFolder, live?: { readonly client: TaskClient | undefined }) {
    this.#context = context;
    this.folder = folder;
    this.isLive = live !== undefined;
    this.#heldClient = live?.client;
  }

  /**
   * Whose log this is. `project`: the project's swarm. `private`: the swarm of one run. `archive`: what is left of such
   * a swarm after its run has ended.
   */
  get kind(): 'project' | 'private' | 'archive' {
    if (dirname(this.folder.root) !== this.#context.project.runs) return 'project';
    return hasUnfinishedSwarm(this.folder) ? 'private' : 'archive';
  }

  /** Whether the log was last read from the files of this machine, although other machines may have continued it. */
  get isOutdated(): boolean {
    return this.#isOutdated && this.#state === 'down';
  }

  /**
   * Reads the runs, and corrects the state of those whose host has died. The log cannot know that, but the lock in the
   * run's directory shows it.
   */
  async runs(runId?: string): Promise<readonly RunJson[]> {
    const read = () => this.#read((log) => log.runs(runId));
    if (this.isLive) return read();
    if (this.kind === 'archive') {
      return (await read()).map((run) => (hostOf(this.folder) === undefined ? withoutHost(run) : run));
    }
    // The hosts are listed before and after the read, because a host may start or exit in between.
    const before = hostsOf(this.#context.project);
    const runs = await read();
    const after = hostsOf(this.#context.project);
    return runs.map((run) => {
      const isHosted = run.state === 'running' || run.follow?.state === 'following';
      if (!isHosted || before.get(run.key) === 'alive' || after.get(run.key) === 'alive') return run;
      // The lock of an earlier follower on this machine says nothing about its successor.
      if (otherMachine(followerMachineOf(run)) !== undefined) return run;
      if (!isUp(this.folder)) return withoutHost(run);
      if (run.state === 'running' && run.sharing !== undefined) return asSharedRun(run, run.sharing, after);
      return after.has(run.key) ? withoutHost(run) : run;
    });
  }

  async tasks(runId?: string): Promise<readonly TaskJson[]> {
    return this.markInterrupted(await this.#read((log) => log.tasks(runId)));
  }

  async task(name: string): Promise<TaskDetail | null> {
    const task = await this.#read((log) => log.task(name));
    return task && ((await this.markInterrupted([task]))[0] ?? task);
  }

  /**
   * Sets `interrupted` in the active tasks whose run or swarm has stopped. Their leases stay in the log until a running
   * swarm lets them expire.
   */
  async markInterrupted<T extends TaskJson>(tasks: readonly T[]): Promise<readonly T[]> {
    if (!tasks.some(({ state }) => isActive(state))) return tasks;
    const mark = (task: T): T => (isActive(task.state) ? { ...task, interrupted: true } : task);
    const isDown = !isUp(this.folder);
    // The caller cannot see the processes of the swarm, nor those of hosts.
    if (isDown && this.isLive) return tasks;
    const keys = runFolders(this.#context.project).filter(isResumable).map(keyOfRun);
    const runs = keys.length === 0 ? [] : await this.#read((log) => log.runs());
    const continues = ({ sharing, state }: RunJson): boolean =>
      !isDown && state === 'running' && sharing?.isHelped === true;
    const stopped = new Set(runs.filter((run) => keys.includes(run.key) && !continues(run)).map(({ id }) => id));
    return tasks.map((task) => ((task.runId == null ? isDown : stopped.has(task.runId)) ? mark(task) : task));
  }

  spec(id: string): Promise<TaskSpec | null> {
    return this.#read((log) => log.spec(id));
  }

  defaultRunUsage(): Promise<Usage> {
    return this.#read((log) => log.defaultRunUsage());
  }

  /** Keeps the connection to the swarm open until `work` has ended; see `SharedResource.keepOpen`. */
  keepOpen<T>(work: () => Promise<T>): Promise<T> {
    return this.#client.keepOpen(work);
  }

  /** Calls `use` with a client that sees the whole swarm. @throws SwarmError NOT_RUNNING */
  async withClient<T>(use: (client: TaskClient) => Promise<T>): Promise<T> {
    if (this.#heldClient !== undefined) return use(this.#heldClient);
    if (!this.isLive) await expectRunning({ ...this.#context.identity, folder: this.folder });
    return this.#client.use(use);
  }

  /** Makes the next read connect, or read the files, again. */
  async reset(): Promise<void> {
    await Promise.all([this.#client.release(), this.#stored.release()]);
  }

  get #state(): 'archived' | 'up' | 'down' {
    if (this.kind === 'archive') return 'archived';
    return isUp(this.folder) ? 'up' : 'down';
  }

  async #read<T>(read: (log: LogReader) => Promise<T>): Promise<T> {
    if (this.isLive) return this.withClient((client) => read(liveLog(client)));
    for (;;) {
      const state = this.#state;
      try {
        return await (state === 'up' ? this.#whileUp(read) : this.#stored.use((log) => log.then(read)));
      } catch (error) {
        // The swarm has started or stopped during the read.
        if (this.#state === state && !hasCode(error, 'ALREADY_RUNNING', 'STOPPED')) throw error;
        await this.reset();
        await delay(POLL_MS);
      }
    }
  }

  /** Reads through the swarm, and throws STOPPED as soon as the swarm stops. A client would wait for its whole timeout. */
  async #whileUp<T>(read: (log: LogReader) => Promise<T>): Promise<T> {
    let poll: NodeJS.Timeout | undefined;
    const stopped = new Promise<never>((_, reject) => {
      poll = setInterval(() => {
        if (!isUp(this.folder)) reject(new SwarmError('STOPPED', 'the swarm has stopped'));
      }, POLL_MS);
    });
    return this.#client
      .use((client) => Promise.race([read(liveLog(client)), stopped]))
      .finally(() => clearInterval(poll));
  }

  async #readStored(): Promise<LogReader> {
    if (this.kind === 'archive') return archiveLog(this.folder) ?? NO_LOG;
    const { readStoppedLog } = await import('./stopped-log.ts');
    const { isOutdated = false, ...log } = await readStoppedLog(this.#context.project, this.folder);
    if (isOutdated && !this.#isOutdated) this.#context.warn(`the runs may be out of date, because ${agentsDownText()}`);
    this.#isOutdated = isOutdated;
    return log;
  }
}

/**
 * Reports the lost host of a running shared run whose host is not alive on this machine. The lock shows the death of a
 * host sooner than its lease does.
 */
function asSharedRun(run: RunJson, sharing: SharingJson, hosts: ReturnType<typeof hostsOf>): RunJson {
  if (!sharing.isHostLost && !(sharing.host === machineName() && hosts.has(run.key))) return run;
  const state = sharing.isHelped ? 'running' : 'interrupted';
  const lost = withoutStaleHolder({ ...run, state, sharing: { ...sharing, isHostLost: true } });
  return { ...lost, reason: lostHostText(lost) };
}

/** The run after the death of the process that hosted it, or followed its pull request. */
function withoutHost(run: RunJson): RunJson {
  const { follow } = run;
  if (follow?.state === 'following') return { ...run, follow: { ...follow, state: 'stopped', reason: '' } };
  const { reason: _outdated, ...abandoned } = run;
  return run.state === 'running' ? withoutStaleHolder({ ...abandoned, state: 'interrupted' }) : run;
}

/** Whether the host of each run is alive, by the run's key, for the runs that have a directory on this machine. */
function hostsOf(project: ProjectFolder): ReadonlyMap<string, 'alive' | 'gone'> {
  return new Map(
    runFolders(project).map((folder) => [keyOfRun(folder), hostOf(folder) === undefined ? 'gone' : 'alive']),
  );
}
