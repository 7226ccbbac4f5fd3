/** Problems that coders and reviewers have noticed, and that did not block their task. */
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { type GoalCheck, LANDING_SOURCE } from './goal.ts';

export interface Concern {
  /** Such as `parser#2`. Stable once its task is completed. */
  readonly id: string;
  /** The bare id of its task. */
  readonly task: string;
  readonly by: 'coder' | 'reviewer';
  readonly text: string;
  /** Present if the reviewer of revised work was given it, and has not repeated it. */
  readonly isSuperseded?: true;
}

export type ReportingTask = Pick<
  TaskJson,
  'abandoned' | 'evidence' | 'id' | 'merged' | 'result' | 'revertedBy' | 'source' | 'submittedIndex'
>;

/**
 * The concerns of the task's latest result, followed by those of its reviews. Each text appears once. Superseded ones keep
 * their place, because checks refer to concerns by number.
 */
export function concernsOf({ evidence, id, result }: ReportingTask): readonly Concern[] {
  const own = result?.concerns ?? [];
  const reviews = evidence?.reviews ?? [];
  const textsOf = (some: typeof reviews) => new Set([...own, ...some.flatMap(({ concerns = [] }) => concerns)]);
  // A reviewer who has not seen a concern, such as one of an earlier release, says nothing about it by leaving it out.
  const isReplaced = (at: number) => reviews[at + 1]?.restatesConcerns && reviews[at + 1]?.diff !== reviews[at]?.diff;
  const current = textsOf(reviews.filter((_, at) => !isReplaced(at)));
  const task = bareId(id);
  return [...textsOf(reviews)].map((text, at) => ({
    id: `${task}#${at + 1}`,
    task,
    by: own.includes(text) ? 'coder' : 'reviewer',
    text,
    ...(!current.has(text) && { isSuperseded: true }),
  }));
}

/** The concerns of the tasks whose work is still part of the run: neither abandoned nor reverted. */
export function concernsOfRun(tasks: readonly ReportingTask[]): readonly Concern[] {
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
