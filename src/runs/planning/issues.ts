/** Turns GitHub issues into the text and the items of a goal. Nothing is written to GitHub. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_BACKLOG_BYTES, MAX_ITEMS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { KIB } from '#base/limits/units.ts';
import { present } from '#base/values/present.ts';
import { counted, listText, oneLine, shortened } from '#base/values/text.ts';
import type { PlannedCriterion } from '#consensus/tasks/goal/goal.ts';
import { type GithubSource, readSelectedIssues, type Selection, toGithubSource } from '#integrations/import/github.ts';
import { type Issue, nodesOf } from '#integrations/import/github-issues.ts';
import { planImport } from '#integrations/import/plan.ts';
import { type SkippedItem, sourceOf } from '#integrations/import/source.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { overridingRepository } from '#integrations/pull-request/remotes.ts';
import { describeStanding } from '#views/issue-standing.ts';
import { type IssueRecords, listProposedIssues, readIssueRecords } from '../read/issue-records.ts';
import type { ReadContext, RunContext } from '../record/context.ts';
import type { GoalRequest, GoalSummary } from './goal-plan.ts';
import { quoteIssue, writeSections } from './issue-sections.ts';
import { selectIssues } from './issue-selection.ts';
import { describeSkips } from './issue-skips.ts';
import { IssueThreads } from './issue-threads.ts';

/** The issues of a request. */
export interface Backlog {
  /** The name of the plan, if the planner gives none. */
  readonly title: string;
  /** The part of the goal that quotes them. */
  readonly text: string;
  /** The criterion that a plan must have for each. */
  readonly items: readonly PlannedCriterion[];
  /** Sentences on the issues that were skipped or left for later, and on those that others are assigned to. */
  readonly remarks: readonly string[];
}

/** An issue that can be planned. */
interface Candidate {
  /** The ids of its item, and of those that must be done first. */
  readonly id: string;
  readonly needs: readonly string[];
  readonly issue: Issue;
}

/**
 * Reads the issues that a request selects, by the rules of `task import`, without those that a run has. Takes the named ones
 * and then the oldest, as far as they fit. Warns of each that is skipped or cut. Undefined if the request selects none.
 *
 * @throws SwarmError BAD_INPUT if no issue is left; the errors of `readSelectedIssues`.
 */
export async function readBacklog(
  request: GoalRequest,
  context: Pick<RunContext, 'cwd' | 'environment'> & ReadContext,
): Promise<Backlog | undefined> {
  const { issue: named = [], label = [], limit = MAX_ITEMS, signal, trustLabel } = request;
  if (named.length + label.length === 0) return undefined;
  const { cwd, warn } = context;
  const gh = toolNamed('gh', cwd, { ...present({ signal }), onRetry: warn });
  // `gh` takes a comma for the end of a label.
  const labels = label.flatMap((names) => names.split(','));
  const trustedLabels = trustLabel ? labels : [];
  const selection: Selection = {
    ...{ numbers: named, label, trustedLabels, isOldestFirst: true, onProgress: request.onReading },
    ...present({ repo: overridingRepository() }),
    fields: ['comments', 'labels', 'assignees', 'parent', ...(trustLabel ? (['history'] as const) : [])],
  };
  const read = await readSelectedIssues(gh, selection);
  const records = await readIssueRecords(read, context);
  const source = withoutTaken(toGithubSource(read, listProposedIssues(records)), records);
  const threads = new IssueThreads({ ...source, gh, records, trustedLabels });
  const { candidates, leftOut } = listCandidates(source);
  // Only the issues that can get into the plan cost further requests.
  const first = selectIssues(
    candidates.map((one) => ({ ...one, bytes: 0 })),
    limit,
  );
  const workedOn = source.issues.filter(
    ({ number }) => leftOut.some(({ key }) => key === String(number)) && records.get(number)?.history.length,
  );
  await threads.load([...first.map(({ issue }) => issue), ...workedOn]);
  const commented = workedOn.filter((issue) => threads.hasNewerComment(issue));
  const { remarks: skipped, warnings } = describeSkips(leftOut, { commented, source, trustLabel });
  for (const text of [...source.warnings, ...warnings]) warn(text);
  if (candidates.length === 0)
    throw new SwarmError('BAD_INPUT', `no open issue of ${source.origin} is left to plan; check --label and --issue`);
  const sources = { ...context, ...source, gh, labels, threads, trustedLabels };
  const issues = selectIssues(
    first.map(({ id, issue, needs }) => quoteIssue(issue, { id, needs }, sources)),
    limit,
  );
  const text = await writeSections(issues, sources);
  const remarks = [describeRest(candidates, { issues, limit }) ?? [], describeAssignees(issues) ?? []].flat();
  for (const remark of remarks) warn(remark);
  return {
    title: `Issues of ${source.origin}`,
    text,
    items: issues.map(({ id, issue, source: name, title }) => ({
      id,
      text: oneLine(title) || `#${issue.number}`,
      item: { source: name },
    })),
    remarks: [...skipped, ...remarks].map((remark) => shortened(remark, MAX_STATEMENT_CHARS)),
  };
}

/** The issues that can be planned, and the others, which include those that need one of the others. */
function listCandidates(source: GithubSource): {
  readonly candidates: readonly Candidate[];
  readonly leftOut: readonly SkippedItem[];
} {
  const { added, leftOut } = planImport(source, [], new Map());
  const sources = new Set(added.map((task) => task.source));
  const issues = new Map(source.issues.map((issue) => [String(issue.number), issue]));
  const candidates = source.items.flatMap(({ after, key }) => {
    const issue = sources.has(sourceOf(source.origin, key)) ? issues.get(key) : undefined;
    const needs = after.filter((other) => !source.done.has(other)).map((other) => `item-${other}`);
    return issue === undefined ? [] : { id: `item-${key}`, needs, issue };
  });
  return { candidates, leftOut };
}

/** Says who besides the user the issues are assigned to. Undefined if there is no one. */
function describeAssignees(issues: readonly Candidate[]): string | undefined {
  const clauses = issues.flatMap(({ issue: { assignees, number } }) => {
    const others = nodesOf(assignees).flatMap(({ isViewer, login }) => (isViewer ? [] : login));
    return others.length === 0 ? [] : `#${number} is assigned to ${others.join(', ')}`;
  });
  return clauses.length === 0 ? undefined : `Others may be working on these issues: ${clauses.join('; ')}`;
}

/** Says how many `candidates` are not among the `issues`, and why. Undefined if there are none. */
function describeRest(
  candidates: readonly Candidate[],
  { issues, limit }: { readonly issues: readonly Candidate[]; readonly limit: number },
): string | undefined {
  const rest = candidates
    .filter((one) => !issues.some(({ id }) => id === one.id))
    .map(({ issue }) => `#${issue.number}`);
  if (rest.length === 0) return undefined;
  const size = issues.length < limit ? ` and ${MAX_BACKLOG_BYTES / KIB} KiB` : '';
  const count = `${counted(rest.length, 'issue')} ${rest.length === 1 ? 'is' : 'are'}`;
  return `${count} left for the next night, because a plan takes at most ${counted(limit, 'issue')}${size}: ${listText(rest, 5)}`;
}

/** Skips the issues that a run has, or has landed. */
function withoutTaken(parsed: GithubSource, records: IssueRecords): GithubSource {
  const skipped = [...parsed.items, ...parsed.leftOut].flatMap(({ key }): SkippedItem | readonly [] => {
    const record = records.get(Number(key));
    if (record?.state === 'in-run') return { key, why: describeStanding(record) };
    return record?.state === 'landed' ? { key, why: describeStanding(record), remedy: `--issue ${key}` } : [];
  });
  const isLeft = ({ key }: { readonly key: string }): boolean => !skipped.some((one) => one.key === key);
  // An issue that has landed blocks no other.
  const done = new Set([...parsed.done, ...skipped.flatMap(({ key, remedy }) => (remedy === undefined ? [] : key))]);
  return {
    ...parsed,
    done,
    items: parsed.items.filter(isLeft),
    leftOut: [...parsed.leftOut.filter(isLeft), ...skipped],
  };
}

/**
 * The summary of a planner's answer, with the titles and sources of the `issues`, which no model chooses. Returns errors if a new
 * plan lacks one. A revision may drop some, and has no `backlog`.
 */
export function withIssues(
  summary: GoalSummary,
  {
    backlog,
    earlier = [],
  }: { readonly backlog: Backlog | undefined; readonly earlier: readonly PlannedCriterion[] | undefined },
): GoalSummary | { readonly errors: readonly string[] } {
  const { assumptions = [], criteria } = summary;
  const missing = backlog?.items.filter(({ id }) => !criteria?.some((one) => one.id === id)) ?? [];
  if (missing.length > 0)
    return { errors: [`"criteria" lacks these items: ${missing.map(({ id }) => id).join(', ')}`] };
  const issues = backlog?.items ?? earlier.filter(({ item }) => item?.source !== undefined);
  const named = criteria?.map((criterion) => {
    const issue = issues.find(({ id }) => id === criterion.id);
    return issue
      ? { ...criterion, text: issue.text, item: { ...present({ source: issue.item?.source }), ...criterion.item } }
      : criterion;
  });
  return {
    ...present({ title: backlog?.title }),
    ...summary,
    ...present({
      criteria: named,
      assumptions: backlog?.remarks.length ? [...assumptions, ...backlog.remarks] : summary.assumptions,
    }),
  };
}
