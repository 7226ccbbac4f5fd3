/** The summary of a task whose agent has reported several times. After feedback, it describes only its correction. */
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { shortened } from '#base/values/text.ts';

const SEPARATOR = '\n\nAfter a follow-up:\n';

/** More would leave too little of each. */
const MAX_PARTS = 6;

/** The summaries of the rounds, oldest first, within the limit of the log. One that a later one repeats is left out. */
export function joinedSummary(summaries: readonly string[]): string {
  const distinct = summaries.filter((text, at) => !summaries.slice(at + 1).some((later) => later.includes(text)));
  const parts = distinct.toSpliced(1, Math.max(0, distinct.length - MAX_PARTS));
  const totalAt = (limit: number): number => parts.map((text) => shortened(text, limit)).join(SEPARATOR).length;
  let maxChars = MAX_NOTE_CHARS;
  while (totalAt(maxChars) > MAX_NOTE_CHARS) maxChars = Math.floor(maxChars * 0.9);
  return parts.map((text) => shortened(text, maxChars)).join(SEPARATOR);
}
