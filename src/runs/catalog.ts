/** Finds runs and tasks in all logs of a project: that of its swarm, and those of runs with a private swarm. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { SwarmError } from '../protocol/errors.ts';
import { findRun } from '../swarm/client/run-scope.ts';
import { hasLiveNode, isUp, runFolders, standingSwarm, swarmFolders } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { hasUnfinishedSwarm, hostOf, keyOfRun, readArchive } from '../swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { ambiguousTask } from '../tasks/task-lookup.ts';
import type { ReadContext } from './context.ts';
import { archiveLog, type RunLog, SwarmLog } from './log-reader.ts';

/** One log of the project. */
export interface LogSource {
  /** `private`: the swarm of one run. `archive`: what is left of such a swarm after its run has ended. */
  readonly kind: 'project' | 'private' | 'archive';
  readonly folder: SwarmFolder;
  readonly log: RunLog;
}

export interface RunEntry extends LogSource {
  readonly run: RunJson;
}

export interface TaskEntry extends LogSource {
  /** With its full id. */
  readonly task: TaskDetail;
  /** Undefined for a task without a run. */
  readonly run: RunJson | undefined;
}

/** Calls `use` with the catalog of the project, and closes its connections afterwards. */
export async function withCatalog<T>(context: ReadContext, use: (catalog: Catalog) => Promise<T>): Promise<T> {
  const catalog = new Catalog(context);
  try {
    return await use(catalog);
  } finally {
    await catalog.close();
  }
}

/** A stopped log is read once, so a catalog is for one request. */
export class Catalog {
  /** The project's log first. */
  readonly sources: readonly LogSource[];
  readonly #context: ReadContext;
  readonly #skipped = new Set<LogSource>();

  constructor(context: ReadContext) {
    this.#context = context;
    this.sources = foldersOf(context.project).flatMap((folder) => this.#open(folder) ?? []);
  }

  /** Newest first. */
  async runs(): Promise<readonly RunEntry[]> {
    const entries = await this.#collect(async (source) => {
      return (await this.#runsIn(source)).map((run) => ({ ...source, run }));
    });
    return entries.toSorted((a, b) => b.run.createdAt - a.run.createdAt);
  }

  /** @throws SwarmError UNKNOWN_RUN with the candidates. */
  async run(name: string): Promise<RunEntry> {
    const entries = await this.runs();
    return findRun(
      entries.map((entry) => ({ ...entry.run, entry })),
      name,
    ).entry;
  }

  /** The current state of a run. @throws SwarmError UNKNOWN_RUN if it was deleted. */
  async refresh(entry: RunEntry): Promise<RunJson> {
    return findRun(await this.#runsIn(entry, entry.run.id), entry.run.id);
  }

  /** The ids of the runs in all logs except that of the swarm in `root`. */
  namesOutside(root: string): Promise<readonly string[]> {
    return this.#collect(async ({ folder, log }) =>
      folder.root === root ? [] : (await log.runs()).map(({ id }) => id),
    );
  }

  /** All tasks, with full ids. */
  tasks(): Promise<readonly TaskJson[]> {
    return this.#collect(({ log }) => log.tasks());
  }

  /**
   * A bare id means the task without a run, else the task of an unfinished run, else that of an ended run.
   *
   * @throws SwarmError UNKNOWN_TASK with the candidates.
   */
  async task(name: string): Promise<TaskEntry> {
    const found = await this.#collect(async (source): Promise<readonly TaskEntry[]> => {
      const task = await source.log.task(name);
      if (task === null) return [];
      const [run] = task.runId == null ? [] : await this.#runsIn(source, task.runId);
      return [{ ...source, run, task }];
    });
    const rank = ({ run }: TaskEntry): number => (run === undefined ? 0 : hasEnded(run.state) ? 2 : 1);
    const best = found.filter((entry) => found.every((other) => rank(entry) <= rank(other)));
    const [first] = best;
    if (first === undefined) throw unknownTaskAmong(name, await this.tasks());
    if (best.length === 1) return first;
    const candidates = best.map(({ task }) => task.id);
    throw new SwarmError('UNKNOWN_TASK', ambiguousTask(name, candidates).message, { candidates });
  }

  async close(): Promise<void> {
    await Promise.all(this.sources.map(({ log }) => (log instanceof SwarmLog ? log.close() : undefined)));
  }

  #open(folder: SwarmFolder): LogSource | undefined {
    const { project, warn } = this.#context;
    const swarmLog = (): RunLog => new SwarmLog(this.#context, folder);
    if (dirname(folder.root) !== project.runs) return { kind: 'project', folder, log: swarmLog() };
    if (hasUnfinishedSwarm(folder)) return { kind: 'private', folder, log: swarmLog() };
    try {
      const archive = readArchive(folder);
      return archive && { kind: 'archive', folder, log: archiveLog(archive) };
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      warn(`skipping ${folder.root}: ${error.message}`);
      return undefined;
    }
  }

  /** The log cannot know that a host has died, but the lock in the run's directory does. */
  async #runsIn({ folder, log }: LogSource, runId?: string): Promise<readonly RunJson[]> {
    const { project } = this.#context;
    // Before and after the read, because a host may start or exit in between.
    const before = hostsOf(project);
    const runs = await log.runs(runId);
    const after = hostsOf(project);
    return runs.map((run) => {
      if (run.state !== 'running' || before.get(run.key) === 'alive' || after.get(run.key) === 'alive') return run;
      const isElsewhere = !after.has(run.key) && isUp(folder);
      return isElsewhere ? run : { ...run, state: 'interrupted' };
    });
  }

  /** A private log that cannot be read is skipped with a warning, and so is a stopped log in etcd. */
  async #collect<T>(read: (source: LogSource) => Promise<readonly T[]>): Promise<readonly T[]> {
    const results: T[] = [];
    for (const source of this.sources) {
      if (this.#skipped.has(source)) continue;
      try {
        for (const result of await read(source)) results.push(result);
      } catch (error) {
        if (!(error instanceof SwarmError && maySkip(source, error))) throw error;
        this.#skipped.add(source);
        this.#context.warn(`skipping the runs in ${source.folder.root}: ${error.message}`);
      }
    }
    return results;
  }
}

const MAX_LISTED = 10;

/** The error for a task that does not exist, with the latest of `tasks`. */
export function unknownTaskAmong(name: string, tasks: readonly TaskJson[]): SwarmError {
  const candidates = tasks.map(({ id }) => id).toReversed();
  const listed = candidates.slice(0, MAX_LISTED).join(', ') + (candidates.length > MAX_LISTED ? ', …' : '');
  const known = candidates.length === 0 ? '' : ` (tasks: ${listed})`;
  return new SwarmError('UNKNOWN_TASK', `task ${name} does not exist; see "raft-manager task list"${known}`);
}

function maySkip({ folder, kind }: LogSource, { code }: SwarmError): boolean {
  return kind === 'project' ? code === 'NOT_RUNNING' && !isUp(folder) : code !== 'UNKNOWN_TASK';
}

/** The project's swarm, or the one that it has joined, and the directories of runs. `--dir` may name a single one. */
function foldersOf(project: ProjectFolder): readonly SwarmFolder[] {
  if (project.named !== undefined) return swarmFolders(project);
  const standing = standingSwarm(project);
  const joined = swarmFolders(project).filter(({ root }) => dirname(root) === project.joined);
  const main = [standing, ...joined].find(hasLiveNode) ?? standing;
  return [...(existsSync(main.roster) ? [main] : []), ...runFolders(project)];
}

/** By key, for the runs that have a directory on this machine. */
function hostsOf(project: ProjectFolder): ReadonlyMap<string, 'alive' | 'gone'> {
  return new Map(
    runFolders(project).map((folder) => [keyOfRun(folder), hostOf(folder) === undefined ? 'gone' : 'alive']),
  );
}
