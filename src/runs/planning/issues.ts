/** Turns GitHub issues into the text and the items of a goal. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_BACKLOG_BYTES, MAX_ITEMS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { KIB } from '#base/limits/units.ts';
import { present } from '#base/values/present.ts';
import { counted, listText, oneLine, shortened } from '#base/values/text.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import { readSelectedIssues, splitLabels } from '#integrations/import/github.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { overridingRepository } from '#integrations/pull-request/remotes.ts';
import { claimIssues, type IssueClaim, type IssuePlanning, lockSelection } from '#swarm/data-dir/plannings.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { readIssueRecords } from '../read/issue-records.ts';
import { readCloneHistory } from '../read/issue-tries.ts';
import type { ReadContext, RunContext } from '../record/context.ts';
import type { ExtendedPull } from '../result/extended-pull.ts';
import { pointToPulls, tellWaitingIssues } from '../result/issue-comments.ts';
import { describeChanges } from './earlier-change.ts';
import { checkEarlierRefusal } from './earlier-refusal.ts';
import type { GoalRequest, GoalSummary } from './goal-plan.ts';
import { listCandidates, type ReadyIssue } from './issue-candidates.ts';
import { quoteIssue, writeSections } from './issue-sections.ts';
import { selectIssues } from './issue-selection.ts';
import { describeReturns, describeSkips } from './issue-skips.ts';
import { listToldTries } from './issue-threads.ts';
import type { CheckedAnswer } from './planner.ts';
import { whyNoStrangers, whyStrict } from './strangers.ts';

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
  /** Whether `text` quotes someone without write access, because a label vouches for it. */
  readonly hasStrangers: boolean;
  /** The mode that such text needs, unless the user has chosen one. */
  readonly sandbox?: 'strict';
  /** Keeps another `plan` from taking them. The caller releases it. */
  readonly claim: IssueClaim;
}

interface Context extends Pick<RunContext, 'cwd' | 'environment'>, ReadContext {
  readonly projectKeys: ProjectKeys;
  /** The pull request that the plan adds to. It then takes only the named issues of that. */
  readonly extended?: ExtendedPull | undefined;
}

/**
 * Reads the issues that a request selects, by the rules of `task import`, and claims those that are ready. Takes the named ones
 * and then the oldest, as far as they fit. Warns of each that is skipped or cut. Undefined if the request selects none.
 *
 * @throws SwarmError BAD_INPUT, with `details.isEmpty` if no issue is left; the errors of `readSelectedIssues`.
 */
export async function readBacklog(request: GoalRequest, context: Context): Promise<Backlog | undefined> {
  const { issue: named = [], label = [], signal } = request;
  if (named.length + label.length === 0) return undefined;
  const unlock = await lockSelection(context.project, signal);
  try {
    const { marks, ...backlog } = await selectBacklog(request, context);
    const claim = claimIssues(context.project, { marks, ...(request.comment === false && { isSilent: true }) });
    return { ...backlog, claim };
  } finally {
    unlock();
  }
}

async function selectBacklog(
  request: GoalRequest,
  context: Context,
): Promise<Omit<Backlog, 'claim'> & Pick<IssuePlanning, 'marks'>> {
  const { goal = '', issue: named = [], label = [], runOptions, signal, trustLabel } = request;
  const { cwd, extended, warn } = context;
  const gh = toolNamed('gh', cwd, { ...present({ signal }), onRetry: warn });
  const labels = splitLabels(label);
  const trustedLabels = trustLabel ? labels : [];
  const planning = { ...request, ...context };
  const whyNoVouching = await whyNoStrangers(planning);
  const read = await readSelectedIssues(gh, {
    ...{ numbers: named, label, trustedLabels, whyNoVouching, isOldestFirst: true, onProgress: request.onReading },
    ...present({ repo: overridingRepository() }),
    fields: ['comments', 'labels', 'assignees', 'parent', 'events', ...(trustLabel ? (['edits'] as const) : [])],
  });
  const repository = await findRepository(cwd);
  const records = await readIssueRecords(read, { goal, history: await readCloneHistory(context), repository });
  const { candidates, leftOut, source } = listCandidates(read, records, extended);
  const { remarks: skipped, warnings } = describeSkips(leftOut, { records, source, trustLabel });
  for (const text of [...source.warnings, ...warnings]) warn(text);
  const waiting = leftOut.flatMap(({ isWaiting, key }) => (isWaiting && records.get(Number(key))) || []);
  if (request.comment) {
    const commenting = { ...context, signal: signal ?? new AbortController().signal };
    await tellWaitingIssues(waiting, commenting);
    await pointToPulls(leftOut, { ...commenting, issues: source.issues, records });
  }
  // An addition opens no pull request, so the open ones do not limit it.
  const { cause: whyLimited, limit } = await findLimit(extended ? { ...request, prPerItem: false } : request, cwd);
  if (candidates.length === 0) {
    const cause =
      leftOut.length === 0 ? '; check --label and --issue' : `: ${counted(leftOut.length, 'issue')} skipped`;
    throw new SwarmError('BAD_INPUT', `no open issue of ${source.origin} is left to plan${cause}`, { isEmpty: true });
  }
  await checkEarlierRefusal(records, request, { ...context, repository });
  // Only the issues that can get into the plan cost further work.
  const first = selectIssues(
    candidates.map((one) => ({ ...one, bytes: 0 })),
    limit,
  );
  const tries = first.flatMap(({ issue }) => listToldTries(issue, records));
  const changes = await describeChanges(tries, { ...context, agentFiles: runOptions?.agentFile ?? [], repository });
  const sources = { ...context, ...source, changes, gh, labels, records, trustedLabels, whyNoVouching };
  const issues = selectIssues(
    first.map(({ id, issue, needs }) =>
      quoteIssue(issue, { id, needs }, named.includes(issue.number) ? { ...sources, labels: [] } : sources),
    ),
    limit,
  );
  const { text, vouched } = await writeSections(issues, sources);
  const returns = describeReturns(
    issues.map(({ issue }) => issue),
    records,
  );
  const strictness = whyStrict(vouched, planning);
  const remarks = [describeRest(candidates, { issues, limit, whyLimited }) ?? [], strictness ?? []].flat();
  for (const line of [...returns, ...remarks]) warn(line);
  const planned = issues.flatMap(({ issue }) => records.get(issue.number) ?? []);
  return {
    title: `Issues of ${source.origin}`,
    text,
    hasStrangers: vouched.length > 0,
    ...(strictness !== undefined && { sandbox: 'strict' }),
    items: issues.map(({ id, issue, source: name, title }) => ({
      id,
      text: oneLine(title) || `#${issue.number}`,
      item: { source: name },
    })),
    remarks: [...skipped, ...remarks].map((remark) => shortened(remark, MAX_STATEMENT_CHARS)),
    marks: Object.fromEntries(planned.map((record) => [record.source, record.mark])),
  };
}

/** The default limit with `prPerItem`: about as many pull requests as a team reviews in a day. */
const DEFAULT_PULL_LIMIT = 10;

/**
 * The most issues of this plan. With `prPerItem`, our open pull requests count too, and `cause` says so.
 *
 * @throws SwarmError BAD_INPUT with `details.isEmpty` if they leave no room.
 */
async function findLimit(
  request: GoalRequest,
  cwd: string,
): Promise<{ readonly limit: number; readonly cause: string }> {
  const { prPerItem, limit = prPerItem ? DEFAULT_PULL_LIMIT : MAX_ITEMS, signal } = request;
  const pulls = prPerItem
    ? await ownPullsIn({ repository: await findRepository(cwd) }, present({ signal }))
    : undefined;
  const open = (await pulls?.listOwn())?.length ?? 0;
  const fact = `--limit is ${limit}, and ${counted(open, 'pull request')} of earlier nights ${open === 1 ? 'is' : 'are'} open`;
  if (open < limit) return { limit: limit - open, cause: open === 0 ? '' : ` (${fact})` };
  throw new SwarmError('BAD_INPUT', `no issue is planned: ${fact}; merge or close some, or raise --limit`, {
    isEmpty: true,
  });
}

/** Says how many `candidates` are not among the `issues`, and why. Undefined if there are none. */
function describeRest(
  candidates: readonly ReadyIssue[],
  {
    issues,
    limit,
    whyLimited,
  }: { readonly issues: readonly ReadyIssue[]; readonly limit: number; readonly whyLimited: string },
): string | undefined {
  const rest = candidates
    .filter((one) => !issues.some(({ id }) => id === one.id))
    .map(({ issue }) => `#${issue.number}`);
  if (rest.length === 0) return undefined;
  const size = issues.length < limit ? ` and ${MAX_BACKLOG_BYTES / KIB} KiB` : '';
  const count = `${counted(rest.length, 'issue')} ${rest.length === 1 ? 'is' : 'are'}`;
  return `${count} left for the next night, because a plan takes at most ${counted(limit, 'issue')}${size}${whyLimited}: ${listText(rest, 5)}`;
}

/**
 * Takes the answer of a planner that has written no plan for a backlog. It must give each issue an outcome. That is recorded, so that
 * the next night does not pay for the same answer.
 */
export function withoutPlan(answer: CheckedAnswer<never>, { claim, items }: Backlog): CheckedAnswer<never> {
  if ('noPlanReason' in answer) {
    const error = 'give each item that needs no task an "outcome" in "criteria", instead of "noPlanReason"';
    return { errors: [error], said: answer.noPlanReason };
  }
  if (!('refusal' in answer) || answer.idle === undefined) return answer;
  const outcomes = items.flatMap(({ id, item }) => {
    const outcome = answer.idle?.find((one) => one.id === id)?.item?.outcome;
    return item?.source === undefined || outcome === undefined ? [] : [[item.source, outcome] as const];
  });
  claim.record({ outcomes: Object.fromEntries(outcomes) });
  return answer;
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
