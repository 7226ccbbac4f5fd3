/** The closing message of a backlog and its table, for a terminal. Only a terminal's width shortens or wraps a line. */

import { plain } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import type { ClosingMessage } from '#views/closing/message.ts';
import type { IssueRow } from '#views/closing/table.ts';
import { type Column, noColours, type TableOptions, table } from './table.ts';
import { wrapLines } from './wrap.ts';

const COLUMNS: readonly Column<IssueRow>[] = [
  { title: 'ISSUE', value: ({ name }) => name },
  { title: 'COMMIT', value: ({ commits }) => commits || '-', least: 8 },
  { title: 'CHANGE', value: ({ change }) => oneLine(change), least: 24 },
  {
    title: 'EVIDENCE',
    value: ({ evidence, outcome }) => oneLine([outcome, evidence].filter(Boolean).join(': ')),
    least: 21,
  },
];

const PULL_REQUEST: Column<IssueRow> = { title: 'PULL REQUEST', value: ({ item }) => item.pullRequest ?? '-' };

/** The table, without the items that the message itself explains. Empty if there are no others. */
export function issueTable(message: ClosingMessage, options: TableOptions): readonly string[] {
  const rows = message.table.filter(({ commits, isExplained }) => commits !== '' || !isExplained);
  const columns = rows.some(({ item }) => item.pullRequest) ? COLUMNS.with(1, PULL_REQUEST) : COLUMNS;
  return rows.length === 0 ? [] : [...table(rows, columns, options), ''];
}

/** The lists of the message, each after an empty line. A line with a command is not wrapped, so that it can be copied. */
export function messageLines(
  { lists }: ClosingMessage,
  { columns, paint = noColours }: TableOptions,
): readonly string[] {
  return lists.flatMap(({ heading, items: rows }) => {
    if (heading === '') return ['', ...rows.map(({ text }) => plain(text))];
    const lines = rows.flatMap(({ notes = [], text }) => [
      ...wrapLines([`  - ${plain(text)}`], columns),
      ...notes.map((note) => `    ${plain(note)}`),
    ]);
    return ['', paint('bold', heading), ...lines];
  });
}
