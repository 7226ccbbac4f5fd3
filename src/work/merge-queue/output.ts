/** Shortens errors and the output of commands to one line. */
import { messageOf } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { clip, oneLine } from '#base/values/text.ts';

/** The message of an error as one printable line. */
export function lineOf(error: unknown): string {
  return clip(oneLine(plainLines(messageOf(error)).join(' ')), MAX_LINE_CHARS);
}

export function firstLine(text: string): string {
  const [line = ''] = text.trim().split(/\r?\n/);
  return line.slice(0, 200);
}

/** Appends `advice` to `reason`, as one line of the log. The reason is shortened first. */
export function withAdvice(reason: string, advice: string): string {
  return clip(`${clip(reason, Math.max(0, MAX_LINE_CHARS - advice.length - 2))}; ${advice}`, MAX_LINE_CHARS);
}
