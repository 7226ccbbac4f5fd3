/** The lists of a report, for a terminal. Each starts with an empty line. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import { itemText, type ReportList, shortenedList } from '#views/report.ts';
import type { ReportItem } from '#views/report-item.ts';
import { cut } from './table.ts';
import { wrapLines } from './wrap.ts';

/** Every item with its details, wrapped to `columns`. */
export function detailedSections(lists: readonly ReportList[], columns?: number): readonly string[] {
  return lists.flatMap(({ heading, items }) => wrapLines(['', heading, ...items.flatMap(detailedLines)], columns));
}

/** The leading items of each list, cut to `columns`. */
export function briefSections(
  lists: readonly ReportList[],
  { columns, limit }: { readonly columns: number; readonly limit: number },
): readonly string[] {
  return lists
    .map((list) => shortenedList(list, limit))
    .flatMap(({ heading, items }) => ['', heading, ...items.flatMap(briefLines).map((line) => cut(line, columns))]);
}

/** The items of a backlog. Of more than `limit`, only the urgent ones have a row, and the others are named by outcome. */
export function briefItems(
  { heading, items }: ReportList,
  { columns, limit }: { readonly columns: number; readonly limit: number },
): readonly string[] {
  const rows = items.filter(({ isUrgent }) => isUrgent || items.length <= limit);
  const idsByOutcome = new Map<string, string[]>();
  for (const { label = '', outcome } of items.filter((item) => !rows.includes(item))) {
    const key = outcome?.text ?? '';
    idsByOutcome.set(key, [...(idsByOutcome.get(key) ?? []), label]);
  }
  const named = [...idsByOutcome].map(([outcome, ids]) => plain(`  - [${outcome}] ${ids.join(', ')}`));
  return [...briefSections([{ heading, items: rows }], { columns, limit: rows.length }), ...wrapLines(named, columns)];
}

/** The leading findings of a list, each with its whole text and without its rating. */
export function wrappedFindings(
  list: ReportList,
  { columns, limit }: { readonly columns: number; readonly limit: number },
): readonly string[] {
  const { heading, items } = shortenedList(list, limit);
  return wrapLines(['', heading, ...items.map(({ text }) => `  - ${oneLine(plain(text))}`)], columns);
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
  const { evidence, outcome, rating, status, text } = item;
  const line = `  - ${oneLine(plain(itemText(rating === undefined ? item : { rating, text })))}`;
  const [reason] = outcome === undefined || outcome.state === 'done' ? [] : plainLines(evidence ?? '');
  if (reason) return [line, `      ${reason}`];
  return status && evidence ? [line, `      ${oneLine(plain(evidence))}`] : [line];
}
