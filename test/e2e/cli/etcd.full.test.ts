import { expect, onTestFinished, test } from 'vitest';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { loadRetention } from '#swarm/data-dir/etcd-retention.ts';
import { MemoryEtcd } from '../../support/etcd/memory-etcd.ts';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';
import { standingFolder } from '../../support/process/swarm-view.ts';

const MIB = 2 ** 20;

test('status and doctor warn of a failing compaction and a full etcd, and the setting lasts until it is changed', async () => {
  const etcd = await new MemoryEtcd().listen();
  onTestFinished(() => etcd.leave());
  const project = openProject();
  const codes = async () => (await json<ClusterStatus>(project, ['status'])).etcd?.warnings.map(({ code }) => code);
  const doctor = async () => {
    const { exitCode, stdout } = await project.run(['doctor', '--json']);
    return { exitCode, ...JSON.parse(stdout) };
  };
  etcd.denied.add('kv/compaction');
  await ok(project, ['up', '--agents', '1', '--engine', etcd.url, '--compact-etcd', '2h']);
  await ok(project, ['down']);
  await ok(project, ['up']);
  await eventually('the first compaction', async () => (await codes())?.includes('COMPACTION_FAILED'));
  etcd.space = { size: 7 * MIB, inUse: 2 * MIB, quota: 10 * MIB };
  expect(await ok(project, ['status'])).toMatch(
    /, compacted after 2 h\nNEAR_QUOTA: .* 7 MiB, 70% of its quota of 10 MiB \(2 MiB in use\)\n .*--auto-compaction-retention.*\nCOMPACTION_FAILED: .*requires the root role/,
  );
  expect(await doctor()).toMatchObject({
    exitCode: 1,
    findings: [{ about: 'etcd-space' }, { about: 'etcd-compaction' }],
  });
  const whileUp = await project.run(['up', '--compact-etcd', 'off']);
  expect(whileUp.stderr).toContain('stop the swarm first');

  await ok(project, ['down']);
  etcd.isFull = true;
  expect(await doctor()).toMatchObject({ exitCode: 1, findings: [{ what: expect.stringContaining('NOSPACE') }] });
  const failed = await project.run(['up', '--compact-etcd', '1s']);
  expect(failed.stderr).toContain('DISK_FULL');
  expect(loadRetention(standingFolder(project), {})).toBe(2 * 3_600_000);

  etcd.isFull = false;
  etcd.space.size = 2 * MIB;
  await ok(project, ['up', '--compact-etcd', 'off']);
  expect((await json<ClusterStatus>(project, ['status'])).etcd).toMatchObject({ compaction: null, warnings: [] });
});
