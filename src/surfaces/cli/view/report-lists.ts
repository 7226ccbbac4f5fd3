/** The lists of a report, for a terminal. Each starts with an empty line. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import { formatCommits } from '#views/item-report.ts';
import { formatRow, type ReportList, type ReportSection, shortenedList } from '#views/report.ts';
import type { ReportRow } from '#views/report-row.ts';
import { cut } from './table.ts';
import { wrapLines } from './wrap.ts';

/** The width of the screen, and the number of rows of a list that it has room for. */
interface Room {
  readonly columns: number;
  readonly limit: number;
}

/** The findings of each kind, and the reasons for items, that the summary of a backlog shows even on a full screen. */
const MIN_EXPLAINED = 5;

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

/**
 * The items of a backlog. Of more than `limit`, the urgent ones, which include done ones, and the first that have a reason keep their rows, and the others
 * are named by outcome.
 */
export function briefItems({ heading, items: rows }: ReportList, { columns, limit }: Room): readonly string[] {
  const explained = rows.filter((row) => reasonOf(row) !== undefined).slice(0, MIN_EXPLAINED);
  const shown = rows.filter((row) => row.isUrgent || rows.length <= limit || explained.includes(row));
  const namesByOutcome = new Map<string, string[]>();
  for (const { commits, label = '', outcome } of rows.filter((row) => !shown.includes(row))) {
    const key = outcome?.text ?? '';
    const name = commits ? `${label} (${formatCommits(commits.list)})` : label;
    namesByOutcome.set(key, [...(namesByOutcome.get(key) ?? []), name]);
  }
  const named = [...namesByOutcome].map(([outcome, names]) => plain(`  - [${outcome}] ${names.join(', ')}`));
  return wrapLines(['', heading, ...shown.flatMap(briefLines), ...named], columns);
}

/** The leading findings of a backlog, each with its whole text. Changes for existing users lack their rating. */
export function wrappedFindings(list: ReportSection, { columns, limit }: Room): readonly string[] {
  const { heading, items: rows } = shortenedList(list, Math.max(limit, MIN_EXPLAINED));
  const shown = list.key === 'behavior' ? rows.map(({ text }) => ({ text })) : rows;
  return wrapLines(['', heading, ...shown.flatMap(briefLines)], columns);
}

/** A row and its details. An agent's further lines are indented, so that they cannot pass for a row. */
function detailedLines(row: ReportRow): readonly string[] {
  const [first = '', ...rest] = [...plainLines(formatRow(row)), ...plainLines(row.evidence ?? '')];
  const provenance = row.provenance === undefined ? [] : [`    ${plain(row.provenance)}`];
  const notes = (row.notes ?? []).map((note) => `    ${plain(note)}`);
  return [`  - ${first}`, ...rest.map((line) => `      ${line}`.trimEnd()), ...notes, ...provenance];
}

/** A row on one line; a finding lacks its id there. A criterion, and an item that is not done, has a second line. */
function briefLines(row: ReportRow): readonly string[] {
  const { evidence, rating, status, text } = row;
  const line = `  - ${oneLine(plain(formatRow(rating === undefined ? row : { rating, text })))}`;
  const reason = reasonOf(row);
  if (reason !== undefined) return [line, `      ${reason}`];
  return status && evidence ? [line, `      ${oneLine(plain(evidence))}`] : [line];
}

/** Why an item of a backlog is not done, on one line. Undefined if it is done, or no one has said why. */
function reasonOf({ evidence = '', outcome }: ReportRow): string | undefined {
  return outcome === undefined || outcome.state === 'done' ? undefined : plainLines(evidence)[0] || undefined;
}
