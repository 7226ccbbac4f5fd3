import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../node/clock.ts';
import type { Clock } from '../node/port.ts';
import { hasCode, isSystemError, SwarmError } from '../protocol/errors.ts';
import { isRetriable } from '../swarm/client/retry.ts';
import type { ClusterStatus } from '../swarm/cluster/status.ts';
import type { Notice, Overview, Swarm } from '../swarm/port.ts';
import { countsText, type TaskJson } from '../tasks/task.ts';
import { Cards, costOf, type SwarmKind } from './cards.ts';
import type { LineStream } from './line-stream.ts';
import { linesIn, readLatest } from './output.ts';
import type { BoardMessage, Card, Foot, OutputLine, OutputPage } from './wire.ts';

export interface BoardOptions {
  /** The name of the swarm. */
  readonly name: string;
  readonly kind: SwarmKind;
  readonly swarm: Pick<Swarm, 'execute' | 'query'>;
  /** Queries the status of every node. Nodes that do not respond are reported as down. */
  status(): Promise<Pick<ClusterStatus, 'coordinator' | 'nodes'>>;
  /** Returns the final tasks if the run has ended, and undefined otherwise. */
  findEnd?(): Promise<readonly TaskJson[] | undefined>;
  onTrouble(error: Error): void;
  /** Defaults to the system clock. */
  readonly clock?: Clock;
}

/** Changes within this interval are sent as one batch. */
const BATCH_MS = 100;
/** How often members, lag, cost and pauses are polled while a page is open. */
const REFRESH_MS = 5_000;
const RETRY_MS = 1_000;

/** The footer before the first poll. It assumes a connection, because one node has already responded. */
const INITIAL_FOOT: Omit<Foot, 'swarm'> = {
  coordinator: null,
  members: [],
  paused: null,
  costUsd: null,
  costIsPartial: false,
  holds: [],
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

/** The swarm state that all open pages share. It loads all tasks once and then applies notices. */
export class Board {
  readonly cards: Cards;
  readonly #options: BoardOptions;
  readonly #clock: Clock;
  readonly #subscribers = new Set<Subscriber>();
  readonly #outputs = new Map<string, Set<(lines: readonly OutputLine[]) => void>>();
  #foot: Foot;
  /** Notices received during a reload, to be applied again after it; undefined if no reload is running. */
  #buffered: Extract<Notice, { readonly type: 'applied' }>[] | undefined;
  #needsReload = false;
  #cancelFlush: (() => void) | undefined;
  #cancelRefresh: (() => void) | undefined;
  #refreshing: Promise<void> | undefined;
  #queuedRefresh: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: BoardOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.cards = new Cards(options.kind);
    this.#foot = { ...INITIAL_FOOT, swarm: options.name };
  }

  get foot(): Foot {
    return this.#foot;
  }

  onNotice(notice: Notice): void {
    if (notice.type === 'role') return this.#setFoot({ coordinator: notice.status.leaderId ?? null });
    if (notice.type === 'restored') return;
    this.#buffered?.push(notice);
    this.cards.apply(notice);
    for (const { lines, taskId } of linesIn(notice))
      for (const listener of this.#outputs.get(taskId) ?? []) listener(lines);
    if (this.#subscribers.size > 0 && notice.events.some(({ type }) => FOOT_EVENTS.has(type))) void this.refresh();
    this.#scheduleFlush();
  }

  /** Reloads all tasks, because notices may have been missed. Retries until it succeeds. */
  onRelinked(): void {
    if (this.#buffered !== undefined) this.#needsReload = true;
    else void this.#reload();
  }

  /** Sends all cards to `stream`, followed by incremental updates. */
  open(stream: LineStream): void {
    // Flush first, so that the new subscriber does not receive pending changes twice.
    this.#flush();
    const subscriber: Subscriber = { stream, staleIds: new Set(), isFootStale: false };
    this.#send(subscriber, { type: 'board', cards: this.cards.all(), foot: this.#foot });
    this.#subscribers.add(subscriber);
    stream.onReady = () => this.#catchUp(subscriber);
    stream.onClosed(() => this.#subscribers.delete(subscriber));
    void this.refresh();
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
  refresh(): Promise<void> {
    if (this.#refreshing === undefined) {
      this.#refreshing = this.#refreshOnce().finally(() => {
        this.#refreshing = undefined;
      });
      return this.#refreshing;
    }
    // The refresh in progress may return data from before this call, so queue another.
    this.#queuedRefresh ??= this.#refreshing.then(() => {
      this.#queuedRefresh = undefined;
      return this.refresh();
    });
    return this.#queuedRefresh;
  }

  async #refreshOnce(): Promise<void> {
    if (this.#isClosed || this.#foot.ended !== null) return;
    this.#cancelRefresh?.();
    try {
      await this.#readFoot();
    } catch (error) {
      this.#report(error);
    }
    this.#scheduleRefresh();
  }

  /** Schedules the next refresh. With no page open, it queries no node and only checks if the run has ended. */
  #scheduleRefresh(): void {
    const { findEnd } = this.#options;
    if (this.#isClosed || this.#foot.ended !== null || (findEnd === undefined && this.#subscribers.size === 0)) return;
    this.#cancelRefresh?.();
    this.#cancelRefresh = this.#clock.setTimer(this.#clock.now() + REFRESH_MS, () => {
      if (this.#subscribers.size > 0) void this.refresh();
      else
        void this.#findEnd().then(
          () => this.#scheduleRefresh(),
          (error) => this.#report(error),
        );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelFlush?.();
    this.#cancelRefresh?.();
    for (const { stream } of this.#subscribers) stream.end();
  }

  async #reload(): Promise<void> {
    this.#buffered = [];
    try {
      const { swarm } = this.#options;
      const { appliedIndex } = await swarm.query({ kind: 'overview' });
      const reservations = await swarm.query({ kind: 'reservations' });
      const tasks = await swarm.query({ kind: 'tasks' });
      this.cards.replace(tasks, reservations, appliedIndex);
      for (const { activity, id, state } of this.cards.all()) {
        if (state === 'running' && activity === null) {
          this.cards.recordOutput(id, await readLatest(swarm, id, appliedIndex));
        }
      }
      for (const notice of this.#buffered) this.cards.apply(notice);
      this.#scheduleFlush();
      this.#scheduleRefresh();
    } catch (error) {
      this.#report(error);
      this.#needsReload = true;
      if (!this.#isClosed)
        await new Promise<void>((resolve) => this.#clock.setTimer(this.#clock.now() + RETRY_MS, resolve));
    }
    this.#buffered = undefined;
    if (!this.#needsReload || this.#isClosed || this.#foot.ended !== null) return;
    this.#needsReload = false;
    await this.#reload();
  }

  async #readFoot(): Promise<void> {
    const { status, swarm } = this.#options;
    if (await this.#findEnd()) return;
    const { coordinator, nodes } = await status();
    const members = nodes
      .filter(({ member }) => member)
      .map(({ id, lag, role }) => ({ id, state: role === 'down' ? 'down' : 'up', lag }) as const);
    const isConnected = nodes.some(({ role }) => role !== 'down');
    this.#setFoot({ coordinator, members, isConnected });
    if (isConnected) this.#setFoot(footFieldsOf(await swarm.query({ kind: 'overview' })));
  }

  /** Applies the final state and returns true if the run has ended. */
  async #findEnd(): Promise<boolean> {
    const tasks = await this.#options.findEnd?.();
    if (tasks !== undefined) this.#end(tasks);
    return tasks !== undefined;
  }

  #end(tasks: readonly TaskJson[]): void {
    this.cards.end(tasks);
    const counts = new Map<string, number>();
    for (const { state } of this.cards.all()) counts.set(state, (counts.get(state) ?? 0) + 1);
    const needsReview = this.cards.all().some(({ column }) => column === 'needs-you');
    const ended = `the run has ended: ${countsText(Object.fromEntries(counts))}${needsReview ? NEXT_STEP : ''}`;
    this.#setFoot({ ended, coordinator: null, members: [], isConnected: false });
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

  #report(error: unknown): void {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    // Connection errors are shown in the footer, and the request is retried.
    if (!isRetriable(error) && !hasCode(error, 'STOPPED')) this.#options.onTrouble(error);
  }
}

const NEXT_STEP = '; use "raft-manager review" to review pending tasks and resume it';

/** Events that affect the footer. */
const FOOT_EVENTS: ReadonlySet<string> = new Set(['account', 'budget', 'paused', 'resumed']);

function footFieldsOf({ budget, holds = [], paused, usage }: Overview): Partial<Foot> {
  const { costIsPartial, costUsd } = costOf(usage);
  return {
    costIsPartial,
    costUsd,
    paused: paused ?? (budget.exhausted === null ? null : `budget exhausted: ${budget.exhausted}`),
    holds: holds.map(({ account, reason, until }) => ({ account, until, reason })),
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
