import { isDeepStrictEqual } from 'node:util';
import { hasCode, isCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { countsText, type TaskJson } from '#domain/task/task.ts';
import type { Diffstat } from '#domain/task/worktree.ts';
import { listClosingSections } from '#runs/read/closing-message.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import type { Notice, Overview, Swarm } from '#swarm/port.ts';
import { type GitFacts, listResultCommits } from '#views/closing/git-facts.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { withItemNames } from '#views/item-names.ts';
import type { ItemOffer } from '#views/item-offer.ts';
import { isQueueIdle, queueProblems, queueSummary } from '#views/queue-text.ts';
import { reportSections } from '#views/report.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { requestName } from '#views/request-name.ts';
import { earlyLandingText, revertedText, workCountsOf } from '#views/run-result.ts';
import { Cards, costOf } from './cards.ts';
import { coalesce } from './coalesce.ts';
import { DiffstatSampler } from './diffstat-sampler.ts';
import type { LineStream } from './line-stream.ts';
import { linesIn, readLatest } from './output.ts';
import type { OutputLine, OutputPage } from './task-wire.ts';
import type { BoardMessage, Card, Foot, MergeQueue, RunEntry } from './wire.ts';

/** Where the tasks of one run are read from. All ids are bare. */
export interface BoardSource {
  /** Undefined while the swarm is down. */
  readonly live: Pick<Swarm, 'query'> | undefined;
  /** Queries the status of every node. Nodes that do not respond are reported as down. */
  status(): Promise<Pick<ClusterStatus, 'coordinator' | 'nodes'>>;
  /** Reads the tasks from the log, which needs no running swarm. */
  storedTasks(): Promise<readonly TaskJson[]>;
  /** Titles from the prompts of tasks, by id. It needs no running swarm either. */
  titles(ids: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /** What the closing message of a stopped backlog takes from git. */
  gitFacts(run: RunJson, tasks: readonly ReportedTask[]): Promise<GitFacts>;
  /** Runs git in the worktree of a task. Undefined if that is not on this machine. */
  diffstat(id: string): Promise<Diffstat | undefined>;
}

export interface BoardOptions {
  /** The name of the swarm. */
  readonly name: string;
  /** Null for the default run. */
  readonly runId: string | null;
  readonly source: BoardSource;
  /** The user's checkout; undefined outside a repository. */
  readonly repository?: string | undefined;
  onTrouble(error: Error): void;
  /** Defaults to the system clock. */
  readonly clock?: Clock;
}

/** Changes within this interval are sent as one batch. */
const BATCH_MS = 100;
/** How often members, lag, cost and pauses are polled while a page is open. */
const REFRESH_MS = 5_000;
const RETRY_MS = 1_000;

/** The footer before the first poll. It assumes a connection, so that a page does not open with an error. */
const INITIAL_FOOT: Omit<Foot, 'runId' | 'swarm'> = {
  runs: [],
  coordinator: null,
  members: [],
  paused: null,
  costUsd: null,
  costIsPartial: false,
  budget: { ...costOf(null), maxCostUsd: null, maxTokens: null },
  holds: [],
  queues: [],
  isConnected: true,
  ended: null,
};

/** A page that is subscribed to the board. */
interface Subscriber {
  readonly stream: LineStream;
  /** The ids of the cards whose updates were deferred because of backpressure. */
  readonly staleIds: Set<string>;
  isFootStale: boolean;
}

/** The state of one run, shared by all pages that display it. It loads the tasks and then applies notices. */
export class Board {
  readonly cards: Cards;
  readonly #options: BoardOptions;
  readonly #clock: Clock;
  readonly #subscribers = new Set<Subscriber>();
  readonly #outputs = new Map<string, Set<(lines: readonly OutputLine[]) => void>>();
  readonly #sampler: DiffstatSampler;
  #foot: Foot;
  /** The run's record as of the latest listing; undefined for the default run. */
  #run: RunJson | undefined;
  /** The latest answer of git, and the ids of the commits that it was asked about. */
  #git: { readonly commits: string; readonly facts?: GitFacts | undefined } = { commits: '' };
  /** Notices received during a reload, to be applied again after it; undefined if no reload is running. */
  #buffered: Extract<Notice, { readonly type: 'applied' }>[] | undefined;
  #cancelRetry: (() => void) | undefined;
  #cancelFlush: (() => void) | undefined;
  #cancelRefresh: (() => void) | undefined;
  #isClosed = false;

  constructor(options: BoardOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.cards = new Cards(options.runId === null ? 'service' : 'run', options.repository);
    this.#sampler = new DiffstatSampler({
      clock: this.#clock,
      candidates: () => (this.#subscribers.size > 0 && options.source.live !== undefined ? this.cards.editing() : []),
      measure: (id) => options.source.diffstat(id).catch((error: Error) => this.#skipDetail(error)),
      onMeasured: (id, diffstat) => {
        this.cards.recordDiffstat(id, diffstat);
        this.#scheduleFlush();
      },
    });
    this.#foot = { ...INITIAL_FOOT, swarm: options.name, runId: options.runId };
  }

  get foot(): Foot {
    return this.#foot;
  }

  /** True while a page displays the cards or the output of a task. */
  get isInUse(): boolean {
    return this.#subscribers.size + this.#outputs.size > 0;
  }

  /** Updates the list of runs, and the state of the displayed run; `run` is undefined for the default run. */
  showRuns(runs: readonly RunEntry[], run: RunJson | undefined): void {
    this.cards.markReverted(run?.reverted?.tasks);
    if (run === undefined) return this.#setFoot({ runs });
    this.cards.setItems(run.goal?.items ?? []);
    if (hasEnded(run.state)) this.cards.end();
    // A run that is resumed takes over the edits of its task file.
    if (this.#run !== undefined && this.#run.fence !== run.fence) this.cards.expireTitles();
    this.#run = run;
    const tasks = this.cards.tasks();
    const [headline, sections] = [
      goalHeadline(run.goal, tasks),
      reportSections(run.goal, tasks, { run, notices: run.queue?.notices }),
    ];
    const message = listClosingSections(run, tasks, this.#git.facts);
    const goal = {
      ...present({ headline, text: withItemNames(run.goal?.text ?? '', run.goal?.items) || undefined }),
      sections,
      ...(message.length > 0 && { message }),
    };
    this.#setFoot({ runs, goal, ended: outcomeOf(run), ...footFieldsOf(run) });
    if (this.#options.source.live === undefined) this.#showDisconnected();
    void this.#readTitles();
    if (message.length > 0) void this.#readGitFacts(run, tasks);
    this.#scheduleFlush();
  }

  showItemOffers(itemOffers: readonly ItemOffer[]): void {
    this.#setFoot({ itemOffers });
  }

  onNotice(notice: Notice): void {
    if (notice.type === 'role') return this.#setFoot({ coordinator: notice.status.leaderId ?? null });
    if (notice.type === 'restored') return;
    this.#buffered?.push(notice);
    this.cards.apply(notice);
    if (notice.tasks.length > 0) void this.#readTitles();
    for (const { lines, taskId } of linesIn(notice))
      for (const listener of this.#outputs.get(taskId) ?? []) listener(lines);
    if (this.#subscribers.size > 0 && notice.events.some(({ type }) => FOOT_EVENTS.has(type))) void this.refresh();
    this.#scheduleFlush();
  }

  /** Reloads all tasks, because notices may have been missed. After an error it resolves, and retries later. */
  readonly reload = coalesce(async (): Promise<void> => {
    if (this.#isClosed) return;
    this.#cancelRetry?.();
    this.#buffered = [];
    try {
      await this.#readTasks();
      for (const notice of this.#buffered) this.cards.apply(notice);
      await this.#readTitles();
      this.#scheduleFlush();
      if (this.#subscribers.size > 0) void this.refresh();
    } catch (error) {
      this.#report(error);
      if (!this.#isClosed)
        this.#cancelRetry = this.#clock.setTimer(this.#clock.now() + RETRY_MS, () => void this.reload());
    }
    this.#buffered = undefined;
  });

  /** Sends all cards to `stream`, followed by incremental updates. Returns a function that unsubscribes. */
  open(stream: LineStream): () => void {
    // Flush first, so that the new subscriber does not receive pending changes twice.
    this.#flush();
    const subscriber: Subscriber = { stream, staleIds: new Set(), isFootStale: false };
    this.#send(subscriber, { type: 'board', cards: this.cards.all(), foot: this.#foot });
    this.#subscribers.add(subscriber);
    this.#sampler.wake();
    stream.onReady = () => this.#catchUp(subscriber);
    void this.refresh();
    return () => void this.#subscribers.delete(subscriber);
  }

  /** Calls `listener` with each batch of new output lines of a task. Returns a function that unsubscribes. */
  listen(taskId: string, listener: (lines: readonly OutputLine[]) => void): () => void {
    const all = this.#outputs.get(taskId) ?? new Set();
    this.#outputs.set(taskId, all.add(listener));
    return () => {
      all.delete(listener);
      if (all.size === 0) this.#outputs.delete(taskId);
    };
  }

  /** Refreshes the footer. This repeats every `REFRESH_MS` while a page is open. */
  readonly refresh = coalesce(async (): Promise<void> => {
    if (this.#isClosed) return;
    this.#cancelRefresh?.();
    await this.#readFoot().catch((error: unknown) => this.#report(error));
    if (this.#isClosed || this.#subscribers.size === 0) return;
    this.#cancelRefresh = this.#clock.setTimer(this.#clock.now() + REFRESH_MS, () => void this.refresh());
  });

  close(): void {
    this.#isClosed = true;
    this.#sampler.close();
    this.#cancelFlush?.();
    this.#cancelRefresh?.();
    this.#cancelRetry?.();
    for (const { stream } of this.#subscribers) stream.end();
  }

  /** Gives titles to the tasks that have none. After an error their ids serve until the next call. */
  readonly #readTitles = coalesce(async (): Promise<void> => {
    const ids = this.cards.untitled();
    if (ids.length === 0 || this.#isClosed) return;
    const titles = await this.#options.source.titles(ids).catch((error: Error) => this.#skipDetail(error));
    if (titles === undefined || this.#isClosed) return;
    for (const id of ids) this.cards.recordTitle(id, titles.get(id) ?? '');
    this.#scheduleFlush();
  });

  /** Asks git once for each set of commits, and then shows the message again. */
  async #readGitFacts(run: RunJson, tasks: readonly ReportedTask[]): Promise<void> {
    const commits = listResultCommits(run.goal?.items ?? [], tasks).join();
    if (commits === this.#git.commits) return;
    this.#git = { commits };
    const facts = await this.#options.source.gitFacts(run, tasks).catch((error: Error) => this.#skipDetail(error));
    if (commits !== this.#git.commits || this.#isClosed) return;
    this.#git = { commits, facts };
    this.showRuns(this.#foot.runs, this.#run);
  }

  /** The queue of a stopped run still shows a failing base, and the work that waits. */
  #showDisconnected(): void {
    const queue = this.#run === undefined || hasEnded(this.#run.state) ? undefined : this.#run.queue;
    const queues = queue == null || isQueueIdle(queue) ? [] : [footQueueOf({ ...queue, holder: null })];
    this.#setFoot({ coordinator: null, members: [], holds: [], queues, isConnected: false });
  }

  async #readTasks(): Promise<void> {
    const { source } = this.#options;
    const { live } = source;
    if (live === undefined) {
      this.#showDisconnected();
      return this.cards.replace(await source.storedTasks(), 0);
    }
    try {
      await this.#readLive(live);
    } catch (error) {
      if (source.live === live || this.#isClosed) throw error;
      // The swarm has stopped during the read.
      await this.#readTasks();
    }
  }

  async #readLive(live: Pick<Swarm, 'query'>): Promise<void> {
    const { appliedIndex } = await live.query({ kind: 'overview' });
    const tasks = await live.query({ kind: 'tasks' });
    this.cards.replace(tasks, appliedIndex);
    this.#setFoot({ isConnected: true });
    for (const { activity, column, id, reason, state } of this.cards.all()) {
      if (state === 'running' && column === 'at-work' && reason === '' && activity === null)
        this.cards.recordOutput(id, await readLatest(live, id, appliedIndex));
    }
  }

  async #readFoot(): Promise<void> {
    const { source } = this.#options;
    const { live } = source;
    if (live === undefined) return this.#showDisconnected();
    const { coordinator, nodes } = await source.status();
    if (source.live !== live) return;
    const members = nodes
      .filter(({ member }) => member)
      .map(({ id, lag, role }) => ({ id, state: role === 'down' ? 'down' : 'up', lag }) as const);
    const isConnected = nodes.some(({ role }) => role !== 'down');
    this.#setFoot({ coordinator, members, isConnected });
    if (!isConnected) return;
    const overview = await live.query({ kind: 'overview' });
    // The overview of the default run has the queues of all runs.
    const others = new Set(this.#foot.runs.map(({ id }) => id).filter((id) => id !== this.#options.runId));
    const queues = overview.queues.filter(({ name }) => !others.has(name)).map(footQueueOf);
    this.#setFoot({ ...footFieldsOf(overview), holds: overview.holds, queues });
  }

  #setFoot(changes: Partial<Foot>): void {
    const foot = { ...this.#foot, ...changes };
    if (isDeepStrictEqual(foot, this.#foot)) return;
    this.#foot = foot;
    for (const subscriber of this.#subscribers) subscriber.isFootStale = true;
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    this.#cancelFlush ??= this.#clock.setTimer(this.#clock.now() + BATCH_MS, () => {
      this.#cancelFlush = undefined;
      this.#flush();
    });
  }

  #flush(): void {
    const { changed, removed } = this.cards.changes();
    const hasChanges = changed.length + removed.length > 0;
    if (hasChanges && this.#subscribers.size > 0) this.#sampler.wake();
    const line = hasChanges ? JSON.stringify({ type: 'cards', changed, removed } satisfies BoardMessage) : '';
    for (const subscriber of this.#subscribers) {
      if (subscriber.stream.isReady && subscriber.staleIds.size === 0) {
        if (hasChanges) subscriber.stream.write(line);
        this.#sendFoot(subscriber);
      } else for (const id of [...changed.map((card) => card.id), ...removed]) subscriber.staleIds.add(id);
    }
  }

  /** Sends a slow subscriber the current state instead of every update that it missed. */
  #catchUp(subscriber: Subscriber): void {
    const ids = [...subscriber.staleIds];
    subscriber.staleIds.clear();
    const cards = ids.map((id) => [id, this.cards.get(id)] as const);
    const changed = cards.flatMap(([, card]): readonly Card[] => (card === undefined ? [] : [card]));
    const removed = cards.flatMap(([id, card]) => (card === undefined ? [id] : []));
    if (ids.length > 0) this.#send(subscriber, { type: 'cards', changed, removed });
    this.#sendFoot(subscriber);
  }

  #sendFoot(subscriber: Subscriber): void {
    if (!subscriber.isFootStale || !subscriber.stream.isReady) return;
    subscriber.isFootStale = false;
    this.#send(subscriber, { type: 'foot', foot: this.#foot });
  }

  #send({ stream }: Subscriber, message: BoardMessage): void {
    stream.write(JSON.stringify(message));
  }

  /** A read that only adds detail may fail: the worktree can be removed, and the swarm can stop, at any time. */
  #skipDetail(error: Error): undefined {
    if (!(error instanceof SwarmError || isSystemError(error) || this.#isClosed)) this.#options.onTrouble(error);
  }

  #report(error: unknown): void {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    // Connection errors are shown in the footer, and the request is retried.
    if (!isTransient(error)) this.#options.onTrouble(error);
  }
}

/** Whether a read failed because a swarm is starting, stopping or electing a leader, or a run was just deleted. */
export function isTransient(error: unknown): boolean {
  return isRetriable(error) || hasCode(error, 'STOPPED', 'NOT_RUNNING', 'UNKNOWN_RUN') || isCode(error, 'ENOENT');
}

const NEXT_STEPS: Readonly<Record<Exclude<RunJson['state'], 'running'>, string>> = {
  'needs-review': '; a decision on a task resumes it',
  interrupted: '; it was interrupted and can be resumed',
  finished: '',
  cancelled: '; it was cancelled',
};

/** Null while the run is running. */
function outcomeOf(run: RunJson): string | null {
  const { result, state } = run;
  if (state === 'running') return null;
  const part = earlyLandingText(run);
  const landing = [
    result?.into == null ? '' : `; landed on ${result.into}`,
    part === undefined ? '' : `; ${part}`,
    result?.pullRequest == null ? '' : `; ${requestName(result.pullRequest)} ${result.pullRequest}`,
    result?.error == null ? '' : `; landing failed: ${result.error.split('\n', 1)[0]}`,
    revertedText(run) === undefined ? '' : `; ${revertedText(run)}`,
  ];
  return `the run has ended: ${countsText(workCountsOf(run)) || 'no tasks'}${NEXT_STEPS[state]}${landing.join('')}`;
}

/** Events that affect the footer. */
const FOOT_EVENTS: ReadonlySet<string> = new Set(['account', 'budget', 'paused', 'queue', 'resumed']);

function footQueueOf(queue: QueueJson): MergeQueue {
  const { holder, name, returned, standby, verifying, waiting } = queue;
  const text = { summary: queueSummary(queue), problems: queueProblems(queue) };
  return { name, ...text, holder, verifying, waiting, returned, standby };
}

/** The cost, budget and pause of a swarm or a run. Only the overview of a swarm has `usageWithoutRuns`. */
function footFieldsOf(
  spender: Pick<Overview, 'budget' | 'paused' | 'usage'> & Partial<Pick<Overview, 'usageWithoutRuns'>>,
): Partial<Foot> {
  const { budget, paused, usage, usageWithoutRuns = usage } = spender;
  const { costIsPartial, costUsd } = costOf(usage);
  return {
    costIsPartial,
    costUsd,
    budget: { ...costOf(usageWithoutRuns), maxCostUsd: budget.maxCostUsd, maxTokens: budget.maxTokens },
    paused: paused ?? (budget.exhausted === null ? null : `budget exhausted: ${budget.exhausted}`),
  };
}

/**
 * Streams the output of a task: the stored lines, then new ones. Lines are dropped for a slow client, and `hasOlder`
 * reports the gap.
 */
export async function streamOutput(
  board: Pick<Board, 'listen'>,
  { id, readStored, stream }: { readonly id: string; readonly stream: LineStream; readStored(): Promise<OutputPage> },
): Promise<void> {
  let buffered: OutputLine[] | undefined = [];
  let hasMissed = false;
  const send = (lines: readonly OutputLine[]): void => {
    if (!stream.isReady) {
      hasMissed = true;
      return;
    }
    stream.write(JSON.stringify({ lines, hasOlder: hasMissed } satisfies OutputPage));
    hasMissed = false;
  };
  const end = board.listen(id, (lines) => {
    if (buffered === undefined) send(lines);
    else buffered.push(...lines);
  });
  stream.onClosed(end);
  const page = await readStored();
  stream.write(JSON.stringify(page));
  const last = page.lines.at(-1)?.n ?? 0;
  const since = buffered.filter(({ n }) => n > last);
  buffered = undefined;
  if (since.length > 0) send(since);
}
