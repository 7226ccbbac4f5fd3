/** How long to wait for git, a remote or a lock, and what to tell the user meanwhile. */
import { messageOf } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { MAX_LINE_CHARS } from '../protocol/limits.ts';
import { clip, oneLine } from '../protocol/text.ts';
import { plainLines } from '../shell/plain-text.ts';

const FIRST_PAUSE_MS: Millis = 250;
const MAX_PAUSE_MS: Millis = 5_000;

/** The pause after `errors` consecutive errors, counted from 1. */
export function backOffMs(errors: number): Millis {
  return Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** (errors - 1));
}

/** The message of an error as one printable line. */
export function lineOf(error: unknown): string {
  return clip(oneLine(plainLines(messageOf(error)).join(' ')), MAX_LINE_CHARS);
}

/** The reason that the tasks show during a back-off. */
export function delayOf(error: unknown): string {
  return clip(`retrying after an error: ${lineOf(error)}`, MAX_LINE_CHARS);
}
