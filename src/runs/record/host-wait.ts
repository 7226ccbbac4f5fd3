/** How the process that starts or lands a run waits out an outage. */
import type { OutageWaitOptions } from '#base/time/outage-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import type { RunListener } from './events.ts';

/** How long the landing of an ended run waits out an outage. Such a run has no host that could stop it, and a user is waiting. */
const ENDED_LIMIT_MS: Millis = 120_000;

interface Waiter {
  readonly hasEnded?: boolean;
  readonly onEvent: RunListener;
  readonly signal: AbortSignal;
}

export function hostWaitOptions({ hasEnded, onEvent, signal }: Waiter): OutageWaitOptions {
  if (!hasEnded) return { signal, show: (reason) => onEvent({ type: 'outage', reason }) };
  return { signal, limitMs: ENDED_LIMIT_MS, show: (text) => text && onEvent({ type: 'warning', text }) };
}

/** The long timeout for requests to a swarm that may just have started. The first election can be slow on a busy machine. */
export const LONG_TIMEOUT = { timeoutMs: 60_000 } as const;
