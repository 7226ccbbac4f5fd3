import { expect, test } from 'vitest';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { json, MAIN, ok } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

const testFile = (name: string): string => `require("node:test")("${name}", () => {});\n`;

test('evidence outlives its run, and a task cannot waive the checks of a task that it adds', async () => {
  const project = openRepositoryProject();
  project.repository.commit({ 'old.test.js': testFile('old') });
  const add = `${process.execPath} ${MAIN} task add lax --run true --test-changes allow 2>&1 || true`;
  const verify = `${process.execPath} --test`;
  const tasks = [{ id: 'a', run: `echo '${testFile('new')}' > new.test.js; ${add}` }];
  const plan = project.plan({ verify, review: true, tasks });
  const report = await ok(project, ['run', plan, '--agents', '1', '--no-review', '--check-changes', 'allow']);
  expect(report).toContain('2 tests passed (before: 1 passed)');

  const task = await json<TaskDetail>(project, ['task', 'show', 'a']);
  expect(task.output).toContain('a task cannot choose `testChanges` for task lax');
  expect(task.worktree).toMatchObject({ checkChanges: 'allow' });
  const tree = project.repository.git('rev-parse', `${task.commit}^{tree}`);
  const history = await json<{ tasks: readonly TaskJson[] }>(project, ['runs', 'show', task.runId ?? '']);
  expect(history.tasks.map(({ evidence }) => evidence)).toMatchObject([
    { verification: { command: verify, tree, batchSize: 1, tests: { passed: 2 } }, reviews: [] },
  ]);
});
