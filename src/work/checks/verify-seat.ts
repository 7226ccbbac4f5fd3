/** The seats that limit the concurrent runs of `verify` on this machine, over all processes of this user. */

import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import type { Millis } from '#base/values/ids.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { lockOneOf, machineFolder } from '../git/locks.ts';
import type { AbortOptions } from '../git/place.ts';

export interface TurnOptions {
  /** Whether the run lets those of merge queues and landings go first, for which finished work waits. */
  readonly yields?: boolean;
  /** Receives `WAITING_FOR_TURN` after `SHOW_AFTER_MS` without a seat, and then undefined when the run has one. */
  readonly onTurn?: ((reason: string | undefined) => unknown) | undefined;
}

/** The shortest wait that is worth two entries of the log and a line on the screen. */
const SHOW_AFTER_MS: Millis = 1_000;

/**
 * Waits for one of `jobs` seats. A run that does not yield reserves them meanwhile, and one that yields takes no reserved
 * seat. The seat and the reservations of a paused process become free after `HEARTBEAT_TTL_MS`.
 *
 * @returns a function that releases the seat.
 * @throws SwarmError STOPPED after `signal`.
 */
export async function takeVerifySeat(
  jobs: number,
  { onTurn, onWait, signal, yields }: AbortOptions & TurnOptions & { onWait(): void },
): Promise<() => void> {
  const seats = Array.from({ length: jobs }, (_, at) => machineFolder(`verify-${at + 1}`));
  const reservations: ((() => void) | undefined)[] = [];
  let isShown = false;
  const onRetry = async (waitedMs: Millis): Promise<void> => {
    if (!yields) for (const [at, seat] of seats.entries()) reservations[at] ??= await tryReserve(seat);
    if (isShown || waitedMs < SHOW_AFTER_MS) return;
    isShown = true;
    await onTurn?.(WAITING_FOR_TURN);
  };
  const isAllowed = (seat: string): boolean => !yields || holderOf(reservationOf(seat)) === undefined;
  const release = await lockOneOf(seats, { hasHeartbeat: true, isAllowed, onRetry, onWait, signal }).finally(() => {
    for (const cancel of reservations) cancel?.();
  });
  try {
    if (isShown) await onTurn?.(undefined);
    return release;
  } catch (error) {
    release();
    throw error;
  }
}

/** Reserves a seat, and returns the function that cancels the reservation. Undefined if another run has reserved it. */
function tryReserve(seat: string): Promise<(() => void) | undefined> {
  return lockOneOf([reservationOf(seat)], { hasHeartbeat: true, timeoutMs: 0 }).catch(ifCode('DATA_LOCKED'));
}

function reservationOf(seat: string): string {
  return join(seat, 'next');
}
