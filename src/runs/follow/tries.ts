/** Counts the rounds without progress, separately for each item of a pull request. Pure. */
import { counted } from '#base/values/text.ts';
import { CONFLICT_KEY, checkKey, type Tries } from '../record/follow-journal.ts';
import { ALL_BOTS, countersOf, isStuck, ONE_BOT } from './counters.ts';
import type { Assessment, PullFacts, RoundWork } from './policy.ts';

export function countersOfRound({ checks, comments, hasConflict }: RoundWork): readonly string[] {
  const conflict = hasConflict ? [CONFLICT_KEY] : [];
  return [...new Set([...conflict, ...checks.map(({ name }) => checkKey(name)), ...comments.flatMap(countersOf)])];
}

/** Why items are left to the user, and what to do about it. Empty if none is stuck. */
export function stuckText({ journal: { tries } }: PullFacts, { checks, comments, isConflictLeft }: Assessment): string {
  const left = [
    ...(isConflictLeft ? [[CONFLICT_KEY]] : []),
    ...checks.flatMap(({ check, state }) => (state === 'needs-decision' ? [[checkKey(check.name)]] : [])),
    ...comments.flatMap(({ comment, state }) => (state === 'needs-decision' ? [countersOf(comment)] : [])),
  ].filter((counters) => isStuck(tries, counters));
  const remedy = 'to get another, say what to do in a comment on the pull request';
  return left.length === 0
    ? ''
    : `${counted(left.length, 'item')} left to you after rounds without progress; ${remedy}`;
}

/** Raises the `counters` of a round that has had its turn, and has left the pull request at `head`. */
export function withRound(tries: Tries, counters: readonly string[], head: string): Tries {
  const raised = Object.fromEntries(counters.map((key) => [key, (tries.counts[key] ?? 0) + 1]));
  return { counts: { ...tries.counts, ...raised }, head: counters.includes(ALL_BOTS.key) ? head : tries.head };
}

/** The tries after a reading of the pull request, without the counts of the items that have made progress. */
export function afterReading({ journal: { tries }, pull }: PullFacts, { checks, work }: Assessment): Tries {
  // Two checks may break each other, so a pass counts only if no further round is due to checks. Other work need not wait
  // for that, because a check may stay pending for ever.
  const hasOtherWork = work.hasConflict || work.comments.length > 0;
  const open = ['failed', 'rerunning', 'repairing', ...(hasOtherWork ? [] : ['pending'])];
  const passed = checks.some(({ state }) => open.includes(state))
    ? []
    : checks.filter(({ state }) => state === 'passed');
  const ofPeople = work.comments.filter(({ author }) => author.kind !== 'bot');
  const ended = new Set([
    ...passed.map(({ check }) => checkKey(check.name)),
    ...(pull.mergeability === 'conflicting' || pull.mergeability === 'unknown' ? [] : [CONFLICT_KEY]),
    ...ofPeople.flatMap(({ thread }) => [ALL_BOTS.key, ...(thread === undefined ? [] : [thread.id])]),
  ]);
  // What a bot writes about a push that no bot has asked for is not an answer to our reply.
  const hasEnded = (key: string): boolean => ended.has(key) || (key.startsWith(ONE_BOT) && pull.head !== tries.head);
  return { ...tries, counts: Object.fromEntries(Object.entries(tries.counts).filter(([key]) => !hasEnded(key))) };
}
