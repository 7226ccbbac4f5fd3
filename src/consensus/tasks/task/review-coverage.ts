/** Writes and reads the coverage of a review as the start of its summary, which is its place below log level 11. */
import type { Review } from './evidence.ts';

const MARKS = { partial: '(partial review) ', unknown: '(may be a partial review) ' } as const;

/** The summary of a review, after the mark of its coverage. */
export function markedSummary({ coverage, summary }: Pick<Review, 'coverage' | 'summary'>): string {
  return coverage === undefined ? summary : `${MARKS[coverage]}${summary}`;
}
