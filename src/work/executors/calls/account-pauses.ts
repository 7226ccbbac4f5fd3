import type { Millis } from '#base/values/ids.ts';
import { clip, oneLine } from '#base/values/text.ts';
import type { ExecutionResult } from '../port.ts';
import { MAX_REASON_CHARS } from '../results/failures.ts';

const MINUTE: Millis = 60_000;

interface Pause {
  readonly code: NonNullable<ExecutionResult['hold']>['code'];
  /** Length of the first pause. It doubles with each further pause until a task completes. */
  readonly firstMs: Millis;
}

/** The pause for each error code of an account-level failure, which would affect every task. */
const PAUSES: ReadonlyMap<string | undefined, Pause> = new Map([
  ['USAGE_LIMIT', { code: 'USAGE_LIMIT', firstMs: 15 * MINUTE }],
  // The client has already retried several times when it reports this.
  ['RATE_LIMITED', { code: 'USAGE_LIMIT', firstMs: 2 * MINUTE }],
  ['API_KEY', { code: 'LOGIN', firstMs: 5 * MINUTE }],
]);

const MAX_PAUSE_MS: Millis = 2 * 60 * MINUTE;

interface AccountOptions {
  /** Login instructions for the user. Without them, a rejected login remains a failure of the task. */
  readonly login?: string | undefined;
  /** The words after `login` that say how a running worker gets the login. */
  readonly afterLogin?: string;
  /** Returns the current Unix time in ms. */
  readonly now?: () => number;
}

/** Pauses an account after account-level failures, with exponential backoff if the service reports no reset time. */
export class AccountPauses {
  readonly #login: string | undefined;
  readonly #afterLogin: string;
  readonly #now: () => number;
  #pauses = 0;

  constructor({ afterLogin = 'and restart the swarm', login, now = Date.now }: AccountOptions) {
    this.#login = login;
    this.#afterLogin = afterLogin;
    this.#now = now;
  }

  /**
   * Returns `result`, with a `hold` added if its failure requires a pause of the account. `resetsAt` is the Unix time
   * in ms at which the limit resets, if the service reports it.
   */
  apply(result: ExecutionResult, resetsAt?: number): ExecutionResult {
    if (result.outcome === 'completed') this.#pauses = 0;
    const pause = result.outcome === 'failed' ? PAUSES.get(result.code) : undefined;
    if (pause === undefined || (pause.code === 'LOGIN' && this.#login === undefined)) return result;
    const now = this.#now();
    const backoffMs = Math.min(MAX_PAUSE_MS, pause.firstMs * 2 ** this.#pauses);
    const isKnown = resetsAt !== undefined && resetsAt > now;
    if (!isKnown) this.#pauses += 1;
    const until = Math.ceil(isKnown ? resetsAt : now + backoffMs);
    const remedy = pause.code === 'LOGIN' ? (result.accountRemedy ?? this.#login) : undefined;
    const steps = remedy === undefined ? '' : `; ${remedy} ${this.#afterLogin}`;
    const problem = clip(oneLine(result.reason ?? ''), MAX_REASON_CHARS - steps.length);
    const hold = { code: pause.code, until, reason: problem + steps };
    return { ...result, hold, ...(remedy !== undefined && { cause: { kind: 'settings', problem, remedy } }) };
  }
}
