import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { checkResult } from '#runs/result/manual-merge.ts';
import { commitOf } from '#work/git/place.ts';
import { recordOrigin } from '#work/worktree/result/later-base.ts';
import { resultMergeCommand, updateLocalResult } from '#work/worktree/result/local-result.ts';
import { followHead } from '#work/worktree/result/result-branch.ts';
import { preparedOnce } from '../../../../support/worktree/prepared.ts';
import { addRemote, cloneOf, commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

const RESULT = 'raft/r1/result';
const remote = 'origin';

/** The result builds on `base`, which the remote's `main` lacks. This clone has merged `one`, and another clone `two`. */
const setUp = preparedOnce(async () => {
  const repository = await startedRun({ 'a.txt': 'first' });
  const { git, place } = repository;
  addRemote(repository);
  const base = commitOn(repository, git('rev-parse', 'HEAD'), { key: 'secret' }, 'Add a key');
  git('merge', '--quiet', base);
  const one = commitOn(repository, base, { one: '1' }, 'one\n\nRaft-Task: r1/one');
  const two = commitOn(repository, one, { two: '2' }, 'two\n\nRaft-Task: r1/two');
  await followHead(place, { head: one, remote, confirm: async () => undefined });
  const push = (commit: string): string => git('push', '--quiet', '--force', remote, `${commit}:refs/heads/${RESULT}`);
  push(two);
  const shell = (script: string, cwd = repository.top) => execFileSync('bash', ['-ec', script], { cwd, stdio: 'pipe' });
  return { repository, git, place, base, one, two, push, shell };
});

describe('the local result branch', () => {
  test('follows the remote, which is asked only if a merged commit is missing', async () => {
    const { git, one, place, two } = await setUp();
    expect(await updateLocalResult(place, { remote: 'missing', mergedCommits: [one] })).toBeUndefined();
    expect(await updateLocalResult(place, { remote, mergedCommits: [two, one] })).toBeUndefined();
    expect(git('rev-parse', RESULT)).toBe(two);
  });

  test('is created only in a clone that added tasks', async () => {
    const { repository, two } = await setUp();
    const clone = cloneOf(repository);
    await updateLocalResult(clone, { remote });
    expect(await commitOf(clone, RESULT)).toBeUndefined();
    await recordOrigin(clone, { branch: 'main', commit: repository.in(clone.repository, 'rev-parse', 'HEAD') });
    await updateLocalResult(clone, { remote, mergedCommits: [two] });
    expect(await commitOf(clone, RESULT)).toBe(two);
  });

  test.each([
    { why: 'checked out', script: `git switch ${RESULT}` },
    { why: 'rebase is in progress', script: `git -c 'sequence.editor=echo break >' rebase -i main ${RESULT}` },
    { why: 'other commits', script: `git switch ${RESULT}; git commit --allow-empty -m mine; git switch main` },
  ])('stays, with a warning: $why', async ({ script, why }) => {
    const { git, place, shell } = await setUp();
    shell(script);
    const before = git('rev-parse', RESULT);
    expect(await updateLocalResult(place, { remote })).toMatch(new RegExp(`${why}.*git fetch origin`));
    expect(git('rev-parse', RESULT)).toBe(before);
  });

  test('follows a rewritten result only if that has its work', async () => {
    const { base, git, place, push, repository } = await setUp();
    push(commitOn(repository, base, { two: '2' }));
    expect(await updateLocalResult(place, { remote })).toContain('other commits');
    const squashed = commitOn(repository, base, { one: '1', two: '2' });
    push(squashed);
    await updateLocalResult(place, { remote });
    expect(git('rev-parse', RESULT)).toBe(squashed);
  });

  test('is not used by the printed command', async () => {
    const { repository, shell, two } = await setUp();
    for (const cwd of [repository.top, cloneOf(repository).repository]) {
      shell(resultMergeCommand({ remote, run: 'r1' }), cwd);
      expect(repository.in(cwd, 'rev-parse', 'HEAD')).toBe(two);
    }
  });
});

describe('commits that a merge would add besides those of the tasks', () => {
  const listed = [expect.stringMatching(/builds on 1 commit that \w+ lacks \(\w+ Add a key\)/)];

  test.each([
    { why: 'none after a new commit', script: 'git commit --allow-empty -m later', warnings: [] },
    { why: 'none after a merge of a part', script: `git merge ${RESULT}`, warnings: [] },
    { why: 'amended', script: 'git rm key; git commit --amend --allow-empty -m clean', warnings: listed },
    { why: 'reset away', script: 'git reset --hard HEAD~', warnings: listed },
    { why: 'on another branch', script: 'git switch -c other HEAD~', warnings: listed },
  ])('$why', async ({ script, warnings }) => {
    const { base, repository, shell } = await setUp();
    shell(script);
    expect(await checkResult(repository.top, { base, run: 'r1' })).toEqual(warnings);
  });

  test('of another clone, also if the task has an earlier base', async () => {
    const { base, git, repository } = await setUp();
    const cwd = cloneOf(repository).repository;
    expect(await checkResult(cwd, { base, run: 'r1' })).toEqual([expect.stringContaining('this clone lacks')]);
    expect(await checkResult(cwd, { base: git('rev-parse', 'main~'), remote, run: 'r1' })).toEqual(listed);
  });
});
