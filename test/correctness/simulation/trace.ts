import type { NodeId } from '#base/values/ids.ts';

/** Lines that are kept for the report of a failure. */
const KEPT = 50;

/** What happened in a run, in words. Only made on demand, as it costs as much as the run. */
export class Trace {
  readonly #lines: string[] = [];
  readonly #print: ((line: string) => void) | undefined;

  constructor(print: ((line: string) => void) | undefined) {
    this.#print = print;
  }

  note(at: number, who: string, what: string): void {
    const line = `${at} ${who} ${what}`;
    this.#lines.push(line);
    if (this.#lines.length > 2 * KEPT) this.#lines.splice(0, this.#lines.length - KEPT);
    this.#print?.(line);
  }

  get tail(): readonly string[] {
    return this.#lines.slice(-KEPT);
  }
}

/** Hash of the times and machines of all events, which proves that a seed repeats its run. */
export class EventHash {
  #low = 0x811c9dc5;
  #high = 0x9e3779b9;

  add(at: number, owner: NodeId | undefined): void {
    const who = owner === undefined ? 0 : owner.charCodeAt(owner.length - 1);
    this.#low = Math.imul(this.#low ^ at, 0x01000193);
    this.#high = Math.imul(this.#high ^ who, 0x85ebca6b) ^ (this.#low >>> 13);
  }

  /** 16 hexadecimal digits. */
  get hex(): string {
    return [this.#high, this.#low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
  }
}
