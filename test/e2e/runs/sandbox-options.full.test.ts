import { expect, test } from 'vitest';
import type { TaskDetail } from '#domain/task/task.ts';
import { json } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

test('the sandbox flags apply to a resumed run, which cannot become strict and names the flags that it ignores', async () => {
  const project = openRepositoryProject();
  const tasks = [{ id: 'a', run: 'test "$TASK_ATTEMPT" = 2', retries: 0, sandbox: 'off' }];
  const first = await project.run(['run', project.plan({ tasks }), '--agents', '1', '--sandbox', 'auto']);
  expect(first.exitCode).toBe(1);

  const strict = await project.run(['run', '--resume', '--sandbox', 'strict']);
  expect(strict).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('cannot add `sandbox: strict`') });

  const hosts = ['--sandbox-host', 'a.example', '--sandbox-host', 'b.example'];
  expect(await project.run(['run', '--resume', ...hosts, '--retries', '0', '--agents', '2', '--keep'])).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('ignoring --retries, --agents: a resumed run keeps'),
  });
  expect(await json<TaskDetail>(project, ['task', 'show', 'a'])).toMatchObject({
    sandbox: 'auto',
    sandboxHosts: ['a.example', 'b.example'],
  });
});
