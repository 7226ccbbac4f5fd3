import { describe, expect, test } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import { AUDIT_WINDOW_MS, MAX_AUDIT_TALLIES } from '#base/limits/security.ts';
import { clusterId, nodeId, term } from '#base/values/ids.ts';
import {
  type AuditRecord,
  readAuditRecords,
  recordOperatorAction,
  verifyChain,
} from '#siblings/security-manager/audit-log.ts';
import { EventAggregator } from '#siblings/security-manager/peer-monitor.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { QUARANTINE_POLICY, quarantineOf } from '#swarm/data-dir/identity.ts';
import { loadRoster, loadToken } from '#swarm/data-dir/roster.ts';
import { idle, type Standing, stand, until } from '../../../support/swarm/instances.ts';
import { dialAs, greetAs } from '../../../support/transport/stranger.ts';

const seen = (subject: string, detail = 'x') => ({ subject, kind: 'flood', detail });

describe('the event aggregator', () => {
  test('reports an event at once, and then the number since once per window', () => {
    const events = new EventAggregator();
    expect(events.dueAt).toBeUndefined();
    events.add(seen('a', 'first'));
    expect(events.takeDue(0)).toEqual([{ ...seen('a', 'first'), count: 1 }]);
    for (let i = 0; i < 10_000; i++) events.add(seen('a', 'latest'));
    expect([events.dueAt, events.takeDue(AUDIT_WINDOW_MS - 1)]).toEqual([AUDIT_WINDOW_MS, []]);
    expect(events.takeDue(AUDIT_WINDOW_MS)).toEqual([{ ...seen('a', 'latest'), count: 10_000 }]);
    expect([events.dueAt, events.takeDue(10 * AUDIT_WINDOW_MS)]).toEqual([undefined, []]);
  });

  test('counts subjects beyond its limit as others', () => {
    const events = new EventAggregator();
    for (let i = 0; i < 10_000; i++) events.add(seen(`address ${i}`));
    const said = events.takeDue(0);
    expect(said).toHaveLength(MAX_AUDIT_TALLIES + 1);
    expect(said.at(-1)).toMatchObject({ subject: 'others', count: 10_000 - MAX_AUDIT_TALLIES });
  });

  test('forgets subjects without new events', () => {
    const events = new EventAggregator();
    for (let i = 0; i < MAX_AUDIT_TALLIES; i++) events.add(seen(`address ${i}`));
    events.takeDue(0);
    events.takeDue(AUDIT_WINDOW_MS);
    events.add(seen('address of a newcomer'));
    expect(events.takeDue(AUDIT_WINDOW_MS)).toMatchObject([{ subject: 'address of a newcomer' }]);
  });
});

const [FIRST, SECOND, THIRD] = ['raft-manager-1', 'raft-manager-2', 'raft-manager-3'].map(nodeId) as [
  ReturnType<typeof nodeId>,
  ReturnType<typeof nodeId>,
  ReturnType<typeof nodeId>,
];

const auditOf = async ({ client }: Standing): Promise<readonly AuditRecord[]> =>
  readAuditRecords(await client.query({ kind: 'records', namespace: 'audit' }));

/** Waits for an audit record that matches. */
async function recorded(swarm: Standing, is: (record: AuditRecord) => boolean): Promise<AuditRecord> {
  let found: AuditRecord | undefined;
  await until(async () => {
    found = (await auditOf(swarm)).find(is);
    return found !== undefined;
  });
  return found as AuditRecord;
}

const urlOf = ({ instances }: Standing, id: string): string => instances.get(id)?.url ?? '';

describe('the audit log of a swarm', () => {
  test('records refused connections with their address and number', async () => {
    const swarm = await stand({ instances: 3, executor: idle });
    for (let i = 0; i < 5; i++) {
      const { closed } = await dialAs(urlOf(swarm, FIRST), '/client', '{"protocol": 1}');
      expect((await closed).code).toBe(4005);
    }
    const record = await recorded(swarm, ({ kind }) => kind === 'refused-hello');
    expect(record).toMatchObject({
      by: FIRST,
      subject: 'address loopback',
      detail: 'invalid hello: invalid field kind',
    });
    expect(record.count).toBeGreaterThanOrEqual(1);
    expect(record.count).toBeLessThanOrEqual(5);
  });

  test('records actions of members and operators, and stays valid', async () => {
    const swarm = await stand({ instances: 3, executor: idle });
    const action = { by: 'cli-1', subject: 'token 7f3a', kind: 'token-issued', detail: 'for one hour' };
    await recordOperatorAction(swarm.client, action);
    const { nodeId: _, ...words } = credentials(swarm);
    const impostor = await greetAs(urlOf(swarm, FIRST), 'client', {
      ...words,
      nodeId: nodeId('someone'),
    });
    const nonsense = Buffer.alloc(13, 255);
    nonsense.writeUIntLE(impostor.sequences.outgoing.next, 0, 6);
    nonsense.writeUInt16LE(0, 6);
    impostor.socket.send(nonsense);
    expect((await impostor.closed).code).toBe(4005);
    await recorded(swarm, ({ kind }) => kind === 'malformed-frame');
    expect((await auditOf(swarm))[0]).toMatchObject({ ...action, count: 1 });
    const stored = await swarm.client.query({ kind: 'records', namespace: 'audit' });
    expect(verifyChain(stored)).toMatchObject({ kind: 'whole' });
  });
});

function credentials({ folder }: Standing) {
  const token = loadToken(folder);
  const words = { clusterId: clusterId(loadRoster(folder).clusterId), token, version: 'test', ...RELEASE };
  return { ...words, nodeId: THIRD, nonce: 'another-life' };
}

describe('a member that votes twice in one term', () => {
  /** The first member sees two votes of the third in one term. */
  async function voteTwice(policy?: string) {
    const troubles: { readonly id: string; readonly error: unknown }[] = [];
    const stopped: string[] = [];
    const swarm = await stand({
      instances: 3,
      executor: idle,
      onTrouble: (id, error) => troubles.push({ id, error }),
      onStopped: (id) => stopped.push(id),
    });
    if (policy !== undefined) {
      const writes = [{ ...QUARANTINE_POLICY, value: policy }];
      await swarm.client.execute({ kind: 'record', writes });
    }
    const { instance } = swarm.instances.get(FIRST) ?? {};
    for (const candidate of [FIRST, SECOND]) {
      instance?.noteBallot({ term: term(1_000), voter: THIRD, candidate });
    }
    const record = await recorded(swarm, ({ kind }) => kind === 'two-votes');
    return { swarm, record, stopped, troubles };
  }

  test('is recorded and quarantined', async () => {
    const { swarm, record, stopped, troubles } = await voteTwice();
    expect(record).toMatchObject({
      by: FIRST,
      subject: `member ${THIRD}`,
      count: 1,
      detail: `${THIRD} voted for both ${FIRST} (seen by ${FIRST}) and ${SECOND} (seen by ${FIRST}) in term 1000`,
    });
    expect(troubles.map(({ error }) => (error as SwarmError).message)).toContain(record.detail);
    await until(async () => stopped.includes(THIRD));
    expect(quarantineOf(swarm.folder, THIRD)?.why).toContain('in term 1000');
  });

  test('is only recorded if the policy is off', async () => {
    const { swarm, stopped } = await voteTwice('off');
    expect([stopped, quarantineOf(swarm.folder, THIRD)]).toEqual([[], undefined]);
  });
});

test('a client cannot raise the log to an unknown level, which would stop every member', async () => {
  const { client } = await stand({ instances: 1, executor: idle });
  const raised = client.execute({ kind: 'raise-level', level: 127 });
  await expect(raised).rejects.toMatchObject({ code: 'UNAUTHORIZED' });
  expect((await client.query({ kind: 'overview' })).level).toBeLessThan(127);
});
