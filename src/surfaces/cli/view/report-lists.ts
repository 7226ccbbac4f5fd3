/** The lists of a report, for a terminal. Each starts with an empty line. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import { formatRow, type ReportList, shortenedList } from '#views/report.ts';
import type { ReportRow } from '#views/report-row.ts';
import { cut } from './table.ts';
import { wrapLines } from './wrap.ts';

/** The width of the screen, and the number of rows of a list that it has room for. */
interface Room {
  readonly columns: number;
  readonly limit: number;
}

/** Every row with its details, wrapped to `columns`. */
export function detailedSections(lists: readonly ReportList[], columns?: number): readonly string[] {
  return lists.flatMap(({ heading, items: rows }) => wrapLines(['', heading, ...rows.flatMap(detailedLines)], columns));
}

/** The leading rows of each list, cut to `columns`. */
export function briefSections(lists: readonly ReportList[], { columns, limit }: Room): readonly string[] {
  return lists
    .map((list) => shortenedList(list, limit))
    .flatMap(({ heading, items: rows }) => [
      '',
      heading,
      ...rows.flatMap(briefLines).map((line) => cut(line, columns)),
    ]);
}

/** A row and its details. An agent's further lines are indented, so that they cannot pass for a row. */
function detailedLines(row: ReportRow): readonly string[] {
  const [first = '', ...rest] = [...plainLines(formatRow(row)), ...plainLines(row.evidence ?? '')];
  const provenance = row.provenance === undefined ? [] : [`    ${plain(row.provenance)}`];
  const notes = (row.notes ?? []).map((note) => `    ${plain(note)}`);
  return [`  - ${first}`, ...rest.map((line) => `      ${line}`.trimEnd()), ...notes, ...provenance];
}

/** A row on one line; a finding lacks its id there. A criterion has a second line. */
function briefLines(row: ReportRow): readonly string[] {
  const { evidence, rating, status, text } = row;
  const line = `  - ${oneLine(plain(formatRow(rating === undefined ? row : { rating, text })))}`;
  return status && evidence ? [line, `      ${oneLine(plain(evidence))}`] : [line];
}
