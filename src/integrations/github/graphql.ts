/** Sends GraphQL requests with `gh api`. */
import * as z from 'zod';
import { externalError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { plain } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';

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
  const data = partialDataIn(output, schema);
  if (data !== undefined) return data;
  // A proxy or the login page of a network has answered instead.
  const kind = output.trimStart().startsWith('<') ? 'unavailable' : 'service';
  throw externalError(kind, `unexpected response from GitHub: ${shortened(plain(output), 200) || 'no content'}`);
}

/** `gh` fails for an error in any field, but prints the response, in which only that field is null. Undefined if it is invalid. */
export function partialDataIn<T>(output: string, schema: z.ZodType<T>): T | undefined {
  return z.object({ data: schema }).safeParse(parseJson(output)).data?.data;
}

const refusals = z.object({
  errors: z.array(z.object({ type: z.literal('FORBIDDEN'), path: z.array(z.unknown()) })).min(1),
});

/** Whether a response has errors, and each says that the token may not read one of `fields`, or a part of it. */
export function refusesOnly(output: string, fields: readonly unknown[]): boolean {
  const { errors } = refusals.safeParse(parseJson(output)).data ?? {};
  return errors?.every(({ path }) => path.some((field) => fields.includes(field))) ?? false;
}
