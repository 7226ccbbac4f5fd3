/** Adds what agents say about findings to the records of their tasks, where it outlasts retries. */

import { MAX_FINDING_REPORTS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { applies } from '../commands/level-rules.ts';
import type { Change } from '../machine/change.ts';
import { readOldReports } from '../old-records/finding-lists.ts';
import type { AgentResult, Review } from '../task/evidence.ts';
import type { TaskRecord } from '../task/task.ts';
import { type FindingReport, formatFindingId, type LoggedReport, listFindingItems, type Witness } from './finding.ts';
import { reportOfConcern, reportsOfReview } from './reports.ts';

/** One answer of an agent, and the commit that it is about. */
interface Statement extends Pick<Witness, 'role'> {
  readonly commit: string | undefined;
  readonly reports: readonly FindingReport[];
}

/**
 * The record with further reports. A new finding gets the task's next id, or that of an earlier one with the same summary.
 * Without the rule `loggedFindings`, the record is unchanged.
 */
export function withFindings({ index, state }: Change, record: TaskRecord, statement: Statement): TaskRecord {
  const { commit, reports, role } = statement;
  // Even an empty list tells a tester's report from one in an old log.
  if (!applies('loggedFindings', state) || (reports.length === 0 && role !== 'tester')) return record;
  const logged = [...loggedReports(record)];
  const ids = new Map(logged.flatMap(({ id, summary }) => (summary === undefined ? [] : [[summary, id] as const])));
  const criteria = applies('findingsNameItems', state)
    ? (state.runs.get(record.runId ?? '')?.plan.goal?.criteria ?? [])
    : [];
  const items = criteria.flatMap(({ id, item }) => (item ? id : []));
  for (const report of reports.map((one) => withItems(one, items))) {
    const { summary = '' } = report;
    const known = report.id ?? ids.get(summary);
    const id = known ?? formatFindingId(record.id, ids.size + 1);
    if (known === undefined) ids.set(summary, id);
    const entry = { ...report, id, role, ...present({ commit }), index };
    if (known === undefined || !isRepeated(entry, logged)) logged.push(entry);
  }
  return { ...record, findingReports: logged.slice(0, MAX_FINDING_REPORTS) };
}

/** The report with those of the run's items `ids` that its agent has given, or else that the summary of a new finding names. */
function withItems(report: FindingReport, ids: readonly string[]): FindingReport {
  const { items: given = [], ...about } = report.about ?? {};
  const known = ids.filter((id) => given.includes(id));
  const isSearched = known.length === 0 && report.summary !== undefined;
  const items = isSearched ? listFindingItems({ ...report, about }, ids) : known;
  // An answer that names no item leaves those of its finding as they are.
  if (ids.length === 0 || (known.length === 0 && !isSearched)) return report.about ? { ...report, about } : report;
  return { ...report, about: { ...about, items } };
}

/** The reports so far. A task that began before the rule `loggedFindings` keeps the findings and ids that it had. */
function loggedReports(record: TaskRecord): readonly LoggedReport[] {
  const { findingReports, last, reviews = [] } = record;
  const commit = last?.work?.commit ?? null;
  return findingReports ?? readOldReports({ ...record, commit, evidence: { reviews }, result: last?.result });
}

/** Whether a report on a known finding says nothing new. A coder's result repeats its concerns, also answered ones. */
function isRepeated(report: LoggedReport, logged: readonly LoggedReport[]): boolean {
  const previous = logged.findLast(({ id }) => id === report.id);
  const isSameSubject = JSON.stringify(report.about) === JSON.stringify(previous?.about);
  const fields = ['commit', 'evidence', 'is', 'isFromRepair', 'kind', 'of', 'role', 'severity'] as const;
  return (
    report.role === 'coder' ||
    (!report.duplicates && isSameSubject && fields.every((field) => report[field] === previous?.[field]))
  );
}

/** The record with the findings in its agent's result. A coder can raise findings, but close none. */
export function withResultFindings(
  change: Change,
  record: TaskRecord,
  { commit, result }: { readonly commit: string | undefined; readonly result?: AgentResult | undefined },
): TaskRecord {
  const { check, concerns = [], findings } = result ?? {};
  const role = record.spec.role?.name;
  return findings !== undefined &&
    (role === 'tester' || (role === 'planner' && applies('plannerFindings', change.state)))
    ? withFindings(change, record, { role, commit: check?.commit, reports: findings })
    : withFindings(change, record, {
        role: 'coder',
        commit,
        reports: concerns.map((text) => reportOfConcern(text, change.state.level)),
      });
}

/** The record with the answers, concerns and comments of a review that it does not have yet. */
export function withReviewFindings(change: Change, record: TaskRecord, review: Omit<Review, 'index'>): TaskRecord {
  return withFindings(change, record, {
    role: 'reviewer',
    commit: review.commit,
    reports: reportsOfReview(review, change.state.level),
  });
}
