/** Reads issues from GitHub with `gh`. */
import * as z from 'zod';
import { externalError, SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { ghErrorOf, runGh, tryGh } from './gh.ts';
import { type Access, classifyIssues, type Issue, issueSchema } from './github-items.ts';
import type { ParsedSource } from './source.ts';
import type { Tool } from './tool.ts';

export interface Selection {
  /** If not empty, only these issues are imported. Listing an issue explicitly marks its text as trusted. */
  readonly numbers: readonly number[];
  /** `[HOST/]OWNER/NAME`. Default: the repository that `gh` finds for the working directory. */
  readonly repo?: string;
  readonly label?: readonly string[];
  readonly assignee?: string;
  readonly milestone?: string;
  readonly state?: string;
  readonly limit?: number;
}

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

/**
 * Reads issues with the user's `gh`. Comments are never read, because anyone can write them.
 *
 * `knownIn` returns the numbers of issues that have unfinished tasks. These are fetched too, to detect closed ones.
 *
 * @throws SwarmError with a one-line message when `gh` or GitHub reports an error.
 */
export async function readGithub(
  gh: Tool,
  selection: Selection,
  knownIn: (origin: string) => readonly string[],
): Promise<ParsedSource> {
  const repository = await findRepository(gh, selection.repo);
  const { path } = repository;
  const warnings: string[] = [];
  const wanted = selection.numbers.length > 0 ? selection.numbers : await listIssues(gh, path, selection, warnings);
  const known = knownIn(path).map(Number).filter(Number.isInteger);
  const numbers = [...new Set([...wanted, ...known])];
  const issues = await fetchIssues(gh, repository, numbers, warnings);
  const found = new Set(issues.map(({ number }) => number));
  const missing = selection.numbers.find((number) => !found.has(number));
  if (missing !== undefined) {
    throw new SwarmError('BAD_INPUT', `issue ${missing} does not exist in ${path}; pull requests cannot be imported`);
  }
  const chosen = new Set(wanted);
  const selected = issues.filter(({ number, state }) => state === 'OPEN' && chosen.has(number));
  const accessOf = await fetchAccess(gh, repository, selected);
  const named = new Set(selection.numbers);
  const parsed = classifyIssues(issues, { path, repo: selection.repo, named, wanted: chosen, accessOf });
  const vanished = wanted.filter((number) => !found.has(number));
  const why = 'was deleted or transferred during the import';
  return {
    ...parsed,
    leftOut: [...parsed.leftOut, ...vanished.map((number) => ({ key: String(number), why }))],
    warnings: [...warnings, ...parsed.warnings],
  };
}

/**
 * Queries the permission of each author, with one request each. `authorAssociation` is not sufficient: a `MEMBER` of
 * the organization or a `COLLABORATOR` may have only read access, and a private member with write access is neither.
 */
async function fetchAccess(
  gh: Tool,
  repository: Repository,
  issues: readonly Issue[],
): Promise<(issue: Issue) => Access> {
  const byLogin = new Map<string, Access>();
  for (const issue of issues) {
    const login = loginOf(issue);
    if (login === undefined || issue.viewerDidAuthor || byLogin.has(login)) continue;
    byLogin.set(login, await permissionOf(gh, repository, login));
  }
  return (issue) =>
    issue.viewerDidAuthor ? { kind: 'write' } : (byLogin.get(loginOf(issue) ?? '') ?? { kind: 'no-write' });
}

/** Undefined for a deleted user, and for an app or a placeholder, whose login may be that of an unrelated user. */
function loginOf({ author }: Issue): string | undefined {
  return author === null || ['Bot', 'Mannequin'].includes(author.__typename ?? '') ? undefined : author.login;
}

/**
 * `permission` is the base role: `maintain` is reported as `write`, `triage` as `read`. Source:
 * https://docs.github.com/rest/collaborators/collaborators#get-repository-permissions-for-a-user
 *
 * @throws SwarmError if GitHub stays unavailable or the rate limit is used up.
 */
export async function permissionOf(gh: Tool, { host, name, owner }: Repository, login: string): Promise<Access> {
  const path = `repos/${owner}/${name}/collaborators/${encodeURIComponent(login)}/permission`;
  const result = await tryGh(gh, ['api', path, `--hostname=${host}`]);
  if (result.exitCode !== 0)
    return { kind: 'unknown', cause: result.stderr.trim().split('\n')[0] || ghErrorOf(result).message };
  const { data } = z.object({ permission: z.string() }).safeParse(parseJson(result.stdout));
  if (data === undefined) return { kind: 'unknown', cause: 'the response has no permission field' };
  return { kind: ['admin', 'write'].includes(data.permission) ? 'write' : 'no-write' };
}

/** Resolves `named`, or the repository of the working directory. @throws SwarmError if it is invalid or `gh` fails. */
export async function findRepository(gh: Tool, named?: string): Promise<Repository> {
  if (named !== undefined && !/^[\w.][^\s]*\/[\w.-]+$/.test(named)) {
    throw new SwarmError('BAD_INPUT', `invalid repository "${named}"; expected --repo OWNER/NAME`);
  }
  const output = await runGh(gh, ['repo', 'view', ...(named === undefined ? [] : [named]), '--json', 'url']);
  return repositoryAt(parseOutput(output, z.object({ url: z.url() })).url);
}

/** `url`: that of the repository's web page, or of one below it. */
export function repositoryAt(url: string): Repository {
  const { host, pathname } = new URL(url);
  const [, owner = '', name = ''] = pathname.split('/');
  return { host, owner, name, path: `${host === 'github.com' ? '' : `${host}/`}${owner}/${name}` };
}

/** The result limit of GitHub's search, which `gh` uses for labels and milestones. */
const MAX_SEARCHED = 1_000;

async function listIssues(
  gh: Tool,
  path: string,
  selection: Selection,
  warnings: string[],
): Promise<readonly number[]> {
  const { assignee, label = [], limit = Number.POSITIVE_INFINITY, milestone, state = 'open' } = selection;
  // One more than is needed shows whether the list is complete.
  const requested = Math.min(limit, MAX_TASKS_PER_SUBMISSION) + 1;
  // With `--name=value`, a value that starts with "-" is not parsed as an option.
  const filters = Object.entries({ assignee, milestone, state, limit: requested }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}=${value}`],
  );
  const labels = label.map((name) => `--label=${name}`);
  const output = await runGh(gh, ['issue', 'list', `--repo=${path}`, '--json=number', ...filters, ...labels]);
  const found = parseOutput(output, z.array(z.object({ number: z.int() }))).map(({ number }) => number);
  if (Math.min(limit, found.length) > MAX_TASKS_PER_SUBMISSION) {
    const message = `more than ${MAX_TASKS_PER_SUBMISSION} issues match; narrow the selection with --label, --milestone or --limit`;
    throw new SwarmError('LIMIT_EXCEEDED', message);
  }
  if (found.length > limit) {
    warnings.push(`more issues match than --limit ${limit} allows; the others are not imported`);
  } else if (found.length === MAX_SEARCHED && (label.length > 0 || milestone !== undefined)) {
    warnings.push(`GitHub returns at most ${MAX_SEARCHED} issues for a label or milestone; some may be missing`);
  }
  // Tasks run in submission order, so the oldest issue goes first.
  return found.slice(0, limit).sort((a, b) => a - b);
}

/** Issues are fetched in batches, because one request per issue would exhaust the hourly rate limit. */
const ISSUES_PER_REQUEST = 50;

/** GitHub allows 100 sub-issues and 50 blockers per issue, so one page is expected to hold them all. */
const RELATION = '(first: 100) { pageInfo { hasNextPage } nodes { number state repository { nameWithOwner } } }';

/** Fields that older releases of GitHub Enterprise Server lack, and the consequence for an import. */
const OPTIONAL_FIELDS = [
  { name: 'subIssues', selection: RELATION, warning: 'does not support sub-issues; no issue waits for any' },
  { name: 'blockedBy', selection: RELATION, warning: 'does not support blockers; no issue waits for any' },
  {
    name: 'closedByPullRequestsReferences',
    selection: '(first: 100) { nodes { number state } }',
    warning: 'does not report linked pull requests; issues that have one are imported too',
  },
];

/** Omits issues that do not exist. @throws SwarmError if any other issue cannot be read. */
async function fetchIssues(
  gh: Tool,
  repository: Repository,
  numbers: readonly number[],
  warnings: string[],
): Promise<readonly Issue[]> {
  const issues: Issue[] = [];
  let optional = OPTIONAL_FIELDS;
  for (let from = 0; from < numbers.length; ) {
    const batch = numbers.slice(from, from + ISSUES_PER_REQUEST);
    const { error, errors, found } = await queryRepository(gh, repository, issueQuery(batch, optional));
    if (found !== undefined) {
      issues.push(...batch.flatMap((number) => issueIn(found, number, errors) ?? []));
      from += batch.length;
      continue;
    }
    const unsupported = optional.filter(({ name }) =>
      errors.some(({ message }) => message.includes(`Field '${name}' doesn't exist`)),
    );
    if (unsupported.length === 0) throw error;
    warnings.push(...unsupported.map(({ warning }) => `${repository.host} ${warning}`));
    optional = optional.filter((field) => !unsupported.includes(field));
  }
  return issues;
}

/** A missing issue counts as deleted, which cancels its task. So it must not be missing for another reason. */
function issueIn(
  found: Readonly<Record<string, unknown>>,
  number: number,
  errors: readonly QueryError[],
): Issue | undefined {
  const alias = `i${number}`;
  const own = errors.filter(({ path }) => path?.[1] === undefined || path[1] === alias);
  const failure = own.find(({ type }) => type !== 'NOT_FOUND');
  if (found[alias] === null && failure === undefined) return undefined;
  const { data } = issueSchema.safeParse(found[alias]);
  // An issue is still usable if it only refers to others that the user may not read.
  const unexpected = own.find(({ type }) => type !== 'NOT_FOUND' && type !== 'FORBIDDEN');
  if (data !== undefined && unexpected === undefined) return data;
  const cause = (unexpected ?? failure)?.message ?? 'the response has an unexpected format';
  throw externalError('service', `cannot read issue ${number} from GitHub: ${cause}`);
}

function issueQuery(numbers: readonly number[], optional: typeof OPTIONAL_FIELDS): string {
  const relations = optional.map(({ name, selection }) => name + selection).join(' ');
  const fields = `number title body state viewerDidAuthor author { __typename login } ${relations}`;
  return numbers.map((number) => `i${number}: issue(number: ${number}) { ${fields} }`).join('\n');
}

type QueryError = z.infer<typeof errorSchema>;

type QueryResult = { readonly errors: readonly QueryError[] } & (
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
): Promise<QueryResult> {
  const query = `query($owner: String!, $name: String!) { repository(owner: $owner, name: $name) { ${fields} } }`;
  const body = JSON.stringify({ query, variables: { owner, name } });
  const result = await tryGh(gh, ['api', 'graphql', `--hostname=${host}`, '--input=-'], { input: body });
  const { data, errors = [] } = responseSchema.safeParse(parseJson(result.stdout)).data ?? {};
  if (data?.repository != null) return { found: data.repository, errors };
  const stderr =
    errors[0]?.message ?? (result.exitCode === 0 ? 'the response has an unexpected format' : result.stderr);
  return { error: ghErrorOf({ ...result, stderr }), errors };
}

function parseOutput<T>(output: string, schema: z.ZodType<T>): T {
  const { data } = schema.safeParse(parseJson(output));
  if (data !== undefined) return data;
  throw externalError('service', 'cannot parse the output of gh; update gh (https://cli.github.com)');
}
