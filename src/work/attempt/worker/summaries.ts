/**
 * Joins the summaries of an agent that has reported several times, because after feedback an agent describes only its
 * correction.
 */
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { shortened } from '#base/values/text.ts';

const SEPARATOR = '\n\nAfter a follow-up:\n';

/** Maximum number of summaries that are joined. With more, each would be cut too short. */
const MAX_PARTS = 6;

/**
 * Joins the summaries of the rounds, oldest first, within the limit of the log. A summary that a later one repeats is
 * left out.
 */
export function joinedSummary(summaries: readonly string[]): string {
  const distinct = summaries.filter((text, at) => !summaries.slice(at + 1).some((later) => later.includes(text)));
  const parts = distinct.toSpliced(1, Math.max(0, distinct.length - MAX_PARTS));
  const totalAt = (limit: number): number => parts.map((text) => shortened(text, limit)).join(SEPARATOR).length;
  let maxChars = MAX_NOTE_CHARS;
  while (totalAt(maxChars) > MAX_NOTE_CHARS) maxChars = Math.floor(maxChars * 0.9);
  return parts.map((text) => shortened(text, maxChars)).join(SEPARATOR);
}
