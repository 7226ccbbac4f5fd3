import type { Clock } from '#base/time/clock.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { EventQueue } from './event-queue.ts';

export interface Event {
  readonly at: Millis;
  /** The node whose process runs `run`; undefined for the simulation itself. A paused process runs nothing. */
  readonly owner: NodeId | undefined;
  readonly run: () => void;
}

interface Scheduled extends Omit<Event, 'at'> {
  at: Millis;
  sequence: number;
  /** All events that arrive at one instant run before any turn that they started ends. */
  readonly phase: 0 | 1;
  isCancelled: boolean;
}

const ARRIVAL = 0;
const TURN_END = 1;

/** A clock that moves from event to event; events of one instant run in the order in which they were scheduled. */
export class VirtualTime {
  readonly #queue = new EventQueue<Scheduled>(isBefore);
  readonly #held = new Map<NodeId, Scheduled[]>();
  readonly #asleepSince = new Map<NodeId, Millis>();
  readonly #slept = new Map<NodeId, Millis>();
  #now: Millis = 0;
  #sequence = 0;

  get now(): Millis {
    return this.#now;
  }

  /** Runs `event.run` at `event.at`, which is not in the past. The returned function cancels. */
  schedule(event: Event): () => void {
    return this.#add(event, ARRIVAL);
  }

  /** Runs `run` at the current instant, or `turnMs` later, after all that arrives in it. */
  defer(owner: NodeId | undefined, run: () => void, turnMs = 0): void {
    this.#add({ at: this.#now + turnMs, owner, run }, TURN_END);
  }

  /** Runs no events of `owner` from now on. */
  pause(owner: NodeId): void {
    if (!this.#held.has(owner)) this.#held.set(owner, []);
  }

  /** As `pause`, and the clock of `owner` stands still until `resume`. */
  sleep(owner: NodeId): void {
    this.pause(owner);
    if (!this.#asleepSince.has(owner)) this.#asleepSince.set(owner, this.#now);
  }

  /** How long the machine of `owner` has slept so far. */
  sleptMs(owner: NodeId): Millis {
    return (this.#slept.get(owner) ?? 0) + this.#now - (this.#asleepSince.get(owner) ?? this.#now);
  }

  isPaused(owner: NodeId): boolean {
    return this.#held.has(owner);
  }

  /** Runs the events that were held back, late, in their order. */
  resume(owner: NodeId): void {
    const held = this.#held.get(owner) ?? [];
    this.endPause(owner);
    for (const scheduled of held) {
      // The same object, so that a holder of its cancel function can still cancel it.
      scheduled.at = this.#now;
      scheduled.sequence = this.#sequence++;
      this.#queue.push(scheduled);
    }
  }

  /** The process of `owner` has ended: drops its held events. */
  endPause(owner: NodeId): void {
    this.#held.delete(owner);
    this.#slept.set(owner, this.sleptMs(owner));
    this.#asleepSince.delete(owner);
  }

  /** Runs the next event and returns it; undefined without one. */
  step(): Event | undefined {
    for (;;) {
      const next = this.#queue.pop();
      if (next === undefined) return undefined;
      if (next.isCancelled) continue;
      this.#now = next.at;
      const held = next.owner === undefined ? undefined : this.#held.get(next.owner);
      if (held === undefined) {
        next.run();
        return next;
      }
      held.push(next);
    }
  }

  #add(event: Event, phase: Scheduled['phase']): () => void {
    if (event.at < this.#now) throw new Error(`an event at ${event.at} would falsify before ${this.#now}`);
    const { at, owner, run } = event;
    const scheduled: Scheduled = { at, owner, run, phase, sequence: this.#sequence++, isCancelled: false };
    this.#queue.push(scheduled);
    return () => {
      scheduled.isCancelled = true;
    };
  }
}

function isBefore(left: Scheduled, right: Scheduled): boolean {
  if (left.at !== right.at) return left.at < right.at;
  if (left.phase !== right.phase) return left.phase < right.phase;
  return left.sequence < right.sequence;
}

/** A machine's clock relative to simulated time: each starts at its own value and runs at its own rate. */
export interface Skew {
  readonly offsetMs: Millis;
  /** Milliseconds of this clock per simulated millisecond. */
  readonly rate: number;
}

/**
 * The clock of one process. Timers fire in whole simulated milliseconds, never early and, as in a real event loop,
 * never within the turn that set them.
 */
export function createNodeClock(time: VirtualTime, owner: NodeId, skew: Skew, turnMs = 0): Required<Clock> {
  const sleptMs = (): Millis => time.sleptMs(owner);
  const now = (): Millis => skew.offsetMs + (time.now - sleptMs()) * skew.rate;
  return {
    now,
    sleptMs,
    setTimer(at, callback) {
      let due = Math.max(time.now + 1, Math.ceil((at - skew.offsetMs) / skew.rate) + sleptMs());
      // Rounding must not wake a node before its deadline: it would set the same timer again, for ever.
      if (skew.offsetMs + (due - sleptMs()) * skew.rate < at) due += 1;
      return time.schedule({ at: due, owner, run: callback });
    },
    defer: (callback) => time.defer(owner, callback, turnMs),
    wall: () => time.now,
  };
}
