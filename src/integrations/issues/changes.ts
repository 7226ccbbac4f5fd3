/** Reads the issues of a run again, and compares them with what its goal quotes. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { ShutdownDeadline } from '#base/time/service-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { type IssueName, parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { listText, shortened } from '#base/values/text.ts';
import type { IssueChange, IssueReading } from '#consensus/tasks/goal/issue-reading.ts';
import type { ItemJson } from '#consensus/tasks/goal/item.ts';
import { type IssueSection, isSection, labelsIn, quotesComment, quotesText, splitGoal } from '#prompts/issue-text.ts';
import { Permissions } from '../import/github-access.ts';
import { fetchIssues, type Issue } from '../import/github-issues.ts';
import { visibleIssue } from '../import/github-items.ts';
import { defaultBranchOf, repositoryAt } from '../import/github-repository.ts';
import { labelsAmong, listShownComments } from '../import/github-trust.ts';
import { type Tool, toolNamed } from '../import/tool.ts';
import { visibleText } from '../import/visible-text.ts';

const MAX_NAMED_AUTHORS = 3;

/** A goal may quote either form of a text: permissions change, and releases before 0.11.0 treated every author as a stranger. */
const TRUSTS = ['writer', 'stranger'] as const;

/** A landing waits only briefly for GitHub. */
const PATIENCE_MS: Millis = 60_000;

/** The items of a run, and the whole text of its goal. Without that text, only the states of the issues are compared. */
export interface QuotedBacklog {
  readonly goal: string | undefined;
  readonly items: readonly ItemJson[];
}

/**
 * What has become of the issues of the items that have not landed. Undefined if there are none. A failure of GitHub becomes the
 * `error` of the reading.
 */
export async function readIssueChanges(
  { goal = '', items }: QuotedBacklog,
  { cwd, signal }: { readonly cwd: string; readonly signal?: AbortSignal | undefined },
): Promise<IssueReading | undefined> {
  const named = items.flatMap(({ delivery, id, source }) => {
    const issue = delivery === 'landed' ? undefined : parseIssueSource(source);
    return issue === undefined ? [] : { ...issue, id };
  });
  const [first] = named;
  if (first === undefined) return undefined;
  const deadline = new ShutdownDeadline();
  deadline.setIn(PATIENCE_MS);
  const gh = toolNamed('gh', cwd, { deadline, ...present({ signal }) });
  const sections = splitGoal(goal).filter(isSection);
  const changes: IssueChange[] = [];
  try {
    for (const path of new Set(named.map((one) => one.path)))
      changes.push(
        ...(await compareIssues(
          gh,
          named.filter((one) => one.path === path),
          sections,
        )),
      );
    return { changes, defaultBranch: shortened(await defaultBranchOf(gh, first.path), MAX_LINE_CHARS) };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return { changes, error: shortened(error.message, MAX_LINE_CHARS) };
  }
}

/** The changes of issues that are all in one repository. `id` is that of an item. */
async function compareIssues(
  gh: Tool,
  named: readonly (IssueName & { readonly id: string })[],
  sections: readonly IssueSection[],
): Promise<readonly IssueChange[]> {
  const [{ path = '', repository: name } = {}] = named;
  const repository = repositoryAt(`https://${path === name ? 'github.com/' : ''}${path}`);
  const numbers = [...new Set(named.map(({ number }) => Number(number)))];
  const issues = await fetchIssues(gh, repository, { numbers, fields: ['stateReason', 'labels', 'comments'] });
  const permissions = new Permissions(gh, repository);
  await permissions.load(issues.flatMap(listShownComments));
  return named.flatMap(({ id, number }) => {
    const issue = issues.find((one) => one.number === Number(number));
    const section = sections.find((one) => one.id === id);
    const clauses = [...describeState(issue), ...(issue && section ? describeEdits(issue, section, permissions) : [])];
    const text = shortened(`${path}#${number} ${clauses.join('; it ')}`, MAX_LINE_CHARS);
    return clauses.length === 0 ? [] : { item: id, text, ...(isNotPlanned(issue) && { isNotPlanned: true }) };
  });
}

function isNotPlanned(issue: Issue | undefined): boolean {
  return issue?.state === 'CLOSED' && issue.stateReason === 'NOT_PLANNED';
}

function describeState(issue: Issue | undefined): readonly string[] {
  if (issue === undefined) return ['was deleted or transferred'];
  const reason = issue.stateReason ? ` as ${issue.stateReason.toLowerCase().replace('_', ' ')}` : '';
  return issue.state === 'OPEN' ? [] : [`was closed${reason}`];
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
