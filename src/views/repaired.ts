/** The problems that reviewers and testers have caught in a run, and that its result no longer has. */

import { oneLine, shortened } from '#base/values/text.ts';
import type { ReportingTask } from '#consensus/tasks/findings/collect.ts';
import type { Severity } from '#consensus/tasks/findings/finding.ts';
import { type GoalJson, LANDING_SOURCE } from '#consensus/tasks/goal/goal.ts';
import { findingName, severityOf } from '#consensus/tasks/goal/severity.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';

type Task = ReportingTask & Pick<TaskJson, 'role' | 'state'>;

interface RepairedProblem {
  /** Who has caught the problem, such as `parser (reviewer)`. */
  readonly label: string;
  /** One short line. */
  readonly text: string;
  readonly severity?: Severity | undefined;
}

const MAX_TEXT_CHARS = 160;

/** The problems whose repair a later check or review has confirmed: first those of testers, then those of reviewers. */
export function repairedProblems(goal: GoalJson | undefined, tasks: readonly Task[]): readonly RepairedProblem[] {
  const kept = tasks.filter(({ abandoned, revertedBy }) => !abandoned && revertedBy === undefined);
  return [...(goal === undefined ? [] : caughtByTesters(goal, kept)), ...kept.flatMap(caughtByReviewer)].map((one) => ({
    ...one,
    text: shortened(oneLine(one.text), MAX_TEXT_CHARS),
  }));
}

function caughtByTesters(
  { check: latest, criteria, isOutdated }: GoalJson,
  tasks: readonly Task[],
): readonly RepairedProblem[] {
  // A tester that could not try the result says nothing about a defect by leaving it out.
  if (latest == null || isOutdated || criteria.some(({ status }) => status === 'blocked' || status === 'unchecked'))
    return [];
  const remaining = [...(latest.defects ?? []).map(({ summary }) => summary), ...latest.uncovered].map(findingName);
  const checkedAt = tasks.find(({ id }) => bareId(id) === latest.task)?.submittedIndex ?? 0;
  const repairedAt = tasks
    .filter(({ merged, source, submittedIndex }) => merged && source !== LANDING_SOURCE && submittedIndex < checkedAt)
    .reduce((last, { submittedIndex }) => Math.max(last, submittedIndex), 0);
  // A tester may reword an unbuilt part, and leaves out one whose task was dropped.
  const isAllBuilt =
    !criteria.some(({ isUnbuilt }) => isUnbuilt) &&
    !tasks.some(({ role, state }) => role === undefined && state === 'cancelled');
  return tasks.flatMap(({ id, result, submittedIndex }) => {
    if (result?.check === undefined || submittedIndex > repairedAt) return [];
    const { criteria: verdicts, defects = [], severities } = result.check;
    const label = `${bareId(id)} (tester)`;
    const gone = defects.filter(({ summary }) => !remaining.includes(findingName(summary)));
    const nowMet = verdicts.filter(
      ({ status, text }) => status === 'unmet' && criteria.some((now) => now.text === text && now.status === 'met'),
    );
    return [
      ...gone.map(({ summary }) => ({ label, text: summary, severity: severityOf([summary], severities) })),
      ...verdicts
        .filter(({ isUnbuilt }) => isUnbuilt && isAllBuilt)
        .map(({ text }) => ({ label, text: `was not built: ${text}` })),
      ...nowMet.map((criterion) => ({ label, text: `${criterion.id} was unmet: ${criterion.evidence}` })),
    ];
  });
}

function caughtByReviewer({ evidence, id, merged }: ReportingTask): readonly RepairedProblem[] {
  const reviews = evidence?.reviews ?? [];
  const last = reviews.at(-1);
  if (!merged || last?.verdict !== 'approve') return [];
  return reviews
    .filter(({ diff, verdict }) => verdict === 'request-changes' && diff !== last.diff)
    .flatMap(({ comments }) => comments.map(({ text }) => ({ label: `${bareId(id)} (reviewer)`, text })));
}
