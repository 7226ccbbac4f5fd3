/**
 * Reads the commands that Codex omits from its output. `codex exec --json` prints no event for a command that its
 * sandbox makes fail within 150 ms, and only the session file has it.
 *
 * Source: https://github.com/openai/codex/issues/47433; tried with 0.177.3.
 */

import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import type { Environment } from '../client.ts';
import { findSessionFile } from './session-file.ts';

interface OmittedCommand {
  readonly id: string;
  readonly command: string;
  readonly output: string;
  readonly exitCode: number;
}

/** Maximum number of omitted commands. The latest ones are kept. */
const MAX_COMMANDS = 200;
const MAX_OUTPUT_CHARS = 16_384;

const text = z.string().catch('');

const recordSchema = z.object({
  timestamp: z.string(),
  payload: z.object({
    type: z.string(),
    name: text,
    call_id: text,
    arguments: text,
    output: text,
    item: z.object({ id: text }).catch({ id: '' }),
  }),
});

const argumentsSchema = z.object({ cmd: z.string() });

const FAILURE = /^(?:.+\n){0,3}Process exited with code (-?[1-9]\d*)\n(?:.+\n){0,3}?Output:\n/;

/**
 * The failed commands of the thread's last turn for which the client printed no event. Empty if the session file is
 * missing or cannot be read.
 *
 * @param environment - that of the client.
 * @param since - when the client was started, as Unix time in ms.
 */
export async function omittedCommands(
  environment: Environment,
  threadId: string,
  since: number,
): Promise<readonly OmittedCommand[]> {
  const turn = new Turn();
  for await (const line of (await findSessionFile(environment, threadId))?.newLines() ?? []) {
    const { data: record } = recordSchema.safeParse(parseJson(line));
    if (record !== undefined && Date.parse(record.timestamp) >= since) turn.add(record.payload);
  }
  return turn.omitted;
}

class Turn {
  /** The commands that have neither an event nor an output yet, by call id. */
  readonly #running = new Map<string, string | undefined>();
  omitted: OmittedCommand[] = [];

  add({ arguments: input, call_id: id, item, name, output, type }: z.output<typeof recordSchema>['payload']): void {
    // A fork starts with a copy of its parent's turns.
    if (type === 'task_started') this.omitted = [];
    if (type === 'item_completed') this.#running.delete(item.id);
    if (type === 'function_call_output') this.#finish(id, output);
    if (type === 'function_call' && name === 'exec_command') {
      this.#running.set(id, argumentsSchema.safeParse(parseJson(input)).data?.cmd);
    }
  }

  #finish(id: string, result: string): void {
    const command = this.#running.get(id);
    this.#running.delete(id);
    const [head, exitCode] = FAILURE.exec(result) ?? [];
    if (command === undefined || head === undefined) return;
    const output = result.slice(head.length).slice(-MAX_OUTPUT_CHARS);
    this.omitted.push({ id, command, output, exitCode: Number(exitCode) });
    if (this.omitted.length > MAX_COMMANDS) this.omitted.shift();
  }
}
