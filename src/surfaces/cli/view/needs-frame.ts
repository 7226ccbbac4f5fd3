/** The part of the live view with the tasks that wait for the user. */

import { plain } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { fullIdOf } from '#domain/task/task-id.ts';
import { causeLines } from '#views/cause-text.ts';
import type { FrameSize } from './live-screen.ts';
import { cut, width } from './table.ts';

const INDENT = '    ';

/** The most rows for the cause of one task, in the order in which they are tried. `review` shows all of it. */
const CAUSE_ROWS = [8, 3, 2, 1];

/**
 * A heading with the command, and each task with its cause, within `size` if that has at least two rows. As the room shrinks,
 * the causes get shorter, then the commands for answers are left out, and finally the last tasks are only named.
 */
export function needLines(tasks: readonly TaskJson[], command: string, { columns, rows }: FrameSize): string[] {
  if (tasks.length === 0) return [];
  const heading = wrapped(`needs you: ${command} review`, columns);
  const room = Math.max(1, rows - heading.length);
  const linesOf = (task: TaskJson, causeRows: number): readonly string[] => {
    const cause = oneLine(causeLines(task).join(' '));
    const answer = `${INDENT}${command} task answer ${plain(fullIdOf(task, task.id))} TEXT`;
    return [
      ...wrapped(`  ${plain(task.id)} (${task.state})${cause && `: ${cause}`}`, columns, causeRows),
      ...(task.code === 'QUESTION' && causeRows > 1 ? wrapped(answer, columns) : []),
    ];
  };
  for (const causeRows of tasks.length <= room ? CAUSE_ROWS : []) {
    const lines = tasks.flatMap((task) => linesOf(task, causeRows));
    if (lines.length <= room) return [...heading, ...lines];
  }
  const namesAfter = (count: number, most?: number): readonly string[] => {
    const ids = tasks.slice(count).map(({ id }) => plain(id));
    return wrapped(`  ${ids.length}${count === 0 ? ' tasks' : ' more'}: ${ids.join(', ')}`, columns, most);
  };
  let shown = room - 1;
  // The first cause stays even if names are cut for it.
  while (shown > 1 && shown + namesAfter(shown).length > room) shown -= 1;
  return [...heading, ...tasks.slice(0, shown).flatMap((task) => linesOf(task, 1)), ...namesAfter(shown, room - shown)];
}

/** `text` in at most `most` rows, broken at spaces where possible. Further rows are indented, and the last is cut. */
function wrapped(text: string, columns: number, most = Number.POSITIVE_INFINITY): string[] {
  const rows: string[] = [];
  let rest = text;
  while (rows.length + 1 < most && width(rest) > columns) {
    const fitting = cut(rest, columns + 1).slice(0, -1);
    const space = fitting.lastIndexOf(' ');
    const end = space > INDENT.length ? space : fitting.length;
    if (end <= INDENT.length) break;
    rows.push(rest.slice(0, end));
    rest = INDENT + rest.slice(end).trimStart();
  }
  return [...rows, cut(rest, columns)];
}
