import type { Message } from '#base/protocol/message.ts';

/** Selects messages on the wire; a field that is left out matches anything. */
export interface MessageFilter {
  /** At most this many, the oldest first. */
  readonly count?: number | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly types?: readonly Message['type'][] | undefined;
}

/** Undelivered messages, in the order in which they were sent, and the partitions that lose them. */
export class Wire {
  #messages: Message[] = [];
  #late: Message[] = [];
  readonly #cuts = new Set<string>();

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  send(message: Message): void {
    if (!this.#isCut(message)) this.#messages.push(message);
  }

  /** The matching messages, which stay on the wire. */
  find({ count = Number.POSITIVE_INFINITY, from, to, types }: MessageFilter): readonly Message[] {
    return this.#messages
      .filter(
        (message) =>
          (from === undefined || message.from === from) &&
          (to === undefined || message.to === to) &&
          (types === undefined || types.includes(message.type)),
      )
      .slice(0, count);
  }

  take(filter: MessageFilter): readonly Message[] {
    const chosen = this.find(filter);
    const taken = new Set(chosen);
    this.#messages = this.#messages.filter((message) => !taken.has(message));
    return chosen;
  }

  /** Keeps a copy of the matching messages for `takeLate`. Returns how many there were. */
  copy(filter: MessageFilter): number {
    const copies = this.find(filter);
    this.#late.push(...copies);
    return copies.length;
  }

  /** Removes and returns the copies. */
  takeLate(): readonly Message[] {
    const late = this.#late;
    this.#late = [];
    return late;
  }

  /** Loses messages between nodes of different groups, and ends earlier partitions. */
  partition(groups: readonly (readonly string[])[]): void {
    this.heal();
    for (const left of groups) {
      for (const right of groups) {
        if (left === right) continue;
        for (const from of left) for (const to of right) this.mute(from, to);
      }
    }
  }

  /** Loses messages from `from` to `to`, those on the wire included. */
  mute(from: string, to: string): void {
    this.#cuts.add(`${from}→${to}`);
    this.#messages = this.#messages.filter((message) => !this.#isCut(message));
  }

  heal(): void {
    this.#cuts.clear();
  }

  #isCut({ from, to }: Message): boolean {
    return this.#cuts.has(`${from}→${to}`);
  }
}
