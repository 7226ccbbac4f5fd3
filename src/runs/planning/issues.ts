/** Turns GitHub issues into the text and the items of a goal. Nothing is written to GitHub. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_BACKLOG_BYTES, MAX_ISSUE_BYTES, MAX_ITEMS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { KIB } from '#base/limits/units.ts';
import { present } from '#base/values/present.ts';
import { counted, listText, oneLine, shortened } from '#base/values/text.ts';
import type { PlannedCriterion } from '#consensus/tasks/goal/goal.ts';
import { readGithub } from '#integrations/import/github.ts';
import { findRepository, type Repository } from '#integrations/import/github-repository.ts';
import { workOf } from '#integrations/import/own-tasks.ts';
import { planImport } from '#integrations/import/plan.ts';
import { wasReopened } from '#integrations/import/proposal.ts';
import type { Item, ParsedSource, SkippedItem } from '#integrations/import/source.ts';
import { sourceOf } from '#integrations/import/source.ts';
import { type Tool, toolNamed } from '#integrations/import/tool.ts';
import { formatIssue, ISSUES_INTRODUCTION, type IssueText } from '#prompts/issue-text.ts';
import { readProposedIssues } from '../read/proposed-issues.ts';
import { readTakenIssues, type TakenIssue } from '../read/taken-issues.ts';
import type { ReadContext, RunContext } from '../record/context.ts';
import type { GoalRequest, GoalSummary } from './goal-plan.ts';
import { selectIssues } from './issue-selection.ts';
import { describeSkips } from './issue-skips.ts';

/** The issues of a request. */
export interface Backlog {
  /** The name of the plan, if the planner gives none. */
  readonly title: string;
  /** The part of the goal that quotes them. */
  readonly text: string;
  /** The criterion that a plan must have for each. */
  readonly items: readonly PlannedCriterion[];
  /** Sentences on the issues that were skipped or left for later. */
  readonly remarks: readonly string[];
}

/** An issue that can be planned, with its section of the goal. */
interface Candidate extends Pick<IssueText, 'id' | 'needs' | 'source' | 'text'> {
  readonly title: string;
  readonly bytes: number;
  readonly isCut: boolean;
}

/**
 * Reads the issues that a request selects, by the rules of `task import`, without those that a run has. Takes the named ones
 * and then the oldest, as far as they fit. Warns of each that is skipped or cut. Undefined if the request selects none.
 *
 * @throws SwarmError BAD_INPUT if no issue is left; the errors of `readGithub`.
 */
export async function readBacklog(
  { issue = [], label = [], limit = MAX_ITEMS, signal }: GoalRequest,
  context: Pick<RunContext, 'cwd'> & ReadContext,
): Promise<Backlog | undefined> {
  if (issue.length + label.length === 0) return undefined;
  const { cwd, warn } = context;
  const gh = toolNamed('gh', cwd, { ...present({ signal }), onRetry: warn });
  const selection = { numbers: issue, label, withComments: true, isOldestFirst: true };
  const read = await readGithub(
    gh,
    selection,
    () => [],
    () => readProposedIssues(context),
  );
  const parsed = await withoutTaken(read, { gh, named: issue, taken: await readTakenIssues(context) });
  const { added, leftOut } = planImport(parsed, [], new Map());
  const { clauses: skipped, flags } = describeSkips(leftOut, parsed.origin);
  for (const text of [...parsed.warnings, ...skipped.map((one) => `skipped: ${one}`)]) warn(text);
  if (flags.length > 0) warn(`to plan skipped issues too, add: ${flags.join(' ')}`);
  const sources = new Set(added.map(({ source }) => source));
  const candidates = parsed.items
    .filter(({ key }) => sources.has(sourceOf(parsed.origin, key)))
    .map((one) => toCandidate(one, parsed));
  if (candidates.length === 0)
    throw new SwarmError('BAD_INPUT', `no open issue of ${parsed.origin} is left to plan; check --label and --issue`);
  const issues = selectIssues(candidates, limit);
  const left = describeRest(candidates, { issues, limit });
  for (const { source } of issues.filter(({ isCut }) => isCut))
    warn(`${source} has more than ${MAX_ISSUE_BYTES / KIB} KiB; the middle of its longest parts is left out`);
  if (left !== undefined) warn(left);
  return {
    title: `Issues of ${parsed.origin}`,
    text: [ISSUES_INTRODUCTION, ...issues.map(({ text }) => text)].join('\n\n'),
    items: issues.map(({ id, source, title }) => ({ id, text: title, item: { source } })),
    remarks: [
      ...(skipped.length === 0 ? [] : [`These issues were skipped: ${skipped.join('; ')}`]),
      ...(left === undefined ? [] : [left]),
    ].map((text) => shortened(text, MAX_STATEMENT_CHARS)),
  };
}

/** Says how many `candidates` are not among the `issues`, and why. Undefined if there are none. */
function describeRest(
  candidates: readonly Candidate[],
  { issues, limit }: { readonly issues: readonly Candidate[]; readonly limit: number },
): string | undefined {
  const rest = candidates.filter((one) => !issues.includes(one)).map(({ source }) => source.replace(/^[^#]*/, ''));
  if (rest.length === 0) return undefined;
  const size = issues.length < limit ? ` and ${MAX_BACKLOG_BYTES / KIB} KiB` : '';
  const count = `${counted(rest.length, 'issue')} ${rest.length === 1 ? 'is' : 'are'}`;
  return `${count} left for the next night, because a plan takes at most ${counted(limit, 'issue')}${size}: ${listText(rest, 5)}`;
}

/** Skips the `taken` issues. One that has landed is planned again if the user has `named` or reopened it. */
async function withoutTaken(
  parsed: ParsedSource,
  {
    gh,
    named,
    taken,
  }: { readonly gh: Tool; readonly named: readonly number[]; readonly taken: ReadonlyMap<string, TakenIssue> },
): Promise<ParsedSource> {
  const skipped: SkippedItem[] = [];
  let repository: Repository | undefined;
  for (const { key } of [...parsed.items, ...parsed.leftOut]) {
    const { landedAt: at, why } = taken.get(sourceOf(parsed.origin, key)) ?? {};
    if (why === undefined) continue;
    if (at === undefined) skipped.push({ key, why });
    else if (!named.includes(Number(key))) {
      repository ??= await findRepository(gh);
      if (!(await wasReopened(gh, { at, issue: Number(key), repository })))
        skipped.push({ key, why, remedy: `--issue ${key}` });
    }
  }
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

function toCandidate({ after, comments = [], key, prompt, title }: Item, { done, origin }: ParsedSource): Candidate {
  const needs = after.filter((other) => !done.has(other)).map((other) => `item-${other}`);
  const issue = { id: `item-${key}`, source: sourceOf(origin, key), needs };
  const section = formatIssue({ ...issue, comments, text: workOf(prompt) });
  return { ...issue, ...section, bytes: Buffer.byteLength(`\n\n${section.text}`), title: oneLine(title) || `#${key}` };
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
