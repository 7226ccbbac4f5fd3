import { styleText } from 'node:util';
import stringWidth from 'string-width';
import { plain } from '#base/shell/plain-text.ts';

export interface Column<Row> {
  readonly title: string;
  readonly value: (row: Row) => string;
  readonly align?: 'left' | 'right';
  readonly style?: (row: Row) => Style | undefined;
  /** The minimum width to which the column is truncated if the table is too wide. If absent, it is never truncated. */
  readonly least?: number;
}

export interface TableOptions {
  /** The width of the terminal. If absent, nothing is truncated. */
  readonly columns?: number;
  readonly paint?: Paint;
}

const GAP = '  ';

/** Renders a header line and one line per row. Control sequences are removed from the cells. */
export function table<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { columns: available = Number.POSITIVE_INFINITY, paint = noColours }: TableOptions = {},
): string[] {
  const cells = rows.map((row) => columns.map(({ value }) => plain(value(row))));
  const widths = fitWidths(
    columns.map(({ title, least }, index) => {
      const preferred = Math.max(width(title), ...cells.map((texts) => width(texts[index] ?? '')));
      return { preferred, least: Math.min(preferred, least ?? preferred) };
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

/** Shrinks the widest column that is above its minimum, until the table fits or no column can shrink. */
function fitWidths(
  ranges: readonly { readonly preferred: number; readonly least: number }[],
  available: number,
): readonly number[] {
  const widths = ranges.map(({ preferred }) => preferred);
  const spare = (index: number): number => (widths[index] ?? 0) - (ranges[index]?.least ?? 0);
  const totalWidth = widths.reduce((total, one) => total + one, 0);
  let excess = totalWidth + GAP.length * Math.max(0, widths.length - 1) - available;
  while (excess > 0) {
    const shrinkable = widths.flatMap((_, index) => (spare(index) > 0 ? [index] : []));
    const widest = shrinkable.sort((a, b) => (widths[b] ?? 0) - (widths[a] ?? 0))[0];
    if (widest === undefined) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
    excess -= 1;
  }
  return widths;
}

/** The last `limit` lines. If any are omitted, a first line gives their number and refers to `source` for the rest. */
export function lastLines(lines: readonly string[], limit: number, source: string): readonly string[] {
  const missing = lines.length - limit;
  return missing > 0 ? [`… ${missing} earlier lines omitted; see ${source}`, ...lines.slice(-limit)] : lines;
}

/** Most text needs no Unicode tables, which take as long to load as Node takes to start. */
const SINGLE_WIDTH = /^[ -~…]*$/;

/** The number of terminal columns that `text` occupies; it must be `plain`. */
export function width(text: string): number {
  return SINGLE_WIDTH.test(text) ? text.length : stringWidth(text);
}

let graphemes: Intl.Segmenter | undefined;

/** Truncates `text` to `columns`, with a trailing `…` if it is too long. */
export function cut(text: string, columns: number): string {
  if (width(text) <= columns) return text;
  if (columns < 1) return '';
  if (SINGLE_WIDTH.test(text)) return `${text.slice(0, columns - 1)}…`;
  let kept = '';
  let taken = 0;
  graphemes ??= new Intl.Segmenter('en', { granularity: 'grapheme' });
  for (const { segment } of graphemes.segment(text)) {
    taken += width(segment);
    if (taken > columns - 1) break;
    kept += segment;
  }
  return `${kept}…`;
}

/** Truncates `text` like `cut`, but names and paths in the middle, because they often differ at the end. */
function shorten(text: string, columns: number): string {
  if (columns < 6 || text.length <= columns || /[^!-~]/.test(text)) return cut(text, columns);
  const end = Math.floor(columns / 2);
  return `${text.slice(0, columns - end - 1)}…${text.slice(-end)}`;
}

/** Truncates `text` or pads it with spaces to exactly `columns`. */
export function pad(text: string, columns: number, align: 'left' | 'right' = 'left'): string {
  const shown = shorten(text, columns);
  const padding = ' '.repeat(Math.max(0, columns - width(shown)));
  return align === 'left' ? shown + padding : padding + shown;
}

export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan';

/** Applies a style to text, or returns the text unchanged if colours are disabled. */
export type Paint = (style: Style, text: string) => string;

/** Always emits escape sequences. The caller must have checked that the stream supports them. */
export const colours: Paint = (style, text) => (text === '' ? '' : styleText(style, text, { validateStream: false }));

export const noColours: Paint = (_style, text) => text;

/** A piece of styled text. A plain string is unstyled. */
export type Span = string | { readonly text: string; readonly style: Style };

/** Concatenates `spans` and truncates the line to `columns`. The texts must be `plain`. */
export function paintLine(spans: readonly Span[], columns: number, paint: Paint): string {
  let remaining = columns;
  let line = '';
  for (const span of spans) {
    const { text, style } = typeof span === 'string' ? { text: span, style: undefined } : span;
    const shown = cut(text, remaining);
    remaining -= width(shown);
    line += style === undefined ? shown : paint(style, shown);
    if (shown !== text) break;
  }
  return line;
}

interface Terminal {
  readonly isTTY: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** How the progress of a run is displayed: redrawn in place (`live`) or printed line by line (`lines`). */
export function displayMode({ isTTY, env }: Terminal): 'live' | 'lines' {
  return isTTY && !isSet(env.CI) && paintFor({ isTTY, env }) === colours ? 'live' : 'lines';
}

/** Enables colours on a terminal, unless it is dumb or `NO_COLOR` is set (no-color.org). */
export function paintFor({ isTTY, env }: Terminal): Paint {
  return isTTY && !isSet(env.NO_COLOR) && env.TERM !== 'dumb' ? colours : noColours;
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value !== '';
}
