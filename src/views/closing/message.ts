/** The closing message of a backlog, for a maintainer who knows their issues and nothing of how a run works. */

import { counted } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { type ItemJson, takesFollowUp } from '#domain/item/item.ts';
import { costText, isNothing, type Usage } from '#domain/task/usage.ts';
import { isInResult } from '#domain/task/user-messages.ts';
import { describeOlderRisks } from '../finding-text.ts';
import { describeReading } from '../fixed-issues.ts';
import { plainCriteria } from '../goal-report.ts';
import { readInstructionNote } from '../instruction-note.ts';
import type { Markup } from '../markup.ts';
import { withoutRemovedWork } from '../removed-work.ts';
import type { ReportList } from '../report.ts';
import type { ReportedTask, ReportRow } from '../report-row.ts';
import { findItemWait, listTaskWaits, type ReportedRun } from '../waiting-items.ts';
import { listFirstLines } from './first-lines.ts';
import { nameItems, withItemNames } from './names.ts';
import { listQuestions, listWaitRows } from './questions.ts';
import { chooseRows, listRemarks, type RemarkRow, type Topic } from './remarks.ts';
import { type IssueRow, listIssueRows } from './table.ts';

/** What a message is about. */
export interface ClosedBacklog {
  readonly goal: GoalJson;
  readonly tasks: readonly ReportedTask[];
  readonly run?: ReportedRun | undefined;
  readonly usage: Usage;
  /** Where the commits are, as the end of the first sentence. Default: a full stop. */
  readonly place?: string;
  readonly subjects?: ReadonlyMap<string, string> | undefined;
  /** Present in a pull request, which anyone may read. It then only counts the older faults of security. */
  readonly isPublic?: true;
}

/** The texts are in the markup of a surface, except those of the table. A list without a heading is a paragraph. */
export interface ClosingMessage {
  readonly firstLines: readonly string[];
  readonly lists: readonly ReportList[];
  /** The smaller notes, which the last line counts. */
  readonly notes: readonly string[];
  readonly table: readonly IssueRow[];
}

export function writeClosingMessage(backlog: ClosedBacklog, given: Markup): ClosingMessage {
  const { goal, place = '.', run, subjects, tasks, usage } = backlog;
  const { items = [] } = goal;
  const markup = { ...given, text: (words: string) => given.text(withItemNames(words, items)) };
  const runId = run?.id ?? tasks[0]?.runId ?? 'RUN';
  const ownRun = tasks[0]?.runId ?? runId;
  const waits = new Map(items.map((item) => [item, findItemWait(item, { run, runId: item.run ?? ownRun, tasks })]));
  const isDismissed = (item: ItemJson): boolean =>
    takesFollowUp(item) && goal.issues?.changes.some((one) => one.item === item.id && one.isNotPlanned) === true;
  const wanted = items.filter((item) => !isDismissed(item));
  const waiting = wanted.filter((item) => takesFollowUp(item) || waits.get(item) !== undefined);
  const allWaits = [
    ...[...waits].flatMap(([item, wait]) => (wait === undefined ? [] : [[item, wait] as const])),
    ...listTaskWaits(tasks, run).map((wait) => [undefined, wait] as const),
  ];
  const remarks = listRemarks(goal, tasks);
  const { minor, rows } = chooseRows(remarks, tasks);
  const shown = rows.filter(({ topic }) => !(backlog.isPublic && topic === 'older-risk'));
  const sections = listRemarkSections(shown, {
    items,
    markup,
    risks: backlog.isPublic ? countOlderRisks(remarks) : [],
    tests: [...listUntried(backlog, markup), ...listUnchecked(goal, markup)],
    unmet: listUnmet({ ...goal, items: wanted }, { markup, waiting }),
  });
  const questions = listQuestions(wanted, { isOnPullRequest: backlog.isPublic, markup, runId: ownRun });
  const cost = isNothing(usage) || usage.costMicros === 0 ? '' : `Cost: ${markup.text(costText(usage))}. `;
  const more = minor.length === 0 ? 'Details' : counted(minor.length, 'smaller note');
  const lists: readonly Section[] = [
    ['Waiting for you', listWaitRows(allWaits, markup)],
    ['Issues on GitHub', describeReading(goal.issues, items).map(markup.text)],
    ['Changed instructions for agents', listInstructions(backlog).map(markup.text)],
    ...sections,
    ['Questions for you', questions.rows],
    ['', [...questions.advice, `${cost}${more}: ${markup.command(`raft-manager runs show ${ownRun}`)}`]],
  ];
  return {
    firstLines: listFirstLines({ dismissed: items.filter(isDismissed), goal, place, tasks, waiting }, markup),
    lists: toLists(lists),
    notes: minor.map((row) => formatRemark(row, { items, markup })),
    table: listIssueRows(items, {
      waits,
      subjects,
      pulls: run?.pulls,
      marksLanded: run !== undefined && run.result?.into == null,
    }),
  };
}

type Section = readonly [heading: string, rows: readonly (ReportRow | string)[]];

/** The sections that have rows. */
export function toLists(sections: readonly Section[]): readonly ReportList[] {
  return sections.flatMap(([heading, some]) =>
    some.length === 0 ? [] : { heading, items: some.map((row) => (typeof row === 'string' ? { text: row } : row)) },
  );
}

interface Naming {
  readonly items: readonly ItemJson[];
  readonly markup: Markup;
}

/** The sections about remarks, three of which take further rows. */
export function listRemarkSections(
  rows: readonly RemarkRow[],
  {
    risks = [],
    tests = [],
    unmet = [],
    ...naming
  }: Naming & Partial<Record<'risks' | 'tests' | 'unmet', readonly string[]>>,
): readonly Section[] {
  const about = (topic: Topic) => rows.flatMap((row) => (row.topic === topic ? formatRemark(row, naming) : []));
  return [
    ['Security', [...about('new-risk'), ...about('older-risk'), ...risks]],
    ['What worked before and now fails', about('regression')],
    ['Where issues are not fully met', [...unmet, ...about('unmet')]],
    ['For the release notes', about('change')],
    ['Older faults', about('older')],
    ['Tests', [...about('tests'), ...tests]],
  ];
}

const LEADS: Partial<Record<Topic, readonly [alone: string, withItems: string]>> = {
  'new-risk': ['New', 'New with %'],
  'older-risk': ['Older, still there', 'Older, still there'],
  older: ['', ''],
};

export function formatRemark({ isSuspected, items: ids, text, topic }: RemarkRow, { items, markup }: Naming): string {
  const own = items.filter(({ id }) => ids.includes(id));
  const [alone, withItems] = LEADS[topic] ?? ['', '%'];
  const subject = own.length === 0 ? alone : withItems.replace('%', () => nameItems(own, markup));
  const isUnfinished = own.length > 0 && own.every(({ state }) => state === 'pending');
  const marks = [...(isSuspected ? ['suspected'] : []), ...(isUnfinished ? ['in unfinished work'] : [])].join(', ');
  const lead = subject === '' ? marks.replace(/^s/, 'S') : subject + (marks && ` (${marks})`);
  // Agents are asked to name the item in their text.
  const words = text.replace(/^([\w.-]+): /, (start, id) => (lead !== '' && ids.includes(id) ? '' : start));
  return `${lead && `${lead}: `}${markup.text(words)}`;
}

function countOlderRisks(remarks: readonly RemarkRow[]): readonly string[] {
  return describeOlderRisks(remarks.filter(({ topic }) => topic === 'older-risk').length);
}

/** The unmet items whose work is still in the result, and what the goal asks for beyond its items and lacks. */
function listUnmet(
  goal: GoalJson,
  { markup, waiting }: { readonly markup: Markup; readonly waiting: readonly ItemJson[] },
): readonly string[] {
  const items = goal.items?.filter((item) => item.state === 'unmet' && !waiting.includes(item)) ?? [];
  const others = plainCriteria(goal).filter((one) => !one.isExempt && ['unmet', 'blocked'].includes(one.status));
  return [
    ...items.map(
      (item) => `${nameItems([item], markup)} is not done: ${markup.text(item.evidence ?? item.reason ?? item.title)}`,
    ),
    ...others.map(
      ({ evidence, status, text }) =>
        `${status === 'unmet' ? 'Not met' : 'Not checked'}: ${markup.text(`${text} (${evidence})`)}`,
    ),
  ];
}

/** What no agent has tried in a run without a tester, as with `sandbox: off`. */
function listUntried({ goal, tasks }: ClosedBacklog, markup: Markup): readonly string[] {
  const kept = withoutRemovedWork(goal, tasks).filter(isInResult);
  if (goal.status !== 'off' || kept.length === 0) return [];
  const hasPass = kept.some(({ secondPass }) => secondPass?.state === 'done');
  return [
    ...(hasPass ? [] : ['No agent has tried the finished work: it had neither a second pass nor a tester.']),
    ...plainCriteria(goal).flatMap(({ isExempt, status, text }) =>
      status === 'unchecked' && !isExempt ? `Not checked: ${markup.text(text)}` : [],
    ),
  ];
}

function listUnchecked({ items = [], uncheckedCi }: GoalJson, markup: Markup): readonly string[] {
  const unrun = items.filter(({ state, tests }) => state === 'done' && tests?.outcome === 'not-run');
  return [
    ...(unrun.length === 0 ? [] : [`The new tests of ${nameItems(unrun, markup)} did not run with the others.`]),
    ...(uncheckedCi === undefined ? [] : [`Not checked: ${markup.text(uncheckedCi)}`]),
  ];
}

function listInstructions({ goal, tasks }: ClosedBacklog): readonly string[] {
  const kept = withoutRemovedWork(goal, tasks).filter(isInResult);
  return [...new Set(kept.flatMap(({ notes }) => readInstructionNote(notes) ?? []))];
}
