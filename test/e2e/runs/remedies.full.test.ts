import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { json, ok } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

const TASK = { id: 'one', prompt: 'Write it.' };
const AGENT = ['--agents', '1', '--executor', 'exec: sh -c "echo new > new.txt; echo DONE"'];

test.each([
  { why: 'that of the run', flags: ['--budget-usd', '5'], task: TASK, says: 'cannot measure the budget' },
  { why: 'that of a task', flags: [], task: { ...TASK, maxTokens: 5_000 }, says: 'task one would be parked' },
])('--dry-run rejects a budget that no worker can enforce: $why', async ({ flags, says, task }) => {
  const project = openRepositoryProject();
  const ended = await project.run(['run', project.plan({ tasks: [task] }), ...AGENT, ...flags, '--dry-run']);
  expect(ended).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(says) });
});

test('removing a budget queues the tasks that were parked for it, and every resume keeps --report', async () => {
  const project = openRepositoryProject();
  const report = join(project.folder, 'reports/run.html');
  mkdirSync(join(report, '..'));
  // A new run would refuse the budget, so the prompt waits for a resume that sets it.
  const gate = { id: 'gate', run: `test -f "${project.folder}/open" && echo open > gate.txt`, retries: 0 };
  const tasks = [gate, { ...TASK, dependsOn: ['gate'] }, { id: 'two', run: 'false', retries: 0 }];
  const plan = project.plan({ into: 'main', tasks });
  await project.run(['run', plan, ...AGENT, '--report', report]);
  project.write('open', '');
  await project.run(['runs', 'resume', '--budget-usd', '5']);
  const [{ id }] = await json<[{ id: string }]>(project, ['runs', 'list']);
  const budget = ['swarm', 'budget', '--run', id];
  expect(await ok(project, [...budget, '--budget-usd', '9'])).not.toContain('queued again');
  expect(await ok(project, [...budget, '--none'])).toMatch(/queued again: one\nnext: .* runs resume /);
  expect((await project.run(['status'])).stdout).not.toContain('remove the budget');

  rmSync(join(report, '..'), { recursive: true });
  expect((await project.run(['runs', 'resume', id])).stderr).toContain('the report is not updated');
  mkdirSync(join(report, '..'));
  await project.run(['task', 'drop', 'two']);
  expect(readFileSync(report, 'utf8')).toContain('+++ b/new.txt');
});
