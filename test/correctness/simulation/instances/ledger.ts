import type { Entry } from '#base/protocol/state.ts';
import type { Millis } from '#base/values/ids.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { Envelope, TaskCommand, TaskFence } from '#domain/commands/command.ts';
import type { TaskResult } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import type { Reservation } from '#domain/machine/state.ts';
import { leaseOf } from '#domain/task/task.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { checkNotBlamed } from '../outages.ts';
import { Violation } from '../violation.ts';
import type { Attempts } from './attempts.ts';
import type { Merges } from './merges.ts';
import { RunLedger } from './run-ledger.ts';

interface Lease {
  readonly fence: number;
  readonly holder: string;
  readonly durationMs: Millis;
  /** True time at which its latest renewal was first applied. */
  renewedAt: Millis;
}

type Event<Type extends TaskEvent['type']> = Extract<TaskEvent, { readonly type: Type }>;

interface Applied {
  readonly index: number;
  readonly body: TaskCommand;
  readonly machine: TaskMachine;
}

interface LedgerOptions {
  readonly time: VirtualTime;
  readonly attempts: Attempts;
  /** Checks the tasks in worktrees, if there are any. */
  readonly merges?: Pick<Merges, 'onAccepted'> | undefined;
}

/** Clocks run at most 3 % apart. */
const DRIFT = 1.04;

/**
 * What users are promised, checked at every committed command when the first node applies it: one valid lease a task,
 * which lasts as long as it was granted for; one completion, by someone who did the work; every command once; exclusive
 * reservations.
 */
export class Ledger {
  readonly #options: LedgerOptions;
  readonly #leases = new Map<string, Lease>();
  readonly #completed = new Map<string, number>();
  /** Index of each submitted task. */
  readonly #submitted = new Map<string, number>();
  /** Index at which each numbered command was first applied. */
  readonly #answered = new Map<string, number>();
  readonly #notes = new Map<string, number>();
  readonly #runs = new RunLedger();
  #lastIndex = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** Index at which the task was submitted; undefined if it never was. */
  submittedAt(taskId: string): number | undefined {
    return this.#submitted.get(taskId);
  }

  /** How often this note was written. */
  timesNoted(text: string): number {
    return this.#notes.get(text) ?? 0;
  }

  /** A node has applied a command. */
  onApplied({ data, index }: Entry, { events, result }: ApplyResult, machine: TaskMachine): void {
    if (index <= this.#lastIndex) return;
    this.#lastIndex = index;
    const envelope = decodeEnvelope(data);
    // A command above the log's level has no effect, and no answer that is kept: its client repeats it later.
    if (envelope === undefined || (!result.ok && result.code === 'MALFORMED')) return;
    if (this.#isRepeated(index, envelope, events)) return;
    checkNotBlamed(envelope.body);
    for (const event of events) this.#onEvent(event, { index, body: envelope.body, machine });
    this.#runs.onApplied(envelope.body, { events, result }, machine);
    if (result.ok) this.#options.merges?.onAccepted(envelope.body, events, machine);
    const hasEffect = events.length > 0 || envelope.body.kind === 'renew';
    if (result.ok && hasEffect) this.#renew(envelope.body, result);
  }

  #onEvent(event: TaskEvent, applied: Applied): void {
    if (event.type === 'task') this.#onTask(event, applied);
    else if (event.type === 'level') this.#onLevel(applied);
    // The id of a deleted run may be given to another one.
    else if (event.type === 'task-forgotten') this.#completed.delete(event.taskId);
    else if (event.type === 'note') this.#notes.set(event.text, this.timesNoted(event.text) + 1);
    else if (event.type === 'reservation' && event.change === 'granted') checkReservation(event, applied.machine);
  }

  #onLevel({ index, machine }: Applied): void {
    const queues = [...machine.queues.values()].flatMap(({ lease, name }) => (lease === undefined ? [] : name));
    const held = [...this.#leases.keys(), ...queues];
    if (held.length === 0) return;
    throw new Violation('One level an operation', `level ${machine.level} begins at ${index}, during ${held.join()}`);
  }

  /** A repeated command gets its first answer, and has no effect. */
  #isRepeated(index: number, { body, session }: Envelope, events: readonly TaskEvent[]): boolean {
    if (session === undefined) return false;
    const key = `${session.id} ${session.sequence}`;
    const before = this.#answered.get(key);
    this.#answered.set(key, before ?? index);
    if (before === undefined || events.length === 0) return before !== undefined;
    throw new Violation('Exactly once', `"${body.kind}" took effect at ${before} and again at ${index}`);
  }

  #onTask(event: Event<'task'>, { body, index, machine }: Applied): void {
    const { taskId, to } = event;
    if (event.from === undefined) this.#submitted.set(taskId, index);
    const before = this.#leases.get(taskId);
    const record = machine.tasks.get(taskId);
    const lease = to === 'assigned' || to === 'running' ? record && leaseOf(record) : undefined;
    if (before !== undefined && lease?.fence !== before.fence) {
      if (lease !== undefined) {
        const message = `${taskId} is leased to ${lease.holder} at ${index}, while ${before.holder} holds it under ${before.fence}`;
        throw new Violation('One lease a task', message);
      }
      this.#checkEnd(taskId, before, body);
      this.#leases.delete(taskId);
    }
    if (lease !== undefined && before === undefined) {
      const { durationMs, fence, holder } = lease;
      this.#leases.set(taskId, { durationMs, fence, holder, renewedAt: this.#options.time.now });
    }
    if (to === 'completed') this.#onCompleted(taskId, { index, body, machine });
  }

  /** The lease has ended by this command. */
  #checkEnd(taskId: string, { durationMs, fence, holder, renewedAt }: Lease, body: TaskCommand): void {
    const isReport = body.kind === 'complete' || body.kind === 'fail' || body.kind === 'release';
    if (isReport && body.fence !== fence) {
      const message = `"${body.kind}" under fence ${body.fence} ends the lease of ${taskId}, which has fence ${fence}`;
      throw new Violation('Fenced reports', message);
    }
    const passedMs = this.#options.time.now - renewedAt;
    if (body.kind !== 'expire' || passedMs * DRIFT >= durationMs) return;
    const message = `${holder} lost ${taskId} ${passedMs} ms after it renewed a lease of ${durationMs} ms`;
    throw new Violation('Leases last', message);
  }

  #onCompleted(taskId: string, { body, index, machine }: Applied): void {
    const before = this.#completed.get(taskId);
    this.#completed.set(taskId, index);
    if (before !== undefined) {
      throw new Violation('Completed once', `${taskId} was completed at ${before} and again at ${index}`);
    }
    if (machine.tasks.get(taskId)?.spec.worktree !== undefined) return;
    if (body.kind !== 'complete') throw new Violation('Done is proven', `"${body.kind}" completed ${taskId}`);
    this.#options.attempts.checkCompletion(taskId, body.fence);
  }

  /** Every report about a task renews its lease. */
  #renew(body: TaskCommand, result: Extract<TaskResult, { readonly ok: true }>): void {
    const { now } = this.#options.time;
    const renew = ({ fence, taskId }: TaskFence): void => {
      const lease = this.#leases.get(taskId);
      if (lease?.fence === fence) lease.renewedAt = now;
    };
    if (body.kind === 'renew') {
      const renewed = 'renewed' in result.value ? new Set(result.value.renewed) : new Set();
      for (const task of body.tasks) if (renewed.has(task.taskId)) renew(task);
    } else if (body.kind === 'start' || body.kind === 'note' || body.kind === 'progress' || body.kind === 'save-turn') {
      renew(body);
    }
  }
}

/** The paths that are reserved in a simulation. The first overlaps the next two. */
export const PATHS = ['src/**', 'src/a.ts', 'src/b/**', 'docs/**', 'merge'] as const;

function doOverlap(one: string, other: string): boolean {
  if (one === other) return true;
  const [wide, narrow] = one === PATHS[0] ? [one, other] : [other, one];
  return wide === PATHS[0] && narrow.startsWith('src/');
}

function checkReservation({ reservationId }: Event<'reservation'>, { reservations }: TaskMachine): void {
  const granted = reservations.get(reservationId);
  if (granted === undefined) return;
  for (const other of reservations.values()) {
    if (other === granted || isCompatible(granted, other)) continue;
    const message = `${granted.holder} reserved ${granted.paths.join()} while ${other.holder} holds ${other.paths.join()}`;
    throw new Violation('Exclusive reservations', message);
  }
}

function isCompatible(one: Reservation, other: Reservation): boolean {
  if (one.holder === other.holder && one.task?.taskId === other.task?.taskId) return true;
  const areShared = one.mode === 'shared' && other.mode === 'shared';
  return !one.paths.some((path) =>
    other.paths.some((taken) => doOverlap(path, taken) && !(areShared && path !== 'merge')),
  );
}
