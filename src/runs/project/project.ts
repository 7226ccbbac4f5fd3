/** Finds the runs and tasks of a project by the names that users give them. */

import { resolve } from 'node:path';
import { hasCode, ifSwarmError, reworded, type SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { BareId } from '#base/values/ids.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { bareId, qualifiedId, renameTask, splitTaskId } from '#domain/task/task-id.ts';
import { expectRunning } from '#swarm/client/client.ts';
import { chooseScope, findRun, type Scope } from '#swarm/client/run-scope.ts';
import { idSeenFrom, type TaskClient } from '#swarm/client/run-view.ts';
import { findSwarmOrJoined, isUp, runFolders } from '#swarm/data-dir/discovery.ts';
import { isResumable } from '#swarm/data-dir/run-folder.ts';
import { namesText } from '#views/evidence-text.ts';
import { formatItemArgument } from '#views/item-names.ts';
import { listWaitingItems } from '#views/item-report.ts';
import type { StartContext } from '../host/detach.ts';
import { Catalog, listReadableRuns } from '../read/catalog.ts';
import { impliedRun, type RunPurpose } from '../read/implied-run.ts';
import { withLaterFindings, withLaterNights } from '../read/later-items.ts';
import { SwarmLog } from '../read/log-reader.ts';
import { ambiguousTaskAmong, bestMatches, fullIdInRun, unknownTaskAmong } from '../read/names.ts';
import { type NamedRun, Run } from './run.ts';

/** A connection to the project's swarm that the caller holds and closes. */
export interface ProjectConnection {
  readonly folder: SwarmFolder;
  /** A client for the whole swarm, not scoped to a run. */
  readonly client: TaskClient;
  /** The scope that `Project.current` uses, instead of choosing one itself. */
  readonly scope?: Scope;
}

export interface TaskLookup {
  /** The id, key or unique prefix of a run. Only its tasks count, and they are shown with bare ids. */
  readonly run?: string | undefined;
  /**
   * The runs to search. With `project`, the default, all runs count. With `caller`, a bare id means only a task of the
   * current run, unless that is the default run, and a project with neither a running swarm nor runs is rejected with
   * NOT_RUNNING.
   */
  readonly view?: 'project' | 'caller';
}

export interface FoundTask {
  readonly run: Run;
  readonly id: BareId;
  /** The task, with full ids. */
  readonly task: TaskDetail;
  /** The task as it is displayed: with bare ids if the lookup covered a single run. */
  readonly shown: TaskDetail;
}

/**
 * A project, through which its runs and tasks are found. Reading needs no running swarm, and reads that directly follow
 * each other share one copy of a stopped log or an archive. A project does not have to be closed.
 */
export class Project {
  readonly context: StartContext;
  readonly #connection: ProjectConnection | undefined;
  readonly #catalog: Catalog;

  constructor(context: StartContext, connection?: ProjectConnection) {
    this.context = context;
    this.#connection = connection;
    this.#catalog = new Catalog(context, 'reachable');
  }

  /** Lists the runs, newest first, without the default run. */
  async runs(): Promise<readonly NamedRun[]> {
    const entries = await this.#catalog.currentRuns();
    const all = entries.map(({ run }) => run);
    const runs: NamedRun[] = [];
    for (const { log, run } of entries)
      runs.push(new Run(this.context, log, await withLaterFindings(withLaterNights(run, all), entries)));
    return runs;
  }

  /**
   * Lists the interrupted runs; with `tasks`, only those that contain one of the tasks. Logs that cannot be read are
   * left out without a warning.
   */
  async interruptedRuns(tasks?: readonly TaskJson[]): Promise<readonly RunJson[]> {
    if (!runFolders(this.context.project).some(isResumable)) return [];
    const entries = await new Catalog({ ...this.context, warn: () => undefined }).runs().catch(ifSwarmError);
    const runs = (entries ?? []).map(({ run }) => run).filter(({ state }) => state === 'interrupted');
    return runs.filter(({ id }) => tasks?.some(({ runId }) => runId === id) ?? true);
  }

  /** The newest run that was started from the task file at `path`, and has not ended. Resuming it reads the file again. */
  async unfinishedRunOf(path: string): Promise<RunJson | undefined> {
    const { cwd, project } = this.context;
    const records = (await this.runs()).map(({ record }) => record);
    const { isRunOfFile } = await import('../record/settings.ts');
    return records.find((run) => !hasEnded(run.state) && isRunOfFile(project, run, resolve(cwd, path)));
  }

  /**
   * Finds a run by its id, its key or the start of its id. Unlike `runs`, it asks git whether its landed items are still there.
   *
   * @throws SwarmError UNKNOWN_RUN with the candidates.
   */
  async run(name: string): Promise<NamedRun> {
    // The caller may be a task that cannot see the files of its swarm.
    if (name === this.#connection?.scope?.runId) return (await this.current()).run as NamedRun;
    const { log, run } = await this.#catalog.run(name);
    if (run.state === 'running' || run.goal?.items === undefined) return new Run(this.context, log, run);
    const { withGoneItems } = await import('../read/gone-items.ts');
    return new Run(this.context, log, (await withGoneItems({ log, run }, this.context).catch(ifSwarmError)) ?? run);
  }

  /**
   * Finds the run `name`, or without a name the only run that qualifies for `purpose`.
   *
   * @throws SwarmError UNKNOWN_RUN with the candidates.
   */
  async runFor(purpose: RunPurpose, name: string | undefined): Promise<NamedRun> {
    return name === undefined ? impliedRun(await this.runs(), purpose) : this.run(name);
  }

  /**
   * The default run of the project's swarm, running or stopped. It is left out if the latest read has skipped that swarm for
   * lack of a quorum.
   */
  defaultRuns(): readonly Run[] {
    const logs = this.#catalog.logs().filter((log) => log.kind === 'project' && !this.#catalog.isCutOff(log));
    return logs.map((log) => new Run(this.context, log, undefined));
  }

  /** The default run of the running swarm. @throws SwarmError NOT_RUNNING */
  async defaultRun(): Promise<Run> {
    const folder = this.#swarmFolder();
    if (this.#connection === undefined) await expectRunning({ ...this.context.identity, folder });
    return new Run(this.context, new SwarmLog(this.context, folder, { client: this.#connection?.client }), undefined);
  }

  /**
   * The current run. That is the run of the calling task, or else the only active run of a swarm that a run has
   * started. Otherwise it is the default run, and `candidates` has the active runs of such a swarm.
   *
   * @throws SwarmError NOT_RUNNING
   */
  async current(): Promise<{ readonly run: Run } & Pick<Scope, 'candidates'>> {
    const defaultRun = await this.defaultRun();
    const { folder, log } = defaultRun;
    const { candidates, runId } =
      this.#connection?.scope ?? (await chooseScope(defaultRun, { environment: this.context.environment, folder }));
    if (runId === undefined) return { run: defaultRun, candidates };
    return { run: new Run(this.context, log, findRun(await log.runs(runId), runId)), candidates };
  }

  /**
   * Lists the tasks, with bare ids if the lookup covers a single run and with full ids otherwise.
   *
   * @throws SwarmError UNKNOWN_RUN
   */
  async tasks({ run, view }: TaskLookup = {}): Promise<readonly TaskJson[]> {
    if (run !== undefined) return (await this.run(run)).tasks();
    return this.#search(view, tasksInCurrentRun, (catalog) => catalog.tasks());
  }

  /**
   * Finds a task by `RUN/TASK` or by a bare id. If several tasks have that bare id, `bestMatches` gives the precedence.
   *
   * @throws SwarmError UNKNOWN_TASK or UNKNOWN_RUN with the candidates.
   */
  async task(name: string, lookup: TaskLookup = {}): Promise<FoundTask> {
    try {
      return await this.#findTask(name, lookup);
    } catch (error) {
      throw hasCode(error, 'UNKNOWN_TASK') ? await this.withOpenItems(error) : error;
    }
  }

  /** Adds the open items to the error for an unknown task, because the user may have meant one. */
  async withOpenItems(error: SwarmError): Promise<SwarmError> {
    const entries = await listReadableRuns(this.context);
    const names = entries.flatMap(({ run }) =>
      listWaitingItems(run).map(({ id }) => formatItemArgument(run.id, id, run.goal?.items)),
    );
    const advice = `to answer an open item, use "raft-manager task follow-up" with one of: ${namesText(names)}`;
    return names.length === 0 ? error : reworded(error, `${error.message}; ${advice}`);
  }

  async #findTask(name: string, { run, view }: TaskLookup): Promise<FoundTask> {
    if (run !== undefined) return this.#taskInRun(await this.run(run), name, view);
    return this.#search(
      view,
      (current) => taskInCurrentRun(current, name),
      (catalog) => this.#taskInCatalog(catalog, name),
    );
  }

  /** The full id of the task that has reverted `task`, if there is one. */
  async revertOf({ id, run, task }: FoundTask): Promise<string | undefined> {
    if (!task.merged) return undefined;
    // A run that is found through its task lacks the reverts of later runs.
    const current = (run.record && (await this.run(run.record.key).catch(ifSwarmError))) ?? run;
    return (await current.tasks()).find((other) => other.id === id)?.revertedBy;
  }

  /**
   * Searches the current run, if the view has one, and then all logs. The swarm may stop at any moment of the search,
   * because a run is reported as stopped before its host has stopped the swarm.
   */
  async #search<T>(
    view: TaskLookup['view'],
    inCurrentRun: (current: CurrentRun) => Promise<T | undefined>,
    inCatalog: (catalog: Catalog) => Promise<T>,
  ): Promise<T> {
    if (view !== 'caller') return inCatalog(this.#catalog);
    let catalog = this.#catalog;
    try {
      const wasUp = isUp(this.#swarmFolder());
      const { run } = await this.current();
      const found = await inCurrentRun({ run, seesSwarm: wasUp || isUp(run.folder) });
      if (found !== undefined) return found;
    } catch (error) {
      // Without runs, a stopped swarm is only an error, so its other problems are not reported.
      catalog = new Catalog({ ...this.context, warn: () => undefined });
      if (!hasCode(error, 'NOT_RUNNING') || (await catalog.runs()).length === 0) throw error;
    }
    return inCatalog(catalog);
  }

  #swarmFolder(): SwarmFolder {
    return this.#connection?.folder ?? findSwarmOrJoined(this.context.project);
  }

  async #taskInRun(run: NamedRun, name: string, view: TaskLookup['view']): Promise<FoundTask> {
    const { id: runId } = run.record;
    const fullId = qualifiedId(runId, bareId(name));
    const isInRun = qualifiedId(runId, name) === fullId;
    const task = isInRun ? await run.log.task(fullId) : null;
    if (task !== null) return foundIn(run, task);
    if (view === 'caller') throw unknownTaskAmong(fullId, await run.log.tasks(runId));
    throw unknownTaskAmong(fullIdInRun(runId, name), await this.tasks());
  }

  async #taskInCatalog(catalog: Catalog, name: string): Promise<FoundTask> {
    const matches = await catalog.collect(async (log) => {
      const task = await log.task(name);
      if (task === null) return [];
      const [record] = task.runId == null ? [] : await log.runs(task.runId);
      return [{ run: new Run(this.context, log, record), id: bareId(task.id), task, shown: task }];
    });
    const best = bestMatches(matches);
    const [found] = best;
    if (found === undefined) throw unknownTaskAmong(name, await catalog.tasks());
    if (best.length === 1) return found;
    const candidates = best.map(({ task }) => task.id);
    throw ambiguousTaskAmong(name, candidates);
  }
}

/** The current run, and whether the caller can see the processes and files of its swarm. */
interface CurrentRun {
  readonly run: Run;
  readonly seesSwarm: boolean;
}

/** Whether lookups are limited to the current run: it is a named run, or the other logs cannot be read here. */
function hidesOtherLogs({ run, seesSwarm }: CurrentRun): boolean {
  return run.id !== null || !seesSwarm;
}

/** Lists the tasks of the current run. Returns undefined if those of the other runs count too. */
async function tasksInCurrentRun(current: CurrentRun): Promise<readonly TaskJson[] | undefined> {
  if (!hidesOtherLogs(current)) return undefined;
  return current.run.markInterrupted(markReverted(await current.run.query({ kind: 'tasks' })));
}

/** Looks for the task `name` in the current run. Returns undefined if the other runs must be searched. */
async function taskInCurrentRun(current: CurrentRun, name: string): Promise<FoundTask | undefined> {
  const { run, seesSwarm } = current;
  const { run: namedRun = run.id } = splitTaskId(name);
  if (namedRun !== run.id && seesSwarm) return undefined;
  const task = await run.log.task(run.fullId(name));
  if (!hidesOtherLogs(current)) return task === null || task.runId != null ? undefined : foundIn(run, task);
  if (task === null) throw unknownTaskAmong(name, await run.query({ kind: 'tasks' }));
  return foundIn(run, task);
}

function foundIn(run: Run, task: TaskDetail): FoundTask {
  return { run, id: bareId(task.id), task, shown: renameTask(task, idSeenFrom(run.id)) };
}
