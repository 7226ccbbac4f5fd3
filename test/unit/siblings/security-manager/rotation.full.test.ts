import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { AUDIT_NAMESPACE, readAuditRecords } from '#siblings/security-manager/audit-log.ts';
import { beginRotation, createJoinToken } from '#siblings/security-manager/manager.ts';
import type { SecurityState } from '#siblings/security-manager/status.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { HOUR_MS } from '../../../support/siblings/security-manager/pki.ts';
import { invite, type SecuredSwarm, secured } from './secured-swarm.ts';

const fingerprints = ({ authorities }: SecurityState): readonly string[] =>
  authorities.map(({ fingerprint }) => fingerprint);

async function atLeader(swarm: SecuredSwarm): Promise<ClusterClient> {
  const { leaderId } = await swarm.client.query({ kind: 'status' });
  const client = new ClusterClient({
    folder: swarm.folder,
    name: 'test',
    version: 'test',
    only: leaderId ?? '',
  });
  onTestFinished(() => client.close());
  return client;
}

async function rotations({ client }: SecuredSwarm) {
  const stored = await client.query({ kind: 'records', namespace: AUDIT_NAMESPACE });
  return readAuditRecords(stored).filter(({ kind }) => kind === 'rotation');
}

test('a rotation waits for a member that is down, and continues when it is back', async () => {
  const swarm = await secured();
  const guest = await invite(swarm);
  const first = await guest.come();
  await first.stop();
  const before = await swarm.state();

  await beginRotation(swarm.operator);
  const held = await swarm.untilState(({ rotation }) => rotation?.waitingFor.join() === first.id);
  expect(held.rotation?.phase).toBe('overlap');
  // Meanwhile the old authority signs, also for newcomers.
  expect(held.authorities.find(({ signs }) => signs)?.fingerprint).toBe(before.authorities[0]?.fingerprint);

  const back = await guest.come();
  expect(back.id).toBe(first.id);
  const after = await swarm.untilState(({ rotation }) => rotation === null);
  expect(fingerprints(after)).toHaveLength(1);
  expect(fingerprints(after)).not.toEqual(fingerprints(before));
  const shown = new Set(before.certificates.map(({ fingerprint }) => fingerprint));
  expect(after.certificates.filter(({ fingerprint }) => shown.has(fingerprint))).toEqual([]);
  expect(after.certificates.map(({ id }) => id)).toContain(back.id);
  const [task] = await back.client.submit([{ prompt: 'anything' }]);
  expect(await back.client.settled([task])).toMatchObject([{ state: 'completed', agent: back.id }]);
});

test('a rotation waits for a member that stops after it has learned the new authority', async () => {
  const swarm = await secured();
  const guest = await invite(swarm);
  const first = await guest.come();
  await first.stop();
  await beginRotation(swarm.operator);
  await swarm.untilState(({ rotation }) => rotation?.waitingFor.join() === first.id);
  // Without the keys no instance advances the rotation.
  const keys = ['ca', 'ca-next'].map((name) => join(swarm.folder.security, name));
  for (const key of keys) renameSync(`${key}.key`, `${key}.away`);
  const second = await guest.come();
  await swarm.untilState(({ rotation }) => rotation?.waitingFor.length === 0);
  await second.stop();
  for (const key of keys) renameSync(`${key}.away`, `${key}.key`);
  // Any changed record triggers the next reconciliation.
  await createJoinToken(swarm.operator, HOUR_MS);
  const held = await swarm.untilState(
    ({ rotation }) => rotation?.phase === 'issue' && rotation.waitingFor.join() === first.id,
  );
  expect(fingerprints(held)).toHaveLength(2);
  const back = await guest.come();
  expect(back.id).toBe(first.id);
  const after = await swarm.untilState(({ rotation }) => rotation === null);
  expect(fingerprints(after)).toHaveLength(1);
});

test('a rotation does not wait for a removed member', async () => {
  const swarm = await secured();
  const guest = await invite(swarm);
  const first = await guest.come();
  await first.stop();
  await beginRotation(swarm.operator);
  await swarm.untilState(({ rotation }) => rotation?.waitingFor.join() === first.id);
  const leader = await atLeader(swarm);
  await leader.changeMembership([{ type: 'remove', id: first.id as NodeId }]);
  const after = await swarm.untilState(({ rotation }) => rotation === null);
  expect(fingerprints(after)).toHaveLength(1);
});

test('the audit log records the beginning and the end of a rotation', async () => {
  const swarm = await secured();
  const [old] = fingerprints(await swarm.state());
  await beginRotation(swarm.operator);
  const [now] = fingerprints(await swarm.untilState(({ rotation }) => rotation === null));
  expect(await rotations(swarm)).toMatchObject([
    { by: 'the test', subject: 'authority', detail: `${now} replaces ${old}` },
    {
      by: expect.stringMatching(/^raft-manager-/),
      subject: 'authority',
      detail: expect.stringContaining(`${old}`),
    },
  ]);
});
