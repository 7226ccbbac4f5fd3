/** The sections of a closing message about risks: what was found in the work, what it changes, and what was not checked. */

import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import { describeOlderRisks } from '../finding-text.ts';
import type { ReportList } from '../report.ts';
import type { Fact, Report } from '../report-facts.ts';
import type { ReportRow } from '../report-row.ts';
import { listBreakingRows, listExpectations, listUnshownTests, type ShownCommit } from './commit-rows.ts';
import type { ItemMarkup } from './names.ts';
import type { ChosenRows, RemarkRow, Topic } from './remarks.ts';
import { describeUnchecked } from './unchecked.ts';

type Section = readonly [heading: string, rows: readonly (ReportRow | string)[]];

/** A row in the markup of a surface, the subject that gives it its place, and the ids of its items. */
export interface PlacedRow {
  readonly subject: Topic | 'breaking' | 'changed-files' | 'instructions' | 'issues' | 'not-done';
  readonly text: string;
  readonly items?: readonly string[];
}

/** What the sections are written from. */
interface Sources {
  readonly report: Report;
  /** The facts that the message covers: all of the report, or those about one pull request. */
  readonly facts: readonly Fact[];
  readonly remarks: ChosenRows;
  readonly commits: readonly ShownCommit[];
  readonly unrunScripts: readonly string[];
  readonly others?: readonly PlacedRow[];
}

/** The sections in their order, with their subjects. */
const SECTIONS: Readonly<Record<string, readonly PlacedRow['subject'][]>> = {
  Security: ['new-risk', 'older-risk'],
  'What worked before and now fails': ['regression'],
  'Where issues are not fully met': ['not-done', 'unmet'],
  'Issues on GitHub': ['issues'],
  'Changed instructions for agents': ['instructions'],
  'For the release notes': ['breaking', 'change'],
  'Existing tests that were changed': ['tests'],
  'Files that your checks change': ['changed-files'],
  'Older faults, not fixed': ['older'],
};

/** The sections that have rows. */
export function toLists(sections: readonly Section[]): readonly ReportList[] {
  return sections.flatMap(([heading, some]) =>
    some.length === 0 ? [] : { heading, items: some.map((row) => (typeof row === 'string' ? { text: row } : row)) },
  );
}

/** The `sections`, and the smaller `notes` that have no row in them. */
export function writeRiskSections(
  { commits, facts, others = [], remarks, report, unrunScripts }: Sources,
  markup: ItemMarkup,
): { readonly sections: readonly Section[]; readonly notes: readonly string[] } {
  const format = (row: RemarkRow, names?: string): string => {
    const own = report.items.flatMap(({ item }) => (row.items.includes(item.id) ? item : []));
    return formatRemark(row, { own, names: names ?? markup.items(own) }, markup);
  };
  const breaking = listBreakingRows(commits, markup).map((row): PlacedRow => ({ ...row, subject: 'breaking' }));
  const below = new Map<PlacedRow, string[]>();
  const placed = remarks.rows.flatMap((row): readonly PlacedRow[] => {
    // What else changes with a breaking commit stands below it, without the names of its items.
    const above = row.topic === 'change' ? findRowOf(row.items, breaking) : undefined;
    if (above === undefined) return [{ subject: row.topic, text: format(row), items: row.items }];
    below.getOrInsert(above, []).push(format(row, ''));
    return [];
  });
  const rows: PlacedRow[] = [
    ...others,
    ...breaking,
    ...placed,
    ...facts.flatMap((fact) => placeFact(fact, markup) ?? []),
    ...listUnshownTests(facts, commits, markup).map((text) => ({ subject: 'tests' as const, text })),
  ];
  const releaseNotes = rows.filter(({ subject }) => subject === 'breaking' || subject === 'change');
  for (const { items, name, text } of listExpectations(commits, markup)) {
    const note = findRowOf(items, releaseNotes);
    if (note === undefined) rows.push({ subject: 'tests', text: `${name}, in ${text}` });
    else below.getOrInsert(note, []).push(`Changed in ${text}`);
  }
  const about = (subject: PlacedRow['subject']): readonly ReportRow[] =>
    [
      ...Map.groupBy(
        rows.filter((row) => row.subject === subject),
        ({ text }) => text,
      ),
    ].map(([text, [row]]) => ({
      text,
      ...(row && below.has(row) && { notes: below.get(row) ?? [] }),
    }));
  const { line, minor } = describeUnchecked(facts, { ...remarks, scripts: unrunScripts }, markup);
  const sections = Object.entries(SECTIONS).map(([heading, subjects]): Section => [heading, subjects.flatMap(about)]);
  return { sections: [...sections, ['', line === undefined ? [] : [line]]], notes: minor.map((row) => format(row)) };
}

/** The first of `rows` that is about exactly these `items`. Undefined if there are no items. */
function findRowOf(items: readonly string[], rows: readonly PlacedRow[]): PlacedRow | undefined {
  const isSame = ({ items: own = [] }: PlacedRow) =>
    own.length === items.length && own.every((id) => items.includes(id));
  return items.length === 0 ? undefined : rows.find(isSame);
}

/** `own` are the items of the remark, and `names` is what its row calls them. */
function formatRemark(
  { isSuspected, items: ids, text, topic }: RemarkRow,
  { names, own }: { readonly names: string; readonly own: readonly ItemJson[] },
  markup: ItemMarkup,
): string {
  const subject = nameSubject(topic, names);
  const isUnfinished = own.length > 0 && own.every((item) => hasState(item, 'pending'));
  const doubt = subject === '' ? 'Suspected' : 'suspected';
  const marks = [...(isSuspected ? [doubt] : []), ...(isUnfinished ? ['in unfinished work'] : [])].join(', ');
  const lead = subject === '' ? marks : subject + (marks && ` (${marks})`);
  // Agents are asked to name the item in their text.
  const isNamed = lead !== '' || topic === 'change';
  const words = text.replace(/^([\w.-]+): /, (start, id) => (isNamed && ids.includes(id) ? '' : start));
  return `${lead && `${lead}: `}${markup.text(words)}`;
}

/** What a remark on the items with these `names` is about. An older fault is not due to any of them. */
function nameSubject(topic: Topic, names: string): string {
  if (topic === 'new-risk') return names === '' ? 'New' : `New with ${names}`;
  if (topic === 'older-risk') return 'Older, still there';
  if (topic === 'unchecked') return `${names && `${names}: `}Not checked`;
  return topic === 'older' ? '' : names;
}

/** The row of a fact. Undefined if the message has the fact in another way. */
function placeFact(fact: Fact, markup: ItemMarkup): PlacedRow | undefined {
  switch (fact.kind) {
    case 'changed-issue':
      return { subject: 'issues', text: markup.text(fact.text) };
    case 'changed-instructions':
      return { subject: 'instructions', text: markup.text(fact.files) };
    case 'changed-files':
      return { subject: 'changed-files', text: markup.text(fact.text) };
    case 'hidden-risks':
      return { subject: 'older-risk', text: describeOlderRisks(fact.count) };
    case 'unmet-criterion': {
      const { evidence, status, text } = fact.criterion;
      const lead = status === 'unmet' ? 'Not met' : 'Could not be tried';
      return { subject: 'not-done', text: `${lead}: ${markup.text(`${text} (${evidence})`)}` };
    }
    // What such a repair has left wrong has its own row.
    case 'abandoned-repair':
    // These are remarks, or come with the commits.
    case 'finding':
    case 'unsearched':
    case 'weakened':
    case 'changed-tests':
    // The line on what was not checked has these.
    case 'limited-review':
    case 'no-second-pass':
    case 'unchecked-ci':
    case 'untried':
    case 'untried-criterion':
    // The first lines have this, and the lines below the table the others.
    case 'unverified':
    case 'shared-commit':
    case 'unproven':
      return undefined;
  }
}
