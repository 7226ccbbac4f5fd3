/** Problems that coders and reviewers have noticed, and that did not block their task. */
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { GoalJson } from './goal.ts';

export interface Concern {
  /** Such as `parser#2`. Stable once its task is completed. */
  readonly id: string;
  /** The bare id of its task. */
  readonly task: string;
  readonly by: 'coder' | 'reviewer';
  readonly text: string;
}

type Reported = Pick<TaskJson, 'evidence' | 'id' | 'result'>;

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

/** The concerns of these tasks, except those that the latest check has resolved. */
export function openConcerns(tasks: readonly Reported[], goal: GoalJson | undefined): readonly Concern[] {
  const resolved = new Set(goal?.check?.resolvedConcerns);
  return tasks.flatMap(concernsOf).filter(({ id }) => !resolved.has(id));
}
