import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { commitOf } from '#work/git/place.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { removeRemoteBranches } from '#work/worktree/cleanup/remote-branches.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { adoptResult } from '#work/worktree/result/local-result.ts';
import { addRemote, cloneOf, commitOn } from '../../../../support/worktree/queue.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const RESULT = 'raft/r1/result';
const remote = 'origin';

/** Another machine has merged the task `done`. The local result is still at the base. */
async function setUp() {
  const repository = await startedRun({ 'a.txt': 'first' });
  const { git, place } = repository;
  const path = addRemote(repository);
  const base = git('rev-parse', 'HEAD');
  const head = commitOn(repository, base, { done: '1' }, 'done\n\nRaft-Task: r1/done');
  const push = (commit: string, branch: string) => git('push', '-qf', remote, `${commit}:refs/heads/raft/${branch}`);
  push(head, 'r1/result');
  const inRemote = () =>
    repository.in(path, 'for-each-ref', '--format=%(refname:short)', 'refs/heads/raft').split('\n');
  return { base, git, head, inRemote, place, push, repository };
}

test('landing removes the staging, base and merged task branches of its run from the remote', async () => {
  const { base, head, inRemote, push, repository } = await setUp();
  const unmerged = commitOn(repository, base, { dropped: '1' });
  push(head, 'r1/task/done');
  push(unmerged, 'r1/task/dropped');
  push(unmerged, 'r1/staging/7');
  push(base, 'r1/base');
  push(unmerged, 'r1/base-0123456789ab');
  push(head, 'r10/task/done');
  // This clone has seen none of the commits.
  const clone = cloneOf(repository);
  await removeRemoteBranches(clone, { head, remote });
  await removeRemoteBranches(clone, { head, remote });
  expect(inRemote()).toEqual([RESULT, 'raft/r1/task/dropped', 'raft/r10/task/done']);
});

describe('the result of another machine', () => {
  test('is fetched into a clone that has never worked for the run', async () => {
    const { base, head, repository } = await setUp();
    const clone = cloneOf(repository);
    await adoptResult(clone, { base, head, remote });
    expect(await commitOf(clone, RESULT)).toBe(head);
  });

  test('replaces an earlier one after landing has copied it to another base', async () => {
    const { base, git, head, place, push, repository } = await setUp();
    await adoptResult(place, { base, head, remote });
    const copy = commitOn(repository, base, { done: '1' }, 'copy');
    push(copy, 'r1/result');
    await adoptResult(place, { base, head: copy, remote });
    expect(git('rev-parse', RESULT)).toBe(copy);
  });

  test("leaves the user's commits on the result branch", async () => {
    const { base, git, head, place, repository } = await setUp();
    const mine = commitOn(repository, base, { mine: '1' });
    git('branch', '--force', RESULT, mine);
    await adoptResult(place, { base, head, remote });
    await cleanWorktrees(place.repository, { run: 'r1', landed: head });
    expect(git('rev-parse', RESULT)).toBe(mine);
  });
});

test('the attempt of a task that another machine has completed is archived before it is removed', async () => {
  const { base, git, head, place, repository } = await setUp();
  const worktree = await openWorktree(place, 'done');
  write(worktree.path, { committed: 'one\n' });
  await committed(worktree);
  write(worktree.path, { uncommitted: 'two\0' });
  worktree.release();
  await adoptResult(place, { base, head, remote });
  const options = { run: 'r1', landed: head };
  expect((await cleanWorktrees(place.repository, options)).kept).toHaveLength(1);

  await cleanWorktrees(place.repository, { ...options, superseded: new Set(['raft/r1/task/done']) });
  expect(existsSync(worktree.path)).toBe(false);
  expect(git('branch', '--list', 'raft/*')).toBe('');
  git('apply', '.git/raft-manager/archive/r1/done/superseded.patch');
  expect([read(repository.top, 'committed'), read(repository.top, 'uncommitted')]).toEqual(['one\n', 'two\0']);
});
