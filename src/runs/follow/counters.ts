/** Which rounds count against an item of a pull request, and how many it gets. Pure. */
import type { Comment } from '#integrations/forge.ts';
import type { Tries } from '../record/follow-journal.ts';

const MAX_TRIES = 3;

/**
 * The counter that all bots share. A bot that finds something new in each push would never reach the limit of a single
 * thread.
 */
export const ALL_BOTS = { key: 'bots', maxTries: 10 } as const;
export const ONE_BOT = 'bot ';

/**
 * The keys of the counters that a round for this comment raises. A person's comment has none, because people limit
 * their own comments.
 */
export function countersOf({ author, id, reply, thread }: Comment): readonly string[] {
  if (author.kind !== 'bot') return [];
  if (thread !== undefined) return [thread.id, ALL_BOTS.key];
  // Outside a thread, each answer of a bot to our reply is a new comment.
  return [id, ...(reply === undefined ? [`${ONE_BOT}${author.login}`] : []), ALL_BOTS.key];
}

/** Whether an item with these counters gets no further round. */
export function isStuck({ counts }: Tries, counters: readonly string[]): boolean {
  return counters.some((key) => (counts[key] ?? 0) >= (key === ALL_BOTS.key ? ALL_BOTS.maxTries : MAX_TRIES));
}
