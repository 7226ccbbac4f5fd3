/** That a host of real processes lands its run. The rules of landing are in `test/unit/runs/land`. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { eventually } from '../../support/process/harness.ts';
import { HOLD, LandingProject, MOVES } from '../../support/runs/landing.ts';
import { read } from '../../support/worktree/repository.ts';

const INTO = ['--into', 'main'];

test('a target with new commits gets a verified linear history, and every report has the new ids', async () => {
  const story = new LandingProject({ during: MOVES, onLanding: 'test -e user.txt -a -e b.txt || exit 1' });
  const { exitCode, into, tasks } = await story.run(...INTO, '--report', story.path('run.html'));
  expect({ exitCode, into, verifies: story.verifies }).toEqual({ exitCode: 0, into: 'main', verifies: 1 });
  expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
  const commits = story.git('rev-list', '--reverse', '-2', 'main').split('\n');
  expect(tasks.map(({ commit }) => commit)).toEqual(commits);
  expect((await story.show()).tasks.map(({ commit }) => commit)).toEqual(commits);
  expect(story.project.read('run.html')).toMatch(/\+\+\+ b\/a\.txt.*\+\+\+ b\/b\.txt/s);
  expect(story.project.read('run.html')).not.toContain('b/user.txt');
  expect(story.git('status', '--porcelain')).toBe('');
  expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
});

test('an agent resolves a conflict before the run closes', async () => {
  const story = new LandingProject({
    during: 'commit_on_main a.txt user',
    land: 'grep -q "<<<<" a.txt && echo both > a.txt',
  });
  const { exitCode, tasks } = await story.run(...INTO);
  expect(exitCode).toBe(0);
  expect(read(story.repository.top, 'a.txt')).toBe('both\n');
  expect(story.history()).toEqual(['work', 'user: a.txt', 'a', 'b', 'land']);
  expect(tasks.map(({ commit }) => commit)).toEqual(story.git('rev-list', '--reverse', '-3', 'main').split('\n'));
});

test('a landing that is killed continues when the run is resumed', async () => {
  const story = new LandingProject({ during: MOVES, onLanding: HOLD });
  const first = story.startRun(...INTO);
  await eventually('the verification of the result', () => existsSync(story.path('held')));
  first.signal('SIGKILL');
  expect((await first.ended).exitCode).toBeNull();
  expect(story.history()).toEqual(['work', 'user: user.txt']);
  expect(await story.command('run', '--resume')).toMatchObject({ exitCode: 0 });
  expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
});
