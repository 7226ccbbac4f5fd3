/** The closing message of a backlog and its table, for a terminal. */

import { plain } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import { hasState } from '#domain/item/item-state.ts';
import type { ClosingMessage } from '#views/closing/message.ts';
import type { IssueRow } from '#views/closing/table.ts';
import type { ReportList } from '#views/report.ts';
import { type Column, noColours, type TableOptions, table } from './table.ts';
import { wrapLines } from './wrap.ts';

/** The width of the message in a file or a pipe, and the most that its table takes on any terminal. */
const MESSAGE_COLUMNS = 100;
const INDENT = '  ';

/** Matches a command of this program that is not in quotes, so that its end is unknown. */
const OPEN_COMMAND = /(?<!["`])raft-manager [a-z]/;

type Row = Readonly<Record<'change' | 'commits' | 'names', string>> & { readonly pullRequest?: string | undefined };

const COLUMNS: readonly Column<Row>[] = [
  { title: 'ISSUE', value: ({ names }) => names || '-', least: 12 },
  { title: 'COMMIT', value: ({ commits }) => commits || '-', least: 9 },
  { title: 'CHANGE', value: ({ change }) => oneLine(change), least: 12 },
];

const PULL_REQUEST: Column<Row> = { title: 'PULL REQUEST', value: ({ pullRequest }) => pullRequest ?? '-' };

/** Wraps the lines of a message, except those with a command to copy. */
export function wrapProse(lines: readonly string[], { columns = MESSAGE_COLUMNS }: TableOptions): readonly string[] {
  return lines.map(plain).flatMap((line) => (OPEN_COMMAND.test(line) ? line : wrapLines([line], columns)));
}

/** Each of `lists` after an empty line. */
export function listLines(lists: readonly ReportList[], options: TableOptions): readonly string[] {
  const { paint = noColours } = options;
  return lists.flatMap(({ heading, items: rows }) => {
    if (heading === '')
      return [
        '',
        ...wrapProse(
          rows.map(({ text }) => text),
          options,
        ),
      ];
    const lines = rows.flatMap(({ notes = [], text }) => [
      `${INDENT}- ${text}`,
      ...notes.map((note) => `${INDENT}  ${note}`),
    ]);
    return ['', paint('bold', heading), ...wrapProse(lines, options)];
  });
}

/** The table of the done items and of all commits, after an empty line. Empty if there are none. */
export function issueTable({ otherCommits, table: all }: ClosingMessage, options: TableOptions): readonly string[] {
  const { columns = MESSAGE_COLUMNS, paint = noColours } = options;
  const rows: readonly Row[] = [
    ...all.flatMap((row) => (row.commits !== '' || hasState(row.item, 'done') ? toRow(row, all) : [])),
    ...otherCommits.map(({ id, subject }) => ({ names: '', commits: id, change: subject })),
  ];
  const shown = rows.some(({ pullRequest }) => pullRequest) ? COLUMNS.with(1, PULL_REQUEST) : COLUMNS;
  const lines = table(rows, shown, { paint, columns: Math.min(columns, MESSAGE_COLUMNS) - INDENT.length });
  return rows.length === 0 ? [] : ['', paint('bold', 'Done'), ...lines.map((line) => INDENT + line)];
}

/** The row of an item, which its duplicates share unless they have commits of their own. */
function toRow({ change, commits, item, name, outcome }: IssueRow, all: readonly IssueRow[]): Row {
  const duplicates = all.filter(
    (other) => hasState(other.item, 'duplicate') && other.item.of === item.id && other.commits === '',
  );
  const names = [name, ...duplicates.map((other) => other.name)].join(', ');
  return { names, commits, change: `${outcome && `(${outcome}) `}${change}`, pullRequest: item.pullRequest };
}
