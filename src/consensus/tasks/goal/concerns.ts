/** Problems that coders and reviewers have noticed, and that did not block their task. */
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { GoalCheck } from './goal.ts';

export interface Concern {
  /** Such as `parser#2`. Stable once its task is completed. */
  readonly id: string;
  /** The bare id of its task. */
  readonly task: string;
  readonly by: 'coder' | 'reviewer';
  readonly text: string;
}

type Reported = Pick<TaskJson, 'abandoned' | 'evidence' | 'id' | 'result'>;

/** Those of the task's latest result, then those of its reviews, each text once. */
export function concernsOf({ evidence, id, result }: Reported): readonly Concern[] {
  const own = result?.concerns ?? [];
  const texts = new Set([...own, ...(evidence?.reviews ?? []).flatMap(({ concerns = [] }) => concerns)]);
  const task = bareId(id);
  return [...texts].map((text, at) => ({
    id: `${task}#${at + 1}`,
    task,
    by: own.includes(text) ? 'coder' : 'reviewer',
    text,
  }));
}

/** Of the work that is still part of the run. */
export function concernsOfRun(tasks: readonly Reported[]): readonly Concern[] {
  return tasks.filter(({ abandoned }) => abandoned !== true).flatMap(concernsOf);
}

/** A concern that the user should know of. */
export interface OpenConcern extends Concern {
  /** Present if the tester has reproduced it. */
  readonly confirmed?: true;
  /** The other concerns that the tester has found to describe the same problem. Absent if there are none. */
  readonly duplicates?: readonly Concern[];
}

/** The concerns of these tasks, each problem once, except those that the latest check has resolved or lists as defects. */
export function openConcerns(
  tasks: readonly Reported[],
  goal: { readonly check: Omit<GoalCheck, 'criteria'> | null } | undefined,
): readonly OpenConcern[] {
  const { confirmedConcerns = [], defects = [], resolvedConcerns = [] } = goal?.check ?? {};
  const closed = new Set([...resolvedConcerns, ...defects.flatMap(({ concerns = [] }) => concerns)]);
  const open = concernsOfRun(tasks).filter(({ id }) => !closed.has(id));
  return open.flatMap((concern): OpenConcern[] => {
    const group = confirmedConcerns.find((ids) => ids.includes(concern.id));
    if (group === undefined) return [concern];
    const [first, ...duplicates] = open.filter(({ id }) => group.includes(id));
    return first === concern ? [{ ...concern, confirmed: true, ...(duplicates.length > 0 && { duplicates }) }] : [];
  });
}
