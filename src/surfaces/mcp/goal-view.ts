/** Renders the goal and the report of a run for a model, which pays for them in every poll. */

import { present } from '#base/values/present.ts';
import { asData, oneLine, shortened } from '#base/values/text.ts';
import { bySeverity, type Finding, isOpenFinding, needsRepair } from '#domain/findings/finding.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { listClosingSections } from '#runs/read/closing-message.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import { witnessName } from '#views/finding-text.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { listResultFindings } from '#views/removed-work.ts';
import { formatRow, type ReportSection, reportSections, shortenedList } from '#views/report.ts';
import type { ReportRow } from '#views/report-row.ts';
import { currentGoalStatus } from '#views/run-result.ts';

const MAX_ITEMS = 10;
const MAX_CRITERIA = 20;
const MAX_TEXT_CHARS = 300;

/** The fields `message`, `report` and `goal` of `run_status`, the line on the goal, and the lines of the report. */
export function goalView(run: RunJson, tasks: readonly TaskJson[], git?: GitFacts) {
  const { goal, id } = run;
  const sections = reportSections(goal, tasks, { run });
  const see = `see "raft-manager runs show ${id} --json"`;
  const folded = sections.flatMap(({ heading, isFolded }) => (isFolded ? heading : []));
  const toLines = (some: readonly ReportSection[]) =>
    some
      .filter(({ isFolded }) => !isFolded)
      .map((list) => shortenedList(list, MAX_ITEMS))
      .map(({ heading, items: rows }) => ({ heading, items: rows.map(rowLine) }));
  const report = [
    ...toLines(sections),
    ...(folded.length === 0 ? [] : [{ heading: `not listed; ${see}`, items: folded }]),
  ];
  const lists = Object.entries(goalLists(sections, bySeverity(listResultFindings(goal, tasks)))).flatMap(
    ([key, all]) => {
      const rows = all.slice(0, key === 'criteria' ? MAX_CRITERIA : MAX_ITEMS).map(rowOf);
      const more = all.length > rows.length ? [{ text: `and ${all.length - rows.length} more; ${see}` }] : [];
      return rows.length === 0 ? [] : [[key, [...rows, ...more]] as const];
    },
  );
  const message = listClosingSections(run, tasks, git).map(({ heading, items: rows }) => ({
    heading,
    items: rows.map(({ notes = [], text }) => [text, ...notes].join(' | ')),
  }));
  const shown = message.length === 0 ? report : [...message, ...toLines(sections.filter(({ key }) => key === 'items'))];
  const backlog = goal?.items?.map(({ evidence: _evidence, ...item }) => item);
  const head = present({
    summary: goalHeadline(goal, tasks),
    title: goal?.title ?? undefined,
    status: currentGoalStatus(goal),
  });
  return {
    data: {
      ...(message.length > 0 && { message }),
      ...(report.length > 0 && { report }),
      ...((goal !== undefined || lists.length > 0) && {
        goal: { ...head, ...present({ items: backlog }), ...Object.fromEntries(lists) },
      }),
    },
    goalLines: goal === undefined ? [] : [`Goal: ${asData(head)}`],
    reportLines: shown.flatMap(({ heading, items }) => [
      `${heading || 'summary for the user'}:`,
      ...items.map((item) => `- ${asData(item)}`),
    ]),
  };
}

/** A row on one line. Only a criterion has its evidence, because a decision depends on that, and an item that needs the user its reason and its command. */
function rowLine(row: ReportRow): string {
  if (row.needsUser) return oneLine([formatRow(row), row.evidence ?? [], row.notes ?? []].flat().join(' | '));
  const texts = [formatRow(row), ...(row.status && row.evidence ? [row.evidence] : [])];
  return texts.map((text) => shortened(oneLine(text), MAX_TEXT_CHARS)).join(' Evidence: ');
}

type GoalRow = ReportRow & Partial<Pick<Finding, 'severity'>>;

/** The lists of `goal`. They group findings by who has reported them. */
function goalLists(
  sections: readonly ReportSection[],
  findings: readonly Finding[],
): Record<string, readonly GoalRow[]> {
  const listed = (key: ReportSection['key']) => sections.flatMap((one) => (one.key === key ? one.items : []));
  const isDefect = (one: Finding): boolean => needsRepair(one) && one.state.role === 'tester';
  const others = findings.filter((one) => isOpenFinding(one) && !isDefect(one));
  const findingRow = ({ evidence, raisedBy, severity, state, summary }: Finding): GoalRow => {
    const isConfirmed = state.is === 'reproduced' && state.role === 'tester' && raisedBy.role !== 'tester';
    const label = `${witnessName(raisedBy)}${isConfirmed ? ', confirmed by the tester' : ''}`;
    return { label, text: summary, ...present({ evidence }), ...(severity !== 'unrated' && { severity }) };
  };
  return {
    repaired: findings.filter(({ state }) => state.is === 'repaired').map(({ evidence: _, ...one }) => findingRow(one)),
    defects: findings.filter(isDefect).map(findingRow),
    abandoned: listed('abandoned'),
    uncovered: others.filter(({ raisedBy }) => raisedBy.role === 'tester').map(findingRow),
    concerns: others.filter(({ raisedBy }) => raisedBy.role !== 'tester').map(findingRow),
    criteria: [...listed('unmet'), ...listed('criteria')],
    assumptions: listed('assumptions'),
    changes: listed('changes'),
  };
}

function rowOf({ evidence, label, severity, status, text }: GoalRow) {
  const row = present({ id: label, status, severity, text: shortened(text, MAX_TEXT_CHARS) });
  return evidence ? { ...row, evidence: shortened(evidence, 2 * MAX_TEXT_CHARS) } : row;
}
