/** The closing message of a backlog: the short form of its report, for a maintainer who knows their issues and nothing of how a run works. */

import { counted } from '#base/values/text.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { bareId } from '#domain/task/task-id.ts';
import { costText, isNothing, type Usage } from '#domain/task/usage.ts';
import { describeOlderRisks } from '../finding-text.ts';
import type { Markup } from '../markup.ts';
import type { ReportList } from '../report.ts';
import type { Fact, Report } from '../report-facts.ts';
import type { ReportRow } from '../report-row.ts';
import { listFirstLines } from './first-lines.ts';
import { type ItemMarkup, toItemMarkup } from './names.ts';
import { listQuestions, listWaitRows } from './questions.ts';
import { chooseRows, type RemarkRow, type Topic } from './remarks.ts';
import { type IssueRow, listIssueRows } from './table.ts';

/** What a message has besides the report. */
export interface MessageContext {
  readonly usage: Usage;
  /** Where the commits are, as the end of the first sentence. Default: a full stop. */
  readonly place?: string;
  readonly pulls?: readonly ItemPull[] | undefined;
  readonly subjects?: ReadonlyMap<string, string> | undefined;
  /** Present if the message is the description of a pull request, where a comment can answer it. */
  readonly isOnPullRequest?: true;
}

/** The texts are in the markup of a surface, except those of the table. A list without a heading is a paragraph. */
export interface ClosingMessage {
  readonly firstLines: readonly string[];
  readonly lists: readonly ReportList[];
  /** The smaller notes, which the last line counts. */
  readonly notes: readonly string[];
  readonly table: readonly IssueRow[];
}

/** A row in the markup of a surface, and the subject that gives it its place. */
type PlacedText = readonly [subject: Topic | 'instructions' | 'issues' | 'not-done', text: string];

/** The sections about facts in their order, with their subjects. */
const SECTIONS: Readonly<Record<string, readonly PlacedText[0][]>> = {
  'Issues on GitHub': ['issues'],
  'Changed instructions for agents': ['instructions'],
  Security: ['new-risk', 'older-risk'],
  'What worked before and now fails': ['regression'],
  'Where issues are not fully met': ['not-done', 'unmet'],
  'For the release notes': ['change'],
  'Older faults': ['older'],
  Tests: ['tests'],
};

export function writeClosingMessage(report: Report, context: MessageContext, given: Markup): ClosingMessage {
  const { isOnPullRequest, place = '.', pulls, subjects, usage } = context;
  const { facts, runId, tasks } = report;
  const items = report.items.map(({ item }) => item);
  const markup = toItemMarkup(given, items);
  const { minor, rows } = chooseRows(facts, tasks);
  const others = [...listUnmetItems(report, markup), ...facts.flatMap((fact) => placeFact(fact, markup))];
  const questions = listQuestions(report, { isOnPullRequest, markup });
  const cost = isNothing(usage) || usage.costMicros === 0 ? '' : `Cost: ${markup.text(costText(usage))}. `;
  const more = minor.length === 0 ? 'Details' : counted(minor.length, 'smaller note');
  return {
    firstLines: listFirstLines(report, place, markup),
    lists: toLists([
      ['Waiting for you', listWaitRows(report, markup)],
      ...listFactSections(rows, others, { items, markup }),
      ['Questions for you', questions.rows],
      ['', [...questions.advice, `${cost}${more}: ${markup.command(`raft-manager runs show ${runId}`)}`]],
    ]),
    notes: minor.map((row) => formatRemark(row, { items, markup })),
    table: listIssueRows(report.items, { items, pulls, subjects }),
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
  readonly markup: ItemMarkup;
}

/** The sections with the rows of `remarks`, each followed by the `others` on its subject. Those are not repeated. */
export function listFactSections(
  remarks: readonly RemarkRow[],
  others: readonly PlacedText[],
  naming: Naming,
): readonly Section[] {
  const about = (subject: PlacedText[0]): readonly string[] => [
    ...remarks.flatMap((row) => (row.topic === subject ? formatRemark(row, naming) : [])),
    ...new Set(others.flatMap(([own, text]) => (own === subject ? text : []))),
  ];
  return Object.entries(SECTIONS).map(([heading, subjects]) => [heading, subjects.flatMap(about)]);
}

export function formatRemark({ isSuspected, items: ids, text, topic }: RemarkRow, { items, markup }: Naming): string {
  const own = items.filter(({ id }) => ids.includes(id));
  const subject = nameSubject(topic, markup.items(own));
  const isUnfinished = own.length > 0 && own.every((item) => hasState(item, 'pending'));
  const doubt = subject === '' ? 'Suspected' : 'suspected';
  const marks = [...(isSuspected ? [doubt] : []), ...(isUnfinished ? ['in unfinished work'] : [])].join(', ');
  const lead = subject === '' ? marks : subject + (marks && ` (${marks})`);
  // Agents are asked to name the item in their text.
  const words = text.replace(/^([\w.-]+): /, (start, id) => (lead !== '' && ids.includes(id) ? '' : start));
  return `${lead && `${lead}: `}${markup.text(words)}`;
}

/** What a remark on the items with these `names` is about. An older fault is not due to any of them. */
function nameSubject(topic: Topic, names: string): string {
  if (topic === 'new-risk') return names === '' ? 'New' : `New with ${names}`;
  if (topic === 'older-risk') return 'Older, still there';
  return topic === 'older' ? '' : names;
}

/** The unmet items whose work is still in the result. */
function listUnmetItems({ items }: Report, markup: ItemMarkup): readonly PlacedText[] {
  return items
    .filter(({ item, needsUser }) => hasState(item, 'unmet', 'to-take-out') && !needsUser)
    .map(({ item }) => [
      'not-done',
      `${markup.items([item])} is not done: ${markup.text(item.evidence ?? item.reason ?? item.title)}`,
    ]);
}

/** The row of a fact. Empty if the message has the fact in another way. */
export function placeFact(fact: Fact, markup: ItemMarkup): readonly PlacedText[] {
  switch (fact.kind) {
    case 'changed-issue':
      return [['issues', markup.text(fact.text)]];
    case 'changed-instructions':
      return [['instructions', markup.text(fact.files)]];
    case 'hidden-risks':
      return [['older-risk', describeOlderRisks(fact.count)]];
    case 'unmet-criterion': {
      const { evidence, status, text } = fact.criterion;
      return [
        ['not-done', `${status === 'unmet' ? 'Not met' : 'Not checked'}: ${markup.text(`${text} (${evidence})`)}`],
      ];
    }
    case 'untried':
      return [['tests', 'No agent has tried the finished work: it had neither a second pass nor a tester.']];
    case 'untried-criterion':
    case 'unchecked-ci':
      return [['tests', `Not checked: ${markup.text(fact.text)}`]];
    case 'unproven':
      // The table has the other outcomes.
      if (fact.outcome !== 'not-run') return [];
      return [['tests', `The new tests of ${markup.items(fact.items)} did not run with the others.`]];
    case 'changed-files':
      return [['tests', markup.text(fact.text)]];
    case 'limited-review': {
      const work = markup.items(fact.items) || `task ${markup.text(bareId(fact.task.id))}`;
      return [['tests', `The reviewer may not have read all of the work on ${work}.`]];
    }
    // What such a repair has left wrong has its own row.
    case 'abandoned-repair':
      return [];
    // The first lines have the first two, and the others are remarks.
    case 'shared-commit':
    case 'unverified':
    case 'changed-tests':
    case 'finding':
    case 'no-second-pass':
    case 'unsearched':
    case 'weakened':
      return [];
  }
}
