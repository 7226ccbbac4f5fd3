/** The findings of an earlier check that were only reported. A later tester does not search again, so its check inherits them. */

import type { Severity } from '#consensus/tasks/findings/finding.ts';
import type { GoalCheck } from '#consensus/tasks/goal/goal.ts';
import { findingName, severityOf } from '#consensus/tasks/goal/severity.ts';

export interface EarlierFinding {
  readonly status: 'outside-goal';
  /** Empty for confirmed concerns, which have their own texts. */
  readonly summary: string;
  readonly evidence: string;
  readonly severity: Severity | undefined;
  /** The ids by which a tester refers to the finding: those of its concerns, or else one such as `finding-2`. */
  readonly concerns: readonly string[];
}

export function earlierFindings(checks: readonly GoalCheck[]): readonly EarlierFinding[] {
  const severities = checks.flatMap((check) => check.severities ?? []);
  const finding = (text: string, concerns: readonly string[]): EarlierFinding => {
    const summary = findingName(text);
    const severity = severityOf([text, ...concerns], severities);
    return { status: 'outside-goal', summary, evidence: text.slice(summary.length + 1), severity, concerns };
  };
  return [
    ...checks.flatMap(({ uncovered }) => uncovered).map((text, at) => finding(text, [`finding-${at + 1}`])),
    ...checks.flatMap(({ confirmedConcerns = [] }) => confirmedConcerns).map((ids) => finding('', ids)),
  ];
}
