/** The note that names the instructions which a task's work changes. The log has that fact only as this text. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { asPath, clip, listText } from '#base/values/text.ts';
import type { Note } from '#domain/task/note.ts';

const START = 'The work changes these instructions for agents: ';
const WITHDRAWN = 'The work no longer changes instructions for agents.';
const MAX_NAMED_PATHS = 10;

/** The note to add to `notes` for work that changes `paths`; undefined if they say that already. */
export function nextInstructionNote(notes: readonly Note[], paths: readonly string[]): string | undefined {
  const text =
    paths.length === 0 ? WITHDRAWN : clip(START + listText(paths.map(asPath), MAX_NAMED_PATHS), MAX_NOTE_CHARS);
  return text === (notes.findLast(isInstructionNote)?.text ?? WITHDRAWN) ? undefined : text;
}

export function isInstructionNote({ isAnswer, text }: Note): boolean {
  return !isAnswer && (text === WITHDRAWN || text.startsWith(START));
}

/** The list of changed instructions in the notes of a task; undefined if it changes none. */
export function readInstructionNote(notes: readonly Note[]): string | undefined {
  const text = notes.findLast(isInstructionNote)?.text;
  return text?.startsWith(START) ? text.slice(START.length) : undefined;
}
