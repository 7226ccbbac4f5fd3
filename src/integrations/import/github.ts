/** Reads issues from GitHub with `gh`. */
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { runGh } from './gh.ts';
import { Permissions } from './github-access.ts';
import { fetchIssues, type Issue, type IssueField, type IssueRequest } from './github-issues.ts';
import { classifyIssues } from './github-items.ts';
import { findRepository, parseOutput, type Repository } from './github-repository.ts';
import { listTrustees, type TrustRules } from './github-trust.ts';
import type { ParsedSource } from './source.ts';
import type { Tool } from './tool.ts';

export interface Selection extends Pick<IssueRequest, 'onProgress'>, Pick<TrustRules, 'whyNoVouching'> {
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

/** The issues of a selection, before any is skipped. */
export interface SelectedIssues extends Pick<GithubSource, 'issues' | 'permissions' | 'repository' | 'warnings'> {
  readonly gh: Tool;
  readonly selection: Selection;
  /** The numbers of the issues that the selection names or matches, and the open ones among those issues. */
  readonly wanted: ReadonlySet<number>;
  readonly selected: readonly Issue[];
}

/** The issues that a pull request of ours has fixed, by number, with the reason to skip each. A reopened one has none. */
export type ProposedIssues = ReadonlyMap<number, string | undefined>;
export type ProposalReader = (read: SelectedIssues) => Promise<ProposedIssues>;

/** The labels in the values of `--label`. `gh` takes a comma for the end of one. */
export function splitLabels(values: readonly string[] = []): readonly string[] {
  return values.flatMap((names) => names.split(','));
}

/** Reads issues, and turns them into items. @throws SwarmError as `readSelectedIssues` */
export async function readGithub(
  gh: Tool,
  selection: Selection,
  knownIn: (origin: string) => readonly string[],
  readProposals?: ProposalReader,
): Promise<GithubSource> {
  const read = await readSelectedIssues(gh, selection, knownIn);
  return toGithubSource(read, (await readProposals?.(read)) ?? new Map());
}

/**
 * Reads issues with the user's `gh`.
 *
 * `knownIn` returns the numbers of issues that have unfinished tasks. These are fetched too, to detect closed ones.
 *
 * @throws SwarmError with a one-line message when `gh` or GitHub reports an error.
 */
export async function readSelectedIssues(
  gh: Tool,
  selection: Selection,
  knownIn: (origin: string) => readonly string[] = () => [],
): Promise<SelectedIssues> {
  const repository = await findRepository(gh, selection.repo);
  const { path } = repository;
  const warnings: string[] = [];
  const isListed = selection.numbers.length === 0 || (selection.label ?? []).length > 0;
  const wanted = new Set([...selection.numbers, ...(isListed ? await listIssues(gh, path, selection, warnings) : [])]);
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
  const selected = issues.filter(({ number, state }) => state === 'OPEN' && wanted.has(number));
  const permissions = new Permissions(gh, repository);
  await permissions.load(selected.flatMap((issue) => listTrustees(issue, trustedLabels)));
  return { gh, issues, permissions, repository, selected, selection, wanted, warnings };
}

/** Turns issues into items, without those that are `proposed`, untrusted or linked to an open pull request. */
export function toGithubSource(read: SelectedIssues, proposed: ProposedIssues): GithubSource {
  const { issues, permissions, repository, selection, wanted, warnings } = read;
  const { numbers, repo, trustedLabels = [], whyNoVouching } = selection;
  const context = {
    path: repository.path,
    repo,
    labels: splitLabels(selection.label),
    named: new Set(numbers),
    wanted,
    proposed,
    permissions,
    trustedLabels,
    whyNoVouching,
  };
  const parsed = classifyIssues(issues, context);
  const found = new Set(issues.map(({ number }) => number));
  const vanished = [...wanted].filter((number) => !found.has(number));
  const why = 'was deleted or transferred during the import';
  return {
    ...parsed,
    ...{ repository, issues, permissions },
    leftOut: [...parsed.leftOut, ...vanished.map((number) => ({ key: String(number), why }))],
    warnings: [...warnings, ...parsed.warnings],
  };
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
