/** What the reviewer agent has said about a diff. */
import type { JSX } from 'preact';
import type { Finding, ReviewedChanges } from '../task-wire.ts';
import { Verbatim } from './fold.tsx';
import { visible } from './format.ts';

const VERDICTS = { approve: 'approved', 'request-changes': 'requested changes to', escalate: 'escalated' } as const;

export function Verdict({ review }: Pick<ReviewedChanges, 'review'>): JSX.Element | null {
  if (review === null) return null;
  return (
    <p class="verdict" data-verdict={review.verdict}>
      <b>
        The reviewer {VERDICTS[review.verdict]} <code>{review.commit.slice(0, 12)}</code>
        {review.limit && ` after ${review.limit}`}
      </b>
      <span dir="auto">{visible(review.summary)}</span>
    </p>
  );
}

/** A finding that is not at its line names that line, and quotes it. */
export function Findings({ findings }: { findings: readonly Finding[] }): JSX.Element {
  return (
    <>
      {findings.map(({ at, commit, isLatest, line, path, quote, reviewer, text }, index) => (
        <div class="finding" role="note" key={index} data-latest={isLatest}>
          <p class="speaker">
            <bdi>{visible(reviewer)}</bdi>{' '}
            <small>
              {at === null && <bdi>{visible(line === null ? path : `${path}:${line}`)} · </bdi>}
              {isLatest ? 'review' : 'earlier review'} of {commit.slice(0, 12)}
            </small>
          </p>
          {at === null && quote !== null && <Verbatim text={quote} />}
          <p class="text" dir="auto">
            {visible(text)}
          </p>
        </div>
      ))}
    </>
  );
}
