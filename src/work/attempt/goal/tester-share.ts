/** Divides the criteria and findings of a goal check among its testers. */

import { collectFindings } from '#consensus/tasks/findings/collect.ts';
import { type Finding, isDamage } from '#consensus/tasks/findings/finding.ts';
import { ownerOf, recipientsOf, shareOf } from '#consensus/tasks/goal/areas.ts';
import { collectItems } from '#consensus/tasks/goal/collect-items.ts';
import { listAcceptedDamage } from '#consensus/tasks/goal/damage.ts';
import { roundOf } from '#consensus/tasks/goal/round.ts';
import { narrowGoal } from '#consensus/tasks/goal/scope.ts';
import { latestReportedRound, reportOf } from '#consensus/tasks/goal/verdict.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import type { TaskRecord } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import type { TesterShare } from '#prompts/tester.ts';
import type { RoleSetting } from './port.ts';

/** The testers whose reports precede that of `record` on its area: itself if it is repeated, or else those of an earlier round. */
export function listEarlierTesters({ goal, record, tasks: readTasks }: RoleSetting): readonly TaskRecord[] {
  if (reportOf(record) !== undefined) return [record];
  const tasks = readTasks();
  const round = roundOf(record, tasks);
  return (latestReportedRound(tasks, goal) ?? []).filter(
    ({ spec }) => ownerOf(spec.role?.area, round).id === record.id,
  );
}

export function testerShare(setting: RoleSetting): TesterShare {
  const [{ goal, record }, tasks] = [setting, setting.tasks()];
  const judged = narrowGoal(goal, tasks.map(toJson));
  const round = roundOf(record, tasks);
  const isOwn = ({ id }: { readonly id: string }): boolean => id === record.id;
  const earlier = listEarlierTesters(setting).flatMap((tester) => reportOf(tester) ?? []);
  const byId = new Map(tasks.map((task) => [bareId(task.id), task]));
  // A finding that a tester has answered stays with that tester's area.
  const recipients = ({ raisedBy, state }: Finding): readonly TaskRecord[] =>
    state.role === 'tester'
      ? [ownerOf(byId.get(state.task)?.spec.role?.area, round)]
      : recipientsOf(raisedBy, round, goal);
  const reporters = tasks.filter((task) => isOwn(task) || !round.includes(task));
  // A tester could only find the damage of unmerged work absent, and that work may still be merged.
  const isUnmergedDamage = (one: Finding): boolean =>
    isDamage(one) && one.state.role !== 'tester' && byId.get(one.state.task)?.last?.work?.merged !== true;
  const findings = collectFindings(markReverted(reporters.map(toJson))).filter(
    (one) => recipients(one).some(isOwn) && !isUnmergedDamage(one),
  );
  const others = round
    .filter((one) => !isOwn(one))
    .map((one) => ({ area: one.spec.role?.area, criteria: shareOf(one, round, judged).criteria }));
  const shared = findings.filter((one) => recipients(one).length > 1);
  const { criteria } = shareOf(record, round, judged);
  const items = collectItems(goal, tasks.map(toJson));
  const accepted = listAcceptedDamage(tasks);
  return { accepted, criteria, items, findings, earlier, others, hasRemainder: isOwn(round[0]), shared };
}
