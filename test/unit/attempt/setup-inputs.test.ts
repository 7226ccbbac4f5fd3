import { expect, test } from 'vitest';
import { read, write } from '../../support/worktree/repository.ts';
import { WorktreeSwarm } from './worktree-swarm.ts';

test('a task that fails under a reused setup has a fresh one in its next attempt', async () => {
  const swarm = new WorktreeSwarm({
    level: 7,
    files: { '.gitignore': 'out', listed: '', unlisted: 'old' },
    setup: 'mkdir -p out && cp unlisted out',
    setupInputs: ['listed'],
  });
  // This swarm has no timer that would end the back-off.
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'fail') queueMicrotask(() => void swarm.execute({ kind: 'retry', taskId: 'b' }));
  };
  const seen: string[] = [];
  const { b } = await swarm.work(
    {
      a({ cwd }) {
        write(cwd, { unlisted: 'new' });
        return 'done';
      },
      b({ cwd }) {
        seen.push(read(cwd, 'out/unlisted'));
        if (seen.length === 1) return { outcome: 'failed', reason: 'outdated', output: '' };
        write(cwd, { b: '' });
        return 'done';
      },
    },
    { b: { dependsOn: ['a'] } },
  );
  expect(seen).toEqual(['old', 'new']);
  expect(b).toMatchObject({ merged: true });
});
