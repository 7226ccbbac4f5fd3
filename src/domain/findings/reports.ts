/** Reads the concerns and comments of coders and reviewers as reports of findings. */

import { present } from '#base/values/present.ts';
import { applies } from '../commands/level-rules.ts';
import type { Review, ReviewComment } from '../task/evidence.ts';
import { FINDING_KINDS, type FindingReport, SEVERITIES } from './finding.ts';

/** The optional start of a concern, such as `[regression, high] ` or, under the rule `securityLabel`, `[defect, low, security] `. */
const LABEL = /^\[([a-z -]{1,20})(?:, ?([a-z]{1,10}))?(, ?security)?\]:? *(?=\S)/i;

/** A concern as a new finding. A label that the log's `level` does not know remains part of the summary. */
export function reportOfConcern(text: string, level?: number): FindingReport {
  const [label = '', kindName = '', severityName = '', security] = LABEL.exec(text) ?? [];
  const kind = FINDING_KINDS.find((one) => one === kindName.toLowerCase().replace(' ', '-'));
  if (kind === undefined || (security !== undefined && !applies('securityLabel', { level })))
    return { is: 'suspected', summary: text };
  const severity = SEVERITIES.find((one) => one === severityName.toLowerCase());
  const about = security === undefined ? undefined : ({ isSecurity: true } as const);
  return { is: 'suspected', summary: text.slice(label.length), kind, ...present({ severity, about }) };
}

/** A required change as a report. The summary of a new finding lacks the line, which the next revision may move. */
export function reportOfComment({ file, finding, text }: ReviewComment): FindingReport {
  if (finding !== undefined) return { id: finding, is: 'suspected', isChangeRequest: true };
  return { is: 'suspected', summary: `${file}: ${text}`, kind: 'defect', isChangeRequest: true };
}

/** The answers, concerns and comments of a review as reports. */
export function reportsOfReview(
  { comments, concerns = [], findings = [] }: Omit<Review, 'index'>,
  level: number,
): readonly FindingReport[] {
  return [...findings, ...concerns.map((text) => reportOfConcern(text, level)), ...comments.map(reportOfComment)];
}
