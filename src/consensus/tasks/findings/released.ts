/** Writes `concerns`, the field in which the JSON of a run had findings up to release 0.7.0. */
import { type GoalCheck, LANDING_SOURCE } from '../goal/goal.ts';
import { findingsOfTask, type ReportingTask } from './collect.ts';
import { type Finding, isOpenFinding } from './finding.ts';

/** A problem that a coder or reviewer has noticed, and that did not block its task. */
export interface Concern {
  /** Such as `parser#2`. Stable once its task is completed. */
  readonly id: string;
  /** The bare id of its task. */
  readonly task: string;
  readonly by: 'coder' | 'reviewer';
  readonly text: string;
  /** Present if a later agent of its task has closed it, or has not repeated it. */
  readonly isSuperseded?: true;
}

/** Whether the released fields list the finding as a concern. */
export function isConcern({ isChangeRequest, raisedBy: { role } }: Finding): boolean {
  return role !== 'tester' && !(role === 'reviewer' && isChangeRequest);
}

/** The concerns that a task has raised. */
function concernsOf(task: ReportingTask): readonly Concern[] {
  return findingsOfTask(task)
    .filter(isConcern)
    .map((finding) => ({
      id: finding.id,
      task: finding.raisedBy.task,
      by: finding.raisedBy.role === 'reviewer' ? 'reviewer' : 'coder',
      text: finding.summary,
      ...(!isOpenFinding(finding) && { isSuperseded: true }),
    }));
}

/** The concerns of the tasks whose work is still part of the run: neither abandoned nor reverted. */
function concernsOfRun(tasks: readonly ReportingTask[]): readonly Concern[] {
  return tasks
    .filter(({ abandoned, revertedBy }) => abandoned !== true && revertedBy === undefined)
    .flatMap(concernsOf);
}

/** A concern that the user should know of. */
export interface OpenConcern extends Concern {
  /** Present if the tester has reproduced it. */
  readonly confirmed?: true;
  /** The other concerns that the tester has found to describe the same problem. Absent if there are none. */
  readonly duplicates?: readonly Concern[];
}

/** The ids of the concerns that a check has resolved, or has reported as defects before further work was merged. */
function settledByChecks(tasks: readonly ReportingTask[]): readonly string[] {
  const work = tasks.filter(({ merged, source }) => merged && source !== LANDING_SOURCE);
  return tasks.flatMap(({ abandoned, result, submittedIndex }) => {
    if (abandoned || result?.check === undefined) return [];
    const { defects = [], resolvedConcerns } = result.check;
    const isRepaired = work.some((task) => task.submittedIndex > submittedIndex);
    return [...resolvedConcerns, ...(isRepaired ? defects.flatMap(({ concerns = [] }) => concerns) : [])];
  });
}

/**
 * The concerns of these tasks, each problem once, except those that the latest check has resolved or lists as defects. One
 * that an earlier check has settled, or a later review has superseded, stays closed unless the latest check confirms it.
 */
export function openConcerns(
  tasks: readonly ReportingTask[],
  goal: { readonly check: Omit<GoalCheck, 'criteria'> | null } | undefined,
): readonly OpenConcern[] {
  const { confirmedConcerns = [], defects = [], resolvedConcerns = [] } = goal?.check ?? {};
  const all = concernsOfRun(tasks);
  const superseded = all.flatMap(({ id, isSuperseded }) => (isSuperseded ? id : []));
  const settled = [...settledByChecks(tasks), ...superseded].filter((id) => !confirmedConcerns.flat().includes(id));
  const closed = new Set([...settled, ...resolvedConcerns, ...defects.flatMap(({ concerns = [] }) => concerns)]);
  const open = all.filter(({ id }) => !closed.has(id)).map(({ isSuperseded: _confirmed, ...concern }) => concern);
  return open.flatMap((concern): OpenConcern[] => {
    const group = confirmedConcerns.find((ids) => ids.includes(concern.id));
    if (group === undefined) return [concern];
    const [first, ...duplicates] = open.filter(({ id }) => group.includes(id));
    return first === concern ? [{ ...concern, confirmed: true, ...(duplicates.length > 0 && { duplicates }) }] : [];
  });
}
