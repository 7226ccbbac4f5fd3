import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import type { Configuration, Entry, SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import { Snapshots } from '#consensus/node/snapshots.ts';
import { AppliedState } from '#consensus/node/state-machine.ts';
import type { RaftConfig } from '#consensus/raft/config.ts';
import type { Core } from '#consensus/raft/core.ts';
import type { Effects, Event } from '#consensus/raft/effects.ts';
import { createRaft, type Raft } from '#consensus/raft/raft.ts';
import { createRandom } from '#consensus/raft/random.ts';
import type { MemoryDisk } from '../../support/storage/memory-disk.ts';
import { readSnapshot } from '../../support/storage/memory-snapshots.ts';
import { type MemoryStorage, openMemoryStorage } from '../../support/storage/memory-storage.ts';
import { RecordingMachine } from './recording-machine.ts';

interface RunningNodeOptions {
  readonly id: NodeId;
  readonly config: RaftConfig;
  readonly seed: number;
  readonly now: Millis;
  readonly bootstrap: Configuration;
  readonly disk: MemoryDisk;
  /** Runs `work` when the disk completes it. */
  scheduleDisk(work: () => void): void;
  /** Delivers `event` to this node as its next step. */
  step(event: Event): void;
  send(message: Message): void;
  onApplied(entry: Entry, result: string): void;
  onRestored(index: LogIndex): void;
}

/**
 * A node from start to crash: the real core on a real storage in memory, with the runtime's own handling of
 * snapshots. Carries out the effects of a step in the order of the runtime.
 */
export class RunningNode {
  readonly id: NodeId;
  readonly machine = new RecordingMachine();
  readonly #options: RunningNodeOptions;
  readonly #raft: Raft;
  readonly #storage: MemoryStorage;
  readonly #snapshots: Snapshots;
  readonly #state: AppliedState<string>;
  /** Messages that wait for the disk. */
  #waiting: { readonly sequence: number; readonly message: Message }[] = [];

  constructor(options: RunningNodeOptions) {
    const { id, config, seed, now, bootstrap, disk, step, send } = options;
    this.id = id;
    this.#options = options;
    this.#storage = openMemoryStorage(disk, { scheduleSync: options.scheduleDisk });
    this.#raft = createRaft({
      id,
      config,
      random: createRandom(seed),
      now,
      ...this.#storage.recovered,
      bootstrap,
    });
    this.#state = new AppliedState({
      machine: this.machine,
      index: this.core.snapshot?.index,
      onApplied: (entry, result = '') => {
        this.#snapshots.taker.onApplied(entry);
        options.onApplied(entry, result);
      },
    });
    this.#snapshots = new Snapshots({
      core: this.core,
      store: this.#storage.snapshots,
      state: this.#state,
      restore: () => this.machine.restore(),
      // Taken on the scenario's command only.
      everyBytes: Number.POSITIVE_INFINITY,
      everyEntries: Number.POSITIVE_INFINITY,
      step,
      send,
      onTrouble: (error) => {
        throw error;
      },
    });
    this.#loadMachine(disk);
    this.#storage.start({
      onDurable: (sequence) => {
        this.#release(sequence);
        step({ type: 'durable', sequence });
      },
      onFailed: (error) => {
        throw error;
      },
    });
  }

  get core(): Core {
    return this.#raft.core;
  }

  /** When it must be stepped next. */
  get deadline(): Millis {
    return Math.min(this.#raft.deadline(), this.#snapshots.sender.deadline());
  }

  get electionDeadline(): Millis {
    return this.#raft.deadline();
  }

  /** Steps the core and carries out its effects. */
  step(event: Event, now: Millis): Effects {
    const wasLeader = this.core.role.kind === 'leader';
    if (event.type === 'link-closed') this.#snapshots.sender.onLinkClosed(event.peer);
    if (event.type === 'tick') this.#snapshots.sender.expire(now);
    const effects = this.#raft.step(event, now);
    this.#carryOut(effects);
    if (event.type === 'message') this.#snapshots.onMessage(event.message);
    if (wasLeader && this.core.role.kind !== 'leader') this.#snapshots.sender.endAll();
    return effects;
  }

  takeSnapshot(done: (outcome: Outcome<SnapshotMeta>) => void): void {
    this.#snapshots.taker.take(done);
  }

  /** Ends the node. Returns how many writes were lost with it. */
  crash(): number {
    const { unsynced } = this.#storage;
    this.#storage.crash(0);
    this.#snapshots.stop(new SwarmError('STOPPED', `${this.id} has crashed`));
    return unsynced;
  }

  #loadMachine({ snapshot }: MemoryDisk): void {
    if (snapshot === undefined) return;
    const restoration = this.machine.restore();
    readSnapshot(snapshot.bytes, (piece) => restoration.add(piece));
    restoration.finish();
  }

  #carryOut(effects: Effects): void {
    const { send, onRestored } = this.#options;
    const { issued, completed } = this.core.durability;
    if (effects.restored !== undefined) {
      this.#snapshots.finishRestoration(effects.restored.index);
      onRestored(effects.restored.index);
    }
    if (effects.write !== undefined) this.#storage.write(effects.write);
    for (const message of effects.messages) send(message);
    for (const message of effects.messagesOnceDurable) {
      if (issued === completed) send(message);
      else this.#waiting.push({ sequence: issued, message });
    }
    this.#state.add(effects.committed);
    while (this.#state.isBehind) this.#state.applyPart();
    if (effects.compactTo !== undefined) this.#storage.compact(effects.compactTo);
    for (const peer of effects.snapshotsTo) this.#snapshots.sender.begin(peer);
  }

  #release(durable: number): void {
    const released = this.#waiting.filter(({ sequence }) => sequence <= durable);
    this.#waiting = this.#waiting.filter(({ sequence }) => sequence > durable);
    for (const { message } of released) this.#options.send(message);
  }
}
