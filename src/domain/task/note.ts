/** The notes of a task: remarks of its agents, and the messages that users send to them. */

import { MAX_NOTES } from '#base/limits/tasks.ts';
import { asData } from '#base/values/text.ts';

/**
 * - `message`: a user's message to the task's agent.
 * - `grant`: the message with which a grant resumes the task.
 * - `stop`: the question of an agent that has stopped, or what blocks it.
 * - `remark`: any other note.
 */
export type NoteKind = 'message' | 'grant' | 'stop' | 'remark';

export interface Note {
  /** Wall clock in ms. */
  readonly at: number;
  readonly index: number;
  readonly agent: string;
  readonly text: string;
  /** What the note is. Absent below log level 10. */
  readonly kind?: NoteKind;
  /** A user's message to the task's agent. Only commands that require the role `operate` create one. */
  readonly isAnswer?: true;
  /** The user asked to abort the agent's running tool. */
  readonly interrupt?: true;
  /** When the agent received the message; null: not yet. Absent below log level 6, where delivery is not recorded. */
  readonly deliveredAt?: number | null;
  /** Present if it names the instructions for agents that the work changes: their list, or empty if it no longer changes any. */
  readonly instructions?: string;
}

/** What an attempt states as data when it adds a note. */
export interface NoteMarks {
  /** Gives the note the kind `stop`. From log level 10. */
  readonly isStop?: true;
  /** Becomes the `whyUndivided` of the task. From log level 15. */
  readonly whyUndivided?: string;
  /** Becomes the `instructions` of the note. From log level 15. */
  readonly instructions?: string;
}

/** A user's message to the agent of a task. */
export interface MessageJson {
  readonly by: string;
  /** Wall clock in ms, as is `deliveredAt`. */
  readonly at: number;
  readonly text: string;
  readonly interrupt: boolean;
  /** Null until the agent has received it. */
  readonly deliveredAt: number | null;
}

/**
 * When the agent of a task receives a message.
 *
 * - `next-request`: with its next request to the model.
 * - `after-turn`: when its client has given its final answer.
 * - `at-start`: the task is waiting or being set up; when its agent starts.
 * - `after-review`: when the reviewer has finished.
 * - `recalled`: the work was taken out of the merge queue, and returns to the agent.
 * - `on-resume`: the task waits for a user; when it continues.
 * - `claimant`: an outside agent has claimed the task; when it reads the task, or completes one that has a worktree.
 */
export type MessageDelivery =
  'next-request' | 'after-turn' | 'at-start' | 'after-review' | 'recalled' | 'on-resume' | 'claimant';

export function isUndelivered({ deliveredAt }: Note): boolean {
  return deliveredAt === null;
}

/** The message with which a grant resumes a task. */
export function grantNote(scope: string, commands: readonly string[]): string {
  return `I have allowed these commands for this ${scope}. Continue the task. ${asData(commands)}`;
}

/** Whether there is a message after the log index `commentsUpTo`. */
export function hasMessageAfter(notes: readonly Note[], commentsUpTo: number): boolean {
  return notes.some(({ index, isAnswer }) => isAnswer === true && index > commentsUpTo);
}

/** The messages whose delivery is recorded, oldest first; undefined if there are none. */
export function messagesIn(notes: readonly Note[]): readonly MessageJson[] | undefined {
  const messages = notes.flatMap(({ agent: by, at, deliveredAt, interrupt, text }) =>
    deliveredAt === undefined ? [] : [{ by, at, text, interrupt: interrupt === true, deliveredAt }],
  );
  return messages.length === 0 ? undefined : messages;
}

/** Appends a note. A full list loses its oldest remark, or else its oldest message, so an agent cannot displace messages. */
export function withNote(notes: readonly Note[], added: Note): readonly Note[] {
  if (notes.length < MAX_NOTES) return [...notes, added];
  const remark = notes.findIndex(({ deliveredAt }) => deliveredAt === undefined);
  return [...notes.toSpliced(Math.max(0, remark), 1), added];
}
