/**
 * The one policy for outages: failures that are not the work's fault. A step that meets one keeps what it has, such as its
 * lease and conversation, shows an `outageReason` (`reasons.ts`), and tries again after `outageDelayMs`.
 * `base/time/outage-wait.ts` does that.
 *
 * | who | shows the reason with | and its end with |
 * |---|---|---|
 * | an attempt | `report-phase {waitsFor}`; in a worktree, `Merger.patiently` | `report-phase` without `waitsFor` |
 * | the holder of a queue | `report-queue {waitsFor}`, which its tasks show | `waitsFor: ''` |
 * | the host, while it lands | the run event `{type: 'outage', reason}` | `reason: undefined` |
 *
 * The reason must stay during further tries, and none of them gives up: the host times the reasons
 * (`runs/host/outage-watch.ts`), and stops the run at its `outageLimit`, which aborts their signals. Only a wait that no host
 * watches, such as one before a run starts, needs a `limitMs` of its own.
 */

import type { Millis } from '../values/ids.ts';
import { hasKind, isCode, isTransient, messageOf } from './errors.ts';
import { retryDelayMs } from './retry.ts';

export interface Outage {
  /**
   * `network`: a registry or a git remote. `setup`: it fails on inputs with which it has passed. `machine`: the base fails
   * here, and the machine that can tell why is not available. `sandbox`: the base fails only because of the file
   * sandbox; only the user can end that, so the host stops the run at once.
   */
  readonly cause: 'model API' | 'network' | 'setup' | 'disk' | 'lock' | 'port' | 'git' | 'machine' | 'sandbox';
  /** The error, for the user. It must never reach an agent. */
  readonly detail: string;
}

/** A night. */
export const DEFAULT_OUTAGE_LIMIT_MS: Millis = 8 * 3_600_000;

const FIRST_DELAY_MS: Millis = 250;
const DELAY_STEP_MS: Millis = 1_000;
const MAX_DELAY_MS: Millis = 300_000;

/**
 * The delay after `failures` consecutive failures (at least 1); `random` is in [0, 1). It doubles at first, and then grows
 * by a second each time: the end of an outage of 20 s is noticed within 10 s, and a night takes about 270 tries.
 */
export function outageDelayMs(failures: number, random: number): Millis {
  const capMs = Math.min(MAX_DELAY_MS, failures * DELAY_STEP_MS);
  return retryDelayMs({ floorMs: FIRST_DELAY_MS, capMs }, failures, random);
}

/** The outage that an error stands for; undefined unless it `isTransient`. */
export function outageOfError(error: unknown): Outage | undefined {
  if (!isTransient(error)) return undefined;
  const detail = messageOf(error);
  if (isCode(error, 'ENOSPC', 'EDQUOT') || hasKind(error, 'disk-full')) return { cause: 'disk', detail };
  const named = hasKind(error, 'unavailable') ? error.details.outage : undefined;
  if (named === 'setup' || named === 'machine' || named === 'sandbox') return { cause: named, detail };
  return { cause: hasKind(error, 'contention') ? 'lock' : 'network', detail };
}
