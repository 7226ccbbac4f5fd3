import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { SpareSupply } from '#work/attempt/worker/spare-supply.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { MergeLog } from '../../../../support/domain/merge-log.ts';
import { ManualClock } from '../../../../support/swarm/manual-clock.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

test.each(['its task is cancelled', 'the worker stops'])('a recycled checkout is deleted when %s', async (event) => {
  const { git, place } = await startedRun({ 'a.txt': 'a' });
  const [log, clock, onTrouble] = [new MergeLog(), new ManualClock(), vi.fn()];
  log.addWorker('agent', 1);
  for (const name of ['a', 'b']) log.add(name, { base: git('rev-parse', 'HEAD') });
  log.ok({ kind: 'report-phase', ...log.held('a'), phase: 'working' });
  await openWorktree(place, 'other');
  const directories = () => readdirSync(join(place.root, 'r1')).sort();
  const supply = new SpareSupply({ clock, machine: log.machine, onTrouble });
  await supply.recycle(log.task('r/a'), await openWorktree(place, 'a'));
  expect(directories()).toEqual(['other', expect.stringMatching(/^spare=/)]);

  if (event === 'the worker stops') await supply.stop(Promise.resolve());
  else log.ok({ kind: 'cancel', taskId: 'r/b' });
  await clock.pass(2_000);
  await expect.poll(directories, { timeout: 20_000 }).toEqual(['other']);
  await supply.stop(Promise.resolve());
  expect(onTrouble).not.toHaveBeenCalled();
});
