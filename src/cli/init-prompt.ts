import type { Key } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { Extent } from '../integrations/init/wish.ts';

const OFFER = `init lets Claude Code work in a swarm in this repository. It adds:
  .claude/agents/raft-manager.md   an agent that coordinates other agents
  .mcp.json                        tools for tasks, files and swarm status
  .claude/settings.json            hooks that keep sessions informed and prevent conflicting edits

Existing content is preserved. To remove the additions, run "raft-manager init --undo".
`;

const QUESTION = 'Continue? [Y]es / [a]ll (adds four specialist agents and all tools) / [n]o';

interface Terminal {
  readonly stdin: Readable;
  readonly stdout: Writable & { columns?: number };
}

/** Asks what to install. Undefined on "no", Ctrl-C, Escape, Ctrl-D and end of input. */
export async function askExtent(terminal: Terminal): Promise<Extent | undefined> {
  // A pseudo-terminal without a size reports 0, and the library would wrap after every character.
  if (terminal.stdout.columns === 0) terminal.stdout.columns = 80;
  terminal.stdout.write(OFFER);
  for (;;) {
    const answer = (await readAnswer(terminal))?.trim().toLowerCase() ?? 'no';
    if (answer === '' || answer === 'y' || answer === 'yes') return 'some';
    if (answer === 'a' || answer === 'all') return 'all';
    if (answer === 'n' || answer === 'no') return undefined;
  }
}

/** A text prompt and not a menu, in which "n" and Enter would select the default. Undefined when it is cancelled. */
async function readAnswer({ stdin: input, stdout: output }: Terminal): Promise<string | undefined> {
  const { isCancel, text } = await import('@clack/prompts');
  // The library does not handle the end of input, or the line feed that ends a line typed before the prompt appears.
  const ended = new AbortController();
  const onEnd = (): void => ended.abort();
  const onKeypress = (_character: unknown, key: Key): void => {
    if (key.name === 'enter') key.name = 'return';
    if (key.ctrl === true && key.name === 'd') onEnd();
  };
  input.on('end', onEnd).on('keypress', onKeypress);
  try {
    const answer = input.readableEnded
      ? undefined
      : await text({ message: QUESTION, input, output, signal: ended.signal });
    return isCancel(answer) ? undefined : answer;
  } finally {
    input.off('end', onEnd).off('keypress', onKeypress);
  }
}
