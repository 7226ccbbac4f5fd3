/** How an executor receives the messages that users send while its agent works. */
import type { Note } from '#domain/task/note.ts';

export type UserMessage = Pick<Note, 'agent' | 'index' | 'interrupt' | 'text'>;

/**
 * The messages that users send to a working agent. A message that is not acknowledged when the executor returns is
 * passed to its next call as `followUp`.
 */
export interface Inbox {
  /**
   * Calls `listener` once with each message that the agent has not received, in order: immediately with those that are
   * waiting, and then as they arrive. Returns a function that stops it.
   */
  watch(listener: (message: UserMessage) => void): () => void;
  /** Records that the agent's session has all messages up to this log index. */
  acknowledge(index: number): void;
}
