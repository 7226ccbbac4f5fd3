/** Reads the issues of a run again, and compares them with what its goal quotes. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { type RetryOptions, ShutdownDeadline } from '#base/time/service-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { type IssueName, parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { listText, shortened } from '#base/values/text.ts';
import { isRemovalRefused } from '#domain/item/delivery.ts';
import { type IssueCause, type IssueChange, type IssueReading, isHeldBack } from '#domain/item/issue-reading.ts';
import { type ItemJson, isItemAnswer } from '#domain/item/item.ts';
import { isUnmet, itemState } from '#domain/item/item-state.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { type IssueSection, isSection, labelsIn, quotesComment, quotesText, splitGoal } from '#prompts/issue-text.ts';
import { refName } from '#work/git/place.ts';
import { Permissions } from '../import/github-access.ts';
import { fetchIssues, type Issue } from '../import/github-issues.ts';
import { visibleIssue } from '../import/github-items.ts';
import { defaultBranchOf, repositoryAt } from '../import/github-repository.ts';
import { listSkipReasons } from '../import/github-skips.ts';
import { listShownComments } from '../import/github-trust.ts';
import { type Tool, toolNamed } from '../import/tool.ts';
import { visibleText } from '../import/visible-text.ts';
import type { PullRequestPlan } from '../pull-request/port.ts';
import { type DividedProposals, listHoldReasons } from './held-back.ts';
import { type OpenProposal, readOpenProposals, readRejectedIssues } from './open-proposals.ts';
import { type BacklogWork, type Dismissal, findNeededDuplicates } from './unwanted-work.ts';

const MAX_NAMED_AUTHORS = 3;

/** A goal may quote either form of a text: permissions change, and releases before 0.11.0 treated every author as a stranger. */
const TRUSTS = ['writer', 'stranger'] as const;

/** A landing waits only briefly for GitHub. */
const PATIENCE_MS: Millis = 60_000;

/** The items of a run, and the whole text of its goal. Without that text, only the states of the issues are compared. */
export interface QuotedBacklog extends Pick<BacklogWork, 'items'> {
  readonly goal: string | undefined;
  readonly tasks?: readonly TaskJson[];
  /** The URL of the pull request of an earlier part, and the reading before this one. */
  readonly pullRequest?: string | undefined;
  readonly earlier?: IssueReading | undefined;
}

/** Where a backlog is delivered. */
interface DeliveryPlace {
  readonly cwd: string;
  readonly pullRequest?: PullRequestPlan | undefined;
  /** With it, work that is held back stays in the result, since the other items do not carry it along. */
  readonly prPerItem?: true | undefined;
  /** The ids of the runs whose work the result has. */
  readonly runs?: readonly string[];
  readonly signal?: AbortSignal | undefined;
}

/**
 * What has become of the issues of the items. Undefined if there are none. A failure of GitHub becomes the
 * `error` of the reading.
 */
export async function readIssueChanges(
  backlog: QuotedBacklog,
  place: DeliveryPlace,
): Promise<IssueReading | undefined> {
  const { earlier, items, pullRequest } = backlog;
  const [first] = listNamedIssues(items);
  if (first === undefined) return undefined;
  const retry = briefRetry(place);
  const gh = toolNamed('gh', place.cwd, retry);
  let compared: readonly ComparedIssue[] = [];
  try {
    compared = (await compareBacklog(backlog, place, retry)).map((one) => withHold(one, place));
    const defaultBranch = shortened(await defaultBranchOf(gh, first.path), MAX_LINE_CHARS);
    const rejected = (pullRequest && (await readRejectedIssues(gh, pullRequest))) || [];
    const judged = compared.map((issue) => withRejection(issue, { earlier, rejected }));
    return { changes: listChanges(judged, backlog), defaultBranch };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return { changes: listChanges(compared, backlog), error: shortened(error.message, MAX_LINE_CHARS) };
  }
}

/** Why items must not be delivered now, by their ids, as clauses that follow their names. @throws SwarmError if GitHub fails. */
export async function readHeldBack(backlog: QuotedBacklog, place: DeliveryPlace): Promise<ReadonlyMap<string, string>> {
  const compared = await compareBacklog(backlog, place, briefRetry(place));
  const needed = findNeeded(compared, backlog);
  const held = compared.filter(({ holds, item }) => holds.length > 0 && !needed.has(item.id));
  return new Map(held.map(({ holds, item }) => [item.id, holds.join('; it ')]));
}

/**
 * Why work that has yet to be proposed would give its issue a second pull request of ours, by the ids of the work.
 *
 * @throws SwarmError if GitHub fails.
 */
export async function readProposedElsewhere(
  work: readonly { readonly id: string; readonly source?: string | null | undefined }[],
  place: DeliveryPlace,
): Promise<ReadonlyMap<string, string>> {
  const named = work.filter(({ source }) => parseIssueSource(source));
  if (named.length === 0) return new Map();
  const { others, own } = await divideProposals(place, briefRetry(place));
  const reasons = new Map<string, string>();
  for (const { id, source } of named) {
    const { number, path } = parseIssueSource(source) ?? {};
    const fixes = ({ issues, url }: OpenProposal) => issues.includes(Number(number)) && repositoryAt(url).path === path;
    const earlier = own.some(fixes) ? undefined : others.find(fixes);
    if (earlier !== undefined) reasons.set(id, `is done in the open pull request ${earlier.url}`);
  }
  return reasons;
}

function briefRetry({ signal }: DeliveryPlace): RetryOptions {
  const deadline = new ShutdownDeadline();
  deadline.setIn(PATIENCE_MS);
  return { deadline, ...present({ signal }) };
}

function listNamedIssues(items: readonly ItemJson[]): readonly NamedIssue[] {
  return items.flatMap((item) => {
    const issue = parseIssueSource(item.source);
    return issue === undefined ? [] : { ...issue, item };
  });
}

async function compareBacklog(
  { goal = '', items, tasks = [] }: QuotedBacklog,
  place: DeliveryPlace,
  retry: RetryOptions,
): Promise<readonly ComparedIssue[]> {
  const named = listNamedIssues(items);
  if (named.length === 0) return [];
  const known = { ...(await divideProposals(place, retry)), sections: splitGoal(goal).filter(isSection), tasks };
  const compared: ComparedIssue[] = [];
  for (const group of Map.groupBy(named, ({ path }) => path).values())
    compared.push(...(await compareIssues(toolNamed('gh', place.cwd, retry), group, known)));
  return compared;
}

async function divideProposals(
  { cwd, pullRequest, runs = [] }: DeliveryPlace,
  retry: RetryOptions,
): Promise<DividedProposals> {
  const open = await readOpenProposals({ pullRequest, repository: cwd }, retry);
  const { others = [], own = [] } = Object.groupBy(open, ({ branch }) =>
    branch === pullRequest?.branch || runs.some((id) => branch.includes(`${refName(id)}/`)) ? 'own' : 'others',
  );
  return { others, own };
}

type NamedIssue = IssueName & { readonly item: ItemJson };

interface ComparedIssue extends NamedIssue {
  readonly dismissal: Dismissal | undefined;
  /** How the issue has changed. */
  readonly clauses: readonly string[];
  readonly causes: readonly IssueCause[];
  /** Why its work must not be delivered, as clauses. */
  readonly holds: readonly string[];
}

interface KnownBacklog extends DividedProposals {
  readonly sections: readonly IssueSection[];
  readonly tasks: readonly TaskJson[];
}

/** Compares issues that are all in one repository. */
async function compareIssues(
  gh: Tool,
  named: readonly NamedIssue[],
  { sections, tasks, ...proposals }: KnownBacklog,
): Promise<readonly ComparedIssue[]> {
  const [{ path = '', repository: name = '' } = {}] = named;
  const host = path.slice(0, -name.length);
  const repository = repositoryAt(`https://${host === '' ? 'github.com/' : ''}${path}`);
  const numbers = [...new Set(named.map(({ number }) => Number(number)))];
  const fields = ['stateReason', 'labels', 'comments', 'assignees', 'closedByPullRequestsReferences'] as const;
  const issues = await fetchIssues(gh, repository, { numbers, fields });
  // Duplicates are rare, and older servers refuse the field.
  const repeated = issues.flatMap(({ number, stateReason }) => (stateReason === 'DUPLICATE' ? number : []));
  const duplicates = await fetchIssues(gh, repository, { numbers: repeated, fields: ['stateReason', 'duplicateOf'] });
  const permissions = new Permissions(gh, repository);
  await permissions.load(issues.flatMap(listShownComments));
  return named.map((one) => {
    const issue = issues.find(({ number }) => number === Number(one.number));
    const section = sections.find(({ id }) => id === one.item.id);
    const edits =
      issue && section && itemState(one.item).delivery !== 'landed' ? describeEdits(issue, section, permissions) : [];
    const dismissal = findDismissal(duplicates.find(({ number }) => number === issue?.number) ?? issue, host);
    const causes = dismissal?.as === 'duplicate' ? (['duplicate'] as const) : [];
    const labels = section ? labelsIn(section) : [];
    const facts = { ...proposals, labels, isRequested: isRequested(one.item, tasks) };
    const holds = issue ? listHoldReasons(one.item, issue, facts) : [];
    const clauses = [...new Set([...describeState(issue, labels), ...holds, ...edits])];
    return { ...one, dismissal, causes, clauses, holds };
  });
}

/** Whether the user has asked for an item with a follow-up, or has kept it from being taken out. */
function isRequested(item: ItemJson, tasks: readonly TaskJson[]): boolean {
  const isAnswered = tasks.some((task) => isItemAnswer(task) && item.tasks.includes(bareId(task.id)));
  return isAnswered || isRemovalRefused(item.id, tasks);
}

/** Marks an issue whose work is held back. Unless it has its own pull request, it is dismissed, so that the rest can be delivered. */
function withHold(issue: ComparedIssue, { prPerItem }: DeliveryPlace): ComparedIssue {
  if (issue.holds.length === 0 || issue.dismissal !== undefined) return issue;
  return { ...issue, dismissal: prPerItem ? undefined : { as: 'not-planned' }, causes: ['held-back'] };
}

/** Dismisses an issue whose number is `rejected`. Once its work is taken out, only the clause stays, so that it can get another try. */
function withRejection(
  issue: ComparedIssue,
  { earlier, rejected }: Pick<QuotedBacklog, 'earlier'> & { readonly rejected: readonly number[] },
): ComparedIssue {
  const { id } = issue.item;
  const { delivery, takenOutBy } = itemState(issue.item);
  const clauses = [...issue.clauses, 'was in a pull request that was closed unmerged'];
  const marked: ComparedIssue = { ...issue, clauses, causes: [...issue.causes, 'rejected'] };
  if (takenOutBy === undefined && delivery !== 'landed' && rejected.includes(Number(issue.number)))
    return { ...marked, dismissal: { as: 'not-planned' } };
  const wasRejected = earlier?.changes.some(({ causes, item }) => item === id && causes?.includes('rejected'));
  return wasRejected && takenOutBy !== undefined && isUnmet(issue.item) ? marked : issue;
}

/** `host` is the start of the source of an issue on the same server. */
function findDismissal(issue: Issue | undefined, host: string): Dismissal | undefined {
  if (issue?.state !== 'CLOSED') return undefined;
  if (issue.stateReason !== 'DUPLICATE') return issue.stateReason === 'NOT_PLANNED' ? { as: 'not-planned' } : undefined;
  const of = issue.duplicateOf ?? undefined;
  return { as: 'duplicate', original: of && `${host}${of.repository.nameWithOwner}#${of.number}` };
}

/** The duplicates whose work stays; see `findNeededDuplicates`. */
function findNeeded(
  compared: readonly ComparedIssue[],
  { items, tasks = [] }: QuotedBacklog,
): ReadonlyMap<string, string> {
  const dismissals = new Map(compared.flatMap(({ dismissal, item }) => (dismissal ? [[item.id, dismissal]] : [])));
  const dependencies = new Map(tasks.map(({ dependsOn, id }) => [bareId(id), dependsOn.map(bareId)]));
  return findNeededDuplicates(dismissals, { dependencies, items });
}

function listChanges(compared: readonly ComparedIssue[], backlog: QuotedBacklog): readonly IssueChange[] {
  const { earlier } = backlog;
  const needed = findNeeded(compared, backlog);
  const describe = ({ causes, clauses, dismissal, item, number, path }: ComparedIssue): IssueChange | readonly [] => {
    const { commits, id } = item;
    const { delivery } = itemState(item);
    const line = (rest = ''): IssueChange => ({
      item: id,
      text: shortened(`${path}#${number} ${clauses.join('; it ')}${rest}`, MAX_LINE_CHARS),
      causes,
    });
    // It is expected that an issue is closed as completed once its work has landed.
    if (delivery === 'landed') return dismissal && commits ? line(', but its work has already landed') : [];
    if (commits !== undefined && needed.has(id) && delivery !== 'skipped')
      return line(`; its work stays, because ${needed.get(id)} needs it`);
    return clauses.length === 0 ? [] : { ...line(), ...(dismissal && { isNotPlanned: true }) };
  };
  // An item that was held back and taken out keeps the reason for that, whatever has become of its issue since.
  const findKept = (item: ItemJson): IssueChange | undefined =>
    isUnmet(item) && isHeldBack(earlier, item.id)
      ? earlier?.changes.find((one) => one.item === item.id && one.isNotPlanned)
      : undefined;
  return compared.flatMap((issue) => findKept(issue.item) ?? describe(issue));
}

/** What must have changed since an issue was planned. One that the user has named may always have been someone else's. */
function describeState(issue: Issue | undefined, labels: readonly string[]): readonly string[] {
  if (issue === undefined) return ['was deleted or transferred'];
  const reasons = listSkipReasons(issue, labels);
  return reasons.flatMap(({ kind, text }) => (kind === 'closed' || kind === 'unlabelled' ? text : []));
}

/** How an issue differs from its section, as clauses. They have none of its text, which no one has reviewed. */
function describeEdits(issue: Issue, section: IssueSection, permissions: Permissions): readonly string[] {
  const added = listShownComments(issue).filter(
    (comment) =>
      permissions.canWrite(comment) &&
      !TRUSTS.some((trust) => quotesComment(section, visibleText(comment.body, trust))),
  );
  const authors = [...new Set(added.map(({ author }) => author?.login ?? ''))];
  const isQuoted = TRUSTS.some((trust) => quotesText(section, visibleIssue(issue, trust)));
  return [
    ...(isQuoted ? [] : ['has changed: its title or body was edited']),
    ...(authors.length === 0 ? [] : [`has a new comment by ${listText(authors, MAX_NAMED_AUTHORS)}`]),
  ];
}
