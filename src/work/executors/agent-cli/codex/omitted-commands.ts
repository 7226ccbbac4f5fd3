/**
 * Reads the commands that Codex omits from its output. `codex exec --json` prints no event for a command that its
 * sandbox makes fail within 150 ms, and only the session file has it.
 *
 * Source: https://github.com/openai/codex/issues/47433; tried with 0.177.3.
 */

import { constants } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { ifCode, ifSwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { open } from '#base/shell/files.ts';
import type { Environment } from '../client.ts';
import { Lines } from '../lines.ts';
import { filesIn, homeOf } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';

interface OmittedCommand {
  readonly id: string;
  readonly command: string;
  readonly output: string;
  readonly exitCode: number;
}

/** Maximum number of omitted commands. The latest ones are kept. */
const MAX_COMMANDS = 200;
const MAX_OUTPUT_CHARS = 16_384;
/** How long after a session's id its file may be created, which may be on the next day. */
const CREATION_MS = 60_000;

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
  for await (const line of sessionLines(await sessionFile(environment, threadId))) {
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

/**
 * Finds the session file of a thread. The client files a session under its local date, and runs with `TZ=UTC`. The date
 * comes from the id, a UUIDv7, which contains its creation time.
 */
async function sessionFile(environment: Environment, threadId: string): Promise<string | undefined> {
  const [, high, low] = /^(0[\da-f]{7})-([\da-f]{4})-7/.exec(threadId) ?? [];
  if (high === undefined) return undefined;
  const createdAt = Number.parseInt(`${high}${low}`, 16);
  const sessions = join(directoryOf(environment, homeOf(environment)), 'sessions');
  for (const time of [createdAt, createdAt + CREATION_MS]) {
    const day = new Date(time).toISOString().slice(0, 10).split('-');
    const [path] = (await filesIn(join(sessions, ...day), `-${threadId}.jsonl`).catch(ifSwarmError)) ?? [];
    if (path !== undefined) return path;
  }
  return undefined;
}

/**
 * Yields the lines of a session file. A confined agent can write to its directory, so anything but a regular file
 * counts as empty.
 */
async function* sessionLines(path: string | undefined): AsyncGenerator<string> {
  if (path === undefined) return;
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file = await open(path, flags).catch(ifCode('ENOENT', 'EACCES', 'ELOOP', 'ENXIO'));
  if (file === undefined) return;
  try {
    if (!(await file.stat()).isFile()) return;
    const lines = new Lines();
    for await (const chunk of file.createReadStream({ encoding: 'utf8', autoClose: false })) yield* lines.add(chunk);
  } finally {
    await file.close();
  }
}
