import type { Writable } from 'node:stream';
import type { AnyMessage, Stream } from '@agentclientprotocol/sdk/unstable';
import { parseJson } from '#base/protocol/stored-format.ts';
import { asData, shortened } from '#base/values/text.ts';

/** Maximum length of a message, in UTF-16 code units. An edit has the whole file twice. */
export const MAX_MESSAGE_CHARS = 32 * 1024 * 1024;

/** Maximum length of the messages that wait in both directions. It bounds the memory that an agent can fill. */
const MAX_BACKLOG_CHARS = 2 * MAX_MESSAGE_CHARS;

/** Maximum number of other lines before the first message. Launchers and some agents print a banner. */
const MAX_BANNER_LINES = 50;

const MAX_QUOTED_CHARS = 200;

/**
 * The messages on the standard input and output of an agent, as a stream for the SDK. Unlike the SDK's own stream, it
 * reports text that is no message, which may be a lost part of the answer.
 */
export class Wire {
  readonly stream: Stream;
  readonly #input: Writable;
  #queue: ReadableStreamDefaultController<string> | undefined;
  #bannerLinesLeft = MAX_BANNER_LINES;

  constructor(input: Writable) {
    this.#input = input;
    const lines = new ReadableStream<string>(
      {
        start: (queue) => {
          this.#queue = queue;
        },
        cancel: () => {
          this.#queue = undefined;
        },
      },
      { highWaterMark: MAX_BACKLOG_CHARS, size: (line) => line.length },
    );
    this.stream = {
      readable: lines.pipeThrough(new TransformStream({ transform: (line, out) => out.enqueue(JSON.parse(line)) })),
      writable: new WritableStream<AnyMessage>({
        write: (message) => void input.write(`${JSON.stringify(message)}\n`),
      }),
    };
  }

  /** Passes a line of the agent's output to the SDK. Returns what it is if it is no message, or cannot be passed. */
  receive(line: string): { readonly banner?: string; readonly fault?: string } {
    if (this.#queue === undefined) return {};
    if (line.length >= MAX_MESSAGE_CHARS)
      return { fault: `printed a line of more than ${MAX_MESSAGE_CHARS} characters` };
    const { id, jsonrpc, method } = Object(parseJson(line));
    // Our requests have numbers as ids. The SDK would print any other id of an answer to the terminal as it is.
    if (jsonrpc !== '2.0' || (method === undefined && typeof id === 'string')) {
      const text = shortened(line, MAX_QUOTED_CHARS);
      this.#bannerLinesLeft -= 1;
      return this.#bannerLinesLeft >= 0
        ? { banner: text }
        : { fault: `printed ${asData(text)} instead of a JSON-RPC message` };
    }
    this.#bannerLinesLeft = 0;
    this.#queue.enqueue(line);
    const isFull = (this.#queue.desiredSize ?? 0) < this.#input.writableLength;
    return isFull ? { fault: 'sent more messages than can be processed' } : {};
  }

  /** Ends the agent's output. The SDK still gets the messages that wait. */
  close(): void {
    this.#queue?.close();
    this.#queue = undefined;
  }
}
