/** Shares a slow set-up among the tests of a file. */
import { rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { lockOneOf } from '#work/git/locks.ts';
import type { Worktree } from '#work/git/place.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { type DirectoryCopy, readCopy, writeCopy } from './directory-copy.ts';
import { startedRun, type TestRepository, write } from './repository.ts';

type Files = Readonly<Record<string, string>>;

/**
 * Runs `prepare` in the first test that calls the returned function. Every call restores the repository's folder as
 * `prepare` left it, at the same path because worktrees record absolute paths, and returns the same value.
 *
 * `prepare` must release its worktrees (see `locked`), and must not start servers or stub variables. The restored files
 * have new timestamps and inodes. A test can have only one copy: a second call throws EEXIST.
 */
export function preparedOnce<Value extends { readonly repository: TestRepository }>(
  prepare: () => Promise<Value>,
): () => Promise<Value> {
  let saved: { readonly value: Value; readonly entries: DirectoryCopy } | undefined;
  return async () => {
    if (saved === undefined) {
      const value = await prepare();
      saved = { value, entries: readCopy(value.repository.folder) };
      // The first test gets a copy too, so that a test behaves the same when it runs alone.
      rmSync(value.repository.folder, { recursive: true });
    }
    const { entries, value } = saved;
    writeCopy(value.repository.folder, entries);
    value.repository.attachToTest();
    for (const { path } of entries.filter((entry) => basename(entry.path) === '.git')) {
      value.repository.refreshIndex(join(value.repository.folder, dirname(path)));
    }
    return value;
  };
}

/** Locks a released worktree as `openWorktree` does, until it is released or the test ends. */
export async function locked<Opened extends Worktree>(worktree: Opened): Promise<Opened> {
  const release = await lockOneOf([worktree.record], { timeoutMs: 0 });
  onTestFinished(() => release());
  return { ...worktree, release };
}

/** As `preparedOnce`, for a run of these files and the locked worktree of task `t`. `untracked` are in the checkout. */
export function preparedTask(
  files: Files,
  untracked: Files = {},
): () => Promise<{ readonly repository: TestRepository; readonly worktree: TaskWorktree }> {
  const restore = preparedOnce(async () => {
    const repository = await startedRun(files);
    write(repository.top, untracked);
    const worktree = await openWorktree(repository.place, 't');
    worktree.release();
    return { repository, worktree };
  });
  return async () => {
    const { repository, worktree } = await restore();
    return { repository, worktree: await locked(worktree) };
  };
}
