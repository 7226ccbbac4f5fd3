/** Writes the lists of a goal check, which released programs and members at earlier log levels read. */
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { keptItems, shortened } from '#base/values/text.ts';
import type { GoalCheck } from '../goal/goal.ts';
import { findingName } from '../goal/severity.ts';
import { bySeverity, type Finding, type FindingReport, isOpenFinding, needsRepair } from './finding.ts';
import type { FindingSet } from './finding-set.ts';
import { isConcern } from './released.ts';

/** The lists of a tester's findings, to which its `reports` were applied. */
export function toReleasedLists(
  findings: FindingSet,
  reports: readonly FindingReport[],
): Omit<GoalCheck, 'commit' | 'criteria' | 'tree'> {
  const concerns = findings.all.filter(isConcern).map(({ id }) => ({ id, original: findings.original(id) }));
  const concernIds = (finding: Finding) => concerns.flatMap(({ id, original }) => (original === finding ? id : []));
  const open = bySeverity(findings.all.filter(isOpenFinding));
  const toRepair = open.filter(needsRepair).slice(0, MAX_EVIDENCE_ITEMS);
  const others = open.filter((one) => one.state.role === 'tester' && !toRepair.includes(one));
  const defects = toRepair.map((one) => ({
    summary: shortened(one.summary, MAX_LINE_CHARS),
    evidence: one.evidence ?? '',
    ...(concernIds(one).length > 0 && { concerns: concernIds(one) }),
  }));
  const uncovered = others
    .filter((one) => !isConcern(one))
    .map(({ evidence = '', summary }) => shortened(`${summary}\n${evidence}`.trim(), MAX_STATEMENT_CHARS));
  const confirmedConcerns = others.filter(isConcern).map(concernIds);
  const severities = bySeverity([...toRepair, ...others]).flatMap((one) => {
    const { severity, summary } = one;
    const names =
      others.includes(one) && isConcern(one) ? concernIds(one) : [findingName(shortened(summary, MAX_LINE_CHARS))];
    return severity === 'unrated' ? [] : names.map((finding) => ({ finding, severity }));
  });
  const closed = new Set(reports.flatMap(({ id, is }) => (is === 'absent' || is === 'repaired' ? id : [])));
  return {
    uncovered: keptItems(uncovered, MAX_EVIDENCE_ITEMS, (omitted) => `${omitted.length} more findings were omitted`),
    resolvedConcerns: findings.all.filter((one) => closed.has(one.id) && !isOpenFinding(one)).flatMap(concernIds),
    ...(defects.length > 0 && { defects }),
    ...(confirmedConcerns.length > 0 && { confirmedConcerns }),
    ...(severities.length > 0 && { severities }),
  };
}
