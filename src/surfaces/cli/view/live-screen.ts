import { isDeepStrictEqual } from 'node:util';
import { plain } from '#base/shell/plain-text.ts';
import type { Clock } from '#base/time/clock.ts';
import { width } from './table.ts';

export interface FrameSize {
  readonly columns: number;
  readonly rows: number;
}

/** The subset of a terminal stream that the screen uses. */
interface Terminal {
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

interface LiveScreenOptions {
  readonly terminal: Terminal;
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  /** The lines to show now; none may be wider than `columns`. */
  render(size: FrameSize): readonly string[];
}

/** Ten frames a second look smooth. */
const MIN_REDRAW_MS = 100;

/** Keeps elapsed times advancing when nothing else changes. */
const TICK_MS = 1_000;

const HIDE_CURSOR = '\u001B[?25l';
const SHOW_CURSOR = '\u001B[?25h';
const CLEAR_LINE_END = '\u001B[K';
const CLEAR_BELOW = '\u001B[J';

/**
 * Redraws lines in place at the bottom of the terminal, at most ten times a second and only when they
 * differ. From the first drawing until `close` the cursor is hidden.
 */
export class LiveScreen {
  readonly #options: LiveScreenOptions;
  #shown: readonly string[] = [];
  #lastDrawnAt = Number.NEGATIVE_INFINITY;
  #cancelTimer: () => void = () => undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #state: 'fresh' | 'open' | 'closed' = 'fresh';

  constructor(options: LiveScreenOptions) {
    this.#options = options;
  }

  /** Schedules a redraw. */
  changed(): void {
    if (this.#state === 'closed') return;
    this.#drawAt(Math.max(this.#options.clock.now(), this.#lastDrawnAt + MIN_REDRAW_MS));
  }

  /** Prints lines of any length above the live view; they stay there. */
  print(lines: readonly string[]): void {
    if (lines.length === 0) return;
    this.#options.terminal.write(`${this.#erase()}${lines.join('\n')}\n`);
    this.#shown = [];
    if (this.#state !== 'closed') this.#draw();
  }

  /** Removes the live view and shows the cursor. May be called twice, also while the process exits. */
  close(): void {
    if (this.#state === 'open') this.#options.terminal.write(`${this.#erase()}${SHOW_CURSOR}`);
    this.#shown = [];
    this.#state = 'closed';
    this.#cancelTimer();
  }

  #drawAt(at: number): void {
    if (at >= this.#timerAt) return;
    this.#cancelTimer();
    this.#timerAt = at;
    this.#cancelTimer = this.#options.clock.setTimer(at, () => {
      this.#timerAt = Number.POSITIVE_INFINITY;
      this.#draw();
    });
  }

  #draw(): void {
    const { terminal, clock, render } = this.#options;
    const { columns = 80, rows = 24 } = terminal;
    const lines = render({ columns, rows });
    this.#lastDrawnAt = clock.now();
    this.#drawAt(this.#lastDrawnAt + TICK_MS);
    if (this.#state === 'open' && isDeepStrictEqual(lines, this.#shown)) return;
    const opening = this.#state === 'fresh' ? HIDE_CURSOR : '';
    const body = lines.map((line) => `${line}${CLEAR_LINE_END}\n`).join('');
    // One write per frame, so that the terminal never shows a partial frame.
    terminal.write(`${opening}${this.#home()}${body}${CLEAR_BELOW}`);
    this.#shown = lines;
    this.#state = 'open';
  }

  /** Moves the cursor to the start of the frame. A terminal that became narrower has wrapped its lines. */
  #home(): string {
    const { columns = 80 } = this.#options.terminal;
    const rows = this.#shown.reduce((sum, line) => sum + Math.max(1, Math.ceil(width(plain(line)) / columns)), 0);
    return rows === 0 ? '\r' : `\r\u001B[${rows}A`;
  }

  #erase(): string {
    return this.#state === 'open' ? `${this.#home()}${CLEAR_BELOW}` : '';
  }
}
