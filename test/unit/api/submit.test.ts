import { expect, test } from 'vitest';
import { TestRepository } from '../../support/worktree/repository.ts';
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
