import { randomUUID } from 'node:crypto';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { MAX_SESSION_RESULTS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock, wallTimeOf } from '#base/time/clock.ts';
import { isRefusedForNow, isRetriable, retry } from '#base/time/request-retry.ts';
import type { FullId } from '#base/values/ids.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { SessionOpenCommand, TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues, TaskResult } from '#domain/commands/result.ts';
import type { ExecuteOptions } from '../port.ts';

/** Sends one encoded command to the log and returns the state machine's answer. Throws `SwarmError`. */
export type Send = (command: Uint8Array) => Promise<TaskResult>;

const DEFAULT_TIMEOUT_MS = 10_000;

interface SessionOptions {
  /** Default: that of the process. */
  readonly clock?: Clock | undefined;
  /** Returns a random number that is at least 0 and below 1. Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
}

interface OpenSession {
  readonly id: string;
  /** The index at which the log opened the session. */
  readonly openedIndex: number | undefined;
  /** Sequence numbers of unanswered commands, the lowest first. */
  readonly pending: Set<number>;
  lastSequence: number;
}

interface Slot {
  readonly session: OpenSession;
  readonly sequence: number;
}

/**
 * One client's commands, each applied exactly once: a command that is sent again carries its old
 * sequence, and the machine answers it from its table. Thesis §6.3
 */
export class CommandSession {
  readonly #send: Send;
  readonly #clock: Clock;
  readonly #random: SessionOptions['random'];
  #current: OpenSession | undefined;
  #opening: Promise<OpenSession> | undefined;

  constructor(send: Send, { clock = systemClock, random }: SessionOptions = {}) {
    this.#send = send;
    this.#clock = clock;
    this.#random = random;
  }

  async execute<C extends TaskCommand>(
    command: C,
    options: ExecuteOptions = {},
  ): Promise<ResultValues<FullId>[C['kind']]> {
    const deadline = this.#clock.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const slot = await this.#takeSlot(deadline);
    const outcome = await this.#executeAt(slot, command, deadline);
    if (outcome !== 'expired') return outcome;
    this.#abandon(slot.session);
    return this.execute(command, { timeoutMs: deadline - this.#clock.now() });
  }

  /**
   * `expired`: the session had expired before the command first reached the log, so it was not applied and can be sent in
   * another session. An expiry after a repetition is an error, as the command may have been applied.
   */
  async #executeAt<C extends TaskCommand>(
    { session: { id, openedIndex, pending }, sequence }: Slot,
    command: C,
    deadline: number,
  ): Promise<ResultValues<FullId>[C['kind']] | 'expired'> {
    const at = wallTimeOf(this.#clock);
    let sent = 0;
    const encode = (): Uint8Array => {
      sent += 1;
      const [ack = sequence] = pending;
      const opened = openedIndex === undefined ? {} : { openedIndex };
      return encodeEnvelope({ at, session: { id, sequence, ack, ...opened }, body: command });
    };
    try {
      return await this.#settle(encode, deadline);
    } catch (error) {
      if (hasCode(error, 'SESSION_EXPIRED') && sent === 1) return 'expired';
      throw error;
    } finally {
      pending.delete(sequence);
    }
  }

  /** Opens another session when the log might not keep all answers of this one. */
  async #takeSlot(deadline: number): Promise<Slot> {
    for (;;) {
      const session = this.#current ?? (await this.#open(deadline));
      const sequence = session.lastSequence + 1;
      const [lowest = sequence] = session.pending;
      if (sequence - lowest < MAX_SESSION_RESULTS) {
        session.lastSequence = sequence;
        session.pending.add(sequence);
        return { session, sequence };
      }
      this.#abandon(session);
    }
  }

  #abandon(session: OpenSession): void {
    if (this.#current === session) this.#current = undefined;
  }

  /** Commands that wait for a session share its opening. One that can wait longer than the first tries again. */
  async #open(deadline: number): Promise<OpenSession> {
    const isFirst = this.#opening === undefined;
    this.#opening ??= this.#openSession(deadline).finally(() => {
      this.#opening = undefined;
    });
    try {
      return await this.#opening;
    } catch (error) {
      if (isFirst || !isRefusedForNow(error) || this.#clock.now() >= deadline) throw error;
      return this.#current ?? this.#open(deadline);
    }
  }

  async #openSession(deadline: number): Promise<OpenSession> {
    const id = randomUUID();
    const bytes = encodeEnvelope({ at: wallTimeOf(this.#clock), body: { kind: 'session-open', sessionId: id } });
    const { openedIndex } = await this.#settle<SessionOpenCommand>(() => bytes, deadline).catch((error: unknown) => {
      // The command itself was not sent yet.
      throw hasCode(error, 'OUTCOME_UNKNOWN') ? new SwarmError('NO_QUORUM', error.message) : error;
    });
    this.#current = { id, openedIndex, pending: new Set(), lastSequence: 0 };
    return this.#current;
  }

  /**
   * Sends until the machine answers. Its table of sessions makes every command idempotent.
   *
   * An attempt whose outcome is unknown may still be applied, also when all later ones are refused. So the caller learns
   * that error then, and not one that promises that nothing was done.
   */
  #settle<C extends TaskCommand>(encode: () => Uint8Array, deadline: number): Promise<ResultValues<FullId>[C['kind']]> {
    let unsettled: unknown;
    const send = async (): Promise<ResultValues<FullId>[C['kind']]> => {
      try {
        const result = (await this.#within(this.#send(encode()), deadline)) as TaskResult<C['kind']>;
        if (result.ok) return result.value;
        throw new SwarmError(result.code, result.message);
      } catch (error) {
        if (isRetriable(error) && !isRefusedForNow(error)) unsettled ??= error;
        throw error;
      }
    };
    const options = { timeoutMs: deadline - this.#clock.now(), clock: this.#clock, random: this.#random };
    return retry(send, options).catch((error: unknown) => {
      throw isRefusedForNow(error) ? (unsettled ?? error) : error;
    });
  }

  /** The answer if it comes by `deadline`. The command may still be applied later. */
  async #within<T>(answer: Promise<T>, deadline: number): Promise<T> {
    let cancel = (): void => undefined;
    const timeout = new Promise<never>((_, reject) => {
      cancel = this.#clock.setTimer(deadline, () => {
        reject(
          new SwarmError(
            'OUTCOME_UNKNOWN',
            'timed out waiting for the command to commit; check that a majority of the voters is running',
          ),
        );
      });
    });
    return Promise.race([answer, timeout]).finally(() => cancel());
  }
}
