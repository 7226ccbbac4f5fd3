import type { CommanderError } from 'commander';
import { type ErrorCode, hasCode, hasUsageCode, isSystemError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { stopSignals } from '#base/shell/hangup.ts';
import { SANDBOX_VARIABLE } from '#work/sandbox/launch.ts';

/** 0 ok · 1 the work failed · 2 the input or usage is wrong · 3 the swarm or an external service cannot be reached. */
export const EXIT = { ok: 0, failed: 1, usage: 2, unreachable: 3 } as const;

const UNREACHABLE: ReadonlySet<ErrorCode> = new Set([
  'NO_QUORUM',
  'NOT_RUNNING',
  'TIMEOUT',
  'OUTCOME_UNKNOWN',
  'NOT_LEADER',
  'BUSY',
  'STOPPED',
  'UNAVAILABLE',
]);

export function exitCodeOf(error: unknown): number {
  if (isCommanderError(error)) return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
  if (!(error instanceof SwarmError)) return EXIT.failed;
  if (UNREACHABLE.has(error.code)) return EXIT.unreachable;
  return hasUsageCode(error) ? EXIT.usage : EXIT.failed;
}

/** Prints the error to stderr and sets the exit code. A bug keeps its stack. */
export function reportError(error: unknown): void {
  process.exitCode = exitCodeOf(error);
  // Commander has printed its own message already.
  if (isCommanderError(error)) return;
  warn(wordsFor(error));
}

/** Prints a warning to stderr, as `printable` text. */
export function warn(message: string): void {
  process.stderr.write(`raft-manager: ${printable(message.replaceAll('\r\n', '\n'))}\n`);
}

/** Matches control and format characters and line separators, except the joiners inside emoji and non-Latin words. */
const UNPRINTABLE = /(?!(?<=[^\p{ASCII}\p{Cf}])(?:\u200C|\u200D))[\p{Cc}\p{Cf}\u2028\u2029]/gu;

/**
 * A message in which no argument can drive the terminal, turn text around, or look like another line. Its own line
 * breaks and tabs stay, because it may quote git.
 */
export function printable(message: string, args: readonly string[] = process.argv.slice(2)): string {
  const given = args.filter((arg) => /[\n\t]/.test(arg));
  const safe = given.reduce((text, arg) => text.replaceAll(arg, arg.replace(UNPRINTABLE, escaped)), message);
  return safe.replace(UNPRINTABLE, (character) => ('\n\t'.includes(character) ? character : escaped(character)));
}

function escaped(character: string): string {
  return `\\u${(character.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`;
}

const IN_SANDBOX = 'the swarm cannot be reached from inside a sandbox; run this command outside of the task';

function wordsFor(error: unknown): string {
  // The state directory is hidden there, so the usual advice to start a swarm would be wrong.
  if (hasCode(error, 'NOT_RUNNING') && process.env[SANDBOX_VARIABLE]) return `${IN_SANDBOX} [${error.code}]`;
  if (error instanceof SwarmError) return `${error.message} [${error.code}]`;
  // The message of a file system error has path and reason; a stack would add nothing.
  return isSystemError(error) ? error.message : (error instanceof Error && error.stack) || messageOf(error);
}

/**
 * Recognizes an error of commander by its code: the hooks of Claude Code report errors too, and must not wait until
 * commander is loaded.
 */
function isCommanderError(error: unknown): error is CommanderError {
  return error instanceof Error && 'code' in error && String(error.code).startsWith('commander.');
}

/** Counts Ctrl-C: the first asks for an orderly stop, the second stops at once. */
export class Interrupts {
  readonly first: Promise<void>;
  readonly #controller = new AbortController();
  /** Aborted by the first interrupt. */
  readonly signal: AbortSignal = this.#controller.signal;
  #resolveFirst: () => void = () => undefined;
  // Instances stop by themselves when their supervisor is gone.
  #onSecond: () => void = () => process.exit(EXIT.failed);
  #count = 0;

  constructor() {
    this.first = new Promise((resolve) => {
      this.#resolveFirst = resolve;
    });
    void this.first.then(() => this.#controller.abort());
    for (const signal of stopSignals()) process.on(signal, this.#onSignal);
  }

  onSecond(callback: () => void): void {
    this.#onSecond = callback;
  }

  close(): void {
    for (const signal of stopSignals()) process.off(signal, this.#onSignal);
  }

  readonly #onSignal = (): void => {
    this.#count += 1;
    if (this.#count === 1) this.#resolveFirst();
    else this.#onSecond();
  };
}

/** Exits with 1, because the usual exit code of STOPPED means that a swarm is unreachable. Rethrows other errors. */
export function reportInterrupt(error: unknown): undefined {
  if (!hasCode(error, 'STOPPED')) throw error;
  reportError(error);
  process.exitCode = EXIT.failed;
}
