import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { Checklist } from './checklist.ts';
import { leadingId, plain } from './checklist-text.ts';

const STATUS_COLUMN = /\b(?:status|state|progress|done|completed?)\b/i;
const DONE_CELL = /^(?:[✅✓✔☑]|\[x\]|:white_check_mark:|(?:done|completed?|finished)\b)/iu;
const DELIMITER_ROW = /^\|[\s:|-]+$/;

/** The ids in the rows of tables whose status column says "done". Other columns, such as "Parallel", also have check marks. */
export function doneInTables({ blocks, lines }: Checklist): ReadonlySet<string> {
  const ids = new Set<string>();
  let column = -1;
  for (const [index, line] of lines.entries()) {
    const row = line.trim().slice(0, 2 * MAX_LINE_CHARS);
    if (!row.startsWith('|') || blocks[index]?.kind === 'code') column = -1;
    else if (DELIMITER_ROW.test(row))
      column = cellsOf(lines[index - 1] ?? '').findIndex((name) => STATUS_COLUMN.test(name));
    else if (column !== -1) {
      const cells = cellsOf(row);
      const id = cells.map(leadingId).find((one) => one !== undefined);
      if (id !== undefined && DONE_CELL.test(cells[column] ?? '')) ids.add(id);
    }
  }
  return ids;
}

function cellsOf(row: string): readonly string[] {
  return row
    .slice(0, 2 * MAX_LINE_CHARS)
    .split('|')
    .map(plain);
}
