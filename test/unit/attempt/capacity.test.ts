import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { UNATTENDED_LEVEL } from '../../../src/tasks/task/unattended-level.ts';
import { write } from '../../support/worktree/repository.ts';
import { WorktreeSwarm } from './worktree-swarm.ts';

test('the only agent starts the next task during the earlier tests, and a further round waits for it', async () => {
  const swarm = new WorktreeSwarm({
    files: { 'a.test.js': 'old\n', state: 'good' },
    level: UNATTENDED_LEVEL,
    verify: 'grep good state',
  });
  const reports = new EventEmitter();
  const requested = once(reports, 'round');
  swarm.beforeCommand = (command) => command.kind === 'report-capacity' && reports.emit(command.use);
  const loads: number[] = [];
  const tasks = await swarm.work({
    a: ({ cwd }, round) => {
      loads.push(swarm.log.machine.loadOf('agent-1'));
      expect(swarm.log.task('a').capacity?.isAwaited).toBeUndefined();
      write(cwd, { 'a.test.js': 'new\n', state: round === 1 ? 'bad' : 'good' });
      return 'done';
    },
    b: async ({ cwd }) => {
      await requested;
      write(cwd, { 'b.txt': 'b' });
      return 'done';
    },
  });
  expect([swarm.calls, loads]).toEqual([
    ['a', 'b', 'a'],
    [1, 1],
  ]);
  expect(tasks).toMatchObject({ a: { attempts: 1, merged: true }, b: { merged: true } });
});
