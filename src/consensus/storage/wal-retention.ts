import type { LogWrite } from '#base/protocol/state.ts';
import type { LogIndex } from '#base/values/ids.ts';

interface KeptSegment {
  readonly number: number;
  /**
   * Once a snapshot covers this index, the log can be read from this segment on. Undefined if it cannot: the entry
   * there was truncated later, or the segment has no start position.
   */
  start: LogIndex | undefined;
}

/** Determines which segments can be deleted: those before the last one that can be the first. */
export class SegmentRetention {
  readonly #segments: KeptSegment[] = [];

  begin(number: number, start?: LogIndex): void {
    this.#segments.push({ number, start });
  }

  setStart(index: LogIndex): void {
    const current = this.#segments.at(-1);
    if (current !== undefined) current.start = index;
  }

  /** Applies a durable write of the last segment. */
  apply({ restartAt, truncateFrom }: Pick<LogWrite, 'restartAt' | 'truncateFrom'>): void {
    // A restart makes all earlier segments obsolete.
    if (restartAt !== undefined) this.setStart(restartAt.index);
    if (truncateFrom === undefined) return;
    for (const segment of this.#segments) {
      // Read from here, the log would be truncated before its first entry, and the term of that entry would be
      // unknown.
      if (segment.start !== undefined && segment.start >= truncateFrom) segment.start = undefined;
    }
  }

  /** The next segment to delete when a durable snapshot covers everything up to `index`. */
  oldestFree(index: LogIndex): number | undefined {
    const first = this.#segments.findLastIndex(({ start }) => start !== undefined && start <= index);
    return first > 0 ? this.#segments[0]?.number : undefined;
  }

  removeOldest(): void {
    this.#segments.shift();
  }
}
