/** Recognizes the tasks that a user's actions on an item have added. */

import { listRevertedItemIds } from '../task/reverts.ts';
import type { TaskJson } from '../task/task.ts';
import { formatAnswerSource } from './item.ts';

/** The `source` of a task that follows up a done item in a later run. `name` is `RUN/ITEM`. */
export function formatFollowUpSource(name: string): string {
  return `follow-up:${name}`;
}

/** Whether a user has added `task` to answer, try again, follow up or revert the item `id`, whose full name is `name`. */
export function isActionOn(task: TaskJson, { id, name }: Record<'id' | 'name', string>): boolean {
  const sources = [formatAnswerSource(id), formatFollowUpSource(name)];
  return sources.includes(task.source ?? '') || listRevertedItemIds(task).includes(id);
}
