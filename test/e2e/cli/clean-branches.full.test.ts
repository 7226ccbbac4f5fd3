import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { json, ok, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('worktrees clean spares a landed run until it has ended, and names the candidates for an unknown one', async () => {
  const repository = new TestRepository();
  repository.commit({ 'a.txt': '' });
  const project = openProject({ HOME: repository.folder });
  const inside = { run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  const tasks = [
    { id: 'work', run: 'echo b >b.txt' },
    { id: 'broken', run: 'false', retries: 0 },
  ];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', tasks }));
  expect(await inside.run(['run', plan, '--agents', '1'])).toMatchObject({ exitCode: 1 });
  const id = (await json<RunJson[]>(project, ['runs', 'list']))[0]?.id ?? '';
  expect(await ok(inside, ['worktrees', 'list'])).toMatch(
    /broken +no changes.*\(result\) +not landed.*work +not landed/s,
  );

  repository.git('merge', '--quiet', `raft/${id}/result`);
  expect(await ok(inside, ['worktrees', 'clean'])).toContain(`kept the branches of ${id}: it is unfinished`);
  expect(await inside.run(['worktrees', 'clean', '--run', 'nope'])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(`run nope does not exist; runs with branches: ${id}`),
  });
  await ok(inside, ['runs', 'cancel', id]);
  await ok(inside, ['worktrees', 'clean']);
  expect(repository.git('branch', '--format=%(refname:short)')).toBe('main');
});
