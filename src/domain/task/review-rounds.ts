import type { Review } from './evidence.ts';

const MAX_ROUNDS = 3;
const MAX_ROUNDS_AFTER_PLANNER = 2;

/**
 * Counts a task's requests for changes over all attempts. The request that reaches `limit` stops the task. The count
 * starts again at `TaskDetail.unresolvedReviewIndex`.
 */
export function reviewRounds(
  reviews: readonly Review[] = [],
  unresolvedReviewIndex?: number,
): { readonly used: number; readonly limit: number } {
  const current = reviews.filter(({ index }) => index >= (unresolvedReviewIndex ?? 0));
  const used = current.filter(({ verdict }) => verdict === 'request-changes').length;
  return { used, limit: unresolvedReviewIndex === undefined ? MAX_ROUNDS : MAX_ROUNDS_AFTER_PLANNER };
}
