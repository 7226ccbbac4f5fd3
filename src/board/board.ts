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
  /** Of the swarm. */
  readonly name: string;
  readonly kind: SwarmKind;
  readonly swarm: Pick<Swarm, 'execute' | 'query'>;
  /** Asks every node. Nodes that do not answer are down. */
  status(): Promise<Pick<ClusterStatus, 'coordinator' | 'nodes'>>;
  /** The tasks of a run that has ended; undefined while it goes on. */
  findEnd?(): Promise<readonly TaskJson[] | undefined>;
  onTrouble(error: Error): void;
  /** Default: that of the process. */
  readonly clock?: Clock;
}

/** What happens within this time is sent at once. */
const GATHER_MS = 100;
/** Members, lag, cost and pauses, while a page is open. */
const LOOK_MS = 5_000;
const RETRY_MS = 1_000;

/** What the foot says until the nodes were asked: one has answered. */
const FIRST_FOOT: Omit<Foot, 'swarm'> = {
  coordinator: null,
  members: [],
  paused: null,
  costUsd: null,
  costIsPartial: false,
  holds: [],
  isConnected: true,
  ended: null,
};

/** One open page. */
interface Reader {
  readonly stream: LineStream;
  /** What it has not been sent, because it reads slowly. */
  readonly behind: Set<string>;
  isFootBehind: boolean;
}

/** The state of a swarm for all pages that show it. It reads all tasks once, and then follows the notices. */
export class Board {
  readonly cards: Cards;
  readonly #options: BoardOptions;
  readonly #clock: Clock;
  readonly #readers = new Set<Reader>();
  readonly #outputs = new Map<string, Set<(lines: readonly OutputLine[]) => void>>();
  #foot: Foot;
  /** Notices that arrived while all tasks were read, and are newer. */
  #heard: Extract<Notice, { readonly type: 'applied' }>[] | undefined;
  #isReadAgain = false;
  #cancelFlush: (() => void) | undefined;
  #cancelLook: (() => void) | undefined;
  #looking: Promise<void> | undefined;
  #lookingAgain: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: BoardOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.cards = new Cards(options.kind);
    this.#foot = { ...FIRST_FOOT, swarm: options.name };
  }

  get foot(): Foot {
    return this.#foot;
  }

  onNotice(notice: Notice): void {
    if (notice.type === 'role') return this.#setFoot({ coordinator: notice.status.leaderId ?? null });
    if (notice.type === 'restored') return;
    this.#heard?.push(notice);
    this.cards.take(notice);
    for (const { lines, taskId } of linesIn(notice)) for (const tell of this.#outputs.get(taskId) ?? []) tell(lines);
    if (this.#readers.size > 0 && notice.events.some(({ type }) => FOOT_EVENTS.has(type))) void this.look();
    this.#flushSoon();
  }

  /** Notices may have been missed. Reads all tasks again, until that succeeds. */
  onRelinked(): void {
    if (this.#heard !== undefined) this.#isReadAgain = true;
    else void this.#readAll();
  }

  /** Sends all cards, and from then on what changes. */
  open(stream: LineStream): void {
    // Otherwise it would get once more what has just changed.
    this.#flush();
    const reader: Reader = { stream, behind: new Set(), isFootBehind: false };
    this.#send(reader, { type: 'board', cards: this.cards.all(), foot: this.#foot });
    this.#readers.add(reader);
    stream.onReady = () => this.#catchUp(reader);
    stream.onClosed(() => this.#readers.delete(reader));
    void this.look();
  }

  /** Calls `tell` for new lines of a task's output. Returns a function that ends it. */
  listen(taskId: string, tell: (lines: readonly OutputLine[]) => void): () => void {
    const all = this.#outputs.get(taskId) ?? new Set();
    this.#outputs.set(taskId, all.add(tell));
    return () => {
      all.delete(tell);
      if (all.size === 0) this.#outputs.delete(taskId);
    };
  }

  /** Reads what the foot shows. It is read again every few seconds while a page is open. */
  look(): Promise<void> {
    if (this.#looking === undefined) {
      this.#looking = this.#lookOnce().finally(() => {
        this.#looking = undefined;
      });
      return this.#looking;
    }
    // What is read now may be older than this call.
    this.#lookingAgain ??= this.#looking.then(() => {
      this.#lookingAgain = undefined;
      return this.look();
    });
    return this.#lookingAgain;
  }

  async #lookOnce(): Promise<void> {
    if (this.#isClosed || this.#foot.ended !== null) return;
    this.#cancelLook?.();
    try {
      await this.#readFoot();
    } catch (error) {
      this.#report(error);
    }
    this.#lookLater();
  }

  /** Without a page, no node is asked: only the end of a run is noticed. */
  #lookLater(): void {
    const { findEnd } = this.#options;
    if (this.#isClosed || this.#foot.ended !== null || (findEnd === undefined && this.#readers.size === 0)) return;
    this.#cancelLook?.();
    this.#cancelLook = this.#clock.setTimer(this.#clock.now() + LOOK_MS, () => {
      if (this.#readers.size > 0) void this.look();
      else
        void this.#findEnd().then(
          () => this.#lookLater(),
          (error) => this.#report(error),
        );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelFlush?.();
    this.#cancelLook?.();
    for (const { stream } of this.#readers) stream.end();
  }

  async #readAll(): Promise<void> {
    this.#heard = [];
    try {
      const { swarm } = this.#options;
      const { appliedIndex } = await swarm.query({ kind: 'overview' });
      const reservations = await swarm.query({ kind: 'reservations' });
      const tasks = await swarm.query({ kind: 'tasks' });
      this.cards.replace(tasks, reservations, appliedIndex);
      for (const { activity, id, state } of this.cards.all()) {
        if (state === 'running' && activity === null) {
          this.cards.hearOutput(id, await readLatest(swarm, id, appliedIndex));
        }
      }
      for (const notice of this.#heard) this.cards.take(notice);
      this.#flushSoon();
      this.#lookLater();
    } catch (error) {
      this.#report(error);
      this.#isReadAgain = true;
      if (!this.#isClosed)
        await new Promise<void>((resolve) => this.#clock.setTimer(this.#clock.now() + RETRY_MS, resolve));
    }
    this.#heard = undefined;
    if (!this.#isReadAgain || this.#isClosed || this.#foot.ended !== null) return;
    this.#isReadAgain = false;
    await this.#readAll();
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
    if (isConnected) this.#setFoot(partsOf(await swarm.query({ kind: 'overview' })));
  }

  /** True for a run that has ended. */
  async #findEnd(): Promise<boolean> {
    const tasks = await this.#options.findEnd?.();
    if (tasks !== undefined) this.#end(tasks);
    return tasks !== undefined;
  }

  #end(tasks: readonly TaskJson[]): void {
    this.cards.end(tasks);
    const counts = new Map<string, number>();
    for (const { state } of this.cards.all()) counts.set(state, (counts.get(state) ?? 0) + 1);
    const isLeft = this.cards.all().some(({ column }) => column === 'needs-you');
    const ended = `the run has ended: ${countsText(Object.fromEntries(counts))}${isLeft ? NEXT_STEP : ''}`;
    this.#setFoot({ ended, coordinator: null, members: [], isConnected: false });
  }

  #setFoot(changes: Partial<Foot>): void {
    const foot = { ...this.#foot, ...changes };
    if (isDeepStrictEqual(foot, this.#foot)) return;
    this.#foot = foot;
    for (const reader of this.#readers) reader.isFootBehind = true;
    this.#flushSoon();
  }

  #flushSoon(): void {
    this.#cancelFlush ??= this.#clock.setTimer(this.#clock.now() + GATHER_MS, () => {
      this.#cancelFlush = undefined;
      this.#flush();
    });
  }

  #flush(): void {
    const { changed, removed } = this.cards.changes();
    const isNews = changed.length + removed.length > 0;
    const line = isNews ? JSON.stringify({ type: 'cards', changed, removed } satisfies BoardMessage) : '';
    for (const reader of this.#readers) {
      if (reader.stream.isReady && reader.behind.size === 0) {
        if (isNews) reader.stream.write(line);
        this.#sendFoot(reader);
      } else for (const id of [...changed.map((card) => card.id), ...removed]) reader.behind.add(id);
    }
  }

  /** Sends a slow page how things are now, and not all that happened. */
  #catchUp(reader: Reader): void {
    const ids = [...reader.behind];
    reader.behind.clear();
    const cards = ids.map((id) => [id, this.cards.get(id)] as const);
    const changed = cards.flatMap(([, card]): readonly Card[] => (card === undefined ? [] : [card]));
    const removed = cards.flatMap(([id, card]) => (card === undefined ? [id] : []));
    if (ids.length > 0) this.#send(reader, { type: 'cards', changed, removed });
    this.#sendFoot(reader);
  }

  #sendFoot(reader: Reader): void {
    if (!reader.isFootBehind || !reader.stream.isReady) return;
    reader.isFootBehind = false;
    this.#send(reader, { type: 'foot', foot: this.#foot });
  }

  #send({ stream }: Reader, message: BoardMessage): void {
    stream.write(JSON.stringify(message));
  }

  #report(error: unknown): void {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    // The foot says that no node answers, and it is asked again.
    if (!isRetriable(error) && !hasCode(error, 'STOPPED')) this.#options.onTrouble(error);
  }
}

const NEXT_STEP = '; use "raft-manager review" to review pending tasks and resume it';

/** Events that change what the foot shows. */
const FOOT_EVENTS: ReadonlySet<string> = new Set(['account', 'budget', 'paused', 'resumed']);

function partsOf({ budget, holds = [], paused, usage }: Overview): Partial<Foot> {
  const { costIsPartial, costUsd } = costOf(usage);
  return {
    costIsPartial,
    costUsd,
    paused: paused ?? (budget.exhausted === null ? null : `budget exhausted: ${budget.exhausted}`),
    holds: holds.map(({ account, reason, until }) => ({ account, until, reason })),
  };
}

/** Sends the lines of a task: those that are kept, and then what is new. A slow page misses some, and is told so. */
export async function streamOutput(
  board: Pick<Board, 'listen'>,
  { id, kept, stream }: { readonly id: string; readonly stream: LineStream; kept(): Promise<OutputPage> },
): Promise<void> {
  let early: OutputLine[] | undefined = [];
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
    if (early === undefined) send(lines);
    else early.push(...lines);
  });
  stream.onClosed(end);
  const page = await kept();
  stream.write(JSON.stringify(page));
  const last = page.lines.at(-1)?.n ?? 0;
  const since = early.filter(({ n }) => n > last);
  early = undefined;
  if (since.length > 0) send(since);
}
