/** Keeps a reviewer's last request for changes in force while the planner rewrites the work. */

import type { FullId } from '#base/values/ids.ts';
import type { TaskSpec } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Change } from '../machine/change.ts';
import type { TaskRecord } from '../task/task.ts';

/**
 * Adds `unresolvedReview` to a task whose attempt has just ended, if a request for changes has stopped it: the request of the
 * last round, or one after which the author has changed nothing.
 */
export function withUnresolvedReview({ index, state }: Change, record: TaskRecord): TaskRecord {
  const { last, pendingReview, reviews = [], spec } = record;
  const latest = reviews.at(-1);
  // A pending review is one that has ended without a verdict.
  const isHeld = last?.work?.checks?.holds?.some(({ kind }) => kind === 'review') && pendingReview === undefined;
  if (!applies('replanUnresolvedReview', state) || !isHeld || latest?.verdict !== 'request-changes') return record;
  return { ...record, unresolvedReview: { index, prompt: spec.prompt ?? '', comments: latest.comments } };
}

/** The tasks with an unresolved review that were not completed before the log index `index`. */
export function unresolvedTasks(tasks: readonly TaskRecord[], index: number): readonly TaskRecord[] {
  return tasks.filter(
    ({ unresolvedReview, phase }) =>
      unresolvedReview !== undefined && (phase.state !== 'completed' || phase.finishedIndex > index),
  );
}

/**
 * Makes a review mandatory for a task that the planner writes while there are `unresolved` tasks, because it could take
 * over their work. A task without a reviewer gets theirs.
 */
export function withRequiredReview(spec: TaskSpec<FullId>, unresolved: readonly TaskRecord[]): TaskSpec<FullId> {
  const [theirs] = unresolved.flatMap((task) => task.spec.worktree?.review ?? []);
  if (theirs === undefined || spec.worktree === undefined) return spec;
  const { when: _condition, ...review } = spec.worktree.review ?? theirs;
  return { ...spec, worktree: { ...spec.worktree, review } };
}
