import { steeringPrompt } from '#prompts/feedback.ts';
import type { Inbox, UserMessage } from '../inbox.ts';
import { type Conversation, withUserText } from './conversation.ts';

/** Adds the messages of users to a conversation, and signals their interrupts. */
export class Steering {
  readonly #inbox: Inbox | undefined;
  #waiting: UserMessage[] = [];
  /** The log index of the last message that is in the conversation and not acknowledged. */
  #added: number | undefined;
  #interrupt = new AbortController();

  constructor(inbox: Inbox | undefined) {
    this.#inbox = inbox;
  }

  /** Receives messages while `work` runs. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const unwatch = this.#inbox?.watch((message) => {
      this.#waiting.push(message);
      if (message.interrupt === true) this.#interrupt.abort();
    });
    return work().finally(unwatch);
  }

  get hasMessages(): boolean {
    return this.#waiting.length > 0;
  }

  /** The signal that a user's interrupt aborts. It is replaced when the interrupt's message is added to the conversation. */
  get signal(): AbortSignal {
    return this.#interrupt.signal;
  }

  /** Appends the messages that are waiting. */
  addTo(conversation: Conversation): Conversation {
    const messages = this.#waiting;
    this.#waiting = [];
    this.#added = messages.at(-1)?.index ?? this.#added;
    if (this.signal.aborted) this.#interrupt = new AbortController();
    if (messages.length === 0) return conversation;
    return withUserText(conversation, { type: 'text', text: messages.map(steeringPrompt).join('\n\n') });
  }

  /**
   * Acknowledges the messages that were added to the conversation. Call it when the conversation is saved or finished,
   * because until then a failover must deliver them again.
   */
  acknowledge(): void {
    if (this.#added !== undefined) this.#inbox?.acknowledge(this.#added);
    this.#added = undefined;
  }
}
