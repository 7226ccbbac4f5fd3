import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readContext } from '../../../src/cli/run-context.ts';
import { runPlan } from '../../../src/index.ts';
import { continuedRuns } from '../../../src/runs/land/result-work.ts';
import { Catalog } from '../../../src/runs/read/catalog.ts';
import { GH_SCRIPT } from '../../support/github.ts';
import { LandingProject, type LandingScripts } from '../../support/runs/landing.ts';
import { addRemote } from '../../support/worktree/queue.ts';

const AMEND = 'git -C "$top" rm -q secret.txt; git -C "$top" commit -q --amend -m amended';

/** The branch `feature` is checked out, and has `wip.txt`. */
function onFeature(scripts?: LandingScripts): LandingProject {
  const story = new LandingProject(scripts);
  story.git('switch', '--quiet', '--create', 'feature');
  story.repository.commit({ 'wip.txt': '' });
  return story;
}

test('an amended commit does not return, and work that the user resets away can land again', async () => {
  const story = new LandingProject({ during: AMEND });
  const secret = story.repository.commit({ 'notes.txt': '', 'secret.txt': '' });
  const { exitCode, run } = await story.run('--into', 'main');
  expect([exitCode, story.history(), story.verifies]).toEqual([0, ['work', 'amended', 'a', 'b'], 1]);
  expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  const notice = `left out 1 commit that main lacks (${secret.slice(0, 12)} work)`;
  expect((await story.command('runs', 'show')).stdout).toContain(notice);

  story.git('reset', '--quiet', '--hard', 'main~3');
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt']);

  story.git('mv', 'b.txt', 'c.txt');
  story.git('commit', '--quiet', '--amend', '--no-edit');
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0, stdout: 'already merged into main\n' });
});

test('a refusal says that the base was discarded, and a landing that it was only rebased', async () => {
  const story = new LandingProject({ during: 'echo more >>notes.txt' });
  const notes = story.repository.commit({ 'notes.txt': 'notes\n' });
  const { run } = await story.run();
  story.git('reset', '--quiet', '--hard', 'main~1');
  const stderr = expect.stringMatching(/conflicts in notes\.txt.*including what you have amended or dropped/s);
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 1, stderr });

  story.repository.commit({ 'upstream.txt': '' });
  story.git('cherry-pick', notes);
  const stdout = expect.stringContaining('but has in rebased form');
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0, stdout });
});

test('a result in a remote is moved off a commit that was force-pushed away', async () => {
  const { git, project, repository } = new LandingProject();
  repository.commit({ 'secret.txt': '' });
  const remote = addRemote(repository);
  const tasks = [{ id: 'a', run: 'touch a.txt' }];
  const options = { cwd: repository.top, dir: project.state, agents: 1, remote: 'origin' };
  const run = await runPlan({ workspace: 'worktree', tasks }, options);
  await run.result();
  git('reset', '--quiet', '--hard', 'main~1');
  git('push', '--quiet', '--force', 'origin', 'main');
  await run.land();
  expect(git('ls-tree', '--name-only', 'main')).toBe('a.txt\nbase.txt');
  expect(repository.in(remote, 'log', '--all', '--', 'secret.txt')).toBe('');
});

test('work that needs an unfinished branch stays on its own, until the user chooses', async () => {
  const story = onFeature({ verify: 'test -e wip.txt' });
  const { exitCode, run, stderr, verified } = await story.run('--into', 'main');
  expect(stderr).toMatch(/starts from feature, which has 1 commit that main lacks.*--with-base/);
  expect([exitCode, verified, story.files()]).toEqual([1, false, ['base.txt']]);

  const choices = (await story.command('runs', 'land', run)).stderr;
  expect(choices).toContain(`raft-manager land ${run} --into main --with-base`);
  expect(choices).toContain(`raft-manager land ${run} --into feature`);
  execFileSync('bash', ['-c', /by hand, unverified: (.*)/.exec(choices)?.[1] ?? 'false'], { stdio: 'pipe' });
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt']);

  story.git('reset', '--quiet', '--hard', 'main~2');
  const landed = { exitCode: 0, stdout: expect.stringContaining('included 1 commit') };
  expect(await story.command('runs', 'land', run, '--with-base')).toMatchObject(landed);
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
});

test('a run with --with-base lands its base, once the rebase of its target is over', async () => {
  const story = onFeature({ during: 'git -C "$top" rebase --root --exec false main; true' });
  const { exitCode, landingError, run } = await story.run('--into', 'main', '--with-base');
  expect([exitCode, landingError]).toEqual([1, expect.stringContaining('git rebase is in progress on main')]);
  story.git('rebase', '--abort');
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
});

test('a run that continues a result lands the work of both, without the base of the first', async () => {
  const story = onFeature();
  const first = await story.run();
  expect(await story.command('task', 'revert', 'b')).toMatchObject({ exitCode: 0 });
  const { run } = await story.show();
  // Release 0.3.0 did not store which run is continued.
  const context = readContext({ dir: story.project.state });
  const stored = (await new Catalog(context).run(run.id)).run;
  const settings = stored.settings.replace('"continues"', '"unknown"');
  expect(await continuedRuns(context, { ...stored, settings })).toEqual([first.run]);

  expect(await story.command('runs', 'land', run.id, '--into', 'main')).toMatchObject({ exitCode: 0 });
  expect(story.files()).toEqual(['a.txt', 'base.txt']);
});

test('an amended commit does not return on a new branch, and the advice to merge names it', async () => {
  const story = new LandingProject({ during: AMEND });
  story.repository.commit({ 'notes.txt': '', 'secret.txt': '' });
  expect((await story.startRun().ended).stdout).toContain('git merge would also bring 1 commit that main lacks');
  expect(await story.command('runs', 'land', 'plan', '--into', 'new')).toMatchObject({ exitCode: 0 });
  expect(story.files('new')).toEqual(['a.txt', 'b.txt', 'base.txt', 'notes.txt']);
});

test.each([
  { why: 'names a commit that is not pushed', during: '', isIncluded: true },
  { why: 'leaves out a commit that was amended', during: AMEND, isIncluded: false },
])('a pull request $why, and passes the pre-push hook', async ({ during, isIncluded }) => {
  const story = new LandingProject({ during });
  const { project, repository } = story;
  const remote = addRemote(repository);
  const secret = repository.commit({ 'notes.txt': '', 'secret.txt': '' }).slice(0, 12);
  chmodSync(project.write('gh', GH_SCRIPT), 0o755);
  project.env.PATH = `${project.folder}:${project.env.PATH}`;
  chmodSync(project.write('pre-push', '#!/bin/sh\nexit 1'), 0o755);
  story.git('config', 'core.hooksPath', project.folder);
  const { exitCode, landingError, run, stderr } = await story.run('--pr');
  expect(stderr).toContain(`1 commit that origin/main lacks (${secret} work)`);
  expect([exitCode, landingError]).toEqual([1, expect.stringContaining('pre-push hook refused')]);

  expect(await story.command('runs', 'land', run, '--no-pre-push')).toMatchObject({ exitCode: 0 });
  expect(project.read('pull-request').includes(`- ${secret} work`)).toBe(isIncluded);
  expect(repository.in(remote, 'log', '--all', '--', 'secret.txt') !== '').toBe(isIncluded);
});
