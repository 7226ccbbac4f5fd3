/** Divides the criteria and concerns of a goal check among its testers. */

import { concernsOfRun } from '#consensus/tasks/findings/released.ts';
import { ownerOf, recipientsOf, shareOf } from '#consensus/tasks/goal/areas.ts';
import type { GoalCheck } from '#consensus/tasks/goal/goal.ts';
import { roundOf } from '#consensus/tasks/goal/round.ts';
import { latestReportedRound, reportOf } from '#consensus/tasks/goal/verdict.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import type { TesterShare } from '#prompts/tester.ts';
import type { RoleSetting } from './port.ts';

export function testerShare({ goal, record, tasks: readTasks }: RoleSetting): TesterShare {
  const tasks = readTasks();
  const round = roundOf(record, tasks);
  const isOwn = ({ id }: { readonly id: string }): boolean => id === record.id;
  const previous = latestReportedRound(tasks, goal) ?? [];
  const earlier = (reportOf(record) === undefined ? previous : [record])
    .filter(({ spec }) => isOwn(ownerOf(spec.role?.area, round)))
    .flatMap((tester) => reportOf(tester) ?? []);
  const answered = concernsIn(previous.flatMap((tester) => reportOf(tester) ?? []));
  const answeredHere = concernsIn(earlier);
  // A concern that a tester has answered stays with that tester's area.
  const concerns = concernsOfRun(tasks.map(toJson)).filter(
    (one) => answeredHere.has(one.id) || (!answered.has(one.id) && recipientsOf(one, round, goal).some(isOwn)),
  );
  const others = round
    .filter((one) => !isOwn(one))
    .map((one) => ({ area: one.spec.role?.area, criteria: shareOf(one, round, goal).criteria }));
  const sharedConcerns = concerns
    .filter((one) => !answered.has(one.id) && recipientsOf(one, round, goal).length > 1)
    .map(({ id }) => id);
  const { criteria } = shareOf(record, round, goal);
  return { criteria, concerns, earlier, others, hasRemainder: isOwn(round[0]), sharedConcerns };
}

/** The ids of the concerns that the reports have resolved, confirmed or listed as defects. */
function concernsIn(reports: readonly GoalCheck[]): ReadonlySet<string> {
  return new Set(
    reports.flatMap(({ confirmedConcerns = [], defects = [], resolvedConcerns }) => [
      ...resolvedConcerns,
      ...confirmedConcerns.flat(),
      ...defects.flatMap(({ concerns = [] }) => concerns),
    ]),
  );
}
