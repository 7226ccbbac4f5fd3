import { finalState } from '#base/shell/plain-text.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { TaskTranscript } from '#runs/inspect/transcript.ts';
import type { LogLine, Notice, Swarm } from '#swarm/port.ts';
import { callLine, readCallLine } from '#work/executors/results/call-line.ts';
import type { OutputLine, OutputPage } from './task-wire.ts';

/** The maximum number of lines in a response. */
const MAX_LINES = 500;
/** The number of log entries that a node scans per request. */
const BLOCK = 2_000;
/** A command holds at most 4 Ki characters of output, and therefore at most as many lines. */
const LINES_PER_ENTRY = 4 * 1024;

/**
 * Splits text into lines as a terminal displays them: strips escape sequences, and keeps only the last version of a
 * line that was overwritten after a carriage return.
 */
export function outputLines(text: string): readonly string[] {
  const lines = text.replace(/\n$/, '').split('\n');
  return lines.map((line) => finalState(withoutSequences(line)));
}

/** The output lines of the log entry at `index`. */
function linesAt(index: number, text: string): readonly OutputLine[] {
  return outputLines(text).map((line, at) => {
    const call = readCallLine(line).text;
    return { n: index * LINES_PER_ENTRY + at, kind: call === undefined ? 'text' : 'tool', text: call ?? line };
  });
}

/** The output lines in a notice, by task. */
export function linesIn({ events, index }: Extract<Notice, { readonly type: 'applied' }>) {
  return events.flatMap((event) =>
    event.type === 'output' ? [{ taskId: event.taskId, lines: linesAt(index, event.text) }] : [],
  );
}

export interface OutputQuery {
  readonly id: string;
  /** The range of log indexes to search. `to` defaults to the newest entry. */
  readonly from: number;
  readonly to?: number | undefined;
  /** Restricts the result to lines with a lower `n`. */
  readonly before?: number | undefined;
}

/**
 * Reads the output of a task from the log, which retains it for tens of thousands of entries. Reads backwards, because
 * most users need only the end.
 */
export async function readOutput(
  swarm: Pick<Swarm, 'query'>,
  { before, from, id, to }: OutputQuery,
): Promise<OutputPage> {
  const last = to ?? (await swarm.query({ kind: 'log', from: 1, limit: 0 })).commitIndex;
  let end = before === undefined ? last : Math.min(last, Math.floor(before / LINES_PER_ENTRY));
  let lines: readonly OutputLine[] = [];
  while (end >= from && lines.length <= MAX_LINES) {
    const start = Math.max(from, end - BLOCK + 1);
    const block = await readBlock(swarm, { id, start, end });
    const found = block.lines.flatMap(({ command, index }) => {
      const text = textOf(command);
      return text === undefined ? [] : linesAt(index, text);
    });
    lines = [...found.filter(({ n }) => before === undefined || n < before), ...lines];
    if (block.isFirst) break;
    end = start - 1;
  }
  return { lines: lines.slice(-MAX_LINES), hasOlder: lines.length > MAX_LINES };
}

/** The entries of a transcript that the log also has as output. */
const OUTPUT_TYPES: ReadonlySet<string> = new Set(['text', 'output', 'check', 'notice', 'omitted']);

/** The output of a task from its transcript. Lines are numbered from 0. */
export function transcriptPage({ attempts }: Pick<TaskTranscript, 'attempts'>, before?: number): OutputPage {
  const texts = attempts
    .flatMap(({ entries }) => entries)
    .flatMap((entry) =>
      entry.type === 'tool-call' ? callLine(entry) : OUTPUT_TYPES.has(entry.type) ? entry.text : [],
    );
  const lines = texts.flatMap((text) => linesAt(0, text)).slice(0, before);
  const first = Math.max(0, lines.length - MAX_LINES);
  return { lines: lines.slice(first).map((line, at) => ({ ...line, n: first + at })), hasOlder: first > 0 };
}

/** Returns the latest output of a running task within `BLOCK` entries of the index `last`, or an empty string. */
export async function readLatest(swarm: Pick<Swarm, 'query'>, id: string, last: number): Promise<string> {
  const { lines } = await readBlock(swarm, { id, start: Math.max(1, last - BLOCK + 1), end: last });
  return lines.map(({ command }) => textOf(command)).findLast((text) => text !== undefined) ?? '';
}

/** Returns the output in a command, or undefined if it has none. */
function textOf(command: unknown): string | undefined {
  const { kind, text } = (command ?? {}) as { readonly kind?: unknown; readonly text?: unknown };
  return kind === 'progress' && typeof text === 'string' ? text : undefined;
}

/** Reads the commands of one task in a range of the log. `isFirst` is true if the log starts after `start`. */
async function readBlock(
  swarm: Pick<Swarm, 'query'>,
  { end, id, start }: { readonly id: string; readonly start: number; readonly end: number },
): Promise<{ readonly lines: readonly LogLine[]; readonly isFirst: boolean }> {
  const lines: LogLine[] = [];
  let isFirst = false;
  for (let from = start; from <= end;) {
    const limit = end - from + 1;
    const page = await swarm.query({ kind: 'log', from, limit, task: id });
    const { next } = page;
    // A node whose log is compacted past `from` starts at its first entry instead.
    isFirst ||= next > from + limit;
    lines.push(...page.lines.filter(({ command, index }) => index <= end && taskOf(command) === id));
    if (next <= from) break;
    from = next;
  }
  return { lines, isFirst };
}

/** The bare id of a command's task. The log has the full id, also for a client that is scoped to a run. */
function taskOf(command: unknown): string | undefined {
  const { taskId } = (command ?? {}) as { readonly taskId?: unknown };
  return typeof taskId === 'string' ? bareId(taskId) : undefined;
}
