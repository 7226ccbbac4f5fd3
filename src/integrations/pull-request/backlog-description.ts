/** The description of a backlog: its closing message, with the table and the smaller notes folded below it. */

import { MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import type { GoalJson } from '#consensus/tasks/goal/goal.ts';
import { isFixedItem } from '#consensus/tasks/issue/fixed.ts';
import { type ClosedBacklog, writeClosingMessage } from '#views/closing/message.ts';
import { nameItems } from '#views/closing/names.ts';
import type { IssueRow } from '#views/closing/table.ts';
import type { Markup } from '#views/markup.ts';
import type { ClosingRow } from '#views/task-rows.ts';
import { foldedBlock, headedBlock, type Room } from './blocks.ts';
import { markdownProse } from './text.ts';

const TABLE_HEAD = ['| issue | commit | change | evidence |', '|---|---|---|---|'];
const MAX_CHANGE_CHARS = 160;

/** The blocks of the message, and those that are folded below it. The table takes its room first, because it closes the issues. */
export function describeBacklog(
  backlog: ClosedBacklog,
  { markup: given, room }: { readonly markup: Markup; readonly room: Room },
): Readonly<Record<'folded' | 'message', readonly string[]>> {
  const markup = { ...given, text: (words: string) => markdownProse(words, MAX_STATEMENT_CHARS) };
  const { firstLines, lists, notes, table } = writeClosingMessage({ ...backlog, isPublic: true }, markup);
  // A merged pull request has closed its issues, and the maintainer may have reopened them since.
  const wasMerged = backlog.tasks.some(({ mergedIn }) => mergedIn);
  const rows = table.map((row) => toTableRow(row, { goal: backlog.goal, markup, wasMerged }));
  const first = room.take(firstLines, 0.2).join('\n\n');
  const listed = room.takeClosing(rows, 0.5);
  const blocks = lists.flatMap(({ heading, items }) => {
    const texts = items.map(({ notes: steps = [], text }) => [text, ...steps].join('\n  - '));
    return heading === '' ? texts : headedBlock(heading, room.list(texts, 0.5));
  });
  return {
    message: [first, ...blocks],
    folded: [
      ...foldedBlock('Issues and commits', [...TABLE_HEAD, ...listed]),
      ...foldedBlock('Smaller notes', room.list(notes, 0.5)),
    ],
  };
}

function toTableRow(
  { change, commits, evidence, item, outcome }: IssueRow,
  { goal, markup, wasMerged }: { readonly goal: GoalJson; readonly markup: Markup; readonly wasMerged: boolean },
): ClosingRow {
  const isClosed = isFixedItem(item, goal) && !(wasMerged && item.delivery === 'landed');
  const closes = isClosed ? markup.issue(item.source) : undefined;
  const cell = (text: string, limit: number): string => markdownProse(text, limit, 'cell');
  const cells = [
    closes === undefined ? nameItems([item], markup) : `Closes ${closes}`,
    commits,
    cell(change, MAX_CHANGE_CHARS),
    `${outcome && `${markup.strong(cell(outcome, MAX_CHANGE_CHARS))} `}${cell(evidence, MAX_STATEMENT_CHARS)}`,
  ];
  return { closes, text: `| ${cells.join(' | ')} |` };
}
