/** Builds the histories that the merge queue and earlier releases leave, with plain git. */
import { resultBranch } from '#work/git/place.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { type TestRepository, write } from './repository.ts';

type Files = Readonly<Record<string, string>>;

/** `released`: a merge commit without trailers. */
export type History = 'linear' | 'merge' | 'released';

export const HISTORIES: readonly History[] = ['linear', 'merge', 'released'];

/** Writes files and commits everything, which also concludes a merge. Returns the commit. */
export function commitIn(repository: TestRepository, folder: string, files: Files, message = 'work'): string {
  write(folder, files);
  repository.in(folder, 'add', '--all');
  repository.in(folder, 'commit', '--quiet', '--message', message);
  return repository.in(folder, 'rev-parse', 'HEAD');
}

/** Lands a task of two commits on the result branch. Its worktree is released, and its branch is at `commit`. */
export async function land(
  repository: TestRepository,
  taskId: string,
  files: Files,
  history: History = 'linear',
): Promise<{ readonly commit: string; readonly head: string; readonly worktree: TaskWorktree }> {
  const { git, place } = repository;
  const worktree = await openWorktree(place, taskId);
  worktree.release();
  const parent = git('rev-parse', resultBranch(place.run));
  const trailer = history === 'released' ? '' : `\n\nRaft-Task: ${place.run}/${taskId}`;
  commitIn(repository, worktree.path, { [`${taskId}.first`]: `${taskId}\n` });
  let commit = commitIn(repository, worktree.path, files, `Do ${taskId}${trailer}`);
  const [subject, merged] = history === 'linear' ? [`Do ${taskId}`, []] : [`Merge task ${taskId}: do`, ['-p', commit]];
  const head = git('commit-tree', '-p', parent, ...merged, '-m', `${subject}${trailer}`, `${commit}^{tree}`);
  if (history === 'linear') commit = head;
  repository.in(worktree.path, 'reset', '--quiet', '--hard', commit);
  git('update-ref', `refs/heads/${resultBranch(place.run)}`, head);
  return { commit, head, worktree };
}

/** Rebases the result branch onto `main`, and no task branch. Returns the new head. */
export function restack({ git, place }: TestRepository): string {
  git('rebase', '--quiet', 'main', resultBranch(place.run));
  const head = git('rev-parse', 'HEAD');
  git('checkout', '--quiet', 'main');
  return head;
}
