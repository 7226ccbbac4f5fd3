import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ok } from '../../support/process/harness.ts';
import { LandingProject } from '../../support/runs/landing.ts';
import { read } from '../../support/worktree/repository.ts';

function commitOnResult({ git, repository }: LandingProject, run: string, files: Record<string, string>): void {
  git('switch', '--quiet', `raft/${run}/result`);
  repository.commit(files);
  git('switch', '--quiet', 'main');
}

test.each(['log', 'archive'])('a run in the %s is restacked, verified and landed once', async (store) => {
  const story = new LandingProject();
  // An option that conflicts with the project's swarm gives the run a private one.
  if (store === 'archive') await ok(story.project, ['up', '--agents', '1']);
  const { run } = await story.run(...(store === 'archive' ? ['--verify-every', '1h'] : []));
  const files = readdirSync(join(story.project.state, 'runs'), { recursive: true, encoding: 'utf8' });
  expect(files.some((file) => file.endsWith('history.json'))).toBe(store === 'archive');
  story.repository.commit({ 'user.txt': '' });
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0, stdout: 'already merged into main\n' });
  expect([story.history(), story.verifies]).toEqual([['work', 'work', 'a', 'b'], 1]);
  const { tasks } = await story.show();
  expect(tasks.map(({ commit }) => commit)).toEqual(story.git('rev-list', '--reverse', '-2', 'main').split('\n'));
  expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
});

test('commits that the user adds to the result land once they pass', async () => {
  const story = new LandingProject({ verify: '! grep -qs bad extra.txt' });
  const { run } = await story.run();
  commitOnResult(story, run, { 'extra.txt': 'bad' });
  const failure = { exitCode: 1, stderr: expect.stringContaining('in a clean checkout') };
  expect(await story.command('runs', 'land', run)).toMatchObject(failure);
  expect(story.files()).toEqual(['base.txt']);
  expect((await story.command('task', 'watch', '--run', run)).stderr).toContain('main was not updated');
  commitOnResult(story, run, { 'extra.txt': 'good' });
  story.repository.commit({ 'user.txt': '' });
  const success = { exitCode: 0, stdout: expect.stringContaining('included the commits') };
  expect(await story.command('runs', 'land', run)).toMatchObject(success);
  expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'extra.txt', 'user.txt']);
  expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
});

test('a result branch that the user has reset is neither landed nor restored', async () => {
  const story = new LandingProject();
  const { run, tasks } = await story.run();
  const branch = `raft/${run}/result`;
  story.git('branch', '--force', branch, `${branch}~1`);
  const failure = { exitCode: 1, stderr: expect.stringContaining('was rewritten') };
  expect(await story.command('runs', 'land', run)).toMatchObject(failure);
  expect([story.history(), story.git('rev-parse', branch)]).toEqual([['work'], tasks[0]?.commit]);
});

test('a result that the user has squashed into the target adds no commit', async () => {
  const story = new LandingProject();
  const { run } = await story.run();
  story.git('merge', '--squash', `raft/${run}/result`);
  story.git('commit', '--quiet', '--message', 'squashed');
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(story.history()).toEqual(['work', 'squashed']);
});

test('a conflict is resolved by an agent in a further run', async () => {
  const story = new LandingProject({ land: 'echo both > a.txt' });
  const { run } = await story.run();
  story.repository.commit({ 'a.txt': 'user\n' });
  const { exitCode, stderr } = await story.command('runs', 'land', run);
  expect(exitCode, stderr).toBe(0);
  expect([read(story.repository.top, 'a.txt'), story.files()]).toEqual(['both\n', ['a.txt', 'b.txt', 'base.txt']]);
  const shown = await story.show(run);
  expect(shown.run.result?.into).toBe('main');
  expect(story.git('rev-list', 'main').split('\n')).toEqual(
    expect.arrayContaining(shown.tasks.map(({ commit }) => commit)),
  );
  expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
});

test('no second agent is started while the first needs review', async () => {
  const story = new LandingProject();
  const { run } = await story.run();
  const main = story.repository.commit({ 'a.txt': 'user\n' });
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 1 });
  const failure = { exitCode: 1, stderr: expect.stringMatching(/run land-\S+ continues this result/) };
  expect(await story.command('runs', 'land', run)).toMatchObject(failure);
  expect(story.git('rev-parse', 'main')).toBe(main);
});
