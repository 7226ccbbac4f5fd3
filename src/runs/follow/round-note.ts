/**
 * What a night remembers of its round on a pull request. Each comment has its reply, but a failed check or a conflict has no
 * place for one. So the night leaves a note with that part of its journal, from which the next night starts in any clone.
 */

import * as z from 'zod/mini';
import { parseJson } from '#base/protocol/stored-format.ts';
import { counted } from '#base/values/text.ts';
import type { PullRequestState, RoundNote } from '#integrations/forge.ts';
import { CONFLICT_KEY, isCommentKey, type Journal, journalParts, NO_TRIES } from '../record/follow-journal.ts';

/** `head`: that of the pull request after the round. */
const noteSchema = z.object({ format: z.literal(1), head: z.string(), ...journalParts });

/** What earlier nights have tried on a pull request. Any other commit than theirs is news, after which all is tried again. */
export function readRoundNote({ head, note }: PullRequestState): Pick<Journal, 'answers' | 'tries'> {
  const { data } = noteSchema.safeParse(parseJson(note ?? ''));
  return data?.head === head ? { answers: data.answers, tries: data.tries } : { answers: {}, tries: NO_TRIES };
}

/** The note after a round, from the journals `before` and `after` it. Undefined if the replies say everything. */
export function writeRoundNote(
  head: string,
  { after, before }: Readonly<Record<'after' | 'before', Journal>>,
): RoundNote | undefined {
  const answers = Object.entries(after.answers).filter(([key]) => !isCommentKey(key));
  const tried = answers.filter(([key, answer]) => answer !== before.answers[key] && answer.revision !== '');
  const hasCounted = Object.entries(after.tries.counts).some(([key, count]) => count !== before.tries.counts[key]);
  if (tried.length === 0 && !hasCounted) return undefined;
  const checks = tried.filter(([key]) => key !== CONFLICT_KEY).length;
  const parts = [
    ...(checks > 0 ? [counted(checks, 'failed check')] : []),
    ...(checks < tried.length ? ['the merge conflict with the target branch'] : []),
  ];
  const subject = `An agent has worked on ${parts.join(' and ') || 'the comments of bots'}`;
  // A round that resolves the conflict does not count as a try at it.
  const isResolved = (after.tries.counts[CONFLICT_KEY] ?? 0) <= (before.tries.counts[CONFLICT_KEY] ?? 0);
  const conflict = isResolved ? 'The conflict is resolved.' : 'The conflict is not resolved yet.';
  const outcomes = [
    `${subject}. The latest commit is ${head}.`,
    ...(checks < tried.length ? [conflict] : []),
    ...(checks > 0 ? ['The checks of that commit will show whether the fix works.'] : []),
  ];
  const text = tried.some(([, { revision }]) => revision.startsWith(head))
    ? `${subject}, but no change was pushed. It is not tried again until someone pushes a commit, or says in a comment what to do.`
    : outcomes.join(' ');
  return { text, data: JSON.stringify({ format: 1, head, answers: Object.fromEntries(answers), tries: after.tries }) };
}
