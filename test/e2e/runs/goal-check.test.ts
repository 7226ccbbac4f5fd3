import { expect, test } from 'vitest';
import { GoalProject } from '../../support/runs/goal.ts';

test('an unmet criterion becomes a task, and the result lands after the second check', async () => {
  const story = new GoalProject();
  const preview = await story.command('run', story.file, '--dry-run');
  expect(preview.stdout).toContain('criteria (checked by a tester):\n  c1: connect.txt exists.');

  const { exitCode, stderr, stdout } = await story.command('run', story.file, '--json');
  expect(exitCode, stderr).toBe(0);
  expect(JSON.parse(stdout).goal).toMatchObject({ status: 'met', rounds: 1, criteria: [{ evidence: 'ran ls' }] });
  expect(story.calls()).toEqual(['library 1', 'check 1', 'replan 1', 'connect 1', 'check-2 1']);
  expect(story.filesOnMain()).toEqual(['base.txt', 'connect.txt', 'library.txt']);
  expect(stdout + JSON.stringify(await story.show())).not.toContain('plannedGoal');
});
