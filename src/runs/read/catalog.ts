/** Reads all logs of a project: that of its swarm, and those of runs with a private swarm. */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { ifCode, ifSwarmError, orElse, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import { isRevert, markReverted } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { ifUnanswered, isUnanswered } from '#swarm/client/lost-quorum.ts';
import { findRun } from '#swarm/client/run-scope.ts';
import { hasLiveNode, isUp, runFolders, standingSwarm, swarmFolders } from '#swarm/data-dir/discovery.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { ReadContext } from '../record/context.ts';
import { listFollowUps, withLaterFindings, withLaterItems, withLaterNights } from './later-items.ts';
import { laterRevertsAmong } from './later-reverts.ts';
import { SwarmLog } from './log-reader.ts';

export interface CatalogEntry {
  readonly log: SwarmLog;
  readonly run: RunJson;
}

/**
 * What a read does while the project's swarm lacks its other machines: a `complete` one fails, and a `reachable` one returns
 * what the logs of local runs have, with a warning. A caller that deletes or verifies by what it finds needs the first.
 */
type Coverage = 'complete' | 'reachable';

/**
 * The runs and tasks in all logs of a project. It is used by `Project`, and by the code that hosts a run, which `Run`
 * depends on.
 */
export class Catalog {
  readonly #context: ReadContext;
  /** The logs, by directory. They are kept so that consecutive reads share a connection or a replay. */
  #logs = new Map<string, SwarmLog>();
  readonly #reported = new WeakSet<SwarmLog>();

  readonly #coverage: Coverage;
  #cutOff: SwarmLog | undefined;

  constructor(context: ReadContext, coverage: Coverage = 'complete') {
    this.#context = context;
    this.#coverage = coverage;
  }

  /** Lists the logs that exist now, the project's log first. */
  logs(): readonly SwarmLog[] {
    const logOf = (folder: SwarmFolder): SwarmLog => this.#logs.get(folder.root) ?? new SwarmLog(this.#context, folder);
    this.#logs = new Map(foldersOf(this.#context.project).map((folder) => [folder.root, logOf(folder)]));
    return [...this.#logs.values()];
  }

  /** Whether the latest read has skipped `log`, because its swarm lacks its other machines. */
  isCutOff(log: SwarmLog): boolean {
    return log === this.#cutOff;
  }

  /** Lists the runs of all logs, newest first. */
  async runs(coverage = this.#coverage): Promise<readonly CatalogEntry[]> {
    const entries = await this.collect(async (log) => (await log.runs()).map((run) => ({ log, run })), coverage);
    return entries.toSorted((a, b) => b.run.createdAt - a.run.createdAt);
  }

  /** Lists the runs as `runs` does, and adds to each what later runs have reverted or continued in it. */
  async currentRuns(): Promise<readonly CatalogEntry[]> {
    const entries = await this.runs();
    const withLaterReverts = laterRevertsAmong(entries);
    const current: CatalogEntry[] = [];
    for (const entry of entries) current.push({ ...entry, run: await withLaterReverts(entry) });
    const runs = current.map(({ run }) => run);
    return current.map(({ log, run }) => ({ log, run: withLaterItems(run, runs) }));
  }

  /**
   * Finds one run by name, and adds what later runs have reverted or continued in it.
   *
   * @throws SwarmError UNKNOWN_RUN with the candidates.
   */
  async run(name: string): Promise<CatalogEntry> {
    const findIn = (entries: readonly CatalogEntry[]): CatalogEntry =>
      findRun(
        entries.map((entry) => ({ ...entry.run, entry })),
        name,
      ).entry;
    const reachable = await this.runs('reachable');
    // A run is unknown only if every log has answered.
    const found = orElse(() => findIn(reachable), ifCode('UNKNOWN_RUN')) ?? findIn(await this.runs('complete'));
    const withLaterReverts = laterRevertsAmong(reachable);
    const all = reachable.map(({ run }) => run);
    const followUps = listFollowUps(found.run, all);
    const later = await Promise.all(reachable.filter(({ run }) => followUps.includes(run)).map(withLaterReverts));
    const current = withLaterNights(withLaterItems(await withLaterReverts(found), later), all);
    return { ...found, run: await withLaterFindings(current, reachable) };
  }

  /** The ids of the runs in all logs except that of the swarm in `root`, and one whose other machines are down. */
  namesOutside(root: string): Promise<readonly string[]> {
    return this.collect(async (log) => {
      const runs = log.folder.root === root ? [] : await log.runs().catch(ifUnanswered);
      return (runs ?? []).map(({ id }) => id);
    });
  }

  /** All tasks, with full ids. A revert that is pending marks nothing as reverted. */
  async tasks(): Promise<readonly TaskJson[]> {
    const all = await this.collect((log) => log.tasks());
    const runs = all.some(isRevert) ? await this.currentRuns() : [];
    const pending = new Set(runs.flatMap(({ run }) => run.pendingReverts?.map(({ by }) => by) ?? []));
    return [...markReverted(all.filter(({ id }) => !pending.has(id))), ...all.filter(({ id }) => pending.has(id))];
  }

  /** Reads each log. A private log that cannot be read is skipped with one warning, and so is a stopped log in etcd. */
  async collect<T>(read: (log: SwarmLog) => Promise<readonly T[]>, coverage = this.#coverage): Promise<readonly T[]> {
    let results: readonly T[] = [];
    let cutOff: { readonly log: SwarmLog; readonly error: SwarmError } | undefined;
    for (const log of this.logs()) {
      try {
        results = results.concat(await read(log));
      } catch (error) {
        if (error instanceof SwarmError && maySkip(log, error)) this.#reportSkipped(log, error);
        else if (coverage === 'reachable' && isUnanswered(error) && isSecured(log.folder)) cutOff = { log, error };
        else throw error;
      }
    }
    this.#cutOff = cutOff?.log;
    if (cutOff === undefined) return results;
    if (results.length === 0) throw cutOff.error;
    this.#reportSkipped(cutOff.log, cutOff.error);
    return results;
  }

  #reportSkipped(log: SwarmLog, { message }: SwarmError): void {
    const skipped = log.kind === 'archive' ? log.folder.root : `the runs in ${log.folder.root}`;
    if (!this.#reported.has(log)) this.#context.warn(`skipping ${skipped}: ${message}`);
    this.#reported.add(log);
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

/** The current runs for an optional lookup. It warns of nothing, and leaves out what cannot be read. */
export async function listReadableRuns(context: Omit<ReadContext, 'warn'>): Promise<readonly CatalogEntry[]> {
  return (
    (await new Catalog({ ...context, warn: () => undefined }, 'reachable').currentRuns().catch(ifSwarmError)) ?? []
  );
}
