/** Divides the criteria and findings of a goal check among its testers. */

import { collectFindings } from '#domain/findings/collect.ts';
import { type Finding, isDamage } from '#domain/findings/finding.ts';
import { ownerOf, recipientsOf, shareOf } from '#domain/goal/areas.ts';
import { listAcceptedDamage } from '#domain/goal/damage.ts';
import { roundOf } from '#domain/goal/round.ts';
import { narrowGoal } from '#domain/goal/scope.ts';
import { latestReportedRound, reportOf } from '#domain/goal/verdict.ts';
import { collectItems } from '#domain/item/collect.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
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
