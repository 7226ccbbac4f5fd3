import { SwarmError } from '#base/errors/errors.ts';
import {
  MAX_APPLIED_AT_ONCE,
  SNAPSHOT_EVERY_BYTES,
  SNAPSHOT_EVERY_ENTRIES,
  SNAPSHOT_TAIL_BYTES,
  SNAPSHOT_TAIL_ENTRIES,
} from '#base/limits/log.ts';
import { type Entry, entrySize, members } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import type { LogIndex, Millis, NodeId, Term } from '#base/values/ids.ts';
import type { NodeListener, StateMachine } from '../node/port.ts';
import { decodeConfiguration } from '../raft/membership.ts';
import type { Election } from './election.ts';
import { type EtcdGateway, isRefusal, REASON } from './gateway.ts';
import { type EtcdStore, fromBase64, type KeyValue, type LogState, type LogValue, type Revision } from './store.ts';

export interface FollowerOptions<Result> {
  readonly id: NodeId;
  readonly gateway: EtcdGateway;
  readonly store: EtcdStore;
  /** What `machine` holds. */
  readonly state: LogState;
  readonly machine: StateMachine<Result>;
  readonly listener: NodeListener<Result>;
  readonly clock: Clock;
  readonly election: Election;
  /** Unique per start of the process. */
  readonly life: string;
  /** The log is compacted after this many entries. Default: see `limits`. */
  readonly snapshotEveryEntries?: number;
  /** The next entries to be applied are those of `value`, from `first` on. */
  onValue(value: LogValue, first: LogIndex, term: Term): void;
  onApplied(entry: Entry, result: Result | undefined): void;
  /** Everything up to another revision is applied. */
  onAdvanced(): void;
  /** A snapshot replaced the state, and values that were never seen here. */
  onRestored(): void;
  /** Undefined when the stream is open again. */
  onTrouble(error: unknown): void;
}

const RETRY_MS: Millis = 200;
/** A stream that lacks for this long what etcd has is opened again: its connection may be dead without notice. */
const STREAM_CHECK_MS: Millis = 5_000;

const LOG = '1';
const CONTROL = '2';

interface WatchMessage {
  readonly watch_id?: string;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly cancel_reason?: string;
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[];
}

/**
 * Applies the log in the order of etcd's revisions, from one stream. The index of an entry is its place in that order:
 * commands of one turn share a revision, and revisions also count what other programs write.
 *
 * While this member leads, it also replaces the log by a snapshot from time to time.
 */
export class LogFollower<Result> {
  readonly #options: FollowerOptions<Result>;
  readonly #end = new AbortController();
  #stream = new AbortController();
  #state: LogState;
  #segment: Revision = 0;
  /** What the stream would begin with may have been compacted. */
  #mustRead = true;
  /** The latest entries, oldest first. */
  #tail: Entry[] = [];
  #tailBytes = 0;
  #sinceSnapshot = { bytes: 0, entries: 0 };
  #snapshot = { index: 0, bytes: 0, isUnderWay: false };
  #appliedInTurn = 0;
  #waiters: (() => void)[] = [];

  constructor(options: FollowerOptions<Result>) {
    this.#options = options;
    this.#state = options.state;
    this.#snapshot.index = options.state.index;
  }

  get state(): LogState {
    return this.#state;
  }

  get segment(): Revision {
    return this.#segment;
  }

  get snapshotIndex(): LogIndex {
    return this.#snapshot.index as LogIndex;
  }

  get firstIndex(): LogIndex {
    return (this.#tail[0]?.index ?? this.#state.index + 1) as LogIndex;
  }

  entries(from: LogIndex, limit: number): readonly Entry[] {
    const at = Math.max(0, from - this.firstIndex);
    return this.#tail.slice(at, at + limit);
  }

  /** Resolves once `condition` holds, which is checked whenever something was applied, or when this has stopped. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition() && !this.#end.signal.aborted) {
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  /** Looks again at the conditions of `until`. */
  wake(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  stop(): void {
    this.#end.abort();
    this.#stream.abort();
    this.wake();
  }

  /** Follows until `stop`. @throws what the state machine cannot continue after, and bugs. */
  async follow(): Promise<void> {
    const { clock, gateway, onTrouble } = this.#options;
    const { signal } = this.#end;
    while (!signal.aborted) {
      this.#stream = new AbortController();
      try {
        await this.#read();
        await this.#listen();
      } catch (error) {
        if (!(error instanceof SwarmError) || error.details.isFatal === true) throw error;
        // Anyone may compact the revision that is being read. The next try reads a later one.
        if (!signal.aborted && !this.#stream.signal.aborted && !isRefusal(error, REASON.compacted)) onTrouble(error);
      }
      gateway.turnAway();
      await pause(clock, RETRY_MS, signal);
    }
  }

  /** Opens the stream again if it has missed something. */
  async check(): Promise<void> {
    const { clock, store } = this.#options;
    while (!this.#end.signal.aborted) {
      await pause(clock, STREAM_CHECK_MS, this.#end.signal);
      const { revision } = this.#state;
      const stream = this.#stream;
      const head = await store.head().catch(() => revision);
      if (head <= revision) continue;
      await pause(clock, STREAM_CHECK_MS, this.#end.signal);
      if (this.#state.revision === revision) stream.abort();
    }
  }

  /** Reads what the stream will not tell. */
  async #read(): Promise<void> {
    const { listener, machine, onRestored, store } = this.#options;
    const { revision, segment, snapshot } = await store.look(this.#state.revision);
    if (revision < this.#state.revision)
      throw fatal('the etcd revision decreased; etcd may have been restored from a backup');
    if (snapshot !== undefined) {
      // The stream does not repeat the start of the snapshot's segment, should the rest of this fail.
      this.#mustRead = true;
      const restoration = machine.restore();
      this.#state = await store.readSnapshot(snapshot, { at: revision, onPiece: (piece) => restoration.add(piece) });
      restoration.finish();
      this.#snapshot = { index: this.#state.index, bytes: snapshot.bytes, isUnderWay: false };
      this.#sinceSnapshot = { bytes: 0, entries: 0 };
      [this.#tail, this.#tailBytes] = [[], 0];
      onRestored();
      listener.onRestored?.(this.#state.index);
    }
    if (this.#mustRead) {
      for (const value of await store.readLog({ since: this.#state.revision, at: revision })) await this.#apply(value);
      this.#mustRead = false;
      this.#snapshot.isUnderWay = false;
      this.#segment = segment;
      this.#advance(revision);
    }
  }

  async #listen(): Promise<void> {
    const { election, gateway, onTrouble, store } = this.#options;
    const control = await store.list('control/');
    election.restart(control.found);
    const requests = [
      {
        ...store.range('log/'),
        start_revision: String(this.#state.revision + 1),
        filters: ['NODELETE'],
        watch_id: LOG,
      },
      { ...store.range('control/'), start_revision: String(control.revision + 1), watch_id: CONTROL },
    ].map((create_request) => ({ create_request }));
    for await (const message of gateway.stream<WatchMessage>('watch', requests, this.#stream.signal)) {
      const { cancel_reason = 'no reason given', canceled, compact_revision, events = [], watch_id } = message;
      if (compact_revision !== undefined) {
        this.#mustRead = true;
        return;
      }
      if (canceled) throw new SwarmError('NOT_READY', `${gateway.place} cancelled the watch: ${cancel_reason}`);
      onTrouble(undefined);
      if (watch_id === CONTROL) for (const { kv, type } of events) election.onEvent(kv, type === 'DELETE');
      else for (const { kv } of events) await this.#onLogKey(kv);
    }
  }

  async #onLogKey(kv: KeyValue): Promise<void> {
    const { life, store } = this.#options;
    if (store.nameOf(kv) === 'log/segment') {
      this.#segment = Number(kv.mod_revision);
      this.#advance(this.#segment);
      if (fromBase64(kv.value).toString() === life) this.#saveSnapshot();
      return;
    }
    for (const value of store.logValue(kv)) await this.#apply(value);
    this.#advance(Number(kv.mod_revision));
  }

  #advance(revision: Revision): void {
    this.#state = { ...this.#state, revision };
    this.#options.onAdvanced();
    this.wake();
    this.#beginSegmentIfDue();
  }

  async #apply(value: LogValue): Promise<void> {
    const { clock, onValue } = this.#options;
    onValue(value, (this.#state.index + 1) as LogIndex, this.#state.term);
    for (const [kind, data] of value.records) {
      const index = (this.#state.index + 1) as LogIndex;
      // The coordinator begins its term with this entry, which names it.
      const term = kind === 'noop' ? (Number(Buffer.from(data).toString()) as Term) : this.#state.term;
      this.#applyEntry({ index, term, kind, data });
      this.#appliedInTurn += 1;
    }
    if (this.#appliedInTurn < MAX_APPLIED_AT_ONCE) return;
    this.#appliedInTurn = 0;
    await new Promise<void>((resolve) => clock.defer(resolve));
  }

  #applyEntry(entry: Entry): void {
    const { id, listener, machine, onApplied } = this.#options;
    const { index, kind, term } = entry;
    const before = this.#state.configuration;
    const configuration = kind === 'config' ? decodeConfiguration(entry.data) : before;
    this.#state = { ...this.#state, index, term, configuration };
    this.#keep(entry);
    let result: Result | undefined;
    try {
      if (kind === 'command') result = machine.apply(entry);
    } catch (error) {
      throw error instanceof SwarmError ? fatal(error.message, error) : error;
    }
    onApplied(entry, result);
    listener.onApplied?.(entry, result);
    if (members(before).includes(id) && !members(configuration).includes(id)) listener.onRemoved?.();
  }

  #keep(entry: Entry): void {
    const bytes = entrySize(entry);
    this.#sinceSnapshot.bytes += bytes;
    this.#sinceSnapshot.entries += 1;
    this.#tail.push(entry);
    this.#tailBytes += bytes;
    if (this.#tail.length < 2 * SNAPSHOT_TAIL_ENTRIES && this.#tailBytes < 2 * SNAPSHOT_TAIL_BYTES) return;
    // Half of it at once: moving the rest of a long list each time would cost more than applying it.
    while (this.#tail.length > SNAPSHOT_TAIL_ENTRIES || this.#tailBytes > SNAPSHOT_TAIL_BYTES) {
      const half = this.#tail.splice(0, Math.ceil(this.#tail.length / 2));
      this.#tailBytes -= half.reduce((sum, one) => sum + entrySize(one), 0);
    }
  }

  /** A large state is written less often, as in `SnapshotTaker`. */
  #beginSegmentIfDue(): void {
    const { election, life, onTrouble, snapshotEveryEntries = SNAPSHOT_EVERY_ENTRIES, store } = this.#options;
    const { bytes, entries } = this.#sinceSnapshot;
    const factor = Math.max(1, this.#snapshot.bytes / 2 / SNAPSHOT_EVERY_BYTES);
    const isDue = bytes >= SNAPSHOT_EVERY_BYTES * factor || entries >= snapshotEveryEntries * factor;
    if (!isDue || this.#snapshot.isUnderWay || !election.isLeading) return;
    this.#snapshot.isUnderWay = true;
    store.beginSegment(life).catch((error: unknown) => {
      this.#snapshot.isUnderWay = false;
      onTrouble(error);
    });
  }

  /** Called when exactly what was written before the present segment is applied. */
  #saveSnapshot(): void {
    const { machine, onTrouble, store } = this.#options;
    const state = this.#state;
    this.#sinceSnapshot = { bytes: 0, entries: 0 };
    let bytes = 0;
    const pieces = counted(machine.capture(state.index), (length) => {
      bytes += length;
    });
    store
      .saveSnapshot(state, pieces)
      .then((isSaved) => {
        if (isSaved) Object.assign(this.#snapshot, { index: state.index, bytes });
      }, onTrouble)
      .finally(() => {
        this.#snapshot.isUnderWay = false;
      });
  }
}

function* counted(pieces: Iterator<Uint8Array>, onPiece: (bytes: number) => void): Generator<Uint8Array> {
  for (let next = pieces.next(); next.done !== true; next = pieces.next()) {
    onPiece(next.value.length);
    yield next.value;
  }
}

function fatal(message: string, cause?: SwarmError): SwarmError {
  return new SwarmError(cause?.code ?? 'DATA_DAMAGED', message, { ...cause?.details, isFatal: true }, cause?.kind);
}
