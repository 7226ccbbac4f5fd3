/** Keeps commit messages from closing unrelated issues when they reach the default branch on GitHub or GitLab. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { listWords } from '#base/values/text.ts';
import { withoutFindingIds } from '#domain/findings/finding.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import type { ItemClaim } from '#domain/item/item.ts';
import { needsNoWork } from '#domain/item/item.ts';
import type { TaskItem } from '#domain/task/planned.ts';

/** An item with the name by which a commit message refers to it, such as `#12`. A ticket without a number has none. */
export interface ReferencedItem extends TaskItem {
  readonly reference?: string;
}

/** What decides which issues the commits of a task may close. A command has no `prompt`. */
export interface IssueScope {
  readonly prompt?: string | undefined;
  /** Where the task was imported from, as `ORIGIN#KEY`. */
  readonly source?: string | undefined;
  /** Present if a planner has written the prompt during the run. Such a prompt names findings, as in `check#1`. */
  readonly replannedFor?: string | undefined;
  /** The items that concern the task. Present, possibly empty, if the goal of its run is a backlog. */
  readonly items?: readonly ReferencedItem[] | undefined;
  /** What its agents have said about those items, or about its issue. */
  readonly claims?: readonly ItemClaim[] | undefined;
}

const KEYWORD = '(?:clos(?:e[sd]?|ing)|fix(?:e[sd]|ing)?|resolv(?:e[sd]?|ing)|implement(?:s|ed|ing)?)';
const PROJECT = String.raw`([\w.][\w./-]{0,254}?)`;
const ANY_URL = String.raw`https?://\S+`;
/** The forms of a reference to an issue. Each captures the path of the project, if it has one, and then the number. */
const REFERENCE = [
  String.raw`(?:${PROJECT}?#|G[HL]-)(\d+)(?:\+s?)?`,
  String.raw`\[(?:issue|work_item):(?:${PROJECT}/)?(\d+)(?:\+s?)?\]`,
  String.raw`(?:https?://)?[\w.:-]{1,253}/${PROJECT}(?:/-)?/(?:issues(?:/incident)?|pull|work_items)/(\d+)`,
].join('|');
/** An item of the list after a keyword. Any URL continues the list, and so does the key of another tracker, such as `APP-1`. */
const ITEM = String.raw`(?!${KEYWORD}#)(?:issues?\s+)?(?:${ANY_URL}|${REFERENCE}|[A-Z]\w{1,100}-\d+)`;
/**
 * A keyword and its list of references. It covers both forges, because a commit can reach either. Sources:
 * https://docs.github.com/issues/tracking-your-work-with-issues/using-issues/linking-a-pull-request-to-an-issue and
 * https://docs.gitlab.com/user/project/issues/managing_issues/#default-closing-pattern
 */
const CLOSING = new RegExp(String.raw`(?<![a-z\d])(${KEYWORD}(?:[\s:]+|(?=#)))((?:${ITEM}[\s,]*(?:and\s+)?)+)`, 'gi');
/** Matches each reference of a list. Other URLs match without a capture, so that their fragments are left alone. */
const LISTED = new RegExp(`${REFERENCE}|${ANY_URL}`, 'gi');
/** Whether a message may close an issue. `repository` is undefined for a reference within the same repository. */
type Allows = (repository: string | undefined, number: string) => boolean;

/** Changes `Fixes #1` to `Fixes (#1)`, which still satisfies a hook that requires an issue number. */
export function withoutClosing(message: string, allows: Allows = () => false): string {
  const disarmed = (reference: string, ...rest: readonly string[]): string => {
    // The captures are followed by the offset and the whole list.
    const [number, repository] = rest.slice(0, -2).filter(Boolean).reverse();
    return number === undefined || allows(repository?.toLowerCase(), number) ? reference : `(${reference})`;
  };
  return message.replace(CLOSING, (_, keyword: string, list: string) => keyword + list.replace(LISTED, disarmed));
}

/**
 * Disarms the closing keywords in `message`, except for the issues that the task may close.
 *
 * An agent may close the issue that its task was imported from, or one that the user's prompt names. The prompt of an
 * imported task does not count, because others wrote it. The messages of a command are the user's own, and are
 * unchanged. A partial fix closes nothing, and neither does the work on a backlog, whose commits precede the verdict.
 */
export function closingOnlyOwn(message: string, scope: IssueScope): string {
  const { claims, items, prompt, replannedFor, source } = scope;
  if (prompt === undefined) return message;
  if (items !== undefined || claims?.some(({ is }) => is === 'partial')) return withoutClosing(message);
  if (source !== undefined) {
    const { number: own, repository: ownRepository } = parseIssueSource(source.toLowerCase()) ?? {};
    return withoutClosing(
      message,
      (repository = ownRepository, number) => number === own && repository === ownRepository,
    );
  }
  const text = (replannedFor === undefined ? prompt : withoutFindingIds(prompt)).toLowerCase();
  const named = new Set(
    [...text.matchAll(/(?:#|g[hl]-|(?:issue|work_item)s?[ /:]|(?:incident|pull)\/)(\d+)/g)].map(([, number]) => number),
  );
  return withoutClosing(message, (repository = '', number) => named.has(number) && text.includes(repository));
}

/** `message` with `ticket 12` for each `#12` that means a ticket among `items`, because a forge would link it to an unrelated issue. */
export function withTicketReferences(message: string, items: readonly TaskItem[] = []): string {
  return message.replace(/(?<![\w/&.-])(?:[Tt]icket )?#(\d+)\b/g, (reference, number: string) =>
    items.some(({ id, source }) => id === `item-${number}` && source === undefined) ? `ticket ${number}` : reference,
  );
}

/** Whether `message` says that it does only a part of the issue from which the task was imported. */
export function saysPartOf(message: string, { source }: IssueScope): boolean {
  const issue = parseIssueSource(source);
  return (
    issue !== undefined &&
    new RegExp(String.raw`\bpart of (?:issue )?[\w./-]{0,200}#${issue.number}\b`, 'i').test(message)
  );
}

/** The items of a task, except those that need no work. A repair is told of all items, and may have worked on any. */
export function listWorkedItems({ claims = [], items = [] }: IssueScope): readonly ReferencedItem[] {
  const skipped = claims.flatMap(({ id, is }) => (needsNoWork(is) ? id : []));
  return items.filter(({ id, state }) => !state && !skipped.includes(id));
}

/** The items that the undivided commit of a task is for. Those of a repair are the ones that its prompt names. */
export function listCommittedItems(task: IssueScope): readonly ReferencedItem[] {
  if (task.source === LANDING_SOURCE) return [];
  const named = listWords(task.prompt ?? '');
  return listWorkedItems(task).filter(({ id }) => task.replannedFor === undefined || named.includes(id));
}
