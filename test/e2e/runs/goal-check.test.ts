import { expect, test } from 'vitest';
import { eventually } from '../../support/process/harness.ts';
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

test('a blocked task continues with its uncommitted work and that of its new prerequisite in one file', async () => {
  const story = new GoalProject();
  story.repository.commit({ 'shared.txt': '1\n2\n3\n' });
  story.project.write(
    'coder.sh',
    `if [ $TASK_ID = connect ]; then touch connect.txt; seq 0 3 > shared.txt; echo DONE
    elif [ -e connect.txt ]; then cp shared.txt seen.txt; echo DONE
    else echo 4 >> shared.txt; touch draft.txt; echo 'BLOCKED: connect.txt is missing'; fi`,
  );
  expect(await story.command('run', story.file)).toMatchObject({ exitCode: 0 });
  expect(story.repository.git('show', 'main:seen.txt')).toBe('0\n1\n2\n3\n4');
  expect(story.filesOnMain()).toContain('draft.txt');
});

test('a retried check gets a fix on the target, even one that conflicts with the result', async () => {
  const story = new GoalProject({ planner: false });
  await story.command('run', story.file);
  story.repository.commit({ 'connect.txt': 'fix\n', 'library.txt': 'mine\n' });
  story.project.write('coder.sh', 'echo both > library.txt; echo DONE');
  await story.command('task', 'retry', 'check');
  await eventually('the landing', () => story.repository.git('show', 'main:library.txt') === 'both');
});
