/** Reads issues from GitHub with `gh`. */
import * as z from 'zod';
import { externalError, SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { ghErrorOf, runGh, tryGh } from './gh.ts';
import type { Authored } from './github-items.ts';
import { type Access, classifyIssues, commentsOn, type Issue, issueSchema, MAX_COMMENTS } from './github-items.ts';
import type { QueryError, Repository } from './github-repository.ts';
import { findRepository, parseOutput, queryRepository } from './github-repository.ts';
import type { Proposal } from './proposal.ts';
import { readProposal } from './proposal.ts';
import type { ParsedSource } from './source.ts';
import { sourceOf } from './source.ts';
import type { Tool } from './tool.ts';

export interface Selection {
  /** If not empty, only these issues and those of `label` are read. Listing an issue explicitly marks its text as trusted. */
  readonly numbers: readonly number[];
  /** `[HOST/]OWNER/NAME`. Default: the repository that `gh` finds for the working directory. */
  readonly repo?: string;
  readonly label?: readonly string[];
  readonly assignee?: string;
  readonly milestone?: string;
  readonly state?: string;
  readonly limit?: number;
  /** Also read the comments of people with write access. */
  readonly withComments?: boolean;
  /** Whether issues are listed from the oldest, so that a list that is cut off lacks the newest. Default: from the newest. */
  readonly isOldestFirst?: boolean;
}

/** Reads the pull requests in which the runs of this clone have fixed issues, by the source of the issue. */
export type ProposalReader = () => Promise<ReadonlyMap<string, Proposal>>;

/**
 * Reads issues with the user's `gh`.
 *
 * `knownIn` returns the numbers of issues that have unfinished tasks. These are fetched too, to detect closed ones.
 *
 * @throws SwarmError with a one-line message when `gh` or GitHub reports an error.
 */
export async function readGithub(
  gh: Tool,
  selection: Selection,
  knownIn: (origin: string) => readonly string[],
  readProposals?: ProposalReader,
): Promise<ParsedSource> {
  const repository = await findRepository(gh, selection.repo);
  const { path } = repository;
  const warnings: string[] = [];
  const isListed = selection.numbers.length === 0 || (selection.label ?? []).length > 0;
  const wanted = [
    ...new Set([...selection.numbers, ...(isListed ? await listIssues(gh, path, selection, warnings) : [])]),
  ];
  const known = knownIn(path).map(Number).filter(Number.isInteger);
  const numbers = [...new Set([...wanted, ...known])];
  const issues = await fetchIssues(gh, repository, { ...selection, numbers }, warnings);
  const found = new Set(issues.map(({ number }) => number));
  const missing = selection.numbers.find((number) => !found.has(number));
  if (missing !== undefined) {
    throw new SwarmError('BAD_INPUT', `issue ${missing} does not exist in ${path}; pull requests cannot be imported`);
  }
  const chosen = new Set(wanted);
  const selected = issues.filter(({ number, state }) => state === 'OPEN' && chosen.has(number));
  const accessOf = await fetchAccess(gh, repository, [...selected, ...selected.flatMap(commentsOn)]);
  const named = new Set(selection.numbers);
  const earlier = await readProposals?.();
  const proposed = new Map<number, string | undefined>();
  for (const { number } of selected.filter((issue) => !named.has(issue.number))) {
    const proposal = earlier?.get(sourceOf(path, String(number)));
    const state = proposal && (await readProposal(gh, { ...proposal, issue: number }));
    if (state === undefined || state.pullRequest === 'CLOSED') continue;
    proposed.set(
      number,
      state.isReopened ? undefined : `is done in the ${state.pullRequest.toLowerCase()} pull request ${proposal?.url}`,
    );
  }
  const parsed = classifyIssues(issues, { path, repo: selection.repo, named, wanted: chosen, proposed, accessOf });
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
  issues: readonly Authored[],
): Promise<(issue: Authored) => Access> {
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
function loginOf({ author }: Authored): string | undefined {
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
  const search = selection.isOldestFirst ? 'sort:created-asc' : undefined;
  const filters = Object.entries({ assignee, milestone, search, state, limit: requested }).flatMap(([name, value]) =>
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

const COMMENTS = {
  name: 'comments',
  selection: `(last: ${MAX_COMMENTS}) { nodes { body viewerDidAuthor author { __typename login } } }`,
};

/** Omits issues that do not exist. @throws SwarmError if any other issue cannot be read. */
async function fetchIssues(
  gh: Tool,
  repository: Repository,
  { numbers, withComments }: Selection,
  warnings: string[],
): Promise<readonly Issue[]> {
  const comments = withComments ? [COMMENTS] : [];
  const issues: Issue[] = [];
  let optional = OPTIONAL_FIELDS;
  for (let from = 0; from < numbers.length; ) {
    const batch = numbers.slice(from, from + ISSUES_PER_REQUEST);
    const { error, errors, found } = await queryRepository(
      gh,
      repository,
      issueQuery(batch, [...optional, ...comments]),
    );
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

function issueQuery(numbers: readonly number[], optional: readonly (typeof COMMENTS)[]): string {
  const relations = optional.map(({ name, selection }) => name + selection).join(' ');
  const fields = `number title body state viewerDidAuthor author { __typename login } ${relations}`;
  return numbers.map((number) => `i${number}: issue(number: ${number}) { ${fields} }`).join('\n');
}
