/** Finds out from a reviewer's transcript how much it has read of the parts of a diff. */

import { basename } from 'node:path';
import type { Review } from '#domain/task/evidence.ts';
import { descriptorOf } from '../../clients/catalog.ts';
import { SHELL_TOOL } from '../../executors/calls/command-watch.ts';
import type { WorkEntry } from '../../executors/history.ts';
import type { Executor } from '../../executors/port.ts';
import type { PartLine } from '../../worktree/diff/diff-parts.ts';

/** The most output of a command that is sure to reach the model. A client may report more than it has passed on. */
const MAX_COMMAND_BYTES = 10_000;

type ToolCall = Extract<WorkEntry, { readonly type: 'tool-call' }>;

/**
 * The progress of one conversation through the lines that it must read. A line is read once a tool has returned its text,
 * so ranges add up, and a read that is cut counts as far as it goes.
 */
export class DiffReading {
  readonly #lines: readonly PartLine[];
  readonly #executor: Pick<Executor, 'name' | 'streams'>;
  readonly #calls = new Map<string, ToolCall>();
  /** The texts that are not known to be read. Of a `doubtful` one, the client does not show whether it was. */
  readonly #open: Map<string, 'doubtful' | 'unread'>;
  /** Whether the client has reported the text of a read. A later read without any has then returned none. */
  #hasShownText = false;

  /** Starts tracking `lines`. With the `marks` of an interrupted reading of the same lines, it continues that one. */
  constructor(lines: readonly PartLine[], executor: Pick<Executor, 'name' | 'streams'>, marks = '') {
    this.#lines = lines;
    this.#executor = executor;
    this.#open = new Map(lines.map(({ text }) => [unnumbered(text), executor.streams ? 'unread' : 'doubtful']));
    this.#open.delete('');
    for (const [at, { text }] of lines.entries()) {
      if (marks[at] === 'r' || marks[at] === 'd') this.#mark(text, marks[at] === 'r' ? 'read' : 'doubtful');
    }
  }

  /** The state of each line as its initial: `r` for read, `d` for doubtful, `u` for unread. */
  get marks(): string {
    return this.#lines.map(({ text }) => (this.#open.get(unnumbered(text)) ?? 'read')[0]).join('');
  }

  /** The lines that the reviewer has certainly not read. */
  get unread(): readonly PartLine[] {
    return this.#lines.filter(({ text }) => this.#open.get(unnumbered(text)) === 'unread');
  }

  get coverage(): Review['coverage'] {
    if (this.#open.size === 0) return undefined;
    return this.unread.length > 0 ? 'partial' : 'unknown';
  }

  record(entry: WorkEntry): void {
    if (entry.type === 'tool-call') this.#calls.set(entry.id, entry);
    if (entry.type !== 'tool-result') return;
    const { input, name = '' } = this.#calls.get(entry.id) ?? {};
    const shown = entry.text.split('\n').filter((text) => this.#open.has(unnumbered(text)));
    const mayBeCut = SHELL_TOOL.test(name) && Buffer.byteLength(entry.text) > MAX_COMMAND_BYTES;
    for (const text of shown) this.#mark(text, mayBeCut ? 'doubtful' : 'read');
    this.#hasShownText ||= shown.length > 0;
    if (!this.#hasShownText && !entry.isError && /read/i.test(name))
      this.#markHidden(input, descriptorOf(this.#executor.name).linesRead?.({ tool: name, result: entry.text }));
  }

  /** Counts a read that the client has reported without its text. `range` is undefined if it has not reported that either. */
  #markHidden(input: unknown, range: readonly [number, number] | undefined): void {
    const [named, [first, last]] = [JSON.stringify(input ?? ''), range ?? [1, Infinity]];
    for (const { number, part, text } of this.#lines) {
      if (number >= first && number <= last && named.includes(basename(part)))
        this.#mark(text, range === undefined ? 'doubtful' : 'read');
    }
  }

  #mark(text: string, state: 'doubtful' | 'read'): void {
    const key = unnumbered(text);
    if (this.#open.delete(key) && state === 'doubtful') this.#open.set(key, state);
  }
}

/** A line without the number that a tool may have put before it. */
function unnumbered(text: string): string {
  return text.replace(/^[\s\d:|→]+/, '').trimEnd();
}
