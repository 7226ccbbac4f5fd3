/** What identifies the commit of a merged task in git, also after the result was restacked. */

import { invariant } from '#base/errors/errors.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';

/** Describes `commit`, which is one of those that `task` has merged. */
export function describeMergedCommit(
  commit: string,
  { spec, task }: { readonly spec: TaskSpec | null; readonly task: TaskJson },
): CommitToRevert {
  invariant(spec?.worktree !== undefined, 'a merged task has a worktree');
  const all = listMergedCommits(task);
  const part = { number: all.indexOf(commit) + 1, count: all.length };
  return { taskId: bareId(task.id), commit, part, worktree: spec.worktree };
}
