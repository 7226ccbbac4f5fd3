import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';

/** As long as a node lets a request wait for a leader. */
const HOLD_MS: Millis = 10_000;
/** Pause before a raise that has failed is proposed again. */
const PAUSE_MS: Millis = 100;

const NO_LEADER = 'timed out waiting for a leader; nothing was proposed. Check that a quorum of voters is running';

/**
 * Holds back the requests to a member's log until that member has applied the entry that raises the log to the level of
 * this release. A new log starts at level 1, and a stored one has the level of the release that wrote it. All code behind
 * the barrier can therefore assume the latest level.
 */
export class LevelBarrier {
  readonly #machine: Pick<TaskMachine, 'level'>;
  readonly #clock: Clock;
  readonly #lifting = Promise.withResolvers<void>();
  /** Resolves when the log has the latest level. */
  readonly lifted: Promise<void> = this.#lifting.promise;
  /** The requests that wait, oldest first. Each is sent, or refused with the given error. */
  readonly #held = new Set<(error?: SwarmError) => void>();
  #closed: SwarmError | undefined;

  constructor(machine: Pick<TaskMachine, 'level'>, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    this.update();
  }

  get isLifted(): boolean {
    return this.#machine.level === LATEST_LEVEL;
  }

  /** Calls `send` once the barrier is lifted, or else `refuse` with NO_QUORUM or the error that prevents the raise. */
  pass(refuse: (outcome: Outcome<never>) => void, send: () => void): void {
    if (this.isLifted) return send();
    if (this.#closed !== undefined) return refuse({ ok: false, error: this.#closed });
    const release = (error?: SwarmError): void => {
      cancel();
      this.#held.delete(release);
      if (error === undefined) send();
      else refuse({ ok: false, error });
    };
    const timeOut = (): void => release(new SwarmError('NO_QUORUM', NO_LEADER));
    const cancel = this.#clock.setTimer(this.#clock.now() + HOLD_MS, timeOut);
    this.#held.add(release);
  }

  /** Sends the waiting requests if the level has risen. Call it after the machine has changed. */
  update(): void {
    if (!this.isLifted) return;
    this.#lifting.resolve();
    for (const release of this.#held) release();
  }

  /** Refuses the requests that wait, and those that would, because the member stops. */
  close(error: SwarmError): void {
    this.#closed = error;
    this.#refuseAll(error);
  }

  #refuseAll(error: SwarmError): void {
    for (const release of [...this.#held]) release(error);
  }

  /**
   * Leader only: proposes the raise until it is applied or `leadership` ends. It follows all that earlier leaders have
   * left in the log, so those commands keep the rules under which they were written. A repeated raise changes nothing.
   */
  async raise(propose: (command: TaskCommand) => Promise<object>, leadership: AbortSignal): Promise<void> {
    const onError = (error: SwarmError): void => {
      if (error.code === 'DISK_FULL') this.#refuseAll(error);
    };
    while (!leadership.aborted) {
      if (await tolerate(() => propose({ kind: 'raise-level', level: LATEST_LEVEL }), onError)) return;
      await pause(this.#clock, PAUSE_MS, leadership);
    }
  }
}
