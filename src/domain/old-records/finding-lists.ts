/** Reads the lists in which logs have their findings before the rule `loggedFindings`. */
import { present } from '#base/values/present.ts';
import { RULE_LEVELS } from '../commands/level-rules.ts';
import {
  type FindingReport,
  formatFindingId,
  isOpenFinding,
  type LoggedReport,
  withFindingIds,
} from '../findings/finding.ts';
import type { FindingSet } from '../findings/finding-set.ts';
import { reportOfComment, reportOfConcern } from '../findings/reports.ts';
import type { GoalCheck } from '../goal/goal.ts';
import { findingName, severityOf } from '../goal/severity.ts';
import type { AgentResult, Evidence, Review } from '../task/evidence.ts';
import type { TaskJson } from '../task/task.ts';

interface OldTask extends Pick<TaskJson, 'commit' | 'id' | 'submittedIndex'> {
  readonly evidence?: Pick<Evidence, 'reviews'>;
  readonly result?: AgentResult | undefined;
}

/** The reports that the lists of a task imply. Those of coders and reviewers have the index 0, to precede every check. */
export function readOldReports(task: OldTask): readonly LoggedReport[] {
  const check = task.result?.check;
  if (check === undefined) return reportsOfWork(task);
  const witness = { role: 'tester', commit: check.commit, index: task.submittedIndex } as const;
  return withFindingIds(task.id, reportsOfCheck(check)).map((report) => ({ ...report, ...witness }));
}

/** A concern by the labels that were known when the lists were last written. */
function reportOfOldConcern(text: string): FindingReport {
  return reportOfConcern(text, RULE_LEVELS.loggedFindings);
}

/** Old checks name a concern by its position: first those of the coder, then those of the reviews, each text once. */
function reportsOfWork({ commit, evidence, id: task, result }: OldTask): readonly LoggedReport[] {
  const reviews = evidence?.reviews ?? [];
  const ids = new Map<string | undefined, string>();
  const logged = (report: FindingReport, review?: Review, omittedBy?: Review): readonly LoggedReport[] => {
    const id = ids.get(report.summary) ?? formatFindingId(task, ids.size + 1);
    ids.set(report.summary, id);
    const base = { id, role: review ? 'reviewer' : 'coder', index: 0 } as const;
    const raised = { ...report, ...base, ...present({ commit: review?.commit ?? commit ?? undefined }) };
    return omittedBy ? [raised, { ...base, is: 'not-reported-again', commit: omittedBy.commit }] : [raised];
  };
  // A reviewer who has not seen a concern, such as one of an earlier release, says nothing about it by leaving it out.
  const isReplaced = (at: number) => reviews[at + 1]?.restatesConcerns && reviews[at + 1]?.diff !== reviews[at]?.diff;
  const current = new Set(
    [result, ...reviews.filter((_, at) => !isReplaced(at))].flatMap((one) => one?.concerns ?? []),
  );
  return [
    ...(result?.concerns ?? []).flatMap((text) => logged(reportOfOldConcern(text))),
    ...reviews.flatMap((review, at) =>
      (review.concerns ?? []).flatMap((text) =>
        logged(reportOfOldConcern(text), review, current.has(text) ? undefined : reviews[at + 1]),
      ),
    ),
    ...reviews.flatMap((review, at) => {
      const next = reviews.slice(at + 1).find(({ verdict }) => verdict !== 'escalate');
      return review.comments.flatMap((comment) => logged(reportOfComment(comment), review, next));
    }),
  ];
}

function reportsOfCheck(check: GoalCheck): readonly FindingReport[] {
  const { confirmedConcerns = [], defects = [], resolvedConcerns = [], severities, uncovered = [] } = check;
  const reproduced = (...names: readonly string[]) =>
    ({ is: 'reproduced', ...present({ severity: severityOf(names, severities) }) }) as const;
  return [
    ...resolvedConcerns.map((id): FindingReport => ({ id, is: 'absent' })),
    ...confirmedConcerns.map(([id = '', ...duplicates]) => ({ ...reproduced(id, ...duplicates), id, duplicates })),
    ...uncovered.map((text): FindingReport => {
      const summary = findingName(text);
      const evidence = text.slice(summary.length + 1) || undefined;
      return { ...reproduced(text), summary, kind: 'unclassified', ...present({ evidence }) };
    }),
    ...defects.map(({ concerns: duplicates = [], ...defect }): FindingReport => {
      return { ...reproduced(defect.summary), ...defect, duplicates, kind: 'defect', isChangeRequest: true };
    }),
  ];
}

/** A check of an old log lists all that is still open in its area. These reports precede its own, and close the rest. */
export function listOmissions(
  { area }: Pick<TaskJson, 'area'>,
  findings: FindingSet,
  areas: ReadonlyMap<string, string | undefined>,
): readonly Pick<LoggedReport, 'id' | 'is'>[] {
  return findings.all
    .filter((finding) => isOpenFinding(finding) && finding.state.role === 'tester')
    .filter(({ state }) => area === undefined || (areas.get(state.task) ?? area) === area)
    .map(({ id }) => ({ id, is: 'not-reported-again' }));
}
