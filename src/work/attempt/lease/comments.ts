/** Passes the messages of users to the agent of an attempt, and records their delivery. */

import { isUndelivered, type Note } from '#domain/task/note.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { Inbox, UserMessage } from '../../executors/inbox.ts';
import type { Execution } from '../../executors/port.ts';

/** The follow-up for an agent: the messages of users since the last note of an agent, and earlier undelivered ones. */
export function followUpOf({ notes }: Pick<TaskRecord, 'notes'>): Pick<Execution, 'followUp'> {
  const lastRemark = notes.findLastIndex(({ isAnswer }) => isAnswer !== true);
  const followUp = commentsIn(notes.filter((note, position) => position > lastRemark || isUndelivered(note)));
  return followUp === undefined ? {} : { followUp };
}

/** The users' messages whose delivery the log does not track, as one text. `AttemptInbox` delivers the tracked ones. */
export function untrackedFollowUpOf({ notes }: Pick<TaskRecord, 'notes'>): Pick<Execution, 'followUp'> {
  return followUpOf({ notes: notes.filter(({ deliveredAt }) => deliveredAt === undefined) });
}

/** The messages of users among these notes, as one message for the agent. */
export function commentsIn(notes: TaskRecord['notes']): string | undefined {
  const said = notes.filter(({ isAnswer }) => isAnswer === true).map(commentText);
  return said.length === 0 ? undefined : said.join('\n\n');
}

/** One message of a user, as the agent receives it. */
export function commentText({ agent, interrupt, text }: UserMessage): string {
  return `Comment from ${agent}${interrupt ? ' (interrupt)' : ''}: ${text}`;
}

export interface AttemptInboxOptions {
  /** The task's notes when the attempt started. */
  readonly initial: readonly Note[];
  /** Returns the task's current notes. */
  notes(): readonly Note[];
  /** Dispatches a `note` event when the task's notes may have changed. */
  readonly changes: EventTarget;
  /** Records in the log that the agent has the messages up to this index. Must not reject. */
  recordDelivery(commentsUpTo: number): Promise<void>;
  /** Called with each message that the agent receives during a call of its executor. */
  onSteered(text: string): void;
}

/**
 * The messages of users for the agent of one attempt. Each reaches the agent once: through `watch` during a call of the
 * executor, or through `take` for the next call.
 */
export class AttemptInbox implements Inbox {
  readonly #options: AttemptInboxOptions;
  #upTo: number;
  #recordedUpTo: number;
  #recording = Promise.resolve();

  constructor(options: AttemptInboxOptions) {
    const { initial } = options;
    const waiting = initial.find(isUndelivered);
    this.#options = options;
    this.#upTo = waiting === undefined ? (initial.at(-1)?.index ?? 0) : waiting.index - 1;
    this.#recordedUpTo = this.#upTo;
  }

  /** The log index up to which messages were taken or acknowledged. */
  get upTo(): number {
    return this.#upTo;
  }

  get hasMessages(): boolean {
    return this.#after(this.#upTo).length > 0;
  }

  /** Takes the waiting messages, as one text. The caller must pass it to the agent, and then call `confirm`. */
  take(): string | undefined {
    const messages = this.#after(this.#upTo);
    this.#upTo = messages.at(-1)?.index ?? this.#upTo;
    return commentsIn(messages);
  }

  /** Records that the agent's session has the messages that were taken. */
  confirm(): void {
    const upTo = this.#upTo;
    const isNew = this.#after(this.#recordedUpTo).some((note) => note.index <= upTo && isUndelivered(note));
    this.#recordedUpTo = upTo;
    if (isNew) this.#recording = this.#recording.then(() => this.#options.recordDelivery(upTo));
  }

  /** Resolves when no delivery is being recorded. */
  settled(): Promise<void> {
    return this.#recording;
  }

  /**
   * The notes for a call of the executor: those of earlier attempts, and the messages that the agent has received since,
   * which a new session needs again. Undelivered ones are in the follow-up too, and prompts omit them here.
   */
  notes(): readonly Note[] {
    const { initial, notes } = this.#options;
    const received = notes()
      .filter(({ deliveredAt, index }) => deliveredAt !== undefined && index <= this.#recordedUpTo)
      .map((note) => ({ ...note, deliveredAt: note.deliveredAt ?? note.at }));
    const untracked = initial.filter(({ deliveredAt }) => deliveredAt === undefined);
    const waiting = initial.filter((note) => isUndelivered(note) && note.index > this.#recordedUpTo);
    return [...untracked, ...received, ...waiting].sort((a, b) => a.index - b.index);
  }

  watch(listener: (message: UserMessage) => void): () => void {
    const { changes } = this.#options;
    let offeredUpTo = this.#upTo;
    const offer = (): void => {
      for (const message of this.#after(offeredUpTo)) {
        offeredUpTo = message.index;
        listener(message);
      }
    };
    changes.addEventListener('note', offer);
    offer();
    return () => changes.removeEventListener('note', offer);
  }

  acknowledge(index: number): void {
    const received = this.#after(this.#upTo).filter((message) => message.index <= index);
    for (const message of received) this.#options.onSteered(commentText(message));
    this.#upTo = Math.max(this.#upTo, index);
    this.confirm();
  }

  #after(upTo: number): readonly Note[] {
    return this.#options.notes().filter(({ index, isAnswer }) => isAnswer === true && index > upTo);
  }
}
