import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { endedRun } from './merged-run.ts';

test('a conflict of an ended run is resolved in a further run, which must pass the checks of all tasks', async () => {
  const tasks = {
    api: { directory: 'api', files: { 'api/main': '' } },
    web: { directory: 'web', files: { 'web/main': 'task\n' } },
  };
  const run = await endedRun({ tasks, verify: 'test ! -e broken' });
  run.commit({ 'web/main': 'user\n' });
  const hosting = await run.hosting(({ taskId, worktree }) => {
    const top = worktree?.path ?? '/nonexistent';
    if (taskId === 'land') write(top, { 'web/main': 'both\n', 'api/broken': '' });
    else rmSync(join(top, 'api/broken'));
    return 'done';
  });
  await landEndedRun(await hosting.project.run('r1'), {});
  expect([run.files(), read(run.repository.top, 'web/main')]).toEqual([['api/main', 'base.txt', 'web/main'], 'both\n']);
  const landed = await (await hosting.project.run('r1')).read();
  expect([landed.run.result?.into, run.refs()]).toEqual(['main', ['refs/heads/main']]);
  expect(run.git('rev-list', 'main').split('\n')).toEqual(
    expect.arrayContaining(landed.tasks.map(({ commit }) => commit)),
  );
});

test('no second agent is started while the first needs review', async () => {
  const run = await endedRun();
  const main = run.commit({ 'a.txt': 'user\n' });
  const hosting = await run.hosting(() => 'I give up.');
  const land = async () => landEndedRun(await hosting.project.run('r1'), {});
  await expect(land()).rejects.toThrow('was started to fix this, and did not land');
  await expect(land()).rejects.toThrow(/run land-\S+ continues this result/);
  expect(run.git('rev-parse', 'main')).toBe(main);
});
