import { expect, test } from 'vitest';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { allGone, eventually, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('a failing base is reported during the run, and status, task list and why-slow show the queue until a kill', async () => {
  const repository = new TestRepository();
  repository.commit({ 'readme.txt': 'hello\n' });
  const project = openProject();
  const at = { cwd: repository.top };
  const gates = project.write('gates.sh', 'until [ -e "$(dirname "$0")/$1" ]; do sleep 0.1; done\n');
  const tasks = [
    { id: 'fix', run: `sh ${gates} work && touch fixed` },
    { id: 'docs', run: `sh ${gates} docs && touch docs` },
  ];
  const verify = `test -e fixed && sh ${gates} verify`;
  const plan = project.write('plan.yaml', JSON.stringify({ workspace: 'worktree', verify, tasks }));
  const text = async (...args: string[]): Promise<string> => (await project.run(args, at)).stdout;
  const queueWith = (list: 'verifying' | 'waiting') =>
    eventually(`a task that is ${list}`, async () => {
      const { queues = [] } = JSON.parse((await text('status', '--json')) || '{}') as { queues?: QueueJson[] };
      return queues.find((queue) => queue[list].length > 0);
    });

  const run = project.start(['run', plan, '--agents', '1', '--json'], at);
  await eventually('the notice', () => run.stderr().includes('the base fails without any new work') || undefined);
  project.write('work', '');
  await queueWith('verifying');
  project.write('docs', '');
  await eventually(
    'docs to wait',
    async () => /^docs +running \(queued-for-merge\)/m.exec(await text('task', 'list')) ?? undefined,
  );
  expect(await queueWith('waiting')).toMatchObject({
    verifying: ['fix'],
    waiting: ['docs'],
    holder: expect.any(String),
    baseFailure: expect.stringContaining('exit code 1'),
  });
  expect(await text('status')).toMatch(/^merge queue plan-\S+: 1 verifying, 1 waiting, run by /m);
  expect(await text('why-slow', 'docs')).toMatch(/^docs waits for: .* verifying fix; .*\(position 1 of 1\)$/m);
  expect(await project.run(['why-slow', 'nothing'], at)).toMatchObject({
    stderr: expect.stringContaining('UNKNOWN_TASK'),
  });

  run.signal('SIGKILL');
  await run.ended;
  const stopped = { state: 'interrupted', queue: { holder: null, verifying: [], waiting: ['fix', 'docs'] } };
  expect(JSON.parse(await text('runs', 'list', '--json'))).toMatchObject([stopped]);

  project.write('verify', '');
  const { exitCode, stdout } = await project.run(['run', plan, '--resume', '--json'], at);
  expect(exitCode).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ tasks: [{ state: 'completed' }, { state: 'completed' }] });
  expect(await text('runs', 'show', 'plan', '--json')).not.toContain('base fails');
  await allGone(project);
});
