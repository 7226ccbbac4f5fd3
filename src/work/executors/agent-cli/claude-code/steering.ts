/** Keeps the client's standard input open, and sends it the messages of users as `stream-json`. */

import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import type { Writable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { AFTER_INTERRUPT, steeringPrompt } from '#prompts/feedback.ts';
import type { Inbox, UserMessage } from '../../inbox.ts';
import type { ClientCommand, Environment, OpenInput } from '../client.ts';
import type { ClaudeEvent, ResultEvent } from './events.ts';

/**
 * How long the program may be silent at its start before its input is closed. A wrapper script that reads its input to
 * the end would otherwise wait forever. The client itself reports within a second on an idle machine.
 */
const SILENCE_MS = { script: 8_000, other: 60_000 } as const;

export function isSteeringOn(processEnv: Environment): boolean {
  return processEnv.RAFT_MANAGER_STEERING !== 'off';
}

/** Changes `command` to read `stream-json`, with its prompt as the first of several messages. */
export async function withSteering(command: ClientCommand, processEnv: Environment): Promise<ClientCommand> {
  return {
    ...command,
    args: [...command.args, '--input-format=stream-json', '--replay-user-messages'],
    input: userLine(randomUUID(), command.input ?? ''),
    maxSilenceMs: SILENCE_MS[(await isScript(processEnv.RAFT_MANAGER_CLAUDE)) ? 'script' : 'other'],
  };
}

async function isScript(path: string | undefined): Promise<boolean> {
  // A name without a directory is looked up in PATH.
  if (path?.includes('/') !== true) return false;
  // An executable need not be readable, but a script must be.
  const start = await textOf(createReadStream(path, { end: 1 })).catch(() => '');
  return start === '#!';
}

function userLine(uuid: string, content: string): string {
  return `${JSON.stringify({ type: 'user', uuid, message: { role: 'user', content } })}\n`;
}

/**
 * Sends the messages of users to a running client, and acknowledges those that it echoes.
 *
 * The client adds a message to its next model request and then echoes it. A message that arrives during the final
 * answer, or after an interrupt, starts another turn with another result.
 */
export class Steering implements OpenInput {
  readonly #inbox: Inbox;
  /** The last log index in each line that is not echoed yet, by its UUID; undefined for `AFTER_INTERRUPT`. */
  readonly #unechoed = new Map<string, number | undefined>();
  readonly #unsent: UserMessage[] = [];
  #input: Writable | undefined;
  #unwatch: (() => void) | undefined;
  /** Interrupts that have not yet ended a turn. */
  #interrupts = 0;
  /** A result was reported, and a message will start another turn. */
  #expectsTurn = false;

  constructor(inbox: Inbox) {
    this.#inbox = inbox;
  }

  attach(input: Writable): void {
    this.#input = input;
    this.#unwatch = this.#inbox.watch((message) => {
      if (this.#unsent.length === 0) queueMicrotask(() => this.#send(this.#unsent.splice(0)));
      this.#unsent.push(message);
    });
  }

  /** Ends the input. The client exits when it has answered the messages that it was sent. */
  close(): void {
    this.#unwatch?.();
    this.#input?.end();
    this.#input = undefined;
  }

  /** Sends `messages` in one line, because the client may start a turn for each line. */
  #send(messages: readonly UserMessage[]): void {
    // An interrupt also aborts the turn of a message that was sent before it.
    if (messages.some(({ interrupt }) => interrupt === true)) {
      this.#interrupts += 1;
      const request = { type: 'control_request', request_id: randomUUID(), request: { subtype: 'interrupt' } };
      this.#input?.write(`${JSON.stringify(request)}\n`);
    }
    this.#write(messages.map(steeringPrompt).join('\n\n'), messages.at(-1)?.index);
  }

  #write(text: string, index?: number): void {
    const uuid = randomUUID();
    this.#unechoed.set(uuid, index);
    this.#input?.write(userLine(uuid, text));
  }

  /** Acknowledges the messages in the echoed line `uuid`. Returns whether that line had a user's message. */
  onEcho(uuid: string): boolean {
    const index = this.#unechoed.get(uuid);
    this.#unechoed.delete(uuid);
    if (index !== undefined) this.#inbox.acknowledge(index);
    return index !== undefined;
  }

  /**
   * Handles a result of the client: closes the input unless another turn follows, and returns whether an interrupt
   * caused the result.
   */
  onResult({ subtype, terminalReason = 'aborted' }: ResultEvent): 'interrupted' | 'ended' {
    const isAborted = subtype === 'error_during_execution' && terminalReason.startsWith('aborted');
    const isInterrupted = isAborted && this.#interrupts > 0;
    if (isInterrupted) this.#interrupts -= 1;
    if (isInterrupted && this.#unechoed.size === 0) this.#write(AFTER_INTERRUPT);
    this.#expectsTurn = this.#unechoed.size > 0;
    if (!this.#expectsTurn) this.close();
    return isInterrupted ? 'interrupted' : 'ended';
  }

  /** Whether `event` starts the turn that supersedes the latest result. */
  startsTurn({ type }: ClaudeEvent): boolean {
    if (!this.#expectsTurn || (type !== 'started' && type !== 'assistant' && type !== 'echo')) return false;
    this.#expectsTurn = false;
    return true;
  }
}
