/**
 * What an early tester takes its run to be: the head with the passed work stacked on it, the tasks as they will be once that
 * is merged, and the whole first round. All other code can then treat it as any tester. See docs/internals/goal-check.md.
 */

import { present } from '#base/values/present.ts';
import type { RequestedWork, StackedWork } from '#domain/commands/queue-command.ts';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { isDamage } from '#domain/findings/finding.ts';
import { isPastCoder, listTasksOfArea, listTesterAreas } from '#domain/goal/early-start.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { checkRounds } from '#domain/goal/round.ts';
import { reportOf } from '#domain/goal/verdict.ts';
import { isDecided } from '#domain/queue/queue-record.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import { isMerging, type TaskRecord, withoutRequest } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { RoleFacts } from '#prompts/passages.ts';

/** The commit that a tester or planner examines, with its own task and those of its run. */
export interface ResultView {
  readonly commit: string;
  readonly record: TaskRecord;
  tasks(): readonly TaskRecord[];
}

/** Work that is past its coder. Only that in the merge queue has more than a commit. */
interface PassedWork {
  readonly record: TaskRecord;
  readonly work: Pick<RequestedWork, 'commit'> & Partial<RequestedWork>;
  readonly result: AgentResult | undefined;
}

/** Stacks work on the head, in order, and leaves out what conflicts. Task ids are bare. */
type StackOnHead = (passed: readonly PassedWork[]) => Promise<{
  readonly commit: string;
  readonly stacked: readonly (StackedWork & { readonly taskId: string })[];
}>;

/** The view of an early tester. Undefined if the work of one of its tasks has gone back to its coder, or does not stack. */
export async function viewCandidate(
  { goal, record, tasks: all }: Pick<RoleFacts, 'goal' | 'record' | 'tasks'>,
  stack: StackOnHead,
): Promise<ResultView | undefined> {
  const passed = listPassedWork(all);
  const { commit, stacked } = await stack(passed.filter((one) => !isDecided(one.record.merge)));
  const work = all
    .filter(({ spec }) => spec.role?.name !== 'tester')
    .map((task) => {
      const own = passed.find((one) => one.record === task);
      const added = isDecided(task.merge) ? own?.work : stacked.find(({ taskId }) => taskId === bareId(task.id));
      return own && added ? asMerged(own, added) : task;
    });
  const { isEarly: _early, ...role } = record.spec.role ?? { name: 'tester' };
  if (listTasksOfArea(role.area, goal, work.map(toJson)).some(({ state }) => state !== 'completed')) return undefined;
  const testerOf = (area: string | undefined): TaskRecord => ({
    ...record,
    id: area === role.area ? record.id : (`${record.id} ${area}` as TaskRecord['id']),
    spec: { ...record.spec, role: { ...role, ...present({ area }) } },
  });
  const tasks = [...work, ...listTesterAreas(goal).map(testerOf)];
  return { commit, record: testerOf(role.area), tasks: () => tasks };
}

/** The passed work, in the order in which the merge queue would take it. Work with known damage is left out: it will be held. */
function listPassedWork(tasks: readonly TaskRecord[]): readonly PassedWork[] {
  const passed = tasks.flatMap((record) => {
    const [{ merge, pendingReview: pending }, task] = [record, toJson(record)];
    if (merge && isMerging(task))
      return { record, work: merge.work, result: merge.result.result, stage: 0, index: merge.index };
    if (pending === undefined || !isPastCoder(task) || findingsOfTask(task).some(isDamage)) return [];
    return { record, work: { commit: pending.commit }, result: pending.result, stage: 1, index: pending.index };
  });
  return passed.toSorted((one, other) => one.stage - other.stage || one.index - other.index);
}

/** The record that a task will have once its work is merged. */
function asMerged({ record, result }: PassedWork, { commit, parts }: StackedWork): TaskRecord {
  const work = { branch: '', commit, merged: true, verified: false, ...present({ parts }) };
  const attempt = { fence: 0, agent: '', startedAt: 0, endedAt: 0, exitCode: 0, output: '', hooks: [] };
  return {
    ...withoutRequest(record),
    phase: { state: 'completed', endedAt: 0, finishedIndex: record.changedIndex ?? 0 },
    last: { ...attempt, outcome: 'completed', work, ...present({ result }) },
  };
}

/**
 * A tester of the first round with its early report in the place of a previous one, so that its verdicts can be carried.
 * The report is of no use to one that has become the first of its round, which has further duties.
 */
export function withEarlyReport(record: TaskRecord, goal: RunGoal, tasks: readonly TaskRecord[]): TaskRecord {
  const { earlyCheck, last, spec } = record;
  const [round, later] = checkRounds(tasks);
  if (earlyCheck === undefined || last === undefined || (reportOf(record) ?? later) !== undefined) return record;
  if (round?.[0].id === record.id && listTesterAreas(goal)[0] !== spec.role?.area) return record;
  const { fence, ...check } = earlyCheck;
  return { ...record, last: { ...last, fence, result: { status: 'done', summary: '', check } } };
}
