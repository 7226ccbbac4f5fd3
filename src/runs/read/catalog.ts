/** Reads all logs of a project: that of its swarm, and those of runs with a private swarm. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { findRun } from '#swarm/client/run-scope.ts';
import { hasLiveNode, isUp, runFolders, standingSwarm, swarmFolders } from '#swarm/data-dir/discovery.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { ReadContext } from '../context.ts';
import { SwarmLog } from './log-reader.ts';

export interface RunEntry {
  readonly log: SwarmLog;
  readonly run: RunJson;
}

/** For `Project`, and for the code that hosts a run, which `Run` depends on. */
export class Catalog {
  readonly #context: ReadContext;
  /** By directory. They are kept so that consecutive reads share a connection or a replay. */
  #logs = new Map<string, SwarmLog>();
  readonly #reported = new WeakSet<SwarmLog>();

  constructor(context: ReadContext) {
    this.#context = context;
  }

  /** The project's log first. */
  logs(): readonly SwarmLog[] {
    const logOf = (folder: SwarmFolder): SwarmLog => this.#logs.get(folder.root) ?? new SwarmLog(this.#context, folder);
    this.#logs = new Map(foldersOf(this.#context.project).map((folder) => [folder.root, logOf(folder)]));
    return [...this.#logs.values()];
  }

  /** Newest first. */
  async runs(): Promise<readonly RunEntry[]> {
    const entries = await this.collect(async (log) => (await log.runs()).map((run) => ({ log, run })));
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

  /** The ids of the runs in all logs except that of the swarm in `root`, and one whose other machines are down. */
  namesOutside(root: string): Promise<readonly string[]> {
    return this.collect(async (log) => {
      const runs = log.folder.root === root ? [] : await log.runs().catch(ifCode('NO_QUORUM', 'OUTCOME_UNKNOWN'));
      return (runs ?? []).map(({ id }) => id);
    });
  }

  /** All tasks, with full ids. */
  tasks(): Promise<readonly TaskJson[]> {
    return this.collect((log) => log.tasks());
  }

  /** Reads each log. A private log that cannot be read is skipped with one warning, and so is a stopped log in etcd. */
  async collect<T>(read: (log: SwarmLog) => Promise<readonly T[]>): Promise<readonly T[]> {
    const results: T[] = [];
    for (const log of this.logs()) {
      try {
        for (const result of await read(log)) results.push(result);
      } catch (error) {
        if (!(error instanceof SwarmError && maySkip(log, error))) throw error;
        const skipped = log.kind === 'archive' ? log.folder.root : `the runs in ${log.folder.root}`;
        if (!this.#reported.has(log)) this.#context.warn(`skipping ${skipped}: ${error.message}`);
        this.#reported.add(log);
      }
    }
    return results;
  }
}

function maySkip({ folder, kind }: SwarmLog, { code }: SwarmError): boolean {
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
