/** Finds and queries a repository on GitHub with `gh`. */

import { z } from 'zod';
import { externalError, SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { type GhRequest, ghErrorOf, isTimeout, runGh, tryGh } from './gh.ts';
import { sourceOf } from './source.ts';
import type { Tool } from './tool.ts';

export interface Repository {
  /** `owner/name`, with the host before it if that is not github.com. */
  readonly path: string;
  readonly host: string;
  readonly owner: string;
  readonly name: string;
}

const errorSchema = z.object({
  message: z.string(),
  type: z.string().optional(),
  path: z.array(z.unknown()).nullish(),
});
const responseSchema = z.object({
  data: z.object({ repository: z.record(z.string(), z.unknown()).nullish() }).nullish(),
  errors: z.array(errorSchema).default([]),
});

/** Resolves `named`, or the repository of the working directory. @throws SwarmError if it is invalid or `gh` fails. */
export async function findRepository(gh: Tool, named?: string): Promise<Repository> {
  if (named !== undefined && !/^[\w.][^\s]*\/[\w.-]+$/.test(named)) {
    throw new SwarmError('BAD_INPUT', `invalid repository "${named}"; expected --repo OWNER/NAME`);
  }
  const output = await runGh(gh, ['repo', 'view', ...(named === undefined ? [] : [named]), '--json', 'url']);
  return repositoryAt(parseOutput(output, z.object({ url: z.url() })).url);
}

/** The default branch of the repository `path`. @throws SwarmError as `runGh` */
export function defaultBranchOf(gh: Tool, path: string): Promise<string> {
  return runGh(gh, ['repo', 'view', path, '--json=defaultBranchRef', '--jq=.defaultBranchRef.name']);
}

/** `url`: that of the repository's web page, or of one below it. */
export function repositoryAt(url: string): Repository {
  const { host, pathname } = new URL(url);
  const [, owner = '', name = ''] = pathname.split('/');
  return { host, owner, name, path: `${host === 'github.com' ? '' : `${host}/`}${owner}/${name}` };
}

/** The source of an issue of a repository: `OWNER/NAME#NUMBER`. */
export function sourceOfIssue({ path }: Repository, number: number): string {
  return sourceOf(path, String(number));
}

export type QueryError = z.infer<typeof errorSchema>;

/** `isTooLarge`: GitHub has ended the query for its time or its resources. */
export type QueryResult = { readonly errors: readonly QueryError[]; readonly isTooLarge: boolean } & (
  | { readonly found: Readonly<Record<string, unknown>>; readonly error?: never }
  | { readonly found?: never; readonly error: SwarmError }
);

/**
 * Queries `fields` of a repository with GraphQL. With `errors`, the result may be partial.
 *
 * @throws SwarmError if GitHub stays unavailable or the rate limit is used up.
 */
export async function queryRepository(
  gh: Tool,
  { host, name, owner }: Repository,
  fields: string,
  request: Pick<GhRequest, 'isDivisible'> = {},
): Promise<QueryResult> {
  const query = `query($owner: String!, $name: String!) { repository(owner: $owner, name: $name) { ${fields} } }`;
  const body = JSON.stringify({ query, variables: { owner, name } });
  const result = await tryGh(gh, ['api', 'graphql', `--hostname=${host}`, '--input=-'], { ...request, input: body });
  const { data, errors = [] } = responseSchema.safeParse(parseJson(result.stdout)).data ?? {};
  const isTooLarge = isTimeout(result) || errors.some(({ type }) => type === 'RESOURCE_LIMITS_EXCEEDED');
  if (data?.repository != null) return { found: data.repository, errors, isTooLarge };
  const stderr =
    errors[0]?.message ?? (result.exitCode === 0 ? 'the response has an unexpected format' : result.stderr);
  return { error: ghErrorOf({ ...result, stderr }), errors, isTooLarge };
}

export function parseOutput<T>(output: string, schema: z.ZodType<T>): T {
  const { data } = schema.safeParse(parseJson(output));
  if (data !== undefined) return data;
  throw externalError('service', 'cannot parse the output of gh; update gh (https://cli.github.com)');
}
