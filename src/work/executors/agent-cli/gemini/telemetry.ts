/**
 * Reads the telemetry of Gemini CLI, which is written to a private file, without prompts. Only that has the tokens of
 * each request, and the finish reason: the client reports a response that was cut off or blocked as a success.
 * Source: https://geminicli.com/docs/cli/telemetry
 */
import { basename, join } from 'node:path';
import * as z from 'zod';
import { ifSystemError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { rm } from '#base/shell/files.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import type { ClientCall } from '../client.ts';
import { GrowingFile } from '../growing-file.ts';

/** Maximum length of a record. That of a response has a few thousand characters. */
const MAX_RECORD_CHARS = 1024 * 1024;

/** The path for the client's telemetry; undefined if the client can write nowhere. A confined client can only read `tempDir`. */
export function telemetryFileOf({ execution, tempDir }: Pick<ClientCall, 'execution' | 'tempDir'>): string | undefined {
  const directory = execution.sandbox?.mode === 'strict' ? execution.sandbox.temporary : tempDir;
  return directory && join(directory, `telemetry-${basename(tempDir)}.json`);
}

/** The variables that make the client write its telemetry to `file`, and send it nowhere. */
export function telemetryVariables(file: string): Readonly<Record<string, string>> {
  return {
    GEMINI_TELEMETRY_ENABLED: 'true',
    GEMINI_TELEMETRY_TARGET: 'local',
    GEMINI_TELEMETRY_OUTFILE: file,
    GEMINI_TELEMETRY_LOG_PROMPTS: 'false',
    GEMINI_TELEMETRY_TRACES_ENABLED: 'false',
    GEMINI_TELEMETRY_USE_CLI_AUTH: 'false',
  };
}

const count = z.uint32().catch(0);

const responseSchema = z.object({
  attributes: z.object({
    'event.name': z.literal('gemini_cli.api_response'),
    'session.id': z.string(),
    /** `main`, `subagent`, or the purpose of a request of the client itself. */
    role: z.string().catch(''),
    finish_reasons: z.array(z.string()).catch([]),
    input_token_count: count,
    output_token_count: count,
    cached_content_token_count: count,
    total_token_count: count,
  }),
});

/** The usage for the client's token counts. The input includes the cached tokens, and only the total has the thoughts. */
export function geminiUsage(
  counts: Record<'cached' | 'input_tokens' | 'output_tokens' | 'total_tokens', number>,
): Usage {
  const { cached: cacheReadTokens, input_tokens: input } = counts;
  const outputTokens = Math.max(counts.output_tokens, counts.total_tokens - input);
  return { ...NO_USAGE, inputTokens: Math.max(0, input - cacheReadTokens), outputTokens, cacheReadTokens };
}

/** What the telemetry of one process says about its responses. */
export class GeminiTelemetry {
  readonly #path: string;
  readonly #file: GrowingFile;
  readonly #sessionId: string;
  #record = '';
  usage = NO_USAGE;
  /** The finish reason of the session's last response, such as `length`. */
  finishReason: string | undefined;

  constructor({ path, sessionId }: Record<'path' | 'sessionId', string>) {
    this.#path = path;
    this.#file = new GrowingFile(path);
    this.#sessionId = sessionId;
  }

  /** Reads the new records. They are indented JSON, so only their first and last lines start with a brace. */
  async read(): Promise<void> {
    for await (const line of this.#file.newLines()) {
      if (line === '{') this.#record = '';
      if (this.#record.length < MAX_RECORD_CHARS) this.#record += line;
      if (line === '}') this.#endRecord();
    }
  }

  async remove(): Promise<void> {
    await rm(this.#path).catch(ifSystemError);
  }

  #endRecord(): void {
    const response = responseSchema.safeParse(parseJson(this.#record)).data?.attributes;
    this.#record = '';
    // A command of the agent may start another client, which inherits the variables.
    if (response?.['session.id'] !== this.#sessionId) return;
    const used = geminiUsage({
      cached: response.cached_content_token_count,
      input_tokens: response.input_token_count,
      output_tokens: response.output_token_count,
      total_tokens: response.total_token_count,
    });
    this.usage = addUsage(this.usage, used);
    // Each chunk has an entry, which is `stop` if the chunk has no finish reason.
    if (response.role === 'main') this.finishReason = response.finish_reasons.find((one) => one !== 'stop') ?? 'stop';
  }
}
