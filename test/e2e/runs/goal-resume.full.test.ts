import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { eventually } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { GoalProject } from '../../support/runs/goal.ts';

const RESUME = ['run', '--resume'];

test('both checks and the replanning survive a kill, and the loss of the task file', async () => {
  const story = new GoalProject();
  const preview = await story.command('run', story.file, '--dry-run');
  expect(preview.stdout).toContain('criteria (checked by a tester):\n  c1: connect.txt exists.');
  await story.killDuring('check', ['run', story.file]);
  await story.killDuring('replan', RESUME);
  rmSync(story.file);
  await story.killDuring('check-2', RESUME);
  expect(await story.command(...RESUME)).toMatchObject({ exitCode: 0 });

  const calls = ['library', 'check', 'check', 'replan', 'replan', 'connect', 'check-2', 'check-2'];
  expect(story.calls()).toEqual(calls.map((id) => `${id} 1`));
  const { run, tasks } = await story.show();
  expect(tasks.map(({ state }) => state)).toEqual(Array(5).fill('completed'));
  expect(run.goal).toMatchObject({ status: 'met', rounds: 1 });
  expect(run).not.toHaveProperty('plannedGoal');
  expect(story.filesOnMain()).toEqual(['base.txt', 'connect.txt', 'library.txt']);
});

test('an unmet goal lands when the user accepts it, but not when a model turns the tester off', async () => {
  const story = new GoalProject({ planner: false });
  expect(await story.command('run', story.file)).toMatchObject({ exitCode: 1 });
  const { run } = await story.show();
  expect(run).toMatchObject({ state: 'needs-review', goal: { status: 'unmet' } });

  story.writePlan({ planner: false, tester: false });
  const session = await connectMcp(story.project, { cwd: story.repository.top });
  const answer = await session.text('run_update', { run: run.id, action: 'resume' });
  expect(answer).toContain("overrides the user's `tester`");
  expect(story.filesOnMain()).toEqual(['base.txt']);

  story.writePlan({ planner: false });
  expect(await story.command('review', 'approve', 'check')).toMatchObject({ exitCode: 0 });
  await eventually('the landing', () => story.filesOnMain().includes('library.txt'));
  expect((await story.show()).run.goal?.status).toBe('accepted');
  expect(story.calls()).toEqual(['library 1', 'check 1']);
});

test('--no-tester lands a run that was killed during its check', async () => {
  const story = new GoalProject();
  await story.killDuring('check', ['run', story.file]);
  const { exitCode, stderr, stdout } = await story.command(...RESUME, '--no-tester');
  expect(exitCode, stdout + stderr).toBe(0);
  expect(story.calls()).toEqual(['library 1', 'check 1']);
  expect(story.filesOnMain()).toEqual(['base.txt', 'library.txt']);
});
