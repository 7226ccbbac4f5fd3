import { lockOneOf, machineFolder } from '../git/locks.ts';
import type { AbortOptions } from '../git/place.ts';

/**
 * Waits for one of `jobs` seats, which limit the concurrent verify commands of this user on this machine. The seat of a
 * paused process becomes free after `HEARTBEAT_TTL_MS`.
 *
 * @returns a function that releases the seat.
 * @throws SwarmError STOPPED after `signal`.
 */
export function takeVerifySeat(jobs: number, options: AbortOptions & { onWait(): void }): Promise<() => void> {
  const seats = Array.from({ length: jobs }, (_, at) => machineFolder(`verify-${at + 1}`));
  return lockOneOf(seats, { ...options, hasHeartbeat: true });
}
