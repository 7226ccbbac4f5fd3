import { invariant, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { SNAPSHOT_BUSY_FACTOR, SNAPSHOT_INTERVAL_MS } from '#base/limits/log.ts';
import type { Message } from '#base/protocol/message.ts';
import { type Entry, entrySize, type SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex, Millis } from '#base/values/ids.ts';
import type { Core } from '../raft/core.ts';
import type { Event } from '../raft/effects.ts';
import type { SnapshotStore } from '../storage/port.ts';
import type { Restoration } from './port.ts';
import { SnapshotReceiver, SnapshotSender } from './snapshot-transfer.ts';
import type { AppliedState } from './state-machine.ts';

interface SnapshotsOptions {
  readonly core: Core;
  readonly store: SnapshotStore;
  readonly state: Pick<AppliedState<unknown>, 'index' | 'capture' | 'restore'>;
  readonly everyBytes: number;
  readonly everyEntries: number;
  /** See `StateMachine`. */
  restore(): Restoration;
  send(message: Message): void;
  step(event: Event): void;
  onTrouble(error: SwarmError): void;
}

/** Takes this node's snapshots, sends them to slow peers, and receives those of the leader. */
export class Snapshots {
  readonly #core: Core;
  readonly #state: SnapshotsOptions['state'];
  readonly taker: SnapshotTaker;
  readonly sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  /** A received state, until the core decides to use it. */
  #restoration: Restoration | undefined;

  constructor(options: SnapshotsOptions) {
    const { core, state, step } = options;
    this.#core = core;
    this.#state = state;
    this.taker = new SnapshotTaker({
      ...options,
      onSaved: (snapshot) => step({ type: 'snapshot-saved', snapshot }),
    });
    this.sender = new SnapshotSender({ ...options, answerTimeoutMs: core.config.electionTimeoutMinMs });
    this.#receiver = new SnapshotReceiver({
      ...options,
      onReceived: (snapshot, restoration) => {
        this.#restoration = restoration;
        step({ type: 'snapshot-received', snapshot });
        this.#restoration = undefined;
      },
    });
  }

  /** Called after the core has processed the message, and so knows the current leader. */
  onMessage(message: Message): void {
    const { role, term } = this.#core;
    if (message.term !== term) return;
    if (message.type === 'snapshot-answer') this.sender.onAnswer(message);
    else if (message.type === 'snapshot-chunk' && role.kind === 'follower' && role.leaderId === message.from) {
      this.#receiver.onChunk(message);
    }
  }

  /** The core has replaced the log by the received snapshot; now replaces the state. */
  finishRestoration(index: LogIndex): void {
    invariant(this.#restoration !== undefined, 'cannot restore a snapshot that was not received');
    this.#state.restore(this.#restoration, index);
    this.taker.onRestored();
  }

  stop(error: SwarmError): void {
    this.taker.stop(error);
    this.sender.endAll();
  }
}

interface TakerOptions {
  readonly core: Core;
  readonly store: SnapshotStore;
  readonly everyBytes: number;
  readonly everyEntries: number;
  readonly state: Pick<AppliedState<unknown>, 'index' | 'capture'>;
  onSaved(snapshot: SnapshotMeta): void;
  /** The snapshot could not be written. The log is kept, and a later attempt follows. */
  onTrouble(error: SwarmError): void;
}

type Done = (outcome: Outcome<SnapshotMeta>) => void;

/** Takes a snapshot whenever the log has grown enough since the last one. §7 */
class SnapshotTaker {
  readonly #options: TakerOptions;
  #bytes = 0;
  #entries = 0;
  #saving = false;
  #takenAt: Millis = Number.NEGATIVE_INFINITY;
  /** Callers waiting for the snapshot that is being written. */
  #current: Done[] = [];
  /** Callers that arrived after it started. They get the next snapshot, as this one may lack their entries. */
  #waiting: Done[] = [];
  #stopped = false;

  constructor(options: TakerOptions) {
    this.#options = options;
    const { log, snapshot } = options.core;
    const recovered = log.range(((snapshot?.index ?? 0) + 1) as LogIndex, log.commitIndex);
    for (const entry of recovered) this.onApplied(entry);
  }

  onApplied(entry: Entry): void {
    this.#bytes += entrySize(entry);
    this.#entries += 1;
  }

  /** The state was replaced by a received snapshot. */
  onRestored(): void {
    this.#bytes = 0;
    this.#entries = 0;
  }

  /**
   * Called at the end of each turn. A large state is written less often: after half its size in log entries. So is the
   * state of a busy node, because log writes would wait for its syncs. Errors are reported through `onTrouble`.
   */
  takeIfDue(): void {
    if (this.#saving) return;
    const { core, everyBytes, everyEntries, store } = this.#options;
    const isBusy = core.now - this.#takenAt < SNAPSHOT_INTERVAL_MS;
    const factor = Math.max(isBusy ? SNAPSHOT_BUSY_FACTOR : 1, store.latestBytes / 2 / everyBytes);
    if (this.#bytes >= everyBytes * factor || this.#entries >= everyEntries * factor) this.take(() => undefined);
  }

  /** Takes a snapshot of everything applied so far. */
  take(done: Done): void {
    this.#waiting.push(done);
    if (!this.#saving) this.#save();
  }

  #save(): void {
    const { core, state, store } = this.#options;
    this.#current = this.#waiting;
    this.#waiting = [];
    if (state.index === 0) {
      const error = new SwarmError('NOT_READY', 'cannot take a snapshot: no entries have been applied yet');
      return this.#settle({ ok: false, error });
    }
    if (core.snapshot?.index === state.index) return this.#settle({ ok: true, value: core.snapshot });
    const { index, pieces } = state.capture();
    const term = core.log.termAt(index);
    invariant(term !== undefined, 'the log must not be compacted past the applied index');
    const snapshot = { index, term, configuration: core.configurations.at(index) };
    this.#saving = true;
    this.#takenAt = core.now;
    this.onRestored();
    store.save(snapshot, pieces, (outcome) => this.#onSaved(snapshot, outcome));
  }

  #settle(outcome: Outcome<SnapshotMeta>): void {
    const callers = this.#current;
    this.#current = [];
    for (const done of callers) done(outcome);
  }

  /** Fails all callers; the result of a snapshot in progress is ignored. */
  stop(error: SwarmError): void {
    this.#stopped = true;
    for (const done of [...this.#current, ...this.#waiting]) done({ ok: false, error });
    this.#current = [];
    this.#waiting = [];
  }

  #onSaved(snapshot: SnapshotMeta, outcome: Outcome<void>): void {
    if (this.#stopped) return;
    this.#saving = false;
    if (outcome.ok) this.#options.onSaved(snapshot);
    else this.#options.onTrouble(outcome.error);
    this.#settle(outcome.ok ? { ok: true, value: snapshot } : outcome);
    if (this.#waiting.length > 0 && !this.#saving) this.#save();
  }
}
