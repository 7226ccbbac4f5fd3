import { expect, onTestFinished, test } from 'vitest';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';
import { statusOf } from '../../support/process/swarm-view.ts';

const QUOTA_BYTES = 8 * 2 ** 20;

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const OTHER = base64('other');

async function start(...flags: readonly string[]): Promise<EtcdMembers> {
  const etcd = await EtcdMembers.start({ size: 1, flags });
  onTestFinished(() => etcd.stop());
  return etcd;
}

/** Writes a key of another program, and returns the revision. */
async function put(etcd: EtcdMembers): Promise<string> {
  const { header } = await etcd.operate('kv/put', { key: OTHER });
  return (header as unknown as { readonly revision: string }).revision;
}

const canRead = async (etcd: EtcdMembers, revision: string): Promise<boolean> =>
  'kvs' in (await etcd.operate('kv/range', { key: OTHER, revision }));

/** Only a coordinator that responds in time reports the compaction. */
async function healthIn(project: Project): Promise<ClusterStatus['etcd']> {
  return (await statusOf(project)).etcd;
}

test('history is compacted only on request, and then keeps its retention', async () => {
  const etcd = await start();
  const project = openProject();
  const old = await put(etcd);
  await put(etcd);
  await ok(project, ['up', '--agents', '1', '--engine', etcd.engine]);
  await ok(project, ['down']);
  // etcd would reject this after any compaction.
  expect(await etcd.operate('kv/compaction', { revision: '1' })).toHaveProperty('header');
  await ok(project, ['up', '--compact-etcd', '3s']);
  const before = performance.now();
  const young = await put(etcd);
  await put(etcd);
  await eventually('the compaction', async () => !(await canRead(etcd, young)));
  // What is tested is a time. Load can only make it longer.
  expect(performance.now() - before).toBeGreaterThanOrEqual(3_000);
  expect(await canRead(etcd, old)).toBe(false);
  expect(await healthIn(project)).toMatchObject({ compaction: { retentionMs: 3_000, error: null }, warnings: [] });
});

test('a swarm works and restarts while etcd compacts by itself', async () => {
  const etcd = await start('--auto-compaction-retention', '1s');
  const project = openProject();
  await ok(project, ['up', '--agents', '1', '--engine', etcd.engine]);
  await ok(project, ['task', 'add', 'first', '--run', 'true']);
  await ok(project, ['task', 'watch', 'first']);
  await ok(project, ['down']);
  const revision = await put(etcd);
  await put(etcd);
  await eventually('the compaction', async () => !(await canRead(etcd, revision)));
  await ok(project, ['up']);
  await ok(project, ['task', 'add', 'second', '--run', 'true']);
  await ok(project, ['task', 'watch', 'second']);
  expect(await json(project, ['task', 'list'])).toMatchObject([{ state: 'completed' }, { state: 'completed' }]);
});

test('a user who is not root is warned before the quota is reached, and of the alarm', async () => {
  const etcd = await start('--quota-backend-bytes', String(QUOTA_BYTES), '--bcrypt-cost', '4');
  for (const name of ['root', 'me']) {
    await etcd.operate('auth/user/add', { name, password: name });
    await etcd.operate('auth/role/add', { name });
    await etcd.operate('auth/user/grant', { user: name, role: name });
  }
  const perm = { permType: 'READWRITE', key: base64('raft-manager/'), range_end: base64('raft-manager0') };
  await etcd.operate('auth/role/grant', { name: 'me', perm });
  await etcd.operate('auth/enable', {});
  const { token } = await etcd.operate('auth/authenticate', { name: 'root', password: 'root' });
  const fill = () =>
    etcd.operate('kv/put', { key: OTHER, value: Buffer.alloc(500_000, 'x').toString('base64') }, token);
  const project = openProject({ ETCDCTL_USER: 'me:me' });
  await ok(project, ['up', '--agents', '1', '--engine', etcd.engine]);
  const space = { quotaBytes: QUOTA_BYTES, isQuotaAssumed: false, noSpace: false };
  expect(await healthIn(project)).toMatchObject({ space, warnings: [] });

  while ((await healthIn(project))?.warnings.length === 0) await fill();
  expect(await healthIn(project)).toMatchObject({ space, warnings: [{ code: 'NEAR_QUOTA' }] });
  await ok(project, ['task', 'add', '--run', 'true']);

  while ('header' in (await fill()));
  expect((await project.run(['status'])).stdout).toMatch(/^NOSPACE: .*rejects all writes.*\n .*alarm disarm/m);
  expect(await project.run(['doctor'])).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('WRONG etcd-space: etcd has raised its NOSPACE alarm'),
  });
});
