/** Questions to the user. Messages must be free of control characters. */
import type { Key } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

export interface Terminal {
  readonly input: Readable;
  readonly output: Writable & { columns?: number };
}

export interface KeyOption {
  /** One lower-case character. */
  readonly key: string;
  readonly label: string;
  readonly hint: string;
}

/** Returns the key of the chosen option; Enter chooses the first. Undefined if the user cancels or the input ends. */
export function askKey(
  terminal: Terminal,
  message: string,
  options: readonly KeyOption[],
): Promise<string | undefined> {
  const choices = options.map(({ hint, key, label }) => ({ value: key, label, hint }));
  return ask(terminal, async ({ selectKey }, common) => {
    return (await selectKey({ ...common, message, options: choices })) ?? options[0]?.key;
  });
}

/** Returns a line of text. Undefined if the user cancels or the input ends. */
export function askText(terminal: Terminal, message: string): Promise<string | undefined> {
  return ask(terminal, ({ text }, common) => text({ ...common, message }));
}

/** Asks a yes/no question on stderr. Only "y" or "yes", followed by Enter, confirms. */
export async function confirm(question: string): Promise<boolean> {
  // Not the library's `confirm`: any "y" submits it, and h, j, k and l toggle it, so pasted text could confirm.
  const answer = await askText({ input: process.stdin, output: process.stderr }, `${question} [y/N]`);
  return /^y(es)?$/i.test(answer?.trim() ?? '');
}

type Prompt = (
  library: typeof import('@clack/prompts'),
  common: Terminal & { readonly signal: AbortSignal },
) => Promise<string | symbol | undefined>;

async function ask({ input, output }: Terminal, prompt: Prompt): Promise<string | undefined> {
  const library = await import('@clack/prompts');
  if (input.readableEnded) return undefined;
  // A pseudo-terminal without a size reports 0, and the library would wrap after every character.
  if (output.columns === 0) output.columns = 80;
  // The library does not handle the end of input, or the line feed that ends a line typed before the prompt appears.
  const ended = new AbortController();
  const onEnd = (): void => ended.abort();
  const onKeypress = (_character: unknown, key: Key): void => {
    if (key.name === 'enter') key.name = 'return';
    if (key.ctrl === true && key.name === 'd') onEnd();
  };
  // Cancelling restores the cursor. The signal then ends the process as usual.
  const onTerminate = (): void => {
    onEnd();
    process.kill(process.pid, 'SIGTERM');
  };
  input.on('end', onEnd).on('keypress', onKeypress);
  process.once('SIGTERM', onTerminate);
  try {
    const answer = await prompt(library, { input, output, signal: ended.signal });
    return typeof answer === 'string' ? answer : undefined;
  } finally {
    input.off('end', onEnd).off('keypress', onKeypress);
    process.off('SIGTERM', onTerminate);
  }
}
