/** Turns a reviewer's verdict into the review that the log stores. */

import { present } from '#base/values/present.ts';
import { review as reviewSchema } from '#domain/commands/evidence-schema.ts';
import type { Finding, FindingReport } from '#domain/findings/finding.ts';
import type { Review } from '#domain/task/evidence.ts';
import { reportAnswers } from '../../executors/results/finding-answer.ts';
import type { ReviewerVerdict } from './verdict.ts';

type ReviewEntry = Omit<Review, 'index'>;

/** A verdict, with the change and the reviewer that it belongs to. */
type GivenReview = ReviewEntry & ReviewerVerdict;

/** The review with limited texts, and without ids other than those of `findings`, which the reviewer was given. */
export function toReviewEntry(given: GivenReview, findings: readonly Finding[]): ReviewEntry {
  const { answers: _answers, concerns, coverage, ...review } = given;
  const comments = review.comments.map(({ finding, ...comment }) =>
    findings.some(({ id }) => id === finding) ? { ...comment, finding } : comment,
  );
  const reports = reportsOfAnswers(given, findings);
  return reviewSchema.parse({
    ...review,
    comments,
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
