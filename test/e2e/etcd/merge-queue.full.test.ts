import { expect, onTestFinished, test } from 'vitest';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { BlockedRun, ownerOf } from '../../support/merge-queue/blocked-run.ts';
import { journal, release } from '../../support/merge-queue/steps.ts';
import { kill } from '../../support/process/harness.ts';

test('the merge queue splits a failing batch, and a successor finishes the decision of a killed holder', async () => {
  const etcd = await EtcdMembers.start({ size: 1 });
  onTestFinished(() => etcd.stop());
  const run = await BlockedRun.at('branch-update', ['--engine', etcd.engine]);
  kill(ownerOf(run.blocked), 'SIGKILL');
  await run.until('a successor to complete the task', (tasks) => tasks.get('target')?.state === 'completed');
  await release(run.project);
  expect(await run.finish()).toEqual({
    exitCode: 0,
    states: { target: 'completed', left: 'completed', right: 'completed', last: 'completed' },
  });
  const batches = journal(run.project, 'batch').map((batch) => batch.split(' ').sort());
  expect(batches).toContainEqual(['left', 'right', 'target']);
});
