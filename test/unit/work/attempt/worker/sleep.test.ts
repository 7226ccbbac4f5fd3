import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { createClock } from '#base/time/clock.ts';
import { type NodeId, nodeId } from '#base/values/ids.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { Coordinator } from '#swarm/server/coordinator.ts';
import { Worker } from '#work/attempt/worker/worker.ts';
import { Log } from '../../../../support/domain/log.ts';
import { VirtualTime } from '../../../../support/simulation/virtual-time.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;

type System = 'linux' | 'macos';

/** The clocks of one machine. Its monotonic clock stands still during a sleep on Linux, and goes on on macOS. */
class Machine {
  /** How far its wall clock was set forward or back. */
  shiftMs = 0;
  readonly clock: Clock;

  constructor(time: VirtualTime, id: NodeId, system: System) {
    const { now, sleptMs } = createClock({
      monotonic: () => time.now - (system === 'linux' ? time.sleptMs(id) : 0),
      wall: () => time.now + this.shiftMs,
    });
    const setTimer: Clock['setTimer'] = (at, run) => {
      let cancel = (): void => undefined;
      const wait = (): void => {
        const dueAt = time.now + Math.max(1, Math.ceil(at - now()));
        cancel = time.schedule({ at: dueAt, owner: id, run: fire });
      };
      // A timer of Linux sleeps with the machine; one of macOS is due at the wake.
      const fire = (): void => (system === 'linux' && now() < at ? wait() : run());
      wait();
      return () => cancel();
    };
    const look = (): void => {
      setTimer(now() + SECOND, look);
    };
    look();
    this.clock = { now, sleptMs, setTimer, defer: (run) => time.defer(id, run) };
  }
}

/** A coordinator and a worker, each on a machine of its own, with one task that the worker never ends. */
class Pair {
  readonly time = new VirtualTime();
  readonly log = new Log();
  readonly machines: Readonly<Record<'coordinator' | 'worker', Machine>>;
  /** Why each attempt was told to stop; undefined while it goes on. */
  readonly attempts: (() => unknown)[] = [];
  readonly #coordinator: Coordinator;
  readonly #worker: Worker;
  /** What the worker's node has not applied, because the machine sleeps or has just woken. */
  #unread: TaskEvent[] = [];
  #heardAt = 0;

  constructor(system: System) {
    const { log, time } = this;
    log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
    this.machines = {
      coordinator: new Machine(time, nodeId('coordinator'), system),
      worker: new Machine(time, nodeId('worker'), system),
    };
    this.#coordinator = new Coordinator({
      machine: log.machine,
      leaseMs: DEFAULT_LEASE_MS,
      budget: {},
      propose: async (command) => {
        await turn();
        return this.#append(command).ok;
      },
      silences: () => [{ id: 'worker', silentMs: this.machines.coordinator.clock.now() - this.#heardAt }],
      isMember: () => true,
      clock: this.machines.coordinator.clock,
    });
    this.#worker = new Worker({
      instanceId: 'worker',
      agent: 'any',
      capabilities: [],
      capacity: 1,
      life: 'first',
      machine: log.machine,
      session: {
        // An answer comes out of the worker's own log, behind all that was applied before.
        execute: async (command) => {
          const result = this.#append(command);
          this.#read();
          if (!result.ok) throw new Error(result.message);
          return result.value as never;
        },
      },
      runAttempt: ({ signal }) =>
        new Promise((resolve) => {
          this.attempts.push(() => signal.reason);
          signal.addEventListener('abort', () => resolve({ kind: 'lost' }));
        }),
      onTrouble: (error) => {
        throw error;
      },
      clock: this.machines.worker.clock,
    });
  }

  async open(): Promise<void> {
    this.#coordinator.begin();
    await this.#worker.join();
    this.log.submit('dig');
    this.#coordinator.plan();
    await this.pass(SECOND);
  }

  sleep(...who: readonly (keyof Pair['machines'])[]): void {
    for (const name of who) this.time.sleep(nodeId(name));
  }

  wake(...who: readonly (keyof Pair['machines'])[]): void {
    for (const name of who) this.time.resume(nodeId(name));
  }

  async pass(ms: number): Promise<void> {
    const end = this.time.now + ms;
    this.time.schedule({ at: end, owner: undefined, run: () => undefined });
    while (this.time.now < end) {
      this.time.step();
      // While both are awake, the worker answers the coordinator's heartbeats.
      if (!this.#sleeps('worker') && !this.#sleeps('coordinator'))
        this.#heardAt = this.machines.coordinator.clock.now();
      await turn();
    }
  }

  #sleeps(who: keyof Pair['machines']): boolean {
    return this.time.isPaused(nodeId(who));
  }

  #append(command: TaskCommand) {
    const { result, events } = this.log.append(encodeEnvelope({ at: this.time.now, body: command }));
    this.#coordinator.onApplied(events);
    this.#unread.push(...events);
    if (!this.#sleeps('worker')) this.#read();
    return result;
  }

  #read(): void {
    const events = this.#unread;
    this.#unread = [];
    this.#worker.onApplied(events);
  }
}

describe.each<System>(['linux', 'macos'])('on %s', (system) => {
  async function open(): Promise<Pair> {
    const pair = new Pair(system);
    await pair.open();
    expect(pair.log.state('dig')).toBe('running');
    return pair;
  }

  const stateOf = ({ attempts, log }: Pair) => {
    return { task: log.state('dig'), attempts: attempts.map((reason) => reason()) };
  };

  test.each([
    ['coordinator', 'worker'],
    ['worker', 'coordinator'],
  ] as const)('a sleep of the whole swarm ends no attempt, waking in this order: %s', async (...both) => {
    const pair = await open();
    pair.sleep(...both);
    await pair.pass(8 * HOUR);
    pair.wake(...both);
    await pair.pass(2 * DEFAULT_LEASE_MS);
    expect(stateOf(pair)).toEqual({ task: 'running', attempts: [undefined] });
  });

  test('a worker that slept alone past its lease hears within a second that it has lost it', async () => {
    const pair = await open();
    pair.sleep('worker');
    await pair.pass(2 * DEFAULT_LEASE_MS);
    expect(pair.log.state('dig')).toBe('queued');
    pair.wake('worker');
    // Timers are rounded up to whole milliseconds.
    await pair.pass(SECOND + 1);
    expect(pair.attempts[0]?.()).toBe('lost');
    await pair.pass(SECOND);
    expect(stateOf(pair)).toEqual({ task: 'running', attempts: ['lost', undefined] });
  });

  test('a short nap of a worker ends no attempt', async () => {
    const pair = await open();
    pair.sleep('worker');
    await pair.pass(8 * SECOND);
    pair.wake('worker');
    await pair.pass(2 * DEFAULT_LEASE_MS);
    expect(stateOf(pair)).toEqual({ task: 'running', attempts: [undefined] });
  });

  test.each([
    { who: 'coordinator', shiftMs: HOUR },
    { who: 'coordinator', shiftMs: -HOUR },
    { who: 'worker', shiftMs: HOUR },
    { who: 'worker', shiftMs: -HOUR },
  ] as const)('a wall clock that is set ends no attempt: $who, $shiftMs ms', async ({ who, shiftMs }) => {
    const pair = await open();
    pair.machines[who].shiftMs = shiftMs;
    await pair.pass(2 * DEFAULT_LEASE_MS);
    expect(stateOf(pair)).toEqual({ task: 'running', attempts: [undefined] });
  });
});
