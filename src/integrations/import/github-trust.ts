/** Decides which texts of an issue may reach an agent. Pure. */

import { findRecordComments } from '../issues/own-comments.ts';
import { type Authored, loginOf, type Permissions } from './github-access.ts';
import { type Issue, type IssueComment, type IssueEvent, nodesOf, PAGE_SIZE } from './github-issues.ts';

export interface TrustRules {
  readonly permissions: Pick<Permissions, 'canWrite' | 'of'>;
  /** The labels that vouch for an issue if a person with write access has set one. They need the fields `edits` and `events`. */
  readonly trustedLabels: readonly string[];
  /** Why no label may vouch for anything at present. */
  readonly whyNoVouching?: string | undefined;
}

/** The labels of an issue that are among `names`. GitHub ignores their case. */
export function labelsAmong({ labels }: Pick<Issue, 'labels'>, names: readonly string[]): readonly string[] {
  const wanted = names.map((name) => name.toLowerCase());
  return nodesOf(labels).flatMap(({ name }) => (wanted.includes(name.toLowerCase()) ? name : []));
}

/** The events that have last set each trusted label of an issue. */
function listLabellings(issue: Issue, trustedLabels: readonly string[]): readonly IssueEvent[] {
  return labelsAmong(issue, trustedLabels).flatMap(
    (name) => nodesOf(issue.events).findLast(({ label }) => label?.name === name) ?? [],
  );
}

/** Who has changed the title or the body of an issue, and when. */
function listEdits({ events, lastEditedAt, userContentEdits }: Issue): readonly (Authored & { readonly at: number })[] {
  const edits = nodesOf(userContentEdits).map(({ editedAt, editor }) => ({ author: editor, at: editedAt }));
  // If the list is missing or cut off, the edits that it lacks may be anyone's.
  const isComplete = edits.length > 0 && edits.length < PAGE_SIZE;
  return [
    ...edits,
    ...(isComplete ? [] : [{ author: null, at: lastEditedAt }]),
    ...nodesOf(events).flatMap(({ actor, createdAt, label }) => (label ? [] : { author: actor, at: createdAt })),
  ];
}

/** The people whose permission `whyUntrusted` needs. */
export function listTrustees(issue: Issue, trustedLabels: readonly string[]): readonly Authored[] {
  const labellings = listLabellings(issue, trustedLabels);
  const edits = listEdits(issue).filter(({ at }) => labellings.some(({ createdAt }) => at >= createdAt));
  return [issue, ...labellings.map(({ actor }) => ({ author: actor })), ...edits];
}

/** The event in which a person with write access has vouched for an issue. Of several labels the earliest counts, as a later one may be mere triage. */
function findVouching(issue: Issue, { permissions, trustedLabels }: TrustRules): IssueEvent | undefined {
  const trusted = listLabellings(issue, trustedLabels).filter(({ actor }) => permissions.canWrite({ author: actor }));
  return trusted.sort((one, other) => one.createdAt - other.createdAt)[0];
}

/** Whether a label lets text of someone without write access through: an issue, or the comments of its reporter. */
export function isVouchedFor(issue: Issue, rules: TrustRules): boolean {
  const { permissions, whyNoVouching } = rules;
  return whyNoVouching === undefined && !permissions.canWrite(issue) && findVouching(issue, rules) !== undefined;
}

/** Why the title and body of an issue are trusted only if the user names it. Undefined if they are trusted anyway. */
export function whyUntrusted(issue: Issue, rules: TrustRules): string | undefined {
  const { permissions, trustedLabels, whyNoVouching } = rules;
  const access = permissions.of(issue);
  if (access.kind === 'write') return undefined;
  const vouching = findVouching(issue, rules);
  if (vouching !== undefined && whyNoVouching === undefined) {
    const edit = listEdits(issue).find((one) => one.at >= vouching.createdAt && !permissions.canWrite(one));
    const editor = edit?.author ? ` by ${edit.author.login}` : '';
    return (
      edit && `was edited${editor} after it was labelled "${vouching.label?.name}"; review it, and set that label again`
    );
  }
  const author =
    access.kind === 'unknown'
      ? `whose permission could not be determined (${access.cause})`
      : 'who has no write access to the repository';
  const label = trustedLabels.length === 0 ? '' : ', and no person with write access has labelled it';
  const rest = vouching === undefined ? `${label}; review it first` : `; ${whyNoVouching}`;
  return `was opened by ${issue.author?.login ?? 'a deleted user'}, ${author}${rest}`;
}

/** The comments that a reader of an issue sees, without ours. */
export function listShownComments(issue: Issue): readonly IssueComment[] {
  const own = findRecordComments(issue);
  return nodesOf(issue.comments).filter((comment) => !comment.isMinimized && !own.has(comment));
}

/** The shown comments of people with write access, and those of the reporter that a label covers. */
export function listTrustedComments(issue: Issue, rules: TrustRules): readonly IssueComment[] {
  const reporter = isVouchedFor(issue, rules) ? loginOf(issue) : undefined;
  const vouchedAt = findVouching(issue, rules)?.createdAt ?? Number.NaN;
  const isCovered = (comment: IssueComment): boolean =>
    reporter !== undefined && loginOf(comment) === reporter && (comment.lastEditedAt || comment.createdAt) < vouchedAt;
  return listShownComments(issue).filter((comment) => rules.permissions.canWrite(comment) || isCovered(comment));
}
