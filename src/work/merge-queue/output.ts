/** The parts of a command's output that rejections and feedback quote. */
import { messageOf } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { clip, oneLine } from '#base/values/text.ts';

/** How much of a check's output an agent receives. The end is kept, where test runners print their summary. */
export const MAX_FEEDBACK_CHARS = 12_000;

/** The end of a program's output. */
export function outputTail(text: string): string {
  return text.trim().slice(-MAX_FEEDBACK_CHARS);
}

/** The message of an error as one printable line. */
export function lineOf(error: unknown): string {
  return clip(oneLine(plainLines(messageOf(error)).join(' ')), MAX_LINE_CHARS);
}

export function firstLine(text: string): string {
  const [line = ''] = text.trim().split(/\r?\n/);
  return line.slice(0, 200);
}
