/** Divides a large backlog among testers, and limits the areas that a planner chooses for any other goal. */

import { areasOf } from '#domain/goal/areas.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import type { GoalSummary } from './goal-plan.ts';

/** The most items that one tester judges, unless they belong to one task. */
const MAX_AREA_ITEMS = 25;

/**
 * The planner's summary with its final areas, or the error for too many. `earlier` is the summary before a revision, whose
 * areas the user may have chosen.
 */
export function withTesterAreas(
  summary: GoalSummary,
  { agents, earlier }: { readonly agents: number; readonly earlier: GoalSummary | undefined },
): GoalSummary | { readonly errors: readonly string[] } {
  const { criteria = [] } = summary;
  const [areas, earlierAreas] = [areasOf(criteria), areasOf(earlier?.criteria)];
  const isKept = areas.length > 1 && areas.every((area) => earlierAreas.includes(area));
  if (criteria.filter(({ item }) => item).length > MAX_AREA_ITEMS && !isKept)
    return { ...summary, criteria: divideItems(criteria) };
  const limit = Math.max(agents, earlierAreas.length);
  if (areas.length <= limit) return summary;
  return { errors: [`the criteria have ${areas.length} areas; use at most ${limit}, because each needs an agent`] };
}

/** Gives every criterion an area. The areas are few and of similar size, and one that is no item follows its first task. */
function divideItems(criteria: readonly PlannedCriterion[]): readonly PlannedCriterion[] {
  const items = criteria.filter(({ item }) => item);
  const groupOf = ({ coveredBy, id }: PlannedCriterion): string =>
    coveredBy?.length ? `task ${coveredBy[0]}` : `item ${id}`;
  const sizes = new Map<string, number>();
  for (const group of items.map(groupOf)) sizes.set(group, (sizes.get(group) ?? 0) + 1);
  const small = [...sizes.values()].filter((size) => size <= MAX_AREA_ITEMS).reduce((sum, size) => sum + size, 0);
  const shared = Array.from({ length: Math.ceil(small / MAX_AREA_ITEMS) }, () => ({ size: 0 }));
  const areaOf = new Map<string, { size: number }>();
  for (const [group, size] of [...sizes].sort(([, one], [, other]) => other - one)) {
    const [smallest] = shared.toSorted((one, other) => one.size - other.size);
    const area = smallest !== undefined && smallest.size + size <= MAX_AREA_ITEMS ? smallest : { size: 0 };
    if (area !== smallest && size <= MAX_AREA_ITEMS) shared.push(area);
    area.size += size;
    areaOf.set(group, area);
  }
  const order = [...new Set(items.map((item) => areaOf.get(groupOf(item))))];
  return criteria.map(({ area: _area, ...criterion }) => {
    const at = Math.max(0, order.indexOf(areaOf.get(groupOf(criterion))));
    return order.length === 1 ? criterion : { ...criterion, area: `items-${at + 1}` };
  });
}
