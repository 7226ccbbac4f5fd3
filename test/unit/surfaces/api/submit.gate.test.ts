import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { connectSwarm } from '#surfaces/api/connect.ts';
import { findSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';
import { openSwarm } from './swarms.ts';

test('tasks in worktrees are set up, verified and merged in the repository of the swarm', async () => {
  const repository = TestRepository.withFiles({ '.gitignore': 'tool\n' });
  const { client } = await openSwarm({ workspace: repository.top });
  const steps = { workspace: 'worktree', setup: 'echo ready > tool', verify: 'test ! -e bad.txt', retries: 0 } as const;
  const ids = await client.submit([
    { id: 'good', run: 'cp tool good.txt', timeout: '5m', ...steps },
    { id: 'bad', run: 'touch bad.txt', ...steps },
  ]);
  const [good, bad] = await client.settled(ids);
  expect(good).toMatchObject({ id: 'good', state: 'completed', merged: true, verified: true, timeoutMs: 300_000 });
  expect(bad).toMatchObject({ id: 'bad', merged: false, code: 'VERIFY_FAILED' });
  expect(repository.git('ls-tree', '--name-only', 'raft/tasks/result').split('\n')).toEqual(['.gitignore', 'good.txt']);
  expect(repository.git('show', 'raft/tasks/result:good.txt')).toBe('ready');
});

test('verify without a worktree is refused, and onWarning says why a task will stay queued', async () => {
  const { client } = await openSwarm();
  await expect(client.submit([{ run: 'true', verify: 'true' }])).rejects.toThrow('add `workspace: worktree`');
  const warnings: string[] = [];
  const ids = await client.submit([{ id: 'ask', prompt: 'why' }], { onWarning: (text) => warnings.push(text) });
  expect(ids).toEqual(['ask']);
  expect(warnings).toEqual([expect.stringContaining('ask will stay queued: no worker executes prompts')]);
});

test('a client without a run submits to the run that has taken over its swarm since it connected', async () => {
  const { client, dir } = await openSwarm();
  const folder = findSwarm(openProject({ dir }));
  const settings = { format: 1, storedIn: dir, besides: { given: {}, otherwise: {} }, roster: loadRoster(folder) };
  const host = await connectSwarm({ dir });
  onTestFinished(() => host.close());
  const plan = { settings: JSON.stringify(settings) };
  await host.execute({ kind: 'start-run', key: 'later', name: 'later', taken: [], plan });
  writeFileSync(folder.hostRun, 'later');

  await client.submit([{ id: 'a', run: 'true', timeout: '5m' }], { onWarning: () => undefined });
  expect(await host.query({ kind: 'tasks' })).toMatchObject([{ id: 'later/a' }]);
});
