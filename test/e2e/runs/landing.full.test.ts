/** What only the command shows of a landing: its flags, signals and exit codes. */
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, ok } from '../../support/process/harness.ts';
import { installGh } from '../../support/runs/install-gh.ts';
import { HOLD, LandingProject, MOVES } from '../../support/runs/landing.ts';
import { addRemote } from '../../support/worktree/queue.ts';
import { read } from '../../support/worktree/repository.ts';

const INTO = ['--into', 'main'];

test('a result that does not land is reported with exit code 1, and lands from the archive of its swarm', async () => {
  const story = new LandingProject({ verify: 'test -e wip.txt' });
  story.git('switch', '--quiet', '--create', 'feature');
  story.repository.commit({ 'wip.txt': '' });
  // An option that conflicts with the project's swarm gives the run a private one.
  await ok(story.project, ['up', '--agents', '1']);
  const report = await story.run(...INTO, '--verify-every', '1h');
  const landingError = expect.stringContaining('main was not updated');
  expect(report).toMatchObject({ exitCode: 1, state: 'finished', into: null, verified: false, landingError });
  expect(report.stderr).toMatch(/starts from feature, which has 1 commit that main lacks.*--with-base/);
  const files = readdirSync(join(story.project.state, 'runs'), { recursive: true, encoding: 'utf8' });
  expect(files).toContainEqual(expect.stringMatching(/history\.json$/));

  const { run } = report;
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 1, stderr: landingError });
  expect(await story.command('task', 'watch', '--run', run)).toMatchObject({ stdout: landingError });
  expect(await story.command('runs', 'land', run, '--with-base')).toMatchObject({ exitCode: 0 });
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
});

test('--with-base is stored with the run, and `runs show` has the notices of its landing', async () => {
  const story = new LandingProject({ onLanding: '[ $count != 1 ] || exit 1' });
  story.git('switch', '--quiet', '--create', 'feature');
  story.repository.commit({ 'wip.txt': '' });
  story.git('update-ref', 'refs/heads/main', story.git('commit-tree', '-p', 'main', '-m', 'later', 'main^{tree}'));
  const { exitCode, stdout } = await story.startRun(...INTO, '--with-base').ended;
  expect([exitCode, story.files()]).toEqual([0, ['a.txt', 'b.txt', 'base.txt', 'wip.txt']]);
  expect(stdout.slice(stdout.indexOf('2 completed')).match(/flaky/g)).toHaveLength(1);
  expect((await story.command('runs', 'show')).stdout).toContain('flaky');
});

test('--no-pre-push opens the pull request that the hook of the user has refused', async () => {
  const story = new LandingProject();
  const { project, repository } = story;
  addRemote(repository);
  installGh(project);
  chmodSync(project.write('pre-push', '#!/bin/sh\nexit 1'), 0o755);
  story.git('config', 'core.hooksPath', project.folder);
  const { exitCode, landingError, run } = await story.run('--pr');
  expect([exitCode, landingError]).toEqual([1, expect.stringContaining('pre-push hook refused')]);
  expect(await story.command('runs', 'land', run, '--no-pre-push')).toMatchObject({ exitCode: 0 });
});

test('a run with failed tasks lands the rest once they are dropped', async () => {
  const story = new LandingProject();
  const tasks = [
    { id: 'good', run: 'echo a > a.txt' },
    { id: 'bad', run: 'echo b > b.txt; exit 1', retries: 0 },
    { id: 'worse', run: 'exit 1', retries: 0 },
    { id: 'after', run: 'echo c > c.txt', dependsOn: ['bad'] },
  ];
  const plan = story.project.write('failing.json', JSON.stringify({ workspace: 'worktree', tasks }));
  const stopped = await story.command('run', plan, '--agents', '1', ...INTO);
  expect(stopped.stdout).toMatch(/but main was not updated: .*\nto land only the merged work: .* runs cancel failing-/);
  expect(stopped.stdout).toMatch(/or finish without (\w+): raft-manager task drop failing-\S+\/\1\n/);
  expect((await story.command('review', 'drop', 'after')).stderr).toContain('blocked (its dependency bad is failed)');
  expect((await story.command('task', 'cancel', 'worse')).stderr).toContain('still needs review');

  const { exitCode, stdout } = await story.command('review', 'drop', 'bad');
  expect([exitCode, story.files()]).toEqual([1, ['a.txt', 'base.txt']]);
  expect(stdout).toContain('dependent tasks will not run: after');
  expect(read(/are kept in (.+);/.exec(stdout)?.[1] ?? '', 'b.txt')).toBe('b\n');
});

test('a cancel during landing leaves the target alone', async () => {
  const story = new LandingProject({ during: MOVES, onLanding: HOLD });
  const first = story.startRun(...INTO);
  await eventually('the verification of the result', () => existsSync(story.path('held')));
  const { id } = (await story.show()).run;
  const [{ exitCode }] = await Promise.all([first.ended, story.command('runs', 'cancel', id)]);
  expect([exitCode, story.history()]).toEqual([1, ['work', 'user: user.txt']]);
  expect(await story.command('runs', 'land', id)).toMatchObject({ exitCode: 0 });
  expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
});
