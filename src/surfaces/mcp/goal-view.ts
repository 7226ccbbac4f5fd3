/** Renders the goal of a run for a model, which pays for it in every poll. */

import { present } from '#base/values/present.ts';
import { asData, shortened } from '#base/values/text.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { type GoalItem, type GoalSection, goalHeadline, goalLists, goalSections } from '#views/goal-report.ts';
import { currentGoalStatus } from '#views/run-result.ts';

const MAX_ITEMS = {
  repaired: 10,
  serious: 10,
  defects: 10,
  abandoned: 5,
  criteria: 20,
  uncovered: 10,
  assumptions: 10,
  concerns: 10,
  changes: 5,
} as const;
const MAX_TEXT_CHARS = 300;

/** Undefined for a run without a goal or concerns. Criteria that are met come last, so they are the first to be cut. */
export function goalView({ goal, id }: RunJson, tasks: readonly TaskJson[]) {
  const rowsOf = ({ items, key }: GoalSection) => {
    const sorted = items.toSorted((a, b) => Number(a.status === 'met') - Number(b.status === 'met'));
    const omitted = items.length - MAX_ITEMS[key];
    const more = omitted > 0 ? [{ text: `and ${omitted} more; see "raft-manager runs show ${id} --json"` }] : [];
    return [...sorted.slice(0, MAX_ITEMS[key]).map(rowOf), ...more];
  };
  const sections = goalSections(goal, tasks);
  if (goal === undefined && sections.length === 0) return undefined;
  const head = present({
    summary: goalHeadline(goal),
    title: goal?.title ?? undefined,
    status: currentGoalStatus(goal),
  });
  const lines = sections.flatMap((one) => [`${one.heading}:`, ...rowsOf(one).map((row) => `- ${asData(row)}`)]);
  return {
    data: { ...head, ...Object.fromEntries(goalLists(goal, tasks).map((list) => [list.key, rowsOf(list)])) },
    lines: goal === undefined ? lines : [`Goal: ${asData(head)}`, ...lines],
  };
}

function rowOf({ evidence, label, severity, status, text }: GoalItem) {
  const row = present({ id: label, status, severity, text: shortened(text, MAX_TEXT_CHARS) });
  return evidence ? { ...row, evidence: shortened(evidence, 2 * MAX_TEXT_CHARS) } : row;
}
