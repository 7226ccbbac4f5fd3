import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '#base/time/clock.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { reviewBase } from '#runs/result/landing-base.ts';
import { GH_SCRIPT } from '../../../support/github.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { read, type TestRepository, write } from '../../../support/worktree/repository.ts';
import { amendSecretAway, commitSecret, endedRun, mergedRun, RESULT } from './merged-run.ts';

const pullRequest = { remote: 'origin', base: 'main' };

const withUnpushedSecret = (plan: PullRequestPlan) => (repository: TestRepository) => {
  addRemote(repository);
  commitSecret(repository);
  return { pullRequest: plan };
};

function install({ folder }: TestRepository, name: string, script: string): void {
  write(folder, { [`bin/${name}`]: script });
  chmodSync(join(folder, 'bin', name), 0o755);
  vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
}

test.each([
  { why: 'leaves out a commit that is not pushed', change: () => undefined, isIncluded: false },
  { why: 'leaves out a commit that was amended', change: amendSecretAway, isIncluded: false },
  {
    why: 'names a commit that `run --with-base` has approved',
    change: () => undefined,
    withBase: true,
    isIncluded: true,
  },
])('a pull request $why, and passes the pre-push hook', async ({ change, isIncluded, withBase }) => {
  const run = await mergedRun({
    into: null,
    before: async (clone) => {
      const { git, top } = clone;
      const place = withUnpushedSecret(pullRequest)(clone);
      const pullTarget = { name: 'origin/main', commit: git('rev-parse', 'origin/main') };
      const start = { repository: top, base: git('rev-parse', 'HEAD'), branch: 'main', into: undefined, withBase };
      const { approval } = await reviewBase({ ...start, pullRequest, pullTarget });
      return { ...place, ...(approval && { withBase: approval }) };
    },
  });
  const { base, repository } = run;
  const secret = `${base.slice(0, 12)} work`;
  change(run);
  install(repository, 'gh', GH_SCRIPT);
  install(repository, 'pre-push', '#!/bin/sh\nexit 1');
  run.git('config', 'core.hooksPath', join(repository.folder, 'bin'));
  expect((await run.host()).record?.error).toContain('pre-push hook refused');

  await run.land({ prePush: false });
  expect(read(repository.folder, 'bin/pull-request').includes(`- ${secret}`)).toBe(isIncluded);
  const pushed = repository.in(join(repository.folder, 'remote.git'), 'log', '--all', '--', 'secret.txt');
  expect(pushed !== '').toBe(isIncluded);
});

test.each([
  { why: 'the work needs', verify: 'test -f secret.txt', isOffline: false, error: /without them.*--with-base/s },
  { why: 'cannot be compared with the target', verify: 'true', isOffline: true, error: /target cannot be read/ },
])('`land --pr` publishes commits that $why only with --with-base', async ({ error, isOffline, verify }) => {
  const run = await endedRun({ verify, before: (repository) => void withUnpushedSecret(pullRequest)(repository) });
  const remote = join(run.repository.folder, 'remote.git');
  install(run.repository, 'gh', GH_SCRIPT);
  if (isOffline) {
    run.git('remote', 'set-url', 'origin', `${remote}.gone`);
    run.git('remote', 'set-url', '--push', 'origin', remote);
    run.git('update-ref', '-d', 'refs/remotes/origin/main');
  }
  const isPublished = () => run.repository.in(remote, 'log', '--all', '--', 'secret.txt') !== '';
  await expect(run.land({ pr: true })).rejects.toThrow(error);
  expect(isPublished()).toBe(false);
  run.git('remote', 'set-url', 'origin', remote);
  await run.land({ pr: true, withBase: true });
  expect(isPublished()).toBe(true);
});

test('a commit that was force-pushed off the branch of a pull request does not return with an addition', async () => {
  const run = await mergedRun({ into: null, before: withUnpushedSecret({ ...pullRequest, branch: 'topic' }) });
  install(run.repository, 'gh', GH_SCRIPT);
  amendSecretAway(run);
  run.git('push', '--quiet', 'origin', 'main:topic');
  expect((await run.host()).record?.error).toBe('failed to update the pull request: topic was rewritten in origin');
  expect(run.git('ls-remote', 'origin', 'topic')).toContain(run.git('rev-parse', 'main'));
});

test.each([
  { why: 'before the push', isPushed: false },
  { why: 'between the push and the pull request', isPushed: true },
])('a cancel $why stops a host, but not the user', async ({ isPushed }) => {
  const run = await mergedRun({ into: null, before: withUnpushedSecret(pullRequest) });
  run.git('push', '--quiet', 'origin', 'main');
  install(run.repository, 'gh', GH_SCRIPT);
  const hasBranch = (): boolean => run.git('ls-remote', 'origin', RESULT) !== '';
  const isCreated = (): boolean => read(run.repository.folder, 'bin/pull-request').includes('createPullRequest');
  const cancel = () => run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' });
  run.onQuery = () => (!isPushed || hasBranch()) && cancel();
  expect(await (await run.lander()).land('incomplete')).toMatchObject({ refusal: { kind: 'cancelled' } });
  expect([hasBranch(), isCreated()]).toEqual([isPushed, false]);
  run.onQuery = () => undefined;
  await run.land();
  expect(isCreated()).toBe(true);
});

test.each([
  { why: 'was fetched before', isFetched: true },
  { why: 'was never fetched', isFetched: false },
])('`land --pr` reports an outage as such, if the target $why, and succeeds after it', async ({ isFetched }) => {
  const run = await endedRun({ before: (repository) => void addRemote(repository) });
  install(run.repository, 'gh', GH_SCRIPT);
  run.git('config', 'http.proxy', '');
  run.git('remote', 'set-url', 'origin', 'http://127.0.0.1:1/a.git');
  if (!isFetched) run.git('update-ref', '-d', 'refs/remotes/origin/main');
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  onTestFinished(() => clock.mockRestore());
  // Skips the two minutes for which `land` waits. The clock would take a single step for a sleep, which does not count.
  const onEvent = (): void => {
    for (; skippedMs <= 120_000; skippedMs += 1_000) systemClock.now();
  };
  await expect(run.land({ pr: true, onEvent })).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  run.git('remote', 'set-url', 'origin', join(run.repository.folder, 'remote.git'));
  expect((await run.land({ pr: true })).pullRequest).toBeDefined();
});
