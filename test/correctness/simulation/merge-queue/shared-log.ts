/** The replicated log without its consensus: one list of entries, the state machine of the leader, and its coordinator. */

import type { Entry } from '#base/protocol/state.ts';
import { logIndex, type Millis, nodeId, term } from '#base/values/ids.ts';
import { decodeEnvelope, encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { TaskResult } from '#domain/commands/result.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { Coordinator } from '#swarm/server/coordinator.ts';
import { LevelBarrier } from '#swarm/server/level-barrier.ts';
import { Service, type ServiceOptions, Watchers } from '#swarm/server/service.ts';
import { bytesOf, iterated, type Log, replay } from '../../../support/domain/log.ts';
import { createNodeClock } from '../../../support/simulation/virtual-time.ts';
import { checkNotBlamed } from '../outages.ts';
import { Violation } from '../violation.ts';
import { DelayChecks } from './delay-checks.ts';
import { QueueLedger } from './ledger.ts';
import { LEASE_MS } from './plan.ts';
import type { World } from './world.ts';

export interface Followers {
  onAppended(events: readonly TaskEvent[]): void;
  silences(): readonly { readonly id: string; readonly silentMs: Millis }[];
}

export class SharedLog {
  readonly machine = new TaskMachine();
  readonly entries: Entry[] = [];
  readonly ledger: QueueLedger;
  readonly delays: DelayChecks;
  /** Serves the clients of hosts. */
  readonly service: Service;
  readonly #watchers = new Watchers(this.machine);
  readonly #world: World;
  readonly #followers: Followers;
  readonly #coordinator: Coordinator;
  /** Sessions and sequence numbers of the applied commands. */
  readonly #stamps = new Set<string>();

  constructor(world: World, followers: Followers) {
    const { chance, time } = world;
    this.#world = world;
    this.#followers = followers;
    this.ledger = new QueueLedger(world, () => this.machine);
    this.delays = new DelayChecks(world, this.machine);
    const clock = createNodeClock(time, nodeId('leader'), { offsetMs: 0, rate: 1 });
    const node = {
      status: () => ({ leaderId: 'leader', term: 1 }),
      readBarrier: (done: (outcome: object) => void) => done({ ok: true }),
      propose: (data: Uint8Array, done: (outcome: object) => void) =>
        done({ ok: true, value: { result: { result: this.append(data) } } }),
    };
    // Hosts only propose, query and watch.
    this.service = new Service({
      barrier: new LevelBarrier(this.machine, clock),
      clock,
      machine: this.machine,
      node,
      watchers: this.#watchers,
    } as never as ServiceOptions);
    this.#coordinator = new Coordinator({
      machine: this.machine,
      leaseMs: LEASE_MS,
      budget: {},
      propose: (command) =>
        new Promise((resolve) => {
          const run = (): void => resolve(this.execute(command).ok);
          time.schedule({ at: time.now + chance.integer(1, 20), owner: undefined, run });
        }),
      silences: () => followers.silences(),
      isMember: () => true,
      clock,
    });
  }

  start(): void {
    this.execute({ kind: 'raise-level', level: LATEST_LEVEL });
    this.execute({ kind: 'configure', leaseMs: LEASE_MS });
    this.#coordinator.begin();
  }

  /** Applies a command of a user or of the coordinator immediately. */
  execute(command: TaskCommand | Parameters<Log['apply']>[0]): TaskResult {
    return this.append(encodeEnvelope({ at: this.#world.time.now, body: parseCommand(command) }));
  }

  append(data: Uint8Array): TaskResult {
    const entry: Entry = { index: logIndex(this.entries.length + 1), term: term(1), kind: 'command', data };
    this.entries.push(entry);
    const { events, result } = this.machine.apply(entry);
    const { body, session } = decodeEnvelope(data) ?? {};
    if (body === undefined) throw new Violation('Codec', `entry ${entry.index} cannot be decoded`);
    const stamp = session === undefined ? String(entry.index) : `${session.id} ${session.sequence}`;
    if (!this.#stamps.has(stamp)) {
      this.#stamps.add(stamp);
      this.#describe(body, result);
      checkNotBlamed(body);
      if (result.ok) this.delays.onAccepted(body, events);
      if (result.ok) this.ledger.onAccepted(body, events);
      else this.ledger.onRefused(body, result.message);
    }
    this.#coordinator.onApplied(events);
    this.#watchers.onApplied(entry.index, events);
    this.#followers.onAppended(events);
    return result;
  }

  #describe(command: TaskCommand, result: TaskResult): void {
    const { note } = this.#world;
    const { kind, ...fields } = command;
    const details = (): string => `#${this.entries.length} ${JSON.stringify(fields).replace(/"0{30,}(\d+)"/g, 'c$1')}`;
    if (kind !== 'renew' && kind !== 'session-open') note('log', `${kind} ${result.ok ? 'ok' : result.code}`, details);
    if (!result.ok) return;
    if (command.kind === 'reject-merge')
      note('log', command.rejection.isUnchecked ? 'returned unchecked' : `rejected ${command.rejection.code}`);
    if (command.kind !== 'decide-merge') return;
    if (command.tasks.length > 1) note('log', 'batch merged');
    if (command.rewritten.length > 0) note('log', 'restacked');
    if (command.flaky !== undefined) note('log', 'flaky');
  }

  /** Replaces the state of `machine` by a snapshot of the leader's. */
  install(machine: TaskMachine): void {
    const pieces = [...iterated(this.machine.capture())];
    const restoration = machine.restore();
    for (const piece of pieces) restoration.add(piece);
    restoration.finish();
  }

  /** Applies commands to a copy of the state, and returns the result of the last one. */
  tryOnCopy(commands: readonly TaskCommand[]): TaskResult {
    const copy = new TaskMachine();
    this.install(copy);
    const results = commands.map((body) => {
      const data = encodeEnvelope({ at: this.#world.time.now, body });
      return copy.apply({ index: logIndex(copy.appliedIndex + 1), term: term(1), kind: 'command', data }).result;
    });
    return results.at(-1) as TaskResult;
  }

  /** A new leader starts from a snapshot, and gives every lease its full time again. */
  elect(): void {
    this.delays.onElection();
    this.install(this.machine);
    this.#coordinator.begin();
  }

  checkReplay(): void {
    const replayed = replay(this.entries);
    if (replayed.stateHash !== this.machine.stateHash || bytesOf(replayed) !== bytesOf(this.machine)) {
      throw new Violation('Replay', 'the state after snapshots differs from a replay of the log');
    }
  }
}
