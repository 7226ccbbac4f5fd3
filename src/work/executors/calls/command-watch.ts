/** Tells from a transcript whether an agent has executed a command. */

import type { WorkEntry } from '../history.ts';

/** The names of the shell in the supported clients. */
export const SHELL_TOOL = /^(?:bash|shell|run_shell_command)$/i;

export class CommandWatch {
  /** The state of each command, by the id of its tool call: `started`, `passed` or `failed`. */
  readonly #ends: Map<string, string>;

  /** Starts watching a call. `earlier` has the `ends` of the interrupted call that this one continues. */
  constructor(earlier: readonly string[] = []) {
    this.#ends = new Map(earlier.map((end) => [`earlier ${end}`, end]));
  }

  /** The distinct states of the commands so far. */
  get ends(): readonly string[] {
    return [...new Set(this.#ends.values())];
  }

  record(entry: WorkEntry): void {
    if (entry.type === 'tool-call' && SHELL_TOOL.test(entry.name)) this.#ends.set(entry.id, 'started');
    if (entry.type === 'tool-result' && this.#ends.has(entry.id))
      this.#ends.set(entry.id, entry.isError ? 'failed' : 'passed');
  }

  /** Whether a command has ended. Clients report a refusal like a failure, which does not count if it `mayBeRefused`. */
  hasExecuted({ mayBeRefused }: { readonly mayBeRefused: boolean }): boolean {
    return this.ends.some((end) => end === 'passed' || (end === 'failed' && !mayBeRefused));
  }

  clear(): void {
    this.#ends.clear();
  }
}
