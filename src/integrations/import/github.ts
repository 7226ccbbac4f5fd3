/** Reads issues from GitHub with `gh`. */
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { runGh } from './gh.ts';
import { Permissions } from './github-access.ts';
import { fetchIssues, type Issue, type IssueField, type IssueRequest, isReopenedAfter } from './github-issues.ts';
import { classifyIssues } from './github-items.ts';
import { findRepository, parseOutput, type Repository } from './github-repository.ts';
import { listTrustees } from './github-trust.ts';
import { type Proposal, readPullRequest } from './proposal.ts';
import { type ParsedSource, sourceOf } from './source.ts';
import type { Tool } from './tool.ts';

export interface Selection extends Pick<IssueRequest, 'onProgress'> {
  /** If not empty, only these issues and those of `label` are read. Listing an issue explicitly marks its text as trusted. */
  readonly numbers: readonly number[];
  /** `[HOST/]OWNER/NAME`. Default: the repository that `gh` finds for the working directory. */
  readonly repo?: string;
  readonly label?: readonly string[];
  readonly assignee?: string;
  readonly milestone?: string;
  readonly state?: string;
  readonly limit?: number;
  /** The fields to read besides those that an import needs. */
  readonly fields?: readonly IssueField[];
  /** The labels that vouch for an issue; see `TrustRules`. */
  readonly trustedLabels?: readonly string[];
  /** Whether issues are listed from the oldest, so that a list that is cut off lacks the newest. Default: from the newest. */
  readonly isOldestFirst?: boolean;
}

/** The items of a repository, with what was read for them. */
export interface GithubSource extends ParsedSource {
  readonly repository: Repository;
  readonly issues: readonly Issue[];
  readonly permissions: Permissions;
}

const IMPORT_FIELDS: readonly IssueField[] = ['subIssues', 'blockedBy', 'closedByPullRequestsReferences', 'reopened'];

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
): Promise<GithubSource> {
  const repository = await findRepository(gh, selection.repo);
  const { path } = repository;
  const warnings: string[] = [];
  const isListed = selection.numbers.length === 0 || (selection.label ?? []).length > 0;
  const wanted = [
    ...new Set([...selection.numbers, ...(isListed ? await listIssues(gh, path, selection, warnings) : [])]),
  ];
  const known = knownIn(path).map(Number).filter(Number.isInteger);
  const numbers = [...new Set([...wanted, ...known])];
  const { fields = [], onProgress, trustedLabels = [] } = selection;
  const onWarning = (text: string): void => void warnings.push(text);
  const issues = await fetchIssues(gh, repository, {
    fields: [...IMPORT_FIELDS, ...fields],
    numbers,
    onProgress,
    onWarning,
  });
  const found = new Set(issues.map(({ number }) => number));
  const missing = selection.numbers.find((number) => !found.has(number));
  if (missing !== undefined) {
    throw new SwarmError('BAD_INPUT', `issue ${missing} does not exist in ${path}; pull requests cannot be imported`);
  }
  const chosen = new Set(wanted);
  const selected = issues.filter(({ number, state }) => state === 'OPEN' && chosen.has(number));
  const permissions = new Permissions(gh, repository);
  await permissions.load(selected.flatMap((issue) => listTrustees(issue, trustedLabels)));
  const named = new Set(selection.numbers);
  const earlier = await readProposals?.();
  const proposed = await findProposed(gh, selected, ({ number }) =>
    named.has(number) ? undefined : earlier?.get(sourceOf(path, String(number))),
  );
  const parsed = classifyIssues(issues, {
    path,
    repo: selection.repo,
    named,
    wanted: chosen,
    proposed,
    permissions,
    trustedLabels,
  });
  const vanished = wanted.filter((number) => !found.has(number));
  const why = 'was deleted or transferred during the import';
  return {
    ...parsed,
    ...{ repository, issues, permissions },
    leftOut: [...parsed.leftOut, ...vanished.map((number) => ({ key: String(number), why }))],
    warnings: [...warnings, ...parsed.warnings],
  };
}

/** The issues that a pull request of this clone has fixed, with the reason to skip each. A reopened one has none. */
async function findProposed(
  gh: Tool,
  issues: readonly Issue[],
  proposalOf: (issue: Issue) => Proposal | undefined,
): Promise<ReadonlyMap<number, string | undefined>> {
  const states = new Map<string, string | undefined>();
  const proposed = new Map<number, string | undefined>();
  for (const issue of issues) {
    const proposal = proposalOf(issue);
    if (proposal === undefined) continue;
    const { endedAt, url } = proposal;
    if (!states.has(url)) states.set(url, (await readPullRequest(gh, url))?.state.toLowerCase());
    const state = states.get(url) ?? 'closed';
    if (state === 'closed') continue;
    proposed.set(
      issue.number,
      isReopenedAfter(issue, endedAt) ? undefined : `is done in the ${state} pull request ${url}`,
    );
  }
  return proposed;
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
