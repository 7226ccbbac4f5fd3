import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';

type Answer = { readonly result: unknown } | { readonly error: { readonly code: number; readonly message: string } };

/** One action of the scripted agent in a turn. Without an `Answer`, the turn ends with `end_turn`. */
export type AcpStep =
  | Answer
  | {
      /** A piece of its message. `{id}` is replaced by the id of a review. */
      readonly say?: string;
      readonly update?: object;
      /** A tool call that asks for permission. If allowed, it writes `rawInput.content` to `rawInput.path`. */
      readonly call?: object;
      /** The tool call of a request for permission, with no update before or after it. */
      readonly ask?: object;
      /** A piece of its message that follows the end of the turn. */
      readonly late?: string;
      /** The method of a request to the client. */
      readonly request?: string;
      /** A command that it asks to run with the script of the sandbox, and then runs. */
      readonly confined?: string;
      readonly print?: string;
      readonly stderr?: string;
      /** Prints a line without an end. */
      readonly flood?: true;
      /** Starts a process in a session of its own. */
      readonly daemon?: true;
      readonly exit?: number;
      /** Waits for a cancellation. */
      readonly hang?: true;
    };

export interface AcpScript {
  /** The steps for each prompt, across all processes. */
  readonly turns?: readonly (readonly AcpStep[])[];
  /** The steps for every prompt that contains the key. */
  readonly roles?: Readonly<Record<string, readonly AcpStep[]>>;
  /** The answers that replace the usual ones, by method. */
  readonly answers?: Readonly<Record<string, Answer>>;
  /** The methods that get no answer. */
  readonly ignores?: readonly string[];
  /** Whether `session/load` replays the history after its answer. */
  readonly replaysLate?: true;
  /** A line that precedes the first message. */
  readonly banner?: string;
}

interface Received {
  readonly method?: string;
  readonly params?: { readonly sessionId?: string; readonly prompt?: readonly { readonly text: string }[] };
  readonly result?: { readonly outcome: { readonly optionId?: string } };
  readonly error?: { readonly code: number };
}

export interface ScriptedAgent {
  readonly executor: `acp:${string}`;
  /** The messages that its processes have received. */
  received(): readonly Received[];
  /** The output of its `confined` commands. */
  printed(): string;
  prompts(): readonly { readonly session: string | undefined; readonly text: string | undefined }[];
}

/** An agent that follows `script`, and keeps its files in `folder`. */
export function scriptedAgent(folder: string, script: AcpScript): ScriptedAgent {
  const path = join(folder, 'acp-script.json');
  writeFileSync(path, JSON.stringify(script));
  const words = [process.execPath, join(import.meta.dirname, 'acp-agent.js'), path];
  const received = (): readonly Received[] =>
    readFileSync(`${path}.log`, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  return {
    executor: `acp: ${words.map(shellWord).join(' ')}`,
    received,
    printed: () => readFileSync(`${path}.out`, 'utf8'),
    prompts: () =>
      received().flatMap(({ params }) =>
        params?.prompt ? { session: params.sessionId, text: params.prompt[0]?.text } : [],
      ),
  };
}

/** The field `content` of a tool call that shows `text`. */
export const showing = (text: string) => ({
  content: [{ type: 'content' as const, content: { type: 'text' as const, text } }],
});

export const edit = (path: string, content = 'text'): AcpStep => ({
  call: { kind: 'edit', rawInput: { path, content } },
});
export const execute = (command: string): AcpStep => ({ call: { kind: 'execute', rawInput: { command } } });
