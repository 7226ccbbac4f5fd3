import type { Millis } from '../protocol/ids.ts';
import { clip } from '../tasks/text.ts';
import { MAX_REASON_CHARS } from './failures.ts';
import type { ExecutionResult } from './port.ts';

const MINUTE: Millis = 60_000;

interface Pause {
  readonly code: NonNullable<ExecutionResult['hold']>['code'];
  /** Of the first pause. Each one that follows without completed work is twice as long. */
  readonly firstMs: Millis;
}

/** Failures of an account, by their code. Every task would fail alike. */
const PAUSES: ReadonlyMap<string | undefined, Pause> = new Map([
  ['USAGE_LIMIT', { code: 'USAGE_LIMIT', firstMs: 15 * MINUTE }],
  // The client has waited and asked again several times before it reports this.
  ['RATE_LIMITED', { code: 'USAGE_LIMIT', firstMs: 2 * MINUTE }],
  ['API_KEY', { code: 'LOGIN', firstMs: 5 * MINUTE }],
]);

const MAX_PAUSE_MS: Millis = 2 * 60 * MINUTE;

interface AccountOptions {
  /** What to do when no account is logged in, for people. */
  readonly login: string;
  /** Wall clock in ms. */
  readonly now?: () => number;
}

/** Turns failures of an account into pauses for it. Where the service does not say when a limit ends, they grow. */
export class AccountPauses {
  readonly #login: string;
  readonly #now: () => number;
  #pauses = 0;

  constructor({ login, now = Date.now }: AccountOptions) {
    this.#login = login;
    this.#now = now;
  }

  /** Adds the hold to a result that needs one. `resetsAt`: when the limit ends, if the service says so. */
  apply(result: ExecutionResult, resetsAt?: number): ExecutionResult {
    if (result.outcome === 'completed') this.#pauses = 0;
    const pause = result.outcome === 'failed' ? PAUSES.get(result.code) : undefined;
    if (pause === undefined) return result;
    const now = this.#now();
    const growing = Math.min(MAX_PAUSE_MS, pause.firstMs * 2 ** this.#pauses);
    const isKnown = resetsAt !== undefined && resetsAt > now;
    if (!isKnown) this.#pauses += 1;
    const until = Math.ceil(isKnown ? resetsAt : now + growing);
    return { ...result, hold: { code: pause.code, until, reason: this.#reasonFor(pause.code, result.reason ?? '') } };
  }

  #reasonFor(code: Pause['code'], words: string): string {
    const remedy = code === 'LOGIN' ? `; ${this.#login}` : '';
    return `${clip(words.replaceAll(/\s+/g, ' ').trim(), MAX_REASON_CHARS - remedy.length)}${remedy}`;
  }
}
