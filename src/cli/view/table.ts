import { styleText } from 'node:util';
import stringWidth from 'string-width';
import { plain } from '../../shell/plain-text.ts';

export interface Column<Row> {
  readonly title: string;
  readonly value: (row: Row) => string;
  readonly align?: 'left' | 'right';
  readonly style?: (row: Row) => Style | undefined;
  /** Columns that it may be cut down to when the table is too wide; without it, it is never cut. */
  readonly least?: number;
}

export interface TableOptions {
  /** Columns of the terminal; without it nothing is cut. */
  readonly columns?: number;
  readonly paint?: Paint;
}

const GAP = '  ';

/** A heading and one line a row. What the cells hold cannot drive the terminal. */
export function table<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { columns: available = Number.POSITIVE_INFINITY, paint = noColours }: TableOptions = {},
): string[] {
  const cells = rows.map((row) => columns.map(({ value }) => plain(value(row))));
  const widths = fitWidths(
    columns.map(({ title, least }, index) => {
      const wanted = Math.max(width(title), ...cells.map((texts) => width(texts[index] ?? '')));
      return { wanted, least: Math.min(wanted, least ?? wanted) };
    }),
    available,
  );
  const line = (texts: readonly string[], styleOf: (index: number) => Style | undefined): string => {
    const painted = texts.map((text, index) => {
      const isLastLeft = index === columns.length - 1 && columns[index]?.align !== 'right';
      const fitted = pad(text, widths[index] ?? 0, columns[index]?.align);
      const style = styleOf(index);
      const shown = isLastLeft ? fitted.trimEnd() : fitted;
      return style === undefined ? shown : paint(style, shown);
    });
    return painted.join(GAP).trimEnd();
  };
  return [
    line(
      columns.map(({ title }) => title),
      () => 'bold',
    ),
    ...rows.map((row, at) => line(cells[at] ?? [], (index) => columns[index]?.style?.(row))),
  ];
}

/** Takes from the widest column that can still give, until the table fits or no column can. */
function fitWidths(
  wishes: readonly { readonly wanted: number; readonly least: number }[],
  available: number,
): readonly number[] {
  const widths = wishes.map(({ wanted }) => wanted);
  const spare = (index: number): number => (widths[index] ?? 0) - (wishes[index]?.least ?? 0);
  const all = widths.reduce((total, one) => total + one, 0);
  let excess = all + GAP.length * Math.max(0, widths.length - 1) - available;
  while (excess > 0) {
    const givers = widths.flatMap((_, index) => (spare(index) > 0 ? [index] : []));
    const widest = givers.sort((a, b) => (widths[b] ?? 0) - (widths[a] ?? 0))[0];
    if (widest === undefined) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
    excess -= 1;
  }
  return widths;
}

/** At most `most` lines from the end, after a line with the number omitted and the command or file that has more. */
export function lastLines(lines: readonly string[], most: number, all: string): readonly string[] {
  const missing = lines.length - most;
  return missing > 0 ? [`… ${missing} earlier lines omitted; see ${all}`, ...lines.slice(-most)] : lines;
}

/** The number of terminal columns that `text` occupies; it must be `plain`. */
export function width(text: string): number {
  return stringWidth(text);
}

const GRAPHEMES = new Intl.Segmenter('en', { granularity: 'grapheme' });

/** `text` cut down to `columns`, with `…` for what is gone. */
export function cut(text: string, columns: number): string {
  if (width(text) <= columns) return text;
  if (columns < 1) return '';
  let kept = '';
  let taken = 0;
  for (const { segment } of GRAPHEMES.segment(text)) {
    taken += width(segment);
    if (taken > columns - 1) break;
    kept += segment;
  }
  return `${kept}…`;
}

/** As `cut`, but names and paths lose their middle, because they often differ at the end. */
function shorten(text: string, columns: number): string {
  if (columns < 6 || text.length <= columns || /[^!-~]/.test(text)) return cut(text, columns);
  const end = Math.floor(columns / 2);
  return `${text.slice(0, columns - end - 1)}…${text.slice(-end)}`;
}

/** `text` in exactly `columns`: cut or filled up with blanks. */
export function pad(text: string, columns: number, align: 'left' | 'right' = 'left'): string {
  const shown = shorten(text, columns);
  const blanks = ' '.repeat(Math.max(0, columns - width(shown)));
  return align === 'left' ? shown + blanks : blanks + shown;
}

export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan';

/** Gives text a style, or leaves it as it is where there is no colour. */
export type Paint = (style: Style, text: string) => string;

/** Writes escape sequences, whatever the stream is: who asks for it has looked. */
export const colours: Paint = (style, text) => (text === '' ? '' : styleText(style, text, { validateStream: false }));

export const noColours: Paint = (_style, text) => text;

/** Text with a style of its own; a string has none. */
export type Span = string | { readonly text: string; readonly style: Style };

/** `spans` side by side in at most `columns`; the texts must be `plain`. */
export function paintLine(spans: readonly Span[], columns: number, paint: Paint): string {
  let left = columns;
  let line = '';
  for (const span of spans) {
    const { text, style } = typeof span === 'string' ? { text: span, style: undefined } : span;
    const shown = cut(text, left);
    left -= width(shown);
    line += style === undefined ? shown : paint(style, shown);
    if (shown !== text) break;
  }
  return line;
}

interface Surroundings {
  readonly isTTY: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** How a run shows itself: drawn over again and again, or told line by line. */
export function displayMode({ isTTY, env }: Surroundings): 'live' | 'lines' {
  return isTTY && !isSet(env.CI) && paintFor({ isTTY, env }) === colours ? 'live' : 'lines';
}

/** Colours for a terminal whose owner has not refused them (no-color.org). */
export function paintFor({ isTTY, env }: Surroundings): Paint {
  return isTTY && !isSet(env.NO_COLOR) && env.TERM !== 'dumb' ? colours : noColours;
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value !== '';
}
