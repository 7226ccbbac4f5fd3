/** Distinguishes a failure of the work from a failure to begin it, whose cause may be the worker. */

import type { Millis } from '#base/values/ids.ts';
import { isNothing, NO_USAGE } from '#domain/task/usage.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import type { AttemptOutcome } from '../outcome.ts';

/** The time within which a failure is immediate. An agent that fails sooner, and has used no tokens, has done no work. */
const AT_ONCE_MS: Millis = 30_000;
/** The failure codes that stand for decisions of the user or of the model, which another worker must not get around. */
const DELIBERATE = ['BUDGET', 'MAX_TURNS', 'PERMISSION_DENIED', 'REFUSED'];

/** Tracks whether the agent or the command of one attempt has done anything. */
export class Effort {
  #hasWorked = false;

  get hasWorked(): boolean {
    return this.#hasWorked;
  }

  /**
   * Runs `call`, and counts it as work unless an agent fails at once. A command always counts, because repeating it may
   * have effects that `retries` forbids.
   */
  async observe(worker: 'agent' | 'command', call: () => Promise<ExecutionResult>): Promise<ExecutionResult> {
    const hadWorked = this.#hasWorked;
    this.#hasWorked = true;
    const result = await call();
    this.#hasWorked = hadWorked || worker === 'command' || !hasFailedAtOnce(result);
    return result;
  }

  /** Marks a failure that came before any work as declined. */
  judge<Outcome extends AttemptOutcome>(outcome: Outcome): Outcome {
    const isDeclined = outcome.kind === 'failed' && !this.#hasWorked && outcome.work === undefined;
    return isDeclined ? { ...outcome, isDeclined } : outcome;
  }
}

function hasFailedAtOnce({ code = '', durationMs, outcome, usage = NO_USAGE }: ExecutionResult): boolean {
  return outcome === 'failed' && durationMs < AT_ONCE_MS && isNothing(usage) && !DELIBERATE.includes(code);
}
