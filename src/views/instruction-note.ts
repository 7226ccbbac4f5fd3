/** The note that names the instructions for agents which a task's work changes. The latest one counts. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { asPath, clip, listText } from '#base/values/text.ts';
import type { Note } from '#domain/task/note.ts';

const MAX_NAMED_PATHS = 10;

/** The note to add to `notes` for work that changes `paths`; undefined if they say that already. */
export function nextInstructionNote(
  notes: readonly Note[],
  paths: readonly string[],
): Required<Pick<Note, 'instructions' | 'text'>> | undefined {
  const instructions = paths.length === 0 ? '' : clip(listText(paths.map(asPath), MAX_NAMED_PATHS), MAX_NOTE_CHARS);
  if (instructions === (readInstructionNote(notes) ?? '')) return undefined;
  const text = instructions
    ? `The work changes these instructions for agents: ${instructions}`
    : 'The work no longer changes instructions for agents.';
  return { instructions, text: clip(text, MAX_NOTE_CHARS) };
}

export function isInstructionNote({ instructions }: Note): boolean {
  return instructions !== undefined;
}

/** The list of changed instructions in the notes of a task; undefined if it changes none. */
export function readInstructionNote(notes: readonly Note[]): string | undefined {
  return notes.findLast(isInstructionNote)?.instructions || undefined;
}
