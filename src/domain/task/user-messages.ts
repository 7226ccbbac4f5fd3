/** The messages of users, for the agents that build on the work of a task, judge it or repair it. */

import { present } from '#base/values/present.ts';
import { isUndelivered, type Note } from './note.ts';
import type { ResultMessage, UserMessage } from './planned.ts';
import { markReverted } from './reverts.ts';
import type { TaskJson } from './task.ts';
import { bareId } from './task-id.ts';

/** The messages to one task, oldest first. */
export function messagesTo({ notes }: Pick<TaskJson, 'notes'>): readonly UserMessage[] {
  return notes.filter(({ isAnswer }) => isAnswer).map((note) => messageOf(note, notes));
}

function messageOf(note: Note, notes: readonly Note[]): UserMessage {
  const before = notes.slice(0, notes.indexOf(note)).findLast(({ kind }) => kind !== 'remark');
  return { ...present({ inReplyTo: before?.isAnswer ? undefined : before?.text }), by: note.agent, text: note.text };
}

/** Whether the work of a task is part of the result of its run. */
export function isInResult(task: Pick<TaskJson, 'abandoned' | 'merged' | 'revertedBy' | 'role' | 'state'>): boolean {
  const { abandoned, merged, revertedBy, role, state } = task;
  return role === undefined && (merged || state === 'completed') && !abandoned && revertedBy === undefined;
}

/**
 * The messages that have shaped the result of `tasks`, in the order in which they were sent: those that its authors and its
 * testers have received. Grants are left out, and so are the messages that the task `reader` has itself.
 */
export function resultMessages(
  tasks: readonly Omit<TaskJson, 'hooks' | 'output'>[],
  reader?: TaskJson,
): readonly ResultMessage[] {
  const received = markReverted(tasks)
    .filter((task) => isInResult(task) || task.role === 'tester')
    .flatMap((task) => task.notes.filter(isInstruction).map((note) => [keyOf(task, note), { note, task }] as const));
  const distinct = new Map(received);
  if (reader !== undefined) for (const note of reader.notes) distinct.delete(keyOf(reader, note));
  return [...distinct.values()]
    .sort((a, b) => a.note.index - b.note.index)
    .map(({ note, task }) => ({ task: bareId(task.id), ...messageOf(note, task.notes) }));
}

function isInstruction(note: Note): boolean {
  return note.kind === 'message' && !isUndelivered(note);
}

/** The identity of a message. Each tester of a round has a copy of it, which a later entry of the log may have added. */
function keyOf({ id, round }: Pick<TaskJson, 'id' | 'round'>, { index, text }: Note): string {
  return round === undefined ? `${id}@${index}` : `${round} ${text}`;
}
