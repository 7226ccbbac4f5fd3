/** How often we read from GitHub and write to it. */

import { SwarmError } from '#base/errors/errors.ts';
import { parseDuration } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';

const DEFAULT_INTERVAL_MS: Millis = 30_000;

/** The pause that GitHub asks for between two writes. It also keeps within its limit of 80 new things a minute. */
const WRITE_PAUSE_MS: Millis = 1_000;

/** The pause between two writes to GitHub. @throws as `pollIntervalOf` */
export function writePauseOf(environment: NodeJS.ProcessEnv): Millis {
  return Math.min(pollIntervalOf(environment), WRITE_PAUSE_MS);
}

/** The shortest time between two polls. All other waits are multiples of it. @throws SwarmError BAD_INPUT */
export function pollIntervalOf({ RAFT_MANAGER_POLL_INTERVAL: text }: NodeJS.ProcessEnv): Millis {
  const ms = text ? parseDuration(text) : DEFAULT_INTERVAL_MS;
  if (ms !== undefined && ms > 0 && ms <= 3_600_000) return ms;
  throw new SwarmError('BAD_INPUT', 'RAFT_MANAGER_POLL_INTERVAL: expected a duration of up to 1h, such as 30s or 2m');
}
