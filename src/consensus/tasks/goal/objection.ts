/** Keeps a reviewer's last request for changes in force while the planner rewrites the work. */

import type { FullId } from '#base/values/ids.ts';
import type { TaskSpec } from '../commands/command.ts';
import type { Change } from '../machine/change.ts';
import { reviewRounds } from '../task/review-rounds.ts';
import type { TaskRecord } from '../task/task.ts';

/** First level at which a reviewer's last request for changes goes to the planner. */
const OBJECTION_LEVEL = 10;

/** Adds `objection` to a task whose attempt has just ended, if the reviewer's last request for changes has stopped it. */
export function withObjection({ index, state }: Change, record: TaskRecord): TaskRecord {
  const { last, pendingReview, reviews = [], spec } = record;
  const latest = reviews.at(-1);
  // A pending review is one that has ended without a verdict.
  const isHeld = last?.work?.checks?.holds?.some(({ kind }) => kind === 'review') && pendingReview === undefined;
  if (state.level < OBJECTION_LEVEL || !isHeld || latest?.verdict !== 'request-changes') return record;
  const { limit, used } = reviewRounds(reviews);
  if (used < limit) return record;
  return { ...record, objection: { index, prompt: spec.prompt ?? '', comments: latest.comments } };
}

/** The tasks with an objection that were not completed before the log index `index`. */
export function objectedTasks(tasks: readonly TaskRecord[], index: number): readonly TaskRecord[] {
  return tasks.filter(
    ({ objection, phase }) => objection !== undefined && (phase.state !== 'completed' || phase.finishedIndex > index),
  );
}

/**
 * Makes a review mandatory for a task that the planner writes while there are `objected` tasks, because it could take
 * over their work. A task without a reviewer gets theirs.
 */
export function withRequiredReview(spec: TaskSpec<FullId>, objected: readonly TaskRecord[]): TaskSpec<FullId> {
  const [theirs] = objected.flatMap((task) => task.spec.worktree?.review ?? []);
  if (theirs === undefined || spec.worktree === undefined) return spec;
  const { when: _condition, ...review } = spec.worktree.review ?? theirs;
  return { ...spec, worktree: { ...spec.worktree, review } };
}
