/** Holds a tester to the rule that a change of behavior is a regression unless the user has asked for it. */

import { type Finding, type FindingReport, isOpenFinding } from '#domain/findings/finding.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { ACCEPTING_ANSWER, isItemAnswer } from '#domain/item/item.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { messagesTo } from '#domain/task/user-messages.ts';

/** Whether a finding is an open behavior change without a quote of the user's words. */
export type IsUnasked = (finding: Finding) => boolean;

/** Returns the test for a run. The user's words are the goal, its criteria, their messages, and the prompts of their own tasks. */
export function matchUnasked(goal: RunGoal, tasks: readonly TaskRecord[]): IsUnasked {
  const hasText = (goal.specification ?? goal.text) !== undefined;
  // A planner has written the other prompts.
  const prompts = tasks.flatMap(({ replannedFor, spec }) =>
    replannedFor === undefined && (!hasText || spec.continues !== undefined || isItemAnswer(spec))
      ? (spec.prompt ?? [])
      : [],
  );
  const said = [
    goal.specification,
    goal.text,
    ...[...goal.criteria, ...tasks.flatMap(messagesTo)].map(({ text }) => text),
    ...prompts,
  ];
  const words = lettersOf(said.join(' '));
  return (finding) => {
    if (finding.kind !== 'behavior-change' || !isOpenFinding(finding)) return false;
    const parts = (finding.about?.quote ?? '')
      .split(/\.\.\.|…/)
      .map(lettersOf)
      .filter(Boolean);
    return parts.length === 0 || !parts.every((part) => words.includes(part));
  };
}

/** A text without its layout and markup, which a model seldom copies exactly. */
function lettersOf(text: string): string {
  return text.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, '');
}

/** `reports` in which those about the findings `unasked` say that these are regressions. */
export function asRegressions(
  reports: readonly FindingReport[],
  unasked: readonly Finding[],
): readonly FindingReport[] {
  return reports.map((report) => (reproduces(report, unasked) ? { ...report, kind: 'regression' } : report));
}

/** `reports` in which those about the findings `accepted` say that the user has asked for these changes of behavior. */
export function asAccepted(reports: readonly FindingReport[], accepted: readonly Finding[]): readonly FindingReport[] {
  return reports.map((report) =>
    reproduces(report, accepted)
      ? { ...report, kind: 'behavior-change', about: { ...report.about, quote: ACCEPTING_ANSWER } }
      : report,
  );
}

function reproduces({ id, is, summary }: FindingReport, findings: readonly Finding[]): boolean {
  return is === 'reproduced' && findings.some((one) => one.id === id || one.summary === summary);
}
