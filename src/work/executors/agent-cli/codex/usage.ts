/**
 * Counts the tokens of Codex. Its output has them only after a successful turn, and without those of subagents. The
 * session file of each thread has a record for every request.
 */
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import type { Environment } from '../client.ts';
import type { GrowingFile } from '../growing-file.ts';
import { findSessionFile } from './session-file.ts';

const count = z.uint32().catch(0);

/** The tokens of a request or a thread. `input_tokens` includes the cached ones, and `output_tokens` the reasoning. */
export const codexTokensSchema = z
  .object({ input_tokens: count, cached_input_tokens: count, cache_write_input_tokens: count, output_tokens: count })
  .transform((usage): Usage => {
    const { cache_write_input_tokens: cacheWriteTokens, cached_input_tokens: cacheReadTokens } = usage;
    const inputTokens = Math.max(0, usage.input_tokens - cacheReadTokens - cacheWriteTokens);
    return { ...NO_USAGE, inputTokens, outputTokens: usage.output_tokens, cacheReadTokens, cacheWriteTokens };
  });

const requestSchema = z.object({
  type: z.literal('token_usage_record'),
  timestamp: z.string(),
  payload: z.object({ thread_id: z.string(), usage: codexTokensSchema }),
});

/** Adds up the requests that the threads of one process make from now on. */
export class ThreadRequests {
  readonly #startedAt = Date.now();
  /** The session files by thread id; undefined until the client has created one. */
  readonly #files = new Map<string, GrowingFile | undefined>();
  usage = NO_USAGE;

  addThread(id: string): void {
    this.#files.set(id, this.#files.get(id));
  }

  /** Reads the new records of all threads. `environment` is that of the client. */
  async read(environment: Environment): Promise<void> {
    for (const [id, known] of this.#files) {
      const file = known ?? (await findSessionFile(environment, id));
      this.#files.set(id, file);
      for await (const line of file?.newLines() ?? []) {
        const { data } = requestSchema.safeParse(parseJson(line));
        // A fork may start with a copy of its parent's records.
        if (data?.payload.thread_id === id && Date.parse(data.timestamp) >= this.#startedAt)
          this.usage = addUsage(this.usage, data.payload.usage);
      }
    }
  }
}
