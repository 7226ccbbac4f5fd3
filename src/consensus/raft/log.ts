import { invariant } from '#base/errors/errors.ts';
import { type Entry, entrySize, type LogPosition } from '#base/protocol/state.ts';
import type { LogIndex, Term } from '#base/values/ids.ts';

/** Position before the first entry of a log that was never compacted; matches the first append. */
export const LOG_START: LogPosition = { index: 0 as LogIndex, term: 0 as Term };

/**
 * One node's log entries in memory, with the commit index. §5.3
 *
 * Entries up to `base` are only in the snapshot; the term at `base` itself is kept. §7
 */
export class RaftLog {
  #base: LogPosition;
  #entries: Entry[];
  #commitIndex: LogIndex;
  #bytes = 0;

  /** A snapshot covers everything up to `base`, so it is committed. */
  constructor(base: LogPosition, entries: readonly Entry[]) {
    this.#base = base;
    this.#commitIndex = base.index;
    this.#entries = [];
    this.append(entries);
  }

  /** Position before the first entry in memory. */
  get base(): LogPosition {
    return this.#base;
  }

  get firstIndex(): LogIndex {
    return (this.#base.index + 1) as LogIndex;
  }

  get lastIndex(): LogIndex {
    return (this.#base.index + this.#entries.length) as LogIndex;
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#base.term;
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex;
  }

  /** Total `entrySize` of the entries in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The term at `index`; undefined below the base and beyond the end. */
  termAt(index: LogIndex): Term | undefined {
    return index === this.#base.index ? this.#base.term : this.entryAt(index)?.term;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.#base.index - 1];
  }

  /** Whether a log ending at (`lastTerm`, `lastIndex`) is at least as up to date as this one. §5.4.1 */
  isUpToDate(lastTerm: Term, lastIndex: LogIndex): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm;
    return lastIndex >= this.lastIndex;
  }

  /** Entries `from`…`to`, both included, limited to `maxBytes` but at least one. */
  slice(from: LogIndex, to: LogIndex, maxBytes: number): readonly Entry[] {
    const start = this.#before(from);
    const limit = this.#before((to + 1) as LogIndex);
    let bytes = 0;
    let end = start;
    while (end < limit) {
      const entry = this.#entries[end];
      if (entry === undefined) break;
      bytes += entrySize(entry);
      if (bytes > maxBytes && end > start) break;
      end += 1;
    }
    return this.#entries.slice(start, end);
  }

  /** Entries `from`…`to`, both included. */
  range(from: LogIndex, to: LogIndex): readonly Entry[] {
    return this.#entries.slice(this.#before(from), this.#before((to + 1) as LogIndex));
  }

  append(entries: readonly Entry[]): void {
    let { lastIndex, lastTerm } = this;
    for (const entry of entries) {
      invariant(entry.index === lastIndex + 1, 'log indexes must be contiguous');
      invariant(entry.term >= lastTerm, 'terms in the log must not decrease');
      lastIndex = entry.index;
      lastTerm = entry.term;
      this.#entries.push(entry);
      this.#bytes += entrySize(entry);
    }
  }

  /** Removes the entries from `from` on. */
  truncate(from: LogIndex): void {
    invariant(from > this.#commitIndex, `committed entry ${from} must not be truncated`);
    for (const entry of this.#entries.splice(this.#before(from))) this.#bytes -= entrySize(entry);
  }

  commit(index: LogIndex): void {
    invariant(index >= this.#commitIndex, 'commitIndex must not decrease');
    invariant(index <= this.lastIndex, `cannot commit index ${index} past the last index ${this.lastIndex}`);
    this.#commitIndex = index;
  }

  /** Removes the entries up to `index`, which a snapshot covers. */
  compact(index: LogIndex): void {
    if (index <= this.#base.index) return;
    const term = this.termAt(index);
    invariant(term !== undefined && index <= this.#commitIndex, `index ${index} is not committed on this node`);
    for (const entry of this.#entries.splice(0, index - this.#base.index)) this.#bytes -= entrySize(entry);
    this.#base = { index, term };
  }

  /** Replaces the whole log by a snapshot at `position`. §7 */
  restart(position: LogPosition): void {
    invariant(position.index >= this.#commitIndex, 'a snapshot must not decrease commitIndex');
    this.#base = { index: position.index, term: position.term };
    this.#entries = [];
    this.#bytes = 0;
    this.#commitIndex = position.index;
  }

  /**
   * The highest position at or below `index` with a term of at most `term`: the last one at which a log holding
   * (`index`, `term`) can agree with this one. Never below the base, on which all later leaders' logs agree. §5.3
   * (end)
   */
  agreementBelow(index: LogIndex, term: Term): LogPosition {
    let at = Math.min(index, this.lastIndex) as LogIndex;
    while (at > this.#base.index) {
      const own = this.termAt(at);
      if (own !== undefined && own <= term) return { index: at, term: own };
      at = (at - 1) as LogIndex;
    }
    return this.#base;
  }

  /** Number of entries in memory before `index`. */
  #before(index: LogIndex): number {
    return Math.max(0, index - this.#base.index - 1);
  }
}
