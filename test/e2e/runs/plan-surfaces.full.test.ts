/** A plan gets the same verdict on a failing base from every surface. */
import { expect, test } from 'vitest';
import type { FailingBase } from '#surfaces/board/plan-wire.ts';
import { eventually } from '../../support/process/harness.ts';
import { openSurfaces, SURFACES } from '../../support/runs/plan-surfaces.ts';

test.each(SURFACES)('%s adds nothing to a base that fails, and merges nothing', async (surface) => {
  const { outcome, surfaces } = openSurfaces({ tests: 'false' });
  expect(await surfaces[surface]()).toMatch(/fails its checks|continue while the agents work/);
  const { run, tasks } = await outcome();
  expect(tasks).toMatchObject([{ code: 'BASE_FAILING' }]);
  expect(run.queue.baseFailure).toMatch(/npm test(?! &&)/);
});

test('the board asks before it starts on a failing base, and leaves nothing of the trial', async () => {
  const { board, project, repository } = openSurfaces({ tests: 'false' });
  const { ask, plan } = await board();
  const { baseFailure } = await ask<FailingBase>('/api/runs', { text: plan.text, isAttended: true });
  expect(baseFailure[0]).toContain('fails its checks');
  await eventually('only the board to be left', () => project.processes().length === 1);
  expect(repository.git('branch', '--list', 'raft/*')).toBe('');
  expect(repository.git('worktree', 'list').split('\n')).toHaveLength(1);
});
