/** One run on the board: read through its swarm while that is up, and from its log otherwise. */
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { fullIdOf, splitTaskId } from '#domain/task/task-id.ts';
import type { Diffstat } from '#domain/task/worktree.ts';
import { Project } from '#runs/project/project.ts';
import type { Run, Subscription } from '#runs/project/run.ts';
import { readGitFacts } from '#runs/read/git-facts.ts';
import { titlesOf } from '#runs/read/task-titles.ts';
import type { RunChange } from '#runs/read/watch.ts';
import type { RunContext } from '#runs/record/context.ts';
import { withoutRuns } from '#runs/submit/submit-target.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { outlineOf } from '#swarm/data-dir/discovery.ts';
import type { Notice, Swarm } from '#swarm/port.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { Board, type BoardSource } from './board.ts';
import { readTaskChanges } from './changes.ts';

/** What the routes need of a run. All task ids are bare. */
export interface ShownRun extends Pick<BoardSource, 'live'> {
  /** Null for the default run. */
  readonly runId: string | null;
  readonly board: Board;
  /** @throws SwarmError UNKNOWN_TASK */
  detail(id: string): Promise<TaskDetail>;
  /** The full id of the task that has reverted this one; null if there is none. */
  revertedBy(id: string): Promise<string | null>;
  /** @throws SwarmError NOT_RUNNING if the swarm is down. */
  readonly execute: Swarm['execute'];
}

/** Where a run is, as of the latest listing. */
export interface RunPlace {
  /** Undefined for the default run of a project without a swarm. */
  readonly run: Run | undefined;
  readonly isUp: boolean;
}

interface ViewOptions {
  readonly context: RunContext;
  readonly name: string;
  readonly repository: string | undefined;
  readonly runId: string | null;
  /** The default run receives the notices of the whole swarm. */
  onChange(change: RunChange): void;
  onTrouble(error: unknown): void;
}

interface Link {
  readonly client: Subscription;
  readonly swarm: Pick<Swarm, 'query'>;
  /** Changes when another swarm takes the place of this one. */
  readonly identity: string;
  hasConnected: boolean;
}

const STATUS_TIMEOUT_MS = 1_500;

export class RunView implements ShownRun, BoardSource {
  readonly runId: string | null;
  readonly board: Board;
  readonly #options: ViewOptions;
  readonly #closing = new AbortController();
  #place: RunPlace | undefined;
  #link: Link | undefined;

  constructor(options: ViewOptions) {
    const { name, onTrouble, repository, runId } = options;
    this.runId = runId;
    this.#options = options;
    this.board = new Board({ name, onTrouble, repository, runId, source: this });
  }

  get live(): Pick<Swarm, 'query'> | undefined {
    return this.#link?.swarm;
  }

  get folder(): SwarmFolder | undefined {
    return this.#place?.run?.folder;
  }

  /** Connects or disconnects, and reloads the cards unless notices have kept them current. */
  async moveTo(place: RunPlace): Promise<void> {
    const [before, link] = [this.#place, this.#link];
    this.#place = place;
    const run = place.isUp ? place.run : undefined;
    const identity = run && `${run.folder.root} ${outlineOf(run.folder)?.clusterId}`;
    if (identity !== link?.identity) {
      this.#link = run && identity !== undefined ? this.#connect(run, identity) : undefined;
      await link?.client.close();
    }
    // The last notices of a run may be lost when its swarm stops.
    const isCurrent =
      link !== undefined && link === this.#link && before?.run?.record?.state === place.run?.record?.state;
    if (!isCurrent) await this.board.reload();
  }

  /** Ends the queries that would wait for their timeout, because the swarm has stopped. */
  disconnect(): void {
    void this.#link?.client.close();
    this.#link = undefined;
  }

  async close(): Promise<void> {
    this.board.close();
    this.#closing.abort(new SwarmError('STOPPED', 'the board was closed'));
    await this.#link?.client.close();
  }

  async status(): Promise<ClusterStatus> {
    const { folder } = this;
    if (folder === undefined) throw notRunning();
    return fetchClusterStatus(folder, this.#options.context.identity.version, STATUS_TIMEOUT_MS);
  }

  async storedTasks(): Promise<readonly TaskJson[]> {
    const project = new Project(this.#options.context);
    if (this.runId !== null) return project.tasks({ run: this.runId });
    return this.folder === undefined ? [] : (await project.tasks()).filter(hasNoRun);
  }

  titles(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    return titlesOf(ids, async (id) => this.live?.query({ kind: 'task', id }) ?? this.#place?.run?.task(id));
  }

  gitFacts(run: RunJson, tasks: readonly ReportedTask[]): Promise<GitFacts> {
    return readGitFacts(this.#options.context, { run, tasks });
  }

  async diffstat(id: string): Promise<Diffstat | undefined> {
    const task = await this.live?.query({ kind: 'task', id });
    if (task == null) return undefined;
    const { base, files, isCut } = await readTaskChanges(task, this.#options.repository, this.#closing.signal);
    if (base === null || isCut) return undefined;
    const sum = (key: 'added' | 'removed'): number => files.reduce((total, file) => total + file[key], 0);
    return { files: files.length, insertions: sum('added'), deletions: sum('removed') };
  }

  async detail(id: string): Promise<TaskDetail> {
    const { runId } = this;
    const project = new Project(this.#options.context);
    const found = await project.task(id, { run: runId ?? undefined }).catch(ifCode('UNKNOWN_TASK', 'UNKNOWN_RUN'));
    // A bare id resolves to the task of a run if the default run has none.
    if (found !== undefined && (found.task.runId ?? null) === runId) return found.shown;
    throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist${runId === null ? '' : ` in run ${runId}`}`);
  }

  async revertedBy(id: string): Promise<string | null> {
    const tasks = await new Project(this.#options.context).tasks();
    return tasks.find((task) => task.id === fullIdOf(this, id))?.revertedBy ?? null;
  }

  readonly execute: Swarm['execute'] = async (command) => {
    const client = this.#link?.client;
    if (client === undefined) throw notRunning();
    return client.execute(command);
  };

  /** The first query of the reload connects. */
  #connect(run: Run, identity: string): Link {
    const { onChange, runId } = this.#options;
    const client = run.subscribe((change) => {
      if (this.#link !== link) return;
      if (change.type === 'resync' && !link.hasConnected) {
        link.hasConnected = true;
        return;
      }
      if (change.type === 'resync') void this.board.reload();
      else this.board.onNotice(runId === null ? noticeWithoutRuns(change) : change);
      onChange(change);
    });
    const link: Link = { client, identity, swarm: runId === null ? withoutRuns(client) : client, hasConnected: false };
    return link;
  }
}

export function notRunning(): SwarmError {
  return new SwarmError('NOT_RUNNING', 'the background swarm is not running; start it with "raft-manager up"');
}

function hasNoRun({ id }: Pick<TaskJson, 'id'>): boolean {
  return splitTaskId(id).run === undefined;
}

function noticeWithoutRuns(notice: Notice): Notice {
  if (notice.type !== 'applied') return notice;
  const events = notice.events.filter((event) => !('taskId' in event) || hasNoRun({ id: event.taskId ?? '' }));
  return { ...notice, events, tasks: notice.tasks.filter(hasNoRun) };
}
