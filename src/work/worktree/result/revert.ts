/** Finds the commit that added a task to a result, and reverts it in a worktree. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { gitError } from '#base/shell/git-errors.ts';
import type { BareId } from '#base/values/ids.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import { type AbortOptions, gitIn, isAncestor, type RunPlace } from '../../git/place.ts';
import { TreeMerger } from '../../git/tree-merger.ts';
import { asSubject } from '../commit/commit-message.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import type { LoggedCommit } from '../record/task-commits.ts';
import { findAddition, findCopy, readMessages, WHOLE } from '../record/task-commits.ts';
import { fetchCommits } from './result-branch.ts';

/** A task as the log has it. `taskId` is the bare id. */
interface MergedTask {
  readonly taskId: BareId;
  readonly commit: string;
  readonly worktree: WorktreeSpec;
}

/** The longest subject that a revert quotes, which leaves room for the quotes and the prefix in its own subject. */
const MAX_QUOTED_CHARS = 180;

/**
 * Finds the commit whose difference to its first parent is the task's change: the task's merge if it has one, else its
 * only commit. Also returns the `subject` for the revert.
 *
 * @throws SwarmError WRONG_STATE if the repository no longer has the commit, or if it also brought commits of the user.
 */
export async function findTaskCommit(
  place: RunPlace,
  task: MergedTask,
): Promise<{ readonly commit: string; readonly subject: string }> {
  const { commit, taskId, worktree } = task;
  await fetchCommits(place, [commit], { remote: worktree.remote }).catch(ifSwarmError);
  const found = await findAddition(place, { commit, taskId, part: WHOLE, history: worktree.history });
  if (found === undefined) {
    const message = `cannot revert ${taskId}: ${place.repository} no longer has the commit that merged it; add a task that undoes its changes`;
    throw new SwarmError('WRONG_STATE', message);
  }
  const [first = found.id, second] = found.parents;
  const { base } = worktree;
  if (second !== undefined && (await isAncestor(place, base, found.id)) && !(await isAncestor(place, base, first))) {
    const message = `cannot revert ${taskId}: its commit ${found.id.slice(0, 12)} also merged your commit ${base.slice(0, 12)}; add a task that undoes its changes`;
    throw new SwarmError('WRONG_STATE', message);
  }
  return { commit: found.id, subject: revertSubject(await ownCommitOf(place, found)) };
}

type RevertOptions = AbortOptions & { readonly remote?: string | undefined };

interface RevertOutcome {
  /** The commit message of the revert. */
  readonly message: string;
  /** Files with conflicts, which are left in the worktree and the index. */
  readonly conflicts: readonly string[];
}

/**
 * Applies the inverse of `commit` to the files and the index of a clean worktree, without committing. If the history was
 * rewritten, it reverts the copy of `commit` that the worktree has.
 *
 * @throws SwarmError BAD_INPUT if the commit is missing or git cannot apply it.
 */
export async function revertCommit(
  worktree: TaskWorktree,
  commit: string,
  { remote, signal }: RevertOptions,
): Promise<RevertOutcome> {
  await fetchCommits(worktree.place, [commit], { remote, signal });
  const reverted = await currentCopy(worktree, commit);
  const mainline = reverted.parents.length > 1 ? ['--mainline', '1'] : [];
  const { exitCode, output } = await gitIn(worktree, ['revert', '--no-commit', ...mainline, reverted.id], {
    settings: ['merge.conflictStyle=diff3', 'rerere.enabled=false'],
    exitCodes: [1, 128],
    signal,
  });
  const conflicts = await unmergedFiles(worktree, signal);
  // With conflicts REVERT_HEAD stays, so that `commitTask` rejects remaining markers.
  if (conflicts.length === 0) await gitIn(worktree, ['revert', '--quit'], { signal });
  if (exitCode !== 0 && conflicts.length === 0) {
    throw gitError(`git revert failed in ${worktree.path}`, { exitCode, output });
  }
  return { message: await revertMessage(worktree.place, reverted), conflicts };
}

/**
 * The tree and the commit message that `revertCommit` would produce on `start`; undefined if the revert conflicts there.
 * The worktree is not changed.
 *
 * @throws SwarmError BAD_INPUT if the commit is missing.
 */
export async function previewRevert(
  worktree: TaskWorktree,
  commit: string,
  { remote, signal, start }: RevertOptions & { readonly start: string },
): Promise<{ readonly tree: string; readonly message: string } | undefined> {
  await fetchCommits(worktree.place, [commit], { remote, signal });
  const reverted = await currentCopy(worktree, commit);
  const [parent] = reverted.parents;
  if (parent === undefined) return undefined;
  const merger = new TreeMerger(worktree, signal);
  try {
    const find = await merger.read([start, parent]);
    const merged = await merger.apply(find(start), reverted.id, find(parent));
    return 'tree' in merged ? { ...merged, message: await revertMessage(worktree.place, reverted) } : undefined;
  } finally {
    await merger.close();
  }
}

async function revertMessage(place: RunPlace, reverted: LoggedCommit): Promise<string> {
  return `${revertSubject(await ownCommitOf(place, reverted))}\n\nThis reverts commit ${reverted.id}.`;
}

/** The commit with the task's own message: `added`, or what it merges. */
async function ownCommitOf(place: RunPlace, added: LoggedCommit): Promise<LoggedCommit> {
  const isMerge = added.parents.length > 1 && added.message.startsWith('Merge task ');
  return (isMerge ? await readMessages(place, ['-1', `${added.id}^2`]) : [])[0] ?? added;
}

async function unmergedFiles(worktree: TaskWorktree, signal: AbortSignal | undefined): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['diff', '--name-only', '--diff-filter=U', '-z'], { signal });
  return stdout.split('\0').filter((name) => name !== '');
}

/** The copy of `commit` on the task's branch, or else `commit` itself. */
async function currentCopy({ branch, place }: TaskWorktree, commit: string): Promise<LoggedCommit> {
  const [original] = await readMessages(place, ['--max-count=1', commit]);
  if (original === undefined) throw new SwarmError('BAD_INPUT', `commit ${commit} is not in ${place.repository}`);
  return findCopy(place, original, `refs/heads/${branch}`);
}

function revertSubject({ message }: LoggedCommit): string {
  return `Revert "${asSubject(message.split('\n', 1).join(), MAX_QUOTED_CHARS)}"`;
}

/** The subject that a `revertSubject` quotes. The log has it only as the title of the revert's task. */
export function revertedSubject(title: string): string {
  return title.replace(/^Revert "(.*)"$/, '$1');
}
