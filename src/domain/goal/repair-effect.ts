/** Compares the findings before a repair with those after its check. */
import { applies } from '../commands/level-rules.ts';
import { collectFindings } from '../findings/collect.ts';
import { bySeverity, type Finding, isFaultOfWork, isNegligible, isNotableFault } from '../findings/finding.ts';
import type { TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';

/** What a repair has done to the findings that count. */
export interface RepairEffect {
  /** The findings that no longer occur, as they were before it. */
  readonly cured: readonly Finding[];
  /** The findings that it has caused or made worse, and that remain. Under the rule `damageBySeverity`, the most severe is first. */
  readonly damage: readonly Finding[];
}

/** The effect of the tasks of a run for which `isOfRepair` holds, in a log at `level`. */
export function measureRepair(
  tasks: readonly TaskRecord[],
  { isOfRepair, level }: { readonly isOfRepair: (task: TaskRecord) => boolean; readonly level: number },
): RepairEffect {
  const earlier = collectFindings(tasks.filter((task) => !isOfRepair(task)).map(toJson), level);
  const before = new Map(earlier.map((one) => [one.id, one]));
  const after = collectFindings(tasks.map(toJson), level);
  const movedTo = (is: Finding['state']['is']): readonly Finding[] =>
    after.filter(({ id, state }) => state.is === is && before.get(id)?.state.is !== is);
  const cured = movedTo('repaired').map((one) => before.get(one.id) ?? one);
  if (!applies('damageBySeverity', { level }))
    return { cured, damage: movedTo('reproduced').filter((one) => one.isFromRepair && isFaultOfWork(one)) };
  const counts = (one: Finding): boolean =>
    applies('lowNeverCounts', { level }) ? one.severity !== 'low' : !isNegligible(one);
  const reports = tasks.filter(isOfRepair).flatMap(({ findingReports = [] }) => findingReports);
  const marked = new Set(reports.flatMap(({ id, isFromRepair }) => (isFromRepair ? id : [])));
  const damage = after.filter((one) => {
    const was = before.get(one.id);
    // The mark of an earlier repair says nothing about this one.
    const hasOldMark = was?.isFromRepair && was.state.is === 'reproduced';
    return (hasOldMark ? marked.has(one.id) : one.isFromRepair) && weigh(one, counts) > weigh(was, counts);
  });
  return { cured: cured.filter(counts), damage: bySeverity(damage) };
}

/** How much a finding calls for a repair: 0 if not at all, 2 if it is `high`, and otherwise 1. */
function weigh(finding: Finding | undefined, counts: (finding: Finding) => boolean): number {
  if (finding?.state.is !== 'reproduced' || !isNotableFault(finding) || !counts(finding)) return 0;
  return finding.severity === 'high' ? 2 : 1;
}

/** A `high` finding that a repair has cured, if all its damage is less severe. Such a repair stays in the result. */
export function findOutweighingCure({ cured, damage }: RepairEffect): Finding | undefined {
  if (damage.some(({ severity }) => severity === 'high')) return undefined;
  return cured.find(({ severity, state }) => severity === 'high' && state.is === 'reproduced');
}
