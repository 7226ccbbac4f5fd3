/** Reads the issues of a run again, and compares them with what its goal quotes. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { ShutdownDeadline } from '#base/time/service-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { type IssueName, parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { listText, shortened } from '#base/values/text.ts';
import type { IssueCause, IssueChange, IssueReading } from '#domain/item/issue-reading.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { isUnmet, itemState } from '#domain/item/item-state.ts';
import { type IssueSection, isSection, labelsIn, quotesComment, quotesText, splitGoal } from '#prompts/issue-text.ts';
import { Permissions } from '../import/github-access.ts';
import { fetchIssues, type Issue } from '../import/github-issues.ts';
import { visibleIssue } from '../import/github-items.ts';
import { defaultBranchOf, repositoryAt } from '../import/github-repository.ts';
import { labelsAmong, listShownComments } from '../import/github-trust.ts';
import { readRejectedIssues } from '../import/proposal.ts';
import { type Tool, toolNamed } from '../import/tool.ts';
import { visibleText } from '../import/visible-text.ts';
import { type BacklogWork, type Dismissal, findNeededDuplicates } from './unwanted-work.ts';

const MAX_NAMED_AUTHORS = 3;

/** A goal may quote either form of a text: permissions change, and releases before 0.11.0 treated every author as a stranger. */
const TRUSTS = ['writer', 'stranger'] as const;

/** A landing waits only briefly for GitHub. */
const PATIENCE_MS: Millis = 60_000;

/** The items of a run, and the whole text of its goal. Without that text, only the states of the issues are compared. */
export interface QuotedBacklog extends BacklogWork {
  readonly goal: string | undefined;
  /** The URL of the pull request of an earlier part, and the reading before this one. */
  readonly pullRequest?: string | undefined;
  readonly earlier?: IssueReading | undefined;
}

/**
 * What has become of the issues of the items. Undefined if there are none. A failure of GitHub becomes the
 * `error` of the reading.
 */
export async function readIssueChanges(
  { earlier, goal = '', pullRequest, ...work }: QuotedBacklog,
  { cwd, signal }: { readonly cwd: string; readonly signal?: AbortSignal | undefined },
): Promise<IssueReading | undefined> {
  const named = work.items.flatMap((item) => {
    const issue = parseIssueSource(item.source);
    return issue === undefined ? [] : { ...issue, item };
  });
  const [first] = named;
  if (first === undefined) return undefined;
  const deadline = new ShutdownDeadline();
  deadline.setIn(PATIENCE_MS);
  const gh = toolNamed('gh', cwd, { deadline, ...present({ signal }) });
  const sections = splitGoal(goal).filter(isSection);
  const compared: ComparedIssue[] = [];
  try {
    for (const path of new Set(named.map((one) => one.path)))
      compared.push(
        ...(await compareIssues(
          gh,
          named.filter((one) => one.path === path),
          sections,
        )),
      );
    const defaultBranch = shortened(await defaultBranchOf(gh, first.path), MAX_LINE_CHARS);
    const rejected = (pullRequest && (await readRejectedIssues(gh, pullRequest))) || [];
    const judged = compared.map((issue) => withRejection(issue, { earlier, rejected }));
    return { changes: listChanges(judged, work), defaultBranch };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return { changes: listChanges(compared, work), error: shortened(error.message, MAX_LINE_CHARS) };
  }
}

type NamedIssue = IssueName & { readonly item: ItemJson };

interface ComparedIssue extends NamedIssue {
  readonly dismissal: Dismissal | undefined;
  /** How the issue has changed. */
  readonly clauses: readonly string[];
  readonly causes: readonly IssueCause[];
}

/** Compares issues that are all in one repository. */
async function compareIssues(
  gh: Tool,
  named: readonly NamedIssue[],
  sections: readonly IssueSection[],
): Promise<readonly ComparedIssue[]> {
  const [{ path = '', repository: name = '' } = {}] = named;
  const host = path.slice(0, -name.length);
  const repository = repositoryAt(`https://${host === '' ? 'github.com/' : ''}${path}`);
  const numbers = [...new Set(named.map(({ number }) => Number(number)))];
  const issues = await fetchIssues(gh, repository, { numbers, fields: ['stateReason', 'labels', 'comments'] });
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
    return { ...one, dismissal, causes, clauses: [...describeState(issue), ...edits] };
  });
}

/** Dismisses an issue whose number is `rejected`. Once its work is taken out, only the clause stays, so that it can get another try. */
function withRejection(
  issue: ComparedIssue,
  { earlier, rejected }: Pick<QuotedBacklog, 'earlier'> & { readonly rejected: readonly string[] },
): ComparedIssue {
  const { id } = issue.item;
  const { delivery, takenOutBy } = itemState(issue.item);
  const clauses = [...issue.clauses, 'was in a pull request that was closed unmerged'];
  const marked: ComparedIssue = { ...issue, clauses, causes: [...issue.causes, 'rejected'] };
  if (takenOutBy === undefined && delivery !== 'landed' && rejected.includes(issue.number))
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

function listChanges(compared: readonly ComparedIssue[], work: BacklogWork): readonly IssueChange[] {
  const dismissals = new Map(compared.flatMap(({ dismissal, item }) => (dismissal ? [[item.id, dismissal]] : [])));
  const needed = findNeededDuplicates(dismissals, work);
  return compared.flatMap(({ causes, clauses, dismissal, item, number, path }) => {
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
  });
}

function describeState(issue: Issue | undefined): readonly string[] {
  if (issue === undefined) return ['was deleted or transferred'];
  const { state, stateReason } = issue;
  return state === 'OPEN'
    ? []
    : [`was closed${stateReason ? ` as ${stateReason.toLowerCase().replace('_', ' ')}` : ''}`];
}

/** How an issue differs from its section, as clauses. They have none of its text, which no one has reviewed. */
function describeEdits(issue: Issue, section: IssueSection, permissions: Permissions): readonly string[] {
  const lost = labelsIn(section).filter((name) => labelsAmong(issue, [name]).length === 0);
  const added = listShownComments(issue).filter(
    (comment) =>
      permissions.canWrite(comment) &&
      !TRUSTS.some((trust) => quotesComment(section, visibleText(comment.body, trust))),
  );
  const authors = [...new Set(added.map(({ author }) => author?.login ?? ''))];
  const isQuoted = TRUSTS.some((trust) => quotesText(section, visibleIssue(issue, trust)));
  return [
    ...lost.map((name) => `has lost the label "${name}"`),
    ...(isQuoted ? [] : ['has changed: its title or body was edited']),
    ...(authors.length === 0 ? [] : [`has a new comment by ${listText(authors, MAX_NAMED_AUTHORS)}`]),
  ];
}
