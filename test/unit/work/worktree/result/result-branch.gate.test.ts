import { chmodSync, existsSync, renameSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { isTransient, SwarmError } from '#base/errors/errors.ts';
import { gitAt } from '#work/git/place.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { fetchRun, pushTask } from '#work/worktree/result/remote.ts';
import {
  dropStaging,
  fetchCommits,
  followHead,
  followTasks,
  pinCandidate,
  readResultTip,
} from '#work/worktree/result/result-branch.ts';
import { preparedOnce } from '../../../../support/worktree/prepared.ts';
import { addRemote, cloneOf, commitOn } from '../../../../support/worktree/queue.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

const RESULT = 'raft/r1/result';
const PIN = 'refs/raft-manager/r1/head';
const remote = 'origin';

const confirm = async (): Promise<void> => undefined;
const stale = (): Promise<void> => Promise.reject(new SwarmError('STALE_FENCE', 'stale'));
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    (error: Error) => ({ message: error.message, isTransient: isTransient(error) }),
  );

/** The result is at `base`, here and in the remote. `one` and `two` follow it in a line, and `other` diverges. */
const setUp = preparedOnce(async () => {
  const repository = await startedRun({ 'a.txt': 'base', '.gitignore': 'secret\n' });
  const { git, place } = repository;
  const base = git('rev-parse', 'HEAD');
  const one = commitOn(repository, base, { one: '1' });
  const two = commitOn(repository, one, { two: '2' });
  const other = commitOn(repository, base, { other: '3' });
  const origin = addRemote(repository);
  await followHead(place, { head: base, remote, confirm });
  const there = (...args: readonly string[]): string => repository.in(origin, ...args);
  const tips = () => [git('rev-parse', RESULT), git('rev-parse', PIN), there('rev-parse', RESULT)];
  return { repository, git, place, base, one, two, other, origin, there, tips };
});

describe('followHead', () => {
  test('leaves a branch that is being rebased', async () => {
    const { git, one, place, two } = await setUp();
    await followHead(place, { head: one, confirm });
    git('-c', 'sequence.editor=echo break >', 'rebase', '--quiet', '--interactive', 'main', RESULT);
    expect(await followHead(place, { head: two, confirm })).toContain('git rebase is in progress');
    expect([git('rev-parse', RESULT), git('rev-parse', PIN)]).toEqual([one, two]);
  });

  test('fast-forwards without a log write, and a stale caller cannot go back', async () => {
    const { base, git, one, place, tips, two } = await setUp();
    expect(await followHead(place, { head: two, remote, confirm: stale })).toBeUndefined();
    await expect(followHead(place, { head: one, previous: base, remote, confirm: stale })).rejects.toThrow('stale');
    expect(tips()).toEqual([two, two, two]);
    expect(git('branch', '--list', '*foreign*')).toBe('');
  });

  test.each(['local', 'remote'])('a caller paused after confirm cannot undo a successor: %s', async (where) => {
    const { git, one, other, place, repository, there, tips } = await setUp();
    await followHead(place, { head: one, remote, confirm });
    // Only the remote still needs the restack.
    if (where === 'remote') await followHead(place, { head: other, previous: one, confirm });
    const later = commitOn(repository, other, { later: '1' });
    const overtaken = vi.fn(stale).mockImplementationOnce(async () => {
      await followHead(place, { head: later, previous: one, remote, confirm });
    });
    const late = followHead(place, { head: other, previous: one, remote, confirm: overtaken });
    await expect(late).rejects.toThrow('stale');
    expect(tips()).toEqual([later, later, later]);
    expect([git, there].map((run) => run('branch', '--list', '*foreign*'))).toEqual(['', '']);
  });

  test('follows a restack silently, and recreates a deleted branch', async () => {
    const { git, one, other, place, there, tips, two } = await setUp();
    await followHead(place, { head: one, remote, confirm });
    expect(await followHead(place, { head: other, previous: two, remote, confirm })).toBeUndefined();
    for (const run of [git, there]) run('branch', '-D', RESULT);
    await expect(followHead(place, { head: one, remote, confirm: stale })).rejects.toThrow('stale');
    expect(await followHead(place, { head: other, remote, confirm })).toBeUndefined();
    expect(tips()).toEqual([other, other, other]);
  });

  test('keeps foreign commits on another branch, also if only the remote has them', async () => {
    const { base, git, one, other, place, repository, there, tips } = await setUp();
    git('branch', '--force', RESULT, other);
    const clone = cloneOf(repository).repository;
    repository.in(clone, 'commit', '--quiet', '--allow-empty', '-m', 'pushed');
    repository.in(clone, 'push', '--quiet', remote, `HEAD:${RESULT}`);
    const pushed = there('rev-parse', RESULT);
    const notice = await followHead(place, { head: one, previous: base, remote, confirm });
    const kept = (commit: string): string => `raft/r1/foreign/${commit.slice(0, 12)}`;
    for (const commit of [other, pushed]) expect(notice).toContain(kept(commit));
    expect([git('rev-parse', kept(other)), there('rev-parse', kept(pushed))]).toEqual([other, pushed]);
    expect(tips()).toEqual([one, one, one]);
  });

  test('moves a clean checkout with its files', async () => {
    const { git, one, place, repository } = await setUp();
    git('checkout', '--quiet', RESULT);
    expect(await followHead(place, { head: one, confirm })).toBeUndefined();
    expect([read(repository.top, 'one'), git('status', '--porcelain')]).toEqual(['1', '']);
  });

  test.each(['uncommitted changes', 'switch -c'])('leaves a checkout alone and says "%s"', async (advice) => {
    const { base, git, one, place, repository, there, two } = await setUp();
    git('checkout', '--quiet', RESULT);
    write(repository.top, { one: 'mine' });
    git('add', 'one');
    if (advice === 'switch -c') git('commit', '--quiet', '--all', '-m', 'mine');
    const before = repository.state();
    expect(await followHead(place, { head: one, remote, confirm })).toContain(advice);
    expect(repository.state()).toEqual(before);
    expect([there('rev-parse', RESULT), await readResultTip(place, { base })]).toEqual([one, one]);
    git('checkout', '--quiet', '--force', 'main');
    await followHead(place, { head: two, previous: one, confirm });
    expect(git('rev-parse', RESULT)).toBe(two);
    git('branch', '--force', RESULT, base);
    expect(await readResultTip(place, { base })).toBe(base);
  });

  test('reports a locked branch as transient, and removes a stale lock', async () => {
    const { git, one, place, repository } = await setUp();
    const lock = join(repository.top, `.git/refs/heads/${RESULT}.lock`);
    write('/', { [lock]: '' });
    const failure = await failureOf(followHead(place, { head: one, confirm }));
    expect(failure).toEqual({ isTransient: true, message: expect.stringMatching(/^.* lock .*result\.lock.*$/) });
    expect(git('rev-parse', PIN)).toBe(one);
    utimesSync(lock, 1, 1);
    await followHead(place, { head: one, confirm });
    expect(git('rev-parse', RESULT)).toBe(one);
  });
});

describe('errors of the remote', () => {
  test('a lock and an outage are transient, and the message is one line', async () => {
    const { one, origin, place } = await setUp();
    write(origin, { [`refs/heads/${RESULT}.lock`]: '', 'refs/heads/raft/r1/task/a.lock': '' });
    const calls = [
      () => followHead(place, { head: one, remote, confirm }),
      () => pushTask({ place, branch: 'raft/r1/task/a' }, remote, { commit: one }),
    ];
    for (const call of calls) {
      expect(await failureOf(call())).toEqual({ isTransient: true, message: expect.stringMatching(/^.* lock .*$/) });
    }
    renameSync(origin, `${origin}.away`);
    for (const call of [
      ...calls,
      () => fetchRun(place, remote),
      () => fetchCommits(place, ['1'.repeat(40)], { remote }),
    ]) {
      const message = expect.stringMatching(/^remote origin is unreachable: .*$/);
      expect(await failureOf(call())).toEqual({ isTransient: true, message });
    }
    await expect(dropStaging(place, { fence: 1, remote })).resolves.toBeUndefined();
  });

  test('an unknown remote, a rejected push and a missing commit are not transient', async () => {
    const { one, origin, place } = await setUp();
    write(origin, { 'hooks/pre-receive': '#!/bin/sh\necho "yarn.lock is frozen"; exit 1\n' });
    chmodSync(join(origin, 'hooks/pre-receive'), 0o755);
    const failures = [
      await failureOf(fetchRun(place, 'typo')),
      await failureOf(pinCandidate(place, { commit: one, fence: 1, remote })),
      await failureOf(fetchCommits(place, [one, '1'.repeat(40)], { remote })),
    ];
    const texts = ['is not configured', 'yarn.lock is frozen', 'commit 1111'];
    expect(failures).toEqual(texts.map((text) => ({ isTransient: false, message: expect.stringContaining(text) })));
  });

  test('a locked index is transient', async () => {
    const { place, repository } = await setUp();
    write(repository.top, { '.git/index.lock': '' });
    expect(await failureOf(gitAt(place, ['read-tree', 'HEAD']))).toMatchObject({ isTransient: true });
  });
});

describe('sharing commits', () => {
  test('a successor in another clone fetches a pinned candidate and drops only obsolete staging refs', async () => {
    const { git, one, other, place, repository, there, two } = await setUp();
    await pinCandidate(place, { commit: other, fence: 9, remote });
    await pinCandidate(place, { commit: two, fence: 9, remote });
    await pinCandidate(place, { commit: other, fence: 11, remote });
    const clone = cloneOf(repository);
    await fetchCommits(clone, [one], { remote });
    await followHead(clone, { head: two, remote, confirm });
    await dropStaging(place, { fence: 10, remote });
    const names = ['for-each-ref', '--format=%(refname:lstrip=-2)'];
    expect(there(...names, 'refs/heads/raft')).toBe('r1/result\nstaging/11');
    expect(git(...names, 'refs/raft-manager')).toBe('r1/head\nstaging/11');
  });

  test('concurrent fetches succeed and never move a local branch', async () => {
    const { base, git, one, other, place, repository, two } = await setUp();
    const clone = cloneOf(repository);
    const inClone = (...args: readonly string[]): string => repository.in(clone.repository, ...args);
    inClone('branch', RESULT, base);
    git('push', '--quiet', remote, `${two}:refs/heads/${RESULT}`, `${one}:refs/heads/raft/r1/task/a`);
    await pinCandidate(place, { commit: other, fence: 1, remote });
    await Promise.all([1, 2, 3, 4].flatMap(() => [fetchRun(clone, remote), fetchCommits(clone, [other], { remote })]));
    expect(await readResultTip(clone, { base, remote })).toBe(two);
    expect(inClone('for-each-ref', '--format=%(objectname)', 'refs/heads/raft')).toBe(`${base}\n${one}`);
    expect(inClone('rev-parse', 'origin/raft/r1/task/a')).toBe(one);
  });

  test('readResultTip creates a missing branch once', async () => {
    const { git, one, place, there } = await setUp();
    const next = { ...place, run: 'r2' };
    const tips = await Promise.all([1, 2, 3].map(() => readResultTip(next, { base: one, remote })));
    expect([...tips, ...[git, there].map((run) => run('rev-parse', 'raft/r2/result'))]).toEqual(Array(5).fill(one));
  });
});

describe('followTasks', () => {
  /** Task a has submitted `from`, which the queue has stacked as `to` on a change of another task. */
  const submitted = preparedOnce(async () => {
    const context = await setUp();
    const { base, place, repository } = context;
    const worktree = await openWorktree(place, 'a');
    worktree.release();
    const inside = (...args: readonly string[]): string => repository.in(worktree.path, ...args);
    inside('merge', '--quiet', '--ff-only', context.one);
    const to = commitOn(repository, base, { one: '1', 'a.txt': 'new', 'dir/new': 'new', secret: 'new' });
    return { ...context, worktree, inside, move: { taskId: 'a', from: context.one, to } };
  });

  test('moves the worktree with its branch, also if several processes do so', async () => {
    const { inside, move, place, worktree } = await submitted();
    write(worktree.path, { notes: 'mine', 'a.txt': 'base' });
    await Promise.all([1, 2, 3].map(() => followTasks(place, [move])));
    expect([inside('rev-parse', 'HEAD'), inside('symbolic-ref', '--short', 'HEAD')]).toEqual([
      move.to,
      worktree.branch,
    ]);
    expect(inside('status', '--porcelain')).toBe('?? notes');
  });

  test.each(['dir/new', 'dir', 'secret', 'a.txt'])(
    'keeps an uncommitted %s and still moves the branch',
    async (file) => {
      const { git, inside, move, place, worktree } = await submitted();
      write(worktree.path, { [file]: 'mine' });
      const status = inside('status', '--porcelain');
      await followTasks(place, [move]);
      expect([git('rev-parse', worktree.branch), read(worktree.path, file)]).toEqual([move.to, 'mine']);
      expect(inside('status', '--porcelain')).toBe(status);
    },
  );

  test('moves the branch of a deleted worktree', async () => {
    const { git, move, place, worktree } = await submitted();
    rmSync(worktree.path, { recursive: true });
    await followTasks(place, [move]);
    expect([git('rev-parse', worktree.branch), existsSync(worktree.path)]).toEqual([move.to, false]);
  });

  test("skips branches that have moved, were deleted, or are in the user's checkout", async () => {
    const { git, one, other, place, there, two } = await setUp();
    for (const [id, commit] of Object.entries({ a: one, moved: other, mine: one })) {
      git('branch', `raft/r1/task/${id}`, commit);
      git('push', '--quiet', remote, `raft/r1/task/${id}`);
    }
    git('checkout', '--quiet', 'raft/r1/task/mine');
    const moves = ['a', 'deleted', 'mine', 'moved'].map((taskId) => ({ taskId, from: one, to: two }));
    await followTasks(place, moves, { remote });
    await followTasks(place, moves, { remote });
    const tips = ['for-each-ref', '--format=%(objectname)', 'refs/heads/raft/r1/task'];
    expect(git(...tips).split('\n')).toEqual([two, one, other]);
    expect(there(...tips).split('\n')).toEqual([two, two, other]);
  });
});
