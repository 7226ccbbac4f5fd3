/** The part of a round's work that one tester does, and what it is told about the other testers. */

import { asData } from '#base/values/text.ts';
import { ownerOf, recipientsOf, shareOf } from '#consensus/tasks/goal/areas.ts';
import { type Concern, concernsOfRun } from '#consensus/tasks/goal/concerns.ts';
import type { Criterion, GoalCheck } from '#consensus/tasks/goal/goal.ts';
import { roundOf } from '#consensus/tasks/goal/round.ts';
import { latestReportedRound, reportOf } from '#consensus/tasks/goal/verdict.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { asBlock } from '#prompts/blocks.ts';
import type { RoleSetting } from './port.ts';

export interface TesterShare {
  readonly criteria: readonly Criterion[];
  readonly concerns: readonly Concern[];
  /** The previous reports on its area. */
  readonly earlier: readonly GoalCheck[];
  /** The paragraphs about the other testers; none if it is the only one. */
  readonly briefing: readonly string[];
}

const ISOLATION =
  'They may run on this machine right now. $RAFT_SLOT is a small number that only your checkout has: derive from it every port, database, container name and path outside your checkout and $TMPDIR, as in PORT=$((20000 + 100 * RAFT_SLOT)). Never probe, change or stop a server or database of another tester. If a port cannot be changed and is in use, take turns: wait until it is free, make sure that your own server has got it, and stop that soon. Such a collision is no defect.';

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
  const share = { criteria: shareOf(record, round, goal).criteria, concerns, earlier };
  if (round.length === 1) return { ...share, briefing: [] };
  const others = round
    .filter((one) => !isOwn(one))
    .map((one) =>
      [`${one.spec.role?.area}:`, ...shareOf(one, round, goal).criteria.map(({ text }) => text)].join('\n  '),
    );
  const remainder = isOwn(round[0])
    ? 'You also check every part of the goal that no criterion of any area covers.'
    : 'Another tester checks the parts of the goal that no criterion covers.';
  const shared = concerns
    .filter((one) => !answered.has(one.id) && recipientsOf(one, round, goal).length > 1)
    .map(({ id }) => id);
  const briefing = [
    `You are one of ${round.length} testers of this commit, and your area is ${asData(record.spec.role?.area)}. ${remainder} Leave these areas to the other testers:\n${asBlock('other areas', others.join('\n'))}`,
    ISOLATION,
  ];
  if (shared.length > 0)
    briefing.push(
      `Other testers also get these concerns, so skip one that is clearly about their area: ${asData(shared)}`,
    );
  return { ...share, briefing };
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
