/** Asks Codex which hooks it has. Source: https://developers.openai.com/codex/app-server */
import type { Writable } from 'node:stream';
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { settingsError } from '../../results/causes.ts';
import type { ClientCall } from '../client.ts';

const hookSchema = z.object({
  key: z.string(),
  eventName: z.string(),
  matcher: z.string().nullish(),
  command: z.string().nullish(),
  async: z.boolean().optional(),
  timeoutSec: z.number().nullish(),
  additionalContextLimit: z.number().nullish(),
  source: z.string(),
  sourcePath: z.string(),
  enabled: z.boolean(),
  currentHash: z.string(),
  trustStatus: z.string(),
});

/** One handler of an event, as the client lists it. */
export type CodexHook = Readonly<z.output<typeof hookSchema>>;

const answerSchema = z.object({
  result: z.object({ data: z.tuple([z.object({ hooks: z.array(hookSchema), errors: z.tuple([]) })]) }),
});

/** Matches the complete line that answers our request. */
const ANSWER = /^.*"id":"hooks".*\n/m;

/**
 * The hooks that the client finds in `directory` with these values for `--config`, whether or not they are trusted.
 *
 * @throws SwarmError BAD_INPUT if it does not list them, or as `query`.
 */
export async function listCodexHooks(
  query: ClientCall['query'],
  directory: string,
  overrides: readonly string[] = [],
): Promise<readonly CodexHook[]> {
  const requests = [
    { id: 'start', method: 'initialize', params: { clientInfo: { name: 'raft-manager', version: '1' } } },
    { id: 'hooks', method: 'hooks/list', params: { cwds: [directory] } },
  ];
  let stdin: Writable | undefined;
  let output = '';
  await query(
    ['app-server', ...overrides.map((one) => `--config=${one}`)],
    {},
    {
      input: requests.map((request) => `${JSON.stringify(request)}\n`).join(''),
      onInput(opened) {
        stdin = opened;
      },
      // The server exits at the end of its input, even if it has not answered.
      onStdout(text) {
        output += text;
        if (ANSWER.test(output)) stdin?.end();
      },
    },
  );
  const { data } = answerSchema.safeParse(parseJson(ANSWER.exec(output)?.[0] ?? ''));
  if (data !== undefined) return data.result.data[0].hooks;
  throw settingsError({
    problem: `Codex did not list your hooks for ${directory}`,
    remedy: 'fix the errors that "codex" shows there, or update Codex',
  });
}
