/** Reads the parents of the planned issues, and the issues that their text refers to. Those are context, and no items. */

import { listText } from '#base/values/text.ts';
import type { GithubSource } from '#integrations/import/github.ts';
import { fetchIssues, type Issue } from '#integrations/import/github-issues.ts';
import { listShownComments, listTrustees, type TrustRules, whyUntrusted } from '#integrations/import/github-trust.ts';
import type { Tool } from '#integrations/import/tool.ts';
import { listReferences } from '#integrations/issues/references.ts';
import type { IssueText } from '#prompts/issue-text.ts';

const MAX_REFERENCES_PER_ISSUE = 5;
const MAX_CONTEXT_ISSUES = 50;
const MAX_NAMED_ISSUES = 10;

/** The numbers of the issues of the same repository that one issue builds on. */
export interface IssueLinks {
  readonly parent: number | undefined;
  readonly references: readonly number[];
}

/** An issue with the text that agents get of it. */
type PlannedIssue = Pick<IssueText, 'body' | 'remarks' | 'title'> & { readonly issue: Issue };

export interface ContextSources
  extends Pick<GithubSource, 'permissions' | 'repository'>,
    Omit<TrustRules, 'permissions'> {
  readonly gh: Tool;
  warn(text: string): void;
}

/**
 * The links of each of `planned`, and the trusted issues besides those to which they lead, parents first. Warns of those that
 * are left out.
 *
 * @throws SwarmError if GitHub fails.
 */
export async function readIssueContext(
  planned: readonly PlannedIssue[],
  sources: ContextSources,
): Promise<{ readonly links: ReadonlyMap<number, IssueLinks>; readonly context: readonly Issue[] }> {
  const { gh, permissions, repository, trustedLabels, warn } = sources;
  const links = new Map(planned.map((one) => [one.issue.number, findLinks(one, sources)]));
  const all = [...links.values()];
  const linked = [...all.flatMap(({ parent }) => parent ?? []), ...all.flatMap(({ references }) => references)];
  const numbers = [...new Set(linked)].filter((number) => !links.has(number));
  const fields = ['comments', ...(trustedLabels.length === 0 ? [] : (['labels', 'edits', 'events'] as const))] as const;
  // A pull request is not found, and so is left out.
  const found = await fetchIssues(gh, repository, { fields, numbers: numbers.slice(0, MAX_CONTEXT_ISSUES) });
  await permissions.load(found.flatMap((issue) => listTrustees(issue, trustedLabels)));
  const context = found.filter((issue) => whyUntrusted(issue, sources) === undefined);
  await permissions.load(context.flatMap(listShownComments));
  const untrusted = found.filter((issue) => !context.includes(issue)).map(({ number }) => number);
  const texts = [
    ...describeLostContext(untrusted, 'only the text of people with write access is trusted'),
    ...describeLostContext(numbers.slice(MAX_CONTEXT_ISSUES), `a plan takes at most ${MAX_CONTEXT_ISSUES} such issues`),
  ];
  for (const text of texts) warn(text);
  return { links, context };
}

/** The warning that agents do not get the issues with these `numbers`. Empty if there are none. */
export function describeLostContext(numbers: readonly number[], cause: string): readonly string[] {
  const names = listText(
    numbers.map((number) => `#${number}`),
    MAX_NAMED_ISSUES,
  );
  return numbers.length === 0 ? [] : [`agents do not get ${names} as context, because ${cause}`];
}

function findLinks({ body, issue, remarks, title }: PlannedIssue, { repository, warn }: ContextSources): IssueLinks {
  const { number, parent } = issue;
  const other = parent?.repository.nameWithOwner;
  const isOwn = other === `${repository.owner}/${repository.name}`;
  if (parent && !isOwn)
    warn(`agents do not get ${other}#${parent.number}, the parent of #${number}, because it is in another repository`);
  const own = isOwn ? parent?.number : undefined;
  // A comment on a pull request answers several issues that have nothing to do with each other.
  const comments = remarks.filter(({ kind }) => kind === 'comment' || kind === 'reporter');
  const texts = [title, body, ...comments.map(({ text }) => text)];
  const named = new Set(texts.flatMap((text) => listReferences(text, repository)));
  const references = [...named].filter((one) => one !== number && one !== own);
  return { parent: own, references: references.slice(0, MAX_REFERENCES_PER_ISSUE) };
}
