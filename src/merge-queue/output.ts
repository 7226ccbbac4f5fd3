/** The parts of a command's output that rejections and feedback quote. */

/** How much of a check's output an agent receives. The end is kept, where test runners print their summary. */
export const MAX_FEEDBACK_CHARS = 12_000;

/** The end of a program's output. */
export function outputTail(text: string): string {
  return text.trim().slice(-MAX_FEEDBACK_CHARS);
}

export function firstLine(text: string): string {
  const [line = ''] = text.trim().split('\n');
  return line.slice(0, 200);
}
