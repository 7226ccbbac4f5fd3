/** Questions to the user. Standard input must be a terminal, and messages must be free of control characters. */
import type { Key } from 'node:readline';

export interface KeyOption {
  /** One lower-case character. */
  readonly key: string;
  readonly label: string;
  readonly hint: string;
}

/** The key of the chosen option; Enter chooses the first. Undefined if the user cancels or the input ends. */
export async function askKey(message: string, options: readonly KeyOption[]): Promise<string | undefined> {
  const choices = options.map(({ hint, key, label }) => ({ value: key, label, hint }));
  return ask(
    async ({ selectKey }, signal) => (await selectKey({ message, options: choices, signal })) ?? choices[0]?.value,
  );
}

/** A line of text. Undefined if the user cancels or the input ends. */
export function askText(message: string): Promise<string | undefined> {
  return ask(({ text }, signal) => text({ message, signal }));
}

type Prompts = typeof import('@clack/prompts');

/** The library does not settle a prompt when the input ends or Ctrl-D closes it, so both cancel it here. */
async function ask<T>(
  prompt: (prompts: Prompts, signal: AbortSignal) => Promise<T>,
): Promise<Exclude<T, symbol> | undefined> {
  const prompts = await import('@clack/prompts');
  const { stdin } = process;
  const ended = new AbortController();
  const onEnd = (): void => ended.abort();
  const onKey = (_text: string | undefined, key: Key | undefined): void => {
    if (key?.ctrl === true && key.name === 'd') ended.abort();
  };
  if (stdin.readableEnded) return undefined;
  stdin.once('end', onEnd).on('keypress', onKey);
  try {
    const answer = await prompt(prompts, ended.signal);
    return typeof answer === 'symbol' ? undefined : (answer as Exclude<T, symbol>);
  } finally {
    stdin.off('end', onEnd).off('keypress', onKey);
  }
}
