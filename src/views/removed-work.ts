/** Leaves the work that a backlog has taken out, or has not merged, out of its report. */

import { collectFindings } from '#domain/findings/collect.ts';
import { type Finding, listFindingItems } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { hasState, type ItemState, itemState } from '#domain/item/item-state.ts';
import { listItemsElsewhere } from '#domain/item/later-outcomes.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { ReportedTask } from './report-row.ts';

/** `tasks` without those that take items out, and those that have merged nothing but work on such items. */
export function withoutRemovedWork<Task extends ReportedTask>(
  goal: GoalJson | undefined,
  tasks: readonly Task[],
): readonly Task[] {
  return tasks.filter(({ id, runId, takesOut }) => {
    const items = goal?.items?.filter(
      ({ commits, run = tasks[0]?.runId }) => run === runId && commits?.some(({ task }) => task === bareId(id)),
    );
    return takesOut === undefined && !(items?.length && items.every((item) => hasState(item, 'taken-out')));
  });
}

/**
 * The findings of a run, and those of later runs about its items. It leaves out those about removed work, and the changes of
 * behavior that its result lacks.
 */
export function listResultFindings(goal: GoalJson | undefined, tasks: readonly ReportedTask[]): readonly Finding[] {
  const later = listItemsElsewhere(goal?.items, tasks).flatMap(({ findings = [] }) => findings);
  return [...listOwnFindings(goal, tasks), ...new Map(later.map((one) => [one.id, one])).values()];
}

function listOwnFindings(goal: GoalJson | undefined, tasks: readonly ReportedTask[]): readonly Finding[] {
  const findings = collectFindings(tasks);
  if (goal?.unfinished === undefined) return findings;
  const [kept, { items = [] }] = [withoutRemovedWork(goal, tasks), goal];
  const find = (name: string | undefined) => tasks.findLast(({ id }) => bareId(id) === name);
  return findings.filter((finding) => {
    const { kind, raisedBy, state } = finding;
    const [author, witness] = [find(raisedBy.task), find(state.task)];
    if (kind === 'older-fault' || author === undefined || witness === undefined) return true;
    if (kind === 'behavior-change' && !author.role && !(author.merged && kept.includes(author))) return false;
    if (!witness.takesOut && !kept.includes(witness)) return false;
    const ids = listFindingItems(
      finding,
      items.map(({ id }) => id),
    );
    const named = items.filter(({ id }) => ids.includes(id));
    // What an agent has seen since the removal is in the result, whichever item it names.
    const isGone = ({ is, takenOutBy }: ItemState) =>
      is === 'taken-out' && witness.submittedIndex < (find(takenOutBy)?.submittedIndex ?? 0);
    return named.length === 0 || !named.map(itemState).every(isGone);
  });
}
