/** What the surfaces say about the items of a backlog. Users and agents wrote the texts, so each surface escapes them. */

import { present } from '#base/values/present.ts';
import { listText, oneLine } from '#base/values/text.ts';
import type { Finding } from '#domain/findings/finding.ts';
import { isGap, isOpenFinding, listFindingItems } from '#domain/findings/finding.ts';
import { listMergedCommits, readUndividedReason } from '#domain/item/division.ts';
import type { ItemCommit, ItemJson } from '#domain/item/item.ts';
import { ACCEPTING_ANSWER, isLeftOut, needsNoWork, takesFollowUp } from '#domain/item/item.ts';
import type { RunJson } from '#domain/run/run.ts';
import { bareId } from '#domain/task/task-id.ts';
import { isInResult } from '#domain/task/user-messages.ts';
import { findingRating } from './finding-text.ts';
import { proofText } from './proof-text.ts';
import { isTakenOut } from './removed-work.ts';
import type { ReportedTask, ReportRow } from './report-row.ts';
import type { ItemWait } from './waiting-items.ts';

/** The states in the order of a report: what needs attention comes first. */
const STATES: readonly ItemJson['state'][] = ['open', 'unmet', 'reverted', 'pending', 'no-change', 'duplicate', 'done'];

/** The most done items whose titles a shortened list keeps. */
const MAX_DONE_TITLES = 40;

/** The most items that a row about a shared commit names. */
const MAX_NAMED_ITEMS = 3;

/** The items by outcome, such as `11 of 16 done, 2 needed no work, 3 need you`. */
export function countItems(items: readonly ItemJson[]): string {
  const count = (...states: readonly ItemJson['state'][]) => items.filter(({ state }) => states.includes(state)).length;
  const takenOut = items.filter(isTakenOut).length;
  const others = [
    [count('no-change', 'duplicate'), 'needed no work'],
    [takenOut, 'taken out'],
    [count('unmet') - takenOut, 'not done'],
    [count('reverted'), 'reverted'],
    [count('pending'), 'unfinished'],
    [count('open'), count('open') === 1 ? 'needs you' : 'need you'],
  ] as const;
  const parts = others.flatMap(([number, words]) => (number === 0 ? [] : `${number} ${words}`));
  return [`${count('done')} of ${items.length} done`, ...parts].join(', ');
}

/** Whether an item has an outcome that no tester has confirmed. */
export function isClaimed({ evidence, state }: ItemJson): boolean {
  return evidence === undefined && (state === 'done' || needsNoWork(state));
}

/** The open items of a run that no follow-up has taken over. */
export function listWaitingItems({ goal }: Pick<RunJson, 'goal'>): readonly ItemJson[] {
  return (goal?.items ?? []).filter(({ run, state }) => state === 'open' && run === undefined);
}

/** The items that a finding is about. If it names none, that is the only item of the task that has raised it. */
export function listItemsOf(finding: Finding, items: readonly ItemJson[]): readonly ItemJson[] {
  const ids = listFindingItems(
    finding,
    items.map(({ id }) => id),
  );
  const ofTask = items.filter(({ run, tasks }) => run === undefined && tasks.includes(finding.raisedBy.task));
  return ids.length === 0 && ofTask.length === 1 ? ofTask : items.filter(({ id }) => ids.includes(id));
}

interface RowContext {
  readonly findings?: readonly Finding[];
  readonly runId: string;
  /** What holds up each item that waits. */
  readonly waits?: ReadonlyMap<ItemJson, ItemWait | undefined>;
  /** Whether the run has yet to land its rest, so that the items that have landed differ from the other done ones. */
  readonly marksLanded?: boolean;
}

/**
 * One row for each item, with the open findings that name it or that a task for it alone has raised. Items that wait for
 * the same thing follow each other, and the last has the reason and the command.
 */
export function listItemRows(items: readonly ItemJson[], context: RowContext): readonly ReportRow[] {
  const { findings = [], runId, waits } = context;
  const named = findings.filter(isOpenFinding).map((finding) => ({ finding, about: listItemsOf(finding, items) }));
  const stepOf = (item: ItemJson | undefined) => item && waits?.get(item)?.step;
  const steps = items.map(stepOf);
  const rank = (item: ItemJson): number => (stepOf(item) ? steps.indexOf(stepOf(item)) : -1);
  const sorted = items.toSorted(
    (one, other) => STATES.indexOf(one.state) - STATES.indexOf(other.state) || rank(one) - rank(other),
  );
  const titled = sorted.filter(({ state }) => state === 'done').slice(0, MAX_DONE_TITLES);
  return sorted.map((item, at) => {
    const wait = waits?.get(item);
    const own = named.flatMap(({ about, finding }) => (about.includes(item) ? finding : []));
    const shared = wait === undefined || wait.step === stepOf(sorted[at + 1]) ? [] : [wait.reason, wait.step];
    const notes = [
      ...(item.needs === undefined || item.state === 'reverted' ? [] : [`needs ${formatNeeds(item)}`]),
      ...own.map((one) => `[${findingRating(one)}] ${oneLine(one.summary)}`),
      ...(item.pullRequest === undefined ? [] : [item.pullRequest]),
      ...shared,
      ...nextStepOf(item, runId),
    ];
    const hasGap = item.state === 'done' && own.some(isGap);
    return {
      ...toRow(item, context),
      ...(hasGap && { outcome: { state: item.state, text: `${outcomeText(item, context)}, with a gap` } }),
      ...(notes.length > 0 && { notes }),
      ...((hasGap || titled.includes(item)) && { isUrgent: true }),
    };
  });
}

/** What a tester has run and seen. For a carried verdict, it names the commit on which that was. */
export function describeEvidence({ evidence = '', triedIn }: Pick<ItemJson, 'evidence' | 'triedIn'>): string {
  return triedIn === undefined ? evidence : `${evidence} (tried in ${triedIn.slice(0, 12)})`;
}

function toRow(item: ItemJson, context: RowContext): ReportRow {
  const { commits, evidence, id, reason, run = context.runId, state, title } = item;
  const details = new Set(
    state === 'open' ? [reason] : [reason, describeEvidence(item), item.tests && proofText(item.tests)],
  );
  const needsUser = takesFollowUp(item) || context.waits?.get(item) !== undefined;
  return {
    label: id,
    text: title,
    outcome: { state, text: outcomeText(item, context) },
    ...present({ evidence: [...details].filter(Boolean).join('\n') || undefined }),
    ...(commits && !isTakenOut(item) && { commits: { run, list: commits } }),
    ...(needsUser && { needsUser }),
    isUrgent: needsUser || (state === 'unmet' && evidence !== undefined),
  };
}

function nextStepOf(item: ItemJson, runId: string): readonly string[] {
  const command = `raft-manager task follow-up ${item.run ?? runId}/${item.id}`;
  if (item.state === 'open') return [`to continue: ${command} "ANSWER"`];
  const acceptance = item.damage ? [`to take it with what was found: ${command} ${ACCEPTING_ANSWER}`] : [];
  if (isLeftOut(item)) return [`to try again: ${command} "TEXT"`, ...acceptance];
  return item.run === undefined ? [] : [`continued in run ${item.run}`];
}

function outcomeText(item: ItemJson, { marksLanded, waits }: RowContext): string {
  const { delivery, of, state } = item;
  const subject = waits?.get(item)?.subject;
  if (isTakenOut(item)) return 'taken out';
  if (delivery === 'to-take-out') return `to be taken out${subject ? `, waits for ${subject}` : ''}`;
  if (subject !== undefined) return `waits for ${subject}`;
  const relation = state === 'duplicate' ? ' of' : ', waits for';
  return [
    state.replace('-', ' '),
    of !== undefined && (state === 'duplicate' || state === 'open') && `${relation} ${of}`,
    isClaimed(item) && ', claimed',
    marksLanded && state === 'done' && delivery === 'landed' && item.run === undefined && ', landed',
  ]
    .filter(Boolean)
    .join('');
}

/** One row for each commit that has work on several items, with the reason if the division of its task has failed. */
export function listSharedCommitRows(items: readonly ItemJson[], tasks: readonly ReportedTask[]): readonly ReportRow[] {
  const kept = items.filter((item) => !isTakenOut(item));
  return tasks.filter(isInResult).flatMap((task) =>
    listMergedCommits(task).flatMap((commit) => {
      const isHere = (one: ItemCommit): boolean => one.commit === commit && one.task === bareId(task.id);
      const sharing = kept.filter(({ commits }) => commits?.some(isHere));
      const ids = sharing.flatMap(({ id, of }) => (sharing.some((other) => other.id === of) ? [] : id));
      if (ids.length < 2) return [];
      const [names, reason] = [listText(ids, MAX_NAMED_ITEMS), readUndividedReason(task.notes)];
      const isUndivided = reason !== undefined && (task.parts?.filter(({ isRemoved }) => !isRemoved).length ?? 1) === 1;
      const text = isUndivided
        ? `${names} could not be divided: ${reason}`
        : `${commit.slice(0, 8)} has work on ${names}`;
      return task.parts === undefined && !isUndivided ? [] : { label: bareId(task.id), text, isUrgent: true };
    }),
  );
}

/** Why an item without commits has none, as a clause. */
export function whyNoCommit(item: ItemJson): string {
  const { needs, of, state } = item;
  if (needs !== undefined && state === 'done') return `it has no commit, because ${formatNeeds(item)} does its work`;
  return `it has no commit, and ${state === 'duplicate' ? `is a duplicate of ${of}` : `its state is ${state}`}`;
}

/** The commits that an item needs, such as `groundwork (1a2b3c4d), item-3 (5e6f7a8b)`. */
function formatNeeds({ needs = [] }: ItemJson): string {
  return [...new Set(needs.map((one) => `${one.item ?? 'groundwork'} (${formatCommits([one])})`))].join(', ');
}

/** The abbreviated ids of an item's commits. */
export function formatCommits(commits: readonly ItemCommit[]): string {
  return commits.map(({ commit }) => commit.slice(0, 8)).join(', ');
}
