/** One frame of the live view of a run. */

import { plain } from '#base/shell/plain-text.ts';
import { elapsed } from '#base/values/duration.ts';
import { costText, tokensOf } from '#domain/task/usage.ts';
import { listLabel } from '#views/queue-text.ts';
import type { FrameSize } from './live-screen.ts';
import { needLines } from './needs-frame.ts';
import { idsText } from './queue.ts';
import { namesOf } from './run-lines.ts';
import type { RunView } from './run-progress.ts';
import { cut, type Paint, pad, paintLine, type Span, width } from './table.ts';

/** Running tasks and lines of output shown when there is room for all. */
const MAX_RUNNING = 10;
const MAX_OUTPUT = 6;
const MAX_HOLDS = 3;

/** A narrower bar is omitted. */
const MIN_BAR_COLUMNS = 10;
const MAX_BAR_COLUMNS = 40;

/**
 * The view as lines, none wider than the terminal and one row fewer than it has: the cursor needs one.
 * Sections that do not fit are truncated, and the tasks that need the user get their room first.
 */
export function runFrame(view: RunView, size: FrameSize, paint: Paint): string[] {
  const holds = view.holds.slice(0, MAX_HOLDS).map((text): readonly Span[] => [{ text, style: 'yellow' }]);
  const nodes = view.hidesCluster ? [] : [nodesLine(view)];
  const top = [headLine(view), progressLine(view, size.columns)];
  const needs = needLines(view.needs, view.command, { ...size, rows: size.rows - 1 - top.length }).map(
    (text, at): readonly Span[] => [at === 0 ? { text, style: 'yellow' } : text],
  );
  const head = [...top, ...needs, ...nodes, ...holds, ...mergeLines(view)];
  const room = Math.max(0, size.rows - 1 - head.length);
  const running = runningLines(view, Math.min(MAX_RUNNING, room));
  const output = outputLines(view, Math.min(MAX_OUTPUT, room - running.length - 1));
  return [...head, ...running, ...output]
    .slice(0, Math.max(1, size.rows - 1))
    .map((spans) => paintLine(spans, size.columns, paint));
}

function headLine(view: RunView): readonly Span[] {
  const { swarm, coordinator, term, elections, elapsedMs, hidesCluster, phase, usage } = view;
  const who: readonly Span[] =
    coordinator === undefined
      ? [{ text: 'electing a coordinator', style: 'yellow' }]
      : ['coordinator ', { text: plain(coordinator), style: 'cyan' }];
  const stopping: readonly Span[] =
    phase === 'working' ? [] : [{ text: ' · stopping, press Ctrl-C again to force', style: 'yellow' }];
  const count = elections === 1 ? '1 election' : `${elections} elections`;
  return [
    { text: plain(swarm), style: 'bold' },
    ...(hidesCluster ? [] : [' · ', ...who, { text: ` · term ${term}, ${count}`, style: 'dim' } as const]),
    { text: ` · ${elapsed(elapsedMs)}`, style: 'dim' },
    tokensOf(usage) + usage.costMicros === 0 ? '' : ` · ${costText(usage)}`,
    ...stopping,
  ];
}

function progressLine({ counts, merging }: RunView, columns: number): readonly Span[] {
  const { completed } = counts;
  const bad = counts.failed + counts.cancelled + counts.blocked + counts.parked;
  const waiting = counts.queued + counts.assigned;
  const inQueue = merging === undefined ? 0 : merging.verifying.length + merging.waiting.length;
  const total = completed + bad + waiting + counts.running + inQueue;
  const numbers: Span[] = [`${completed}/${total} done`];
  if (counts.running > 0) numbers.push(` · ${counts.running} running`);
  if (inQueue > 0) numbers.push(` · ${inQueue} merging`);
  if (waiting > 0) numbers.push(` · ${waiting} waiting`);
  for (const state of ['failed', 'blocked', 'parked', 'cancelled'] as const) {
    if (counts[state] > 0) numbers.push(' · ', { text: `${counts[state]} ${state}`, style: 'red' });
  }
  const taken = numbers.reduce((sum, span) => sum + width(typeof span === 'string' ? span : span.text), 1);
  const cells = Math.min(MAX_BAR_COLUMNS, columns - taken);
  return cells < MIN_BAR_COLUMNS || total === 0 ? numbers : [...bar({ completed, bad, total }, cells), ' ', ...numbers];
}

/** The progress bar. Each part has its own character, so that it looks full only when all tasks are done, also without colour. */
function bar(
  { completed, bad, total }: { readonly completed: number; readonly bad: number; readonly total: number },
  cells: number,
): readonly Span[] {
  const red = bad === 0 ? 0 : Math.max(1, Math.floor((bad / total) * cells));
  const green = Math.min(cells - red, Math.floor((completed / total) * cells));
  return [
    { text: '█'.repeat(green), style: 'green' },
    { text: 'x'.repeat(red), style: 'red' },
    { text: '░'.repeat(cells - green - red), style: 'dim' },
  ];
}

function nodesLine({ nodes }: RunView): readonly Span[] {
  return nodes.flatMap(({ id, role, lag }, index): Span[] => {
    const behind = role !== 'down' && lag > 0 ? ` -${lag}` : '';
    const style = role === 'down' ? 'red' : role === 'leader' ? 'cyan' : 'dim';
    return [index === 0 ? '' : '  ', plain(id), ' ', { text: `${role}${behind}`, style }];
  });
}

function mergeLines({ merging }: RunView): readonly (readonly Span[])[] {
  if (merging === undefined) return [];
  const { reason, verifying, waiting } = merging;
  const parts = [
    ...(verifying.length === 0 ? [] : [`${listLabel('verifying', reason)} ${idsText(verifying)}`]),
    ...(waiting.length === 0 ? [] : [`waiting ${idsText(waiting)}`]),
  ];
  const line: readonly Span[] = [{ text: 'merge queue: ', style: 'dim' }, plain(parts.join(' · '))];
  return reason === '' ? [line] : [line, [{ text: `delayed: ${plain(reason)}`, style: 'yellow' }]];
}

function runningLines({ running }: RunView, room: number): readonly (readonly Span[])[] {
  const shown = running.length <= room ? running : running.slice(0, Math.max(0, room - 1));
  const rows = shown.map((task) => ({ ...task, id: plain(task.taskId), agent: plain(task.agent) }));
  const idWidth = Math.min(28, Math.max(0, ...rows.map(({ id }) => width(id))));
  const agentWidth = Math.min(20, Math.max(0, ...rows.map(({ agent }) => width(agent))));
  const lines = rows.map(({ id, agent, title, elapsedMs, remark }): readonly Span[] => [
    { text: '▸ ', style: 'cyan' },
    pad(id, idWidth),
    { text: `  ${pad(agent, agentWidth)}  ${pad(elapsed(elapsedMs), 7, 'right')}`, style: 'dim' },
    remark === undefined ? '' : { text: `  [${plain(remark)}]`, style: 'yellow' },
    title === id ? '' : `  ${plain(title)}`,
  ]);
  const hidden = running.length - shown.length;
  return hidden > 0 && room > 0 ? [...lines, [{ text: `  and ${hidden} more`, style: 'dim' }]] : lines;
}

function outputLines({ output }: RunView, room: number): readonly (readonly Span[])[] {
  if (room <= 0 || output.length === 0) return [];
  const shown = output.slice(-room);
  return [
    [''],
    ...shown.map((line): readonly Span[] => [{ text: `${cut(namesOf(line), 28)} │ `, style: 'dim' }, plain(line.text)]),
  ];
}
