import type { Key } from 'node:readline';

/**
 * Asks a yes/no question on stderr; stdin and stderr must be a terminal. Only "y" or "yes", followed by Enter, confirms.
 * Any other answer, Ctrl-C and the end of input decline.
 */
export async function confirm(question: string): Promise<boolean> {
  // Not the library's `confirm`: any "y" submits it, and h, j, k and l toggle it, so pasted text could grant trust.
  const { text } = await import('@clack/prompts');
  const { stdin, stderr } = process;
  // The library does not settle its prompt at the end of input.
  const ended = new AbortController();
  const onEnd = (): void => ended.abort();
  const onKey = (_text: string | undefined, key: Key): void => {
    if (key.ctrl && key.name === 'd') onEnd();
  };
  const answered = text({ message: `${question} [y/N]`, input: stdin, output: stderr, signal: ended.signal });
  stdin.on('end', onEnd).on('keypress', onKey);
  const answer = await answered;
  stdin.off('end', onEnd).off('keypress', onKey);
  return typeof answer === 'string' && /^y(es)?$/i.test(answer.trim());
}
