/** What the surfaces say about the items of a backlog. Users and agents wrote the texts, so each surface escapes them. */

import { formatIssueUrl } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import { type Finding, isGap } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { ACCEPTING_ANSWER, type ItemCommit, type ItemJson } from '#domain/item/item.ts';
import { hasState, type ItemState, isClaimed, itemState, ownState, takesFollowUp } from '#domain/item/item-state.ts';
import type { RunJson } from '#domain/run/run.ts';
import { bareId } from '#domain/task/task-id.ts';
import { findingRating } from './finding-text.ts';
import { formatItemArgument, type NamedItems, nameItem, withItemNamesIn } from './item-names.ts';
import { proofText } from './proof-text.ts';
import type { ReportRow } from './report-row.ts';
import type { ItemWait } from './waiting-items.ts';

/** An item, with what a report has found out about it. */
export interface ReportedItem {
  readonly item: ItemJson;
  readonly wait: ItemWait | undefined;
  /** The open findings that are about it. */
  readonly findings: readonly Finding[];
  /** Whether it gets no further without the user. */
  readonly needsUser: boolean;
  readonly isDismissed: boolean;
  /** Whether it is done and has landed, while the rest of the run has not. */
  readonly hasLandedEarly: boolean;
}

/** The states in the order of a report: what needs attention comes first. */
const STATES: readonly ItemJson['state'][] = ['open', 'unmet', 'reverted', 'pending', 'no-change', 'duplicate', 'done'];

/** The most done items whose titles a shortened list keeps. */
const MAX_DONE_TITLES = 40;

/** The items by outcome, such as `11 of 16 done, 2 needed no work, 3 open`. */
export function countItems(goal: GoalJson | undefined): string {
  const items = goal?.items ?? [];
  const count = (...states: readonly ItemState['is'][]) => items.filter((item) => hasState(item, ...states)).length;
  const asking = items.filter((item) => hasState(item, 'open') && !isDismissed(item, goal)).length;
  const others = [
    [count('no-change', 'duplicate'), 'needed no work'],
    [count('taken-out'), 'taken out'],
    [count('unmet', 'to-take-out', 'left-out'), 'not done'],
    [count('reverted'), 'reverted'],
    [count('pending'), 'unfinished'],
    [count('open') - asking, 'no longer wanted'],
    [asking, 'open'],
  ] as const;
  const counts = others.flatMap(([number, words]) => (number === 0 ? [] : `${number} ${words}`));
  return [`${count('done')} of ${items.length} done`, ...counts].join(', ');
}

/** Whether an item would wait for the user, had they not closed its issue as not planned. A follow-up takes that back. */
export function isDismissed(item: ItemJson, goal: GoalJson | undefined): boolean {
  const isClosed = goal?.issues?.changes.some((one) => one.item === item.id && one.isNotPlanned) === true;
  return isClosed && item.cause?.kind !== 'unpushable' && takesFollowUp(item) && ownState(item).is !== 'continued';
}

/** The open items of a run that are still wanted, and that no follow-up has taken over. */
export function listWaitingItems({ goal }: Pick<RunJson, 'goal'>): readonly ItemJson[] {
  return (goal?.items ?? []).filter((item) => ownState(item).is === 'open' && !isDismissed(item, goal));
}

/**
 * One row for each item, with its open findings. Items that wait for the same thing follow each other, and the last has the
 * reason and the command.
 */
export function listItemRows({
  items,
  runId,
}: Readonly<{ items: readonly ReportedItem[]; runId: string }>): readonly ReportRow[] {
  const all = items.map(({ item }) => item);
  const commands = items.map(({ wait }) => wait?.command);
  const rank = ({ wait }: ReportedItem): number => (wait ? commands.indexOf(wait.command) : -1);
  const sorted = items.toSorted(
    (one, other) => STATES.indexOf(one.item.state) - STATES.indexOf(other.item.state) || rank(one) - rank(other),
  );
  const titled = sorted.filter(({ item }) => hasState(item, 'done')).slice(0, MAX_DONE_TITLES);
  const rows = sorted.map((reported, at) => {
    const { findings, item, needsUser } = reported;
    const { commits, id, run = runId, state, title } = item;
    const notes = listNotes(reported, { all, next: sorted[at + 1], runId });
    const hasGap = hasState(item, 'done') && findings.some(isGap);
    const isRejected = state === 'unmet' && itemState(item).evidence !== undefined;
    return {
      label: nameItem(id, all),
      text: title,
      item: id,
      outcome: { state, text: outcomeText(reported) + (hasGap ? ', with a gap' : '') },
      ...present({ evidence: explainItem(item) }),
      ...(commits && !hasState(item, 'taken-out') && { commits: { run, list: commits } }),
      ...(needsUser && { needsUser }),
      isUrgent: needsUser || isRejected || hasGap || titled.includes(reported),
      ...(notes.length > 0 && { notes }),
      ...describeDetails(reported),
    };
  });
  return withItemNamesIn(rows, all);
}

/** The fields of an item's row that a page shows apart from its notes, or links to. */
function describeDetails({ findings, item, wait }: ReportedItem): Partial<ReportRow> {
  const awaited = wait?.task === undefined ? [] : [bareId(wait.task.id)];
  return present({
    issueUrl: formatIssueUrl(item.source),
    pullRequest: item.pullRequest,
    waitReason: wait?.reason,
    findingCount: findings.length || undefined,
    tasks: ownState(item).is === 'continued' ? undefined : [...new Set([...awaited, ...item.tasks])],
  });
}

/** What a tester has run and seen. For a carried verdict, it names the commit on which that was. */
export function describeEvidence({ evidence = '', triedIn }: Pick<ItemJson, 'evidence' | 'triedIn'>): string {
  return triedIn === undefined ? evidence : `${evidence} (tried in ${triedIn.slice(0, 12)})`;
}

/** The reason for the outcome of an item, and what the tester and the tests have shown, each on a line. An open one has only its question. */
export function explainItem(item: ItemJson): string | undefined {
  const { reason, tests } = item;
  const details = hasState(item, 'open') ? [reason] : [reason, describeEvidence(item), tests && proofText(tests)];
  return [...new Set(details)].filter(Boolean).join('\n') || undefined;
}

/** The further lines of an item's row. It leaves what it waits for to the `next` item, if that waits for the same. */
function listNotes(
  { findings, item, wait }: ReportedItem,
  { all, next, runId }: { readonly all: NamedItems; readonly next: ReportedItem | undefined; readonly runId: string },
): readonly string[] {
  return [
    ...(item.needs === undefined || hasState(item, 'reverted') ? [] : [`needs ${formatNeeds(item, all)}`]),
    ...findings.map((one) => `[${findingRating(one)}] ${oneLine(one.summary)}`),
    ...(item.pullRequest === undefined ? [] : [item.pullRequest]),
    ...(item.laterAttempt === undefined ? [] : [describeLaterAttempt(item.laterAttempt)]),
    ...(wait && wait.command !== next?.wait?.command ? [wait.reason, `${wait.purpose}: ${wait.command}`] : []),
    ...listAdvice(item, formatItemArgument(item.run ?? runId, item.id, all)),
  ];
}

function describeLaterAttempt({ pullRequest, run }: NonNullable<ItemJson['laterAttempt']>): string {
  return `tried again in run ${run}${pullRequest === undefined ? '' : `: ${pullRequest}`}`;
}

/** `argument` names the item in a command. */
function listAdvice(item: ItemJson, argument: string): readonly string[] {
  const command = `raft-manager task follow-up ${argument}`;
  if (hasState(item, 'open')) return [`to continue: ${command} "ANSWER"`];
  const acceptance = item.damage ? [`to take it with what was found: ${command} ${ACCEPTING_ANSWER}`] : [];
  if (hasState(item, 'left-out', 'taken-out')) return [`to try again: ${command} "TEXT"`, ...acceptance];
  const own = ownState(item);
  return own.is === 'continued' ? [`continued in run ${own.run}`] : [];
}

/** What has become of an item, such as `done, claimed` or `waits for task prices`. */
export function outcomeText({ hasLandedEarly, item, wait }: ReportedItem): string {
  const { delivery, is } = itemState(item);
  const waiting = wait && `waits for ${wait.task ? `task ${bareId(wait.task.id)}` : 'more budget'}`;
  if (is === 'taken-out') return 'taken out';
  if (delivery === 'to-take-out') return `to be taken out${waiting ? `, ${waiting}` : ''}`;
  if (waiting !== undefined) return waiting;
  const relation = is === 'duplicate' ? ' of' : ', waits for';
  return [
    item.state.replace('-', ' '),
    item.of !== undefined && (is === 'duplicate' || is === 'open') && `${relation} ${item.of}`,
    isClaimed(item) && ', claimed',
    hasLandedEarly && ', landed',
  ]
    .filter(Boolean)
    .join('');
}

/** Why an item without commits has none, as a clause. */
export function whyNoCommit(item: ItemJson, all: NamedItems): string {
  const { needs, of = '', state } = item;
  if (needs !== undefined && state === 'done')
    return `it has no commit, because ${formatNeeds(item, all)} does its work`;
  return `it has no commit, and ${state === 'duplicate' ? `is a duplicate of ${nameItem(of, all)}` : `its state is ${state}`}`;
}

/** The commits that an item needs, such as `groundwork (1a2b3c4d), #3 (5e6f7a8b)`. */
function formatNeeds({ needs = [] }: ItemJson, all: NamedItems): string {
  return [...new Set(needs.map((one) => `${nameItem(one.item ?? 'groundwork', all)} (${formatCommits([one])})`))].join(
    ', ',
  );
}

/** The abbreviated ids of an item's commits. */
export function formatCommits(commits: readonly ItemCommit[]): string {
  return commits.map(({ commit }) => commit.slice(0, 8)).join(', ');
}
