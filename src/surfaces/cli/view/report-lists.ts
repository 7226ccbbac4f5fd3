/** The lists of a report, for a terminal. Each starts with an empty line. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import { formatCommits } from '#views/item-report.ts';
import { itemText, type ReportList, type ReportSection, shortenedList } from '#views/report.ts';
import type { ReportItem } from '#views/report-item.ts';
import { cut } from './table.ts';
import { wrapLines } from './wrap.ts';

/** The width of the screen, and the number of items of a list that it has room for. */
interface Room {
  readonly columns: number;
  readonly limit: number;
}

/** The findings of each kind, and the reasons for items, that the summary of a backlog shows even on a full screen. */
const MIN_EXPLAINED = 5;

/** Every item with its details, wrapped to `columns`. */
export function detailedSections(lists: readonly ReportList[], columns?: number): readonly string[] {
  return lists.flatMap(({ heading, items }) => wrapLines(['', heading, ...items.flatMap(detailedLines)], columns));
}

/** The leading items of each list, cut to `columns`. */
export function briefSections(lists: readonly ReportList[], { columns, limit }: Room): readonly string[] {
  return lists
    .map((list) => shortenedList(list, limit))
    .flatMap(({ heading, items }) => ['', heading, ...items.flatMap(briefLines).map((line) => cut(line, columns))]);
}

/**
 * The items of a backlog. Of more than `limit`, the urgent ones, which include done ones, and the first that have a reason keep their rows, and the others
 * are named by outcome.
 */
export function briefItems({ heading, items }: ReportList, { columns, limit }: Room): readonly string[] {
  const explained = items.filter((item) => reasonOf(item) !== undefined).slice(0, MIN_EXPLAINED);
  const rows = items.filter((item) => item.isUrgent || items.length <= limit || explained.includes(item));
  const namesByOutcome = new Map<string, string[]>();
  for (const { commits, label = '', outcome } of items.filter((item) => !rows.includes(item))) {
    const key = outcome?.text ?? '';
    const name = commits ? `${label} (${formatCommits(commits.list)})` : label;
    namesByOutcome.set(key, [...(namesByOutcome.get(key) ?? []), name]);
  }
  const named = [...namesByOutcome].map(([outcome, names]) => plain(`  - [${outcome}] ${names.join(', ')}`));
  return wrapLines(['', heading, ...rows.flatMap(briefLines), ...named], columns);
}

/** The leading findings of a backlog, each with its whole text. Changes for existing users lack their rating. */
export function wrappedFindings(list: ReportSection, { columns, limit }: Room): readonly string[] {
  const { heading, items } = shortenedList(list, Math.max(limit, MIN_EXPLAINED));
  const shown = list.key === 'behavior' ? items.map(({ text }) => ({ text })) : items;
  return wrapLines(['', heading, ...shown.flatMap(briefLines)], columns);
}

/** An item and its details. An agent's further lines are indented, so that they cannot pass for an item. */
function detailedLines(item: ReportItem): readonly string[] {
  const [first = '', ...rest] = [...plainLines(itemText(item)), ...plainLines(item.evidence ?? '')];
  const provenance = item.provenance === undefined ? [] : [`    ${plain(item.provenance)}`];
  const notes = (item.notes ?? []).map((note) => `    ${plain(note)}`);
  return [`  - ${first}`, ...rest.map((line) => `      ${line}`.trimEnd()), ...notes, ...provenance];
}

/** An item on one line; a finding lacks its id there. A criterion, and an item that is not done, has a second line. */
function briefLines(item: ReportItem): readonly string[] {
  const { evidence, rating, status, text } = item;
  const line = `  - ${oneLine(plain(itemText(rating === undefined ? item : { rating, text })))}`;
  const reason = reasonOf(item);
  if (reason !== undefined) return [line, `      ${reason}`];
  return status && evidence ? [line, `      ${oneLine(plain(evidence))}`] : [line];
}

/** Why an item of a backlog is not done, on one line. Undefined if it is done, or no one has said why. */
function reasonOf({ evidence = '', outcome }: ReportItem): string | undefined {
  return outcome === undefined || outcome.state === 'done' ? undefined : plainLines(evidence)[0] || undefined;
}
