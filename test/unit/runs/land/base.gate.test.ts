import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { reviewBase } from '#runs/result/landing-base.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import type { TestRepository } from '../../../support/worktree/repository.ts';
import { amendSecretAway, commitSecret, endedRun, mergedRun, onFeature, RESULT } from './merged-run.ts';

const reviewFeature = ({ git, top }: TestRepository, withBase: boolean | undefined) =>
  reviewBase({
    repository: top,
    base: git('rev-parse', 'HEAD'),
    branch: 'feature',
    into: 'main',
    pullRequest: undefined,
    withBase,
  });

test('a commit that the user has amended does not return, and the log says that it was left out', async () => {
  const run = await mergedRun({ before: commitSecret });
  amendSecretAway(run);
  await run.host();
  expect([run.history(), run.verified, run.refs()]).toEqual([['amended', 'a', 'b'], ['.'], ['refs/heads/main']]);
  const notice = `left out 1 commit that main lacks (${run.base.slice(0, 12)} work)`;
  expect((await run.store.run()).queue?.notices).toEqual([notice]);
});

test('an amended commit does not return on a new branch, and the advice to merge names it', async () => {
  const run = await mergedRun({ before: commitSecret, into: null });
  amendSecretAway(run);
  expect((await run.host()).lines.join()).toContain('git merge would also bring 1 commit that main lacks');
  await run.land({ into: 'new' });
  expect(run.files('new')).toEqual(['a.txt', 'b.txt', 'base.txt', 'notes.txt']);
});

test('a refusal says that the base was discarded, and a landing that it was only rebased', async () => {
  const run = await endedRun({ before: commitSecret, tasks: { a: { files: { 'notes.txt': 'more\n' } } } });
  run.git('reset', '--quiet', '--hard', 'main~1');
  await expect(run.land()).rejects.toThrow(/conflicts in notes\.txt.*including what you have amended or dropped/s);

  run.commit({ 'upstream.txt': '' });
  run.git('cherry-pick', run.base);
  expect((await run.land()).lines.join()).toContain('but has in rebased form');
});

test('a result in a remote is moved off a commit that was force-pushed away', async () => {
  const run = await endedRun({
    before(repository) {
      commitSecret(repository);
      addRemote(repository);
      return { remote: 'origin' };
    },
  });
  run.git('reset', '--quiet', '--hard', 'main~1');
  run.git('push', '--quiet', '--force', 'origin', 'main', RESULT, 'raft/r1/task/a', 'raft/r1/task/b');
  await run.land();
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt']);
  expect(run.repository.in(run.git('remote', 'get-url', 'origin'), 'log', '--all', '--', 'secret.txt')).toBe('');
});

test('work that needs an unfinished branch stays on its own, until the user chooses', async () => {
  const run = await mergedRun({ before: onFeature, verify: 'test -e wip.txt' });
  const { warning } = await reviewFeature(run.repository, undefined);
  expect(warning).toMatch(/starts from feature, which has 1 commit that main lacks.*--with-base/);
  const { lines, verified } = await run.host();
  expect([verified, run.files()]).toEqual([false, ['base.txt']]);

  const choices = lines.join('\n');
  expect(choices).toContain('raft-manager land r1 --into main --with-base');
  expect(choices).toContain('raft-manager land r1 --into feature');
  execFileSync('bash', ['-c', /by hand, unverified: (.*)/.exec(choices)?.[1] ?? 'false'], { stdio: 'pipe' });
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt']);

  run.git('reset', '--quiet', '--hard', 'main~2');
  expect((await run.land({ withBase: true })).lines.join()).toContain('included 1 commit');
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
});

test('a run with --with-base lands its base, once the rebase of its target is over', async () => {
  const run = await mergedRun({
    async before(repository) {
      const place = onFeature(repository);
      const { approval } = await reviewFeature(repository, true);
      return { ...place, ...(approval && { withBase: approval }) };
    },
  });
  expect(() => run.git('rebase', '--root', '--exec', 'false', 'main')).toThrow();
  expect((await run.host()).record?.error).toContain('git rebase is in progress on main');
  run.git('rebase', '--abort');
  await run.land();
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
});
