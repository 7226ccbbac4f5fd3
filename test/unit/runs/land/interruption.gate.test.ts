import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { runToFollow } from '#runs/follow/start.ts';
import { landingOf } from '#runs/land/landing-outcome.ts';
import { Project } from '#runs/project/project.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { wrapGit } from '../../../support/worktree/git-wrapper.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type MergedRun, mergedRun } from './merged-run.ts';

test.each([
  { why: 'while it holds the queue', crashAfter: 'take-queue' },
  { why: 'after its decision to restack', crashAfter: 'decide-merge' },
  { why: 'after its decision to land', crashAfter: 'decide-landing' },
] as const)('the successor of a host that crashes $why lands exactly once', async ({ crashAfter }) => {
  const run = await mergedRun();
  run.commit({ 'user.txt': '' });
  await expect(run.host({ crashAfter })).rejects.toThrow('crashed');
  expect(run.history()).toEqual(['user']);
  run.resume();
  expect(await run.host()).toMatchObject({ into: 'main' });
  expect([run.history(), run.verified, run.refs()]).toEqual([['user', 'a', 'b'], ['.'], ['refs/heads/main']]);
});

test('the successor of a host that crashes after it has moved the target only records that', async () => {
  const run = await mergedRun();
  run.commit({ 'user.txt': '' });
  run.swarm.beforeCommand = ({ kind }) => {
    if (kind === 'land-run') throw new Error('crashed');
  };
  await expect(run.host()).rejects.toThrow('crashed');
  const main = run.git('rev-parse', 'main');
  run.swarm.beforeCommand = () => undefined;
  run.resume();
  await run.host();
  expect([(await run.store.run()).result?.into, run.git('rev-parse', 'main')]).toEqual(['main', main]);
  expect([run.history(), run.verified, run.refs()]).toEqual([['user', 'a', 'b'], ['.'], ['refs/heads/main']]);
});

/** Aborts the signal during the first `verify`, which would never end. */
async function interruptedRun(): Promise<{ readonly run: MergedRun; readonly signal: AbortSignal }> {
  const run = await mergedRun({ verify: 'test -e "$HOME/go" || exec sleep 600' });
  run.commit({ 'user.txt': '' });
  const interrupt = new AbortController();
  run.onVerify = () => interrupt.abort();
  return { run, signal: interrupt.signal };
}

test('an interrupt leaves the target alone, and the run lands when it is resumed', async () => {
  const { run, signal } = await interruptedRun();
  expect((await run.host({ signal })).lines.at(-1)).toBe('to continue: raft-manager runs resume r1');
  expect([run.history(), (await run.store.run()).state]).toEqual([['user'], 'interrupted']);
  run.setFlag('go', 'on');
  run.resume();
  await run.host();
  expect(run.history()).toEqual(['user', 'a', 'b']);
});

test('a cancel leaves the target alone, and the user can land the merged work', async () => {
  const { run, signal } = await interruptedRun();
  const lander = await run.lander();
  signal.addEventListener('abort', () => run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' }));
  await lander.prepare(signal);
  const { lines } = landingOf(await lander.cleanUp(await lander.land('halted'), 'halted'));
  expect([run.history(), lines.at(-1)]).toEqual([['user'], 'to land the merged work: raft-manager land r1']);
  run.setFlag('go', 'on');
  await run.land();
  expect(run.history()).toEqual(['user', 'a', 'b']);
});

test('the advice to land a cancelled run keeps following, if the run was asked to follow', async () => {
  const run = await mergedRun({ follow: true, before: () => ({ pullRequest: { remote: 'origin', base: 'main' } }) });
  const lander = await run.lander();
  run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' });
  const follow = 'raft-manager runs follow r1 --detach';
  expect(landingOf(await lander.land('halted')).lines.at(-1)).toBe(
    `to land the merged work: raft-manager land r1 && ${follow}`,
  );
  await run.archive();
  await expect(runToFollow(await new Project(run.context).run('r1'))).rejects.toThrow(`land r1 --pr && ${follow}"`);
});

test.each(['index.lock', 'refs/heads/main.lock'])('landing waits for %s, and says so', async (name) => {
  const run = await mergedRun();
  const gitFolder = join(run.repository.top, '.git');
  write(gitFolder, { [name]: '' });
  run.onOutage = vi.fn(() => rmSync(join(gitFolder, name)));
  await run.host();
  expect(run.onOutage).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(name));
  expect([run.history(), run.git('status', '--porcelain')]).toEqual([['a', 'b'], '']);
});

test('a git that is killed during the clean-up does not hide that the result has landed', async () => {
  const run = await mergedRun();
  const { folder, top } = run.repository;
  const lander = await run.lander();
  const outcome = await lander.land('complete');
  const landing = landingOf(outcome);
  const kill = `case "$*" in *'refs/heads/raft refs/raft-manager') kill -KILL $$ ;; esac`;
  const restore = wrapGit(folder, `${kill}; exec git "$@"`);
  const warning = expect.stringMatching(/warning: cannot clean up: git for-each-ref .* was killed by SIGKILL/);
  expect(landingOf(await lander.cleanUp(outcome, 'complete'))).toMatchObject({
    into: 'main',
    lines: [warning, ...landing.lines],
  });

  restore();
  await cleanWorktrees(top);
  expect([run.history(), run.refs()]).toEqual([['a', 'b'], ['refs/heads/main']]);
});
