import { stripVTControlCharacters } from 'node:util';
import type { LogLine, Notice, Swarm } from '../swarm/port.ts';
import type { OutputLine, OutputPage } from './wire.ts';

/** Lines of one answer. */
const MAX_LINES = 500;
/** Entries of the log that a node looks at for one request. */
const BLOCK = 2_000;
/** A command has at most 4 Ki characters of output, and so of lines. */
const LINES_PER_ENTRY = 4 * 1024;
/** In front of a tool call: `callLine` in `executors/port.ts`. */
const CALL = '→ ';

/** Lines as a terminal would show them: without escape sequences, and in the last state of those drawn over themselves. */
export function outputLines(text: string): readonly string[] {
  const lines = text.replace(/\n$/, '').split('\n');
  return lines.map((line) => stripVTControlCharacters(line.replace(/\r+$/, '').split('\r').at(-1) ?? ''));
}

/** The lines of one command of the log. */
function linesAt(index: number, text: string): readonly OutputLine[] {
  return outputLines(text).map((line, at) => {
    const isCall = line.startsWith(CALL);
    return {
      n: index * LINES_PER_ENTRY + at,
      kind: isCall ? 'tool' : 'text',
      text: isCall ? line.slice(CALL.length) : line,
    };
  });
}

/** The lines that a notice brings, by task. */
export function linesIn({ events, index }: Extract<Notice, { readonly type: 'applied' }>) {
  return events.flatMap((event) =>
    event.type === 'output' ? [{ taskId: event.taskId, lines: linesAt(index, event.text) }] : [],
  );
}

export interface OutputQuery {
  readonly id: string;
  /** The part of the log that may have any. Default end: the newest entry. */
  readonly from: number;
  readonly to?: number | undefined;
  /** Only lines before this one. */
  readonly before?: number | undefined;
}

/**
 * Output of a task from the log, which keeps it for some ten thousand entries. It is read from its end, as most people look only
 * there.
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

/** The latest output of a task that is at work, if it is among the last entries of the log. `last`: index of the newest one. */
export async function readLatest(swarm: Pick<Swarm, 'query'>, id: string, last: number): Promise<string> {
  const { lines } = await readBlock(swarm, { id, start: Math.max(1, last - BLOCK + 1), end: last });
  return lines.map(({ command }) => textOf(command)).findLast((text) => text !== undefined) ?? '';
}

/** Undefined for a command without output. */
function textOf(command: unknown): string | undefined {
  const { kind, text } = (command ?? {}) as { readonly kind?: unknown; readonly text?: unknown };
  return kind === 'progress' && typeof text === 'string' ? text : undefined;
}

/** The commands for one task in a part of the log. `isFirst`: the log begins behind `start`. */
async function readBlock(
  swarm: Pick<Swarm, 'query'>,
  { end, id, start }: { readonly id: string; readonly start: number; readonly end: number },
): Promise<{ readonly lines: readonly LogLine[]; readonly isFirst: boolean }> {
  const lines: LogLine[] = [];
  let isFirst = false;
  for (let from = start; from <= end; ) {
    const limit = end - from + 1;
    const page = await swarm.query({ kind: 'log', from, limit, task: id });
    const next = page.next ?? (page.lines.at(-1)?.index ?? from - 1) + 1;
    // A node whose log begins later goes on from there.
    isFirst ||= next > from + limit;
    lines.push(...page.lines.filter(({ command, index }) => index <= end && taskOf(command) === id));
    if (next <= from) break;
    from = next;
  }
  return { lines, isFirst };
}

function taskOf(command: unknown): unknown {
  return typeof command === 'object' && command !== null && 'taskId' in command ? command.taskId : undefined;
}
