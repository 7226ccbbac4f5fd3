/** Turns a reviewer's verdict into the review that the log stores. */

import { present } from '#base/values/present.ts';
import { review as reviewSchema } from '#consensus/tasks/commands/evidence-schema.ts';
import type { Finding, FindingReport } from '#consensus/tasks/findings/finding.ts';
import type { Review } from '#consensus/tasks/task/evidence.ts';
import { reportAnswers } from '../../executors/results/finding-answer.ts';
import type { ReviewerVerdict } from './verdict.ts';

type ReviewEntry = Omit<Review, 'index'>;

/** A verdict, with the change and the reviewer that it belongs to. */
type GivenReview = ReviewEntry & ReviewerVerdict;

interface ReviewContext {
  /** The open findings that the reviewer was given. */
  readonly findings: readonly Finding[];
  /** The task's earlier reviews, oldest first. */
  readonly earlier: readonly Review[];
}

/** The review with limited texts, and without unknown ids. */
export function toReviewEntry(given: GivenReview, context: ReviewContext): ReviewEntry {
  const { answers, concerns, coverage, ...review } = given;
  const { earlier, findings } = context;
  const comments = review.comments.map(({ finding, ...comment }) =>
    findings.some(({ id }) => id === finding) ? { ...comment, finding } : comment,
  );
  const isAnswered = answers !== undefined;
  const reports = isAnswered ? reportsOfAnswers(given, findings) : reportsOfOmissions(given, context);
  const restates = !isAnswered && review.scope === undefined && earlier.at(-1)?.concerns !== undefined;
  return reviewSchema.parse({
    ...review,
    comments,
    ...(restates && { restatesConcerns: true }),
    ...present({ concerns, coverage }),
    ...(reports.length > 0 && { findings: reports }),
  });
}

/** The answers that a reviewer can give by reading. It cannot deny what an agent has reproduced, unless the code has changed. */
function reportsOfAnswers(
  { answers = [], commit }: GivenReview,
  findings: readonly Finding[],
): readonly FindingReport[] {
  return reportAnswers(answers, findings).filter(({ id, is }) => {
    const state = findings.find((one) => one.id === id)?.state;
    if (is === 'repaired') return state?.commit !== commit;
    return is === 'duplicate' || (is === 'absent' && state?.is === 'suspected');
  });
}

/**
 * Closes what the reviews of another diff have raised, for a verdict without `answers`. The log then opens those again that
 * the verdict repeats. An escalation says nothing about required changes.
 */
function reportsOfOmissions(
  { diff, verdict }: GivenReview,
  { earlier, findings }: ReviewContext,
): readonly FindingReport[] {
  return findings
    .filter(({ raisedBy, state }) => raisedBy.role === 'reviewer' && state.role === 'reviewer')
    .filter(({ state }) => !earlier.some((review) => review.commit === state.commit && review.diff === diff))
    .filter(({ isChangeRequest }) => !isChangeRequest || verdict !== 'escalate')
    .map(({ id }) => ({ id, is: 'not-reported-again' }));
}
