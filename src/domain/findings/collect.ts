/** Derives the findings of a run or a task from the reports in the log. Prompts and views read nothing else. */
import { present } from '#base/values/present.ts';
import { listOmissions, readOldReports } from '../old-records/finding-lists.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { type Finding, type LoggedReport, listFindingItems } from './finding.ts';
import { FindingSet } from './finding-set.ts';

/** The fields of a task that findings are derived from. */
export type ReportingTask = Pick<
  TaskJson,
  | 'abandoned'
  | 'area'
  | 'commit'
  | 'evidence'
  | 'findingReports'
  | 'id'
  | 'merged'
  | 'parts'
  | 'result'
  | 'revertedBy'
  | 'revertedItems'
  | 'runId'
  | 'source'
  | 'state'
  | 'submittedIndex'
>;

/**
 * The findings of a run, in the order in which they were raised, except those about work that has left its result. The state
 * machine gives the `level` of the log. The tasks of several runs are read run by run, because their ids repeat.
 */
export function collectFindings(tasks: readonly ReportingTask[], level?: number): readonly Finding[] {
  const runs = [...new Set(tasks.map(({ runId }) => runId))];
  return runs.flatMap((run) =>
    collectInRun(
      tasks.filter(({ runId }) => runId === run),
      level,
    ),
  );
}

function collectInRun(tasks: readonly ReportingTask[], level: number | undefined): readonly Finding[] {
  const byId = new Map(tasks.map((task) => [bareId(task.id), task]));
  const findings = replay(
    tasks.map((task) => (task.abandoned ? withoutRepair(task) : task)),
    level,
  );
  const originals = new Set(findings.map(({ state }) => state.of));
  const isOfRevertedItem = matchRevertedItems(tasks);
  return findings.filter((finding) => {
    const { id, kind, raisedBy, state } = finding;
    if (kind !== 'older-fault' && isOfRevertedItem(finding)) return false;
    if (kind === 'behavior-change' && byId.get(raisedBy.task)?.revertedBy !== undefined) return false;
    const task = byId.get(state.task);
    if (state.role === 'tester' || originals.has(id) || kind === 'older-fault') return true;
    return task?.revertedBy === undefined && (task?.state !== 'cancelled' || kind === 'unclassified');
  });
}

/** Returns whether a finding is about items of these tasks, and only reverted ones. */
function matchRevertedItems(tasks: readonly ReportingTask[]): (finding: Finding) => boolean {
  const reverted = tasks.flatMap(({ revertedItems = [] }) => revertedItems.map(({ id }) => id));
  if (reverted.length === 0) return () => false;
  const all = [...reverted, ...tasks.flatMap(({ parts = [] }) => parts.flatMap(({ items }) => items))];
  return (finding) => {
    const named = listFindingItems(finding, all);
    return named.length > 0 && named.every((id) => reverted.includes(id));
  };
}

/** The findings that one task has raised, without what other tasks have said about them. */
export function findingsOfTask(task: ReportingTask): readonly Finding[] {
  return replay([task]);
}

/** What remains of a task of an abandoned repair: the new findings of a tester that may be in the earlier result too. */
function withoutRepair(task: ReportingTask): ReportingTask {
  const findingReports = (task.findingReports ?? [])
    .filter(({ role, summary }) => role === 'tester' && summary !== undefined)
    // An answer in a released format does not say what the repair has caused.
    .filter(({ isChangeRequest, kind }) => !isChangeRequest && kind !== 'unclassified')
    .filter(({ isFromRepair, kind }) => !isFromRepair && kind !== 'behavior-change')
    .map(({ duplicates: _duplicates, ...report }): LoggedReport => ({ ...report, is: 'suspected' }));
  return { ...task, findingReports };
}

function replay(tasks: readonly ReportingTask[], level?: number): readonly Finding[] {
  const findings = new FindingSet([], level);
  const areas = new Map(tasks.map(({ area, id }) => [bareId(id), area]));
  const steps = tasks.flatMap((task): { index: number; task: ReportingTask; report?: LoggedReport }[] => [
    ...(task.findingReports === undefined && task.result?.check ? [{ index: task.submittedIndex, task }] : []),
    ...(task.findingReports ?? readOldReports(task)).map((report) => ({ index: report.index, task, report })),
  ]);
  for (const { report, task } of steps.sort((one, other) => one.index - other.index)) {
    const commit = report?.commit ?? task.result?.check?.commit;
    const witness = { task: bareId(task.id), role: report?.role ?? 'tester', ...present({ commit }) };
    for (const one of report ? [report] : listOmissions(task, findings, areas)) findings.apply(one, witness);
  }
  return findings.all;
}
