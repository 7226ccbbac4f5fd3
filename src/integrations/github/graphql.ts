/** Sends GraphQL requests with `gh api`. */
import * as z from 'zod';
import { externalError } from '../../protocol/errors.ts';
import { parseJson } from '../../protocol/stored-format.ts';
import { shortened } from '../../protocol/text.ts';
import { plain } from '../../shell/plain-text.ts';

/** The arguments of `gh` for a request on its standard input. */
export function graphqlArguments(host: string): readonly string[] {
  return ['api', 'graphql', `--hostname=${host}`, '--input=-'];
}

/**
 * The `data` of a response. An invalid one is an error: taken for an empty list, it would open a second pull request, or hide
 * a comment.
 *
 * @throws SwarmError BAD_INPUT
 */
export function dataIn<T>(output: string, schema: z.ZodType<T>): T {
  const response = z.object({ data: schema }).safeParse(parseJson(output)).data;
  if (response !== undefined) return response.data;
  throw externalError('service', `unexpected response from GitHub: ${shortened(plain(output), 200) || 'no content'}`);
}
