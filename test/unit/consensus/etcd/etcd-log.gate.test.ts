import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { hasCode } from '#base/errors/errors.ts';
import { accessTo, parseEngine } from '#consensus/etcd/engine.ts';
import { EtcdSwarm } from '../../../support/etcd/members-of-etcd.ts';
import { MemoryEtcd } from '../../../support/etcd/memory-etcd.ts';
import { leaderAmong, TestMember } from '../../../support/node/log-contract.ts';

describe('an engine is written', () => {
  test.each([
    { why: 'without a port', text: 'etcd://one', engine: 'etcd://one:2379', urls: ['http://one:2379'] },
    {
      why: 'with several members',
      text: 'etcd://a:1,B:2',
      engine: 'etcd://a:1,b:2',
      urls: ['http://a:1', 'http://b:2'],
    },
    { why: 'with TLS', text: 'etcds://a:1', engine: 'etcds://a:1', urls: ['https://a:1'] },
    {
      why: 'as etcdctl takes it',
      text: 'https://a:1/,https://b:2',
      engine: 'etcds://a:1,b:2',
      urls: ['https://a:1', 'https://b:2'],
    },
    { why: 'as an address of IPv6', text: 'etcd://[::1]:9', engine: 'etcd://[::1]:9', urls: ['http://[::1]:9'] },
  ])('$why', ({ engine, text, urls }) => {
    expect(parseEngine(text)).toEqual({ engine, urls });
  });

  test.each([
    { why: 'another program', text: 'redis://a:1', told: /invalid engine .*: expected etcd:\/\/host:2379/ },
    { why: 'no host', text: 'etcd://', told: /invalid engine/ },
    { why: 'a port that is none', text: 'etcd://a:99999', told: /invalid engine/ },
    {
      why: 'a password, which would be stored',
      text: 'etcd://me:secret@a:1',
      told: /set ETCDCTL_USER and ETCDCTL_PASSWORD/,
    },
  ])('and not with $why', ({ text, told }) => {
    expect(() => parseEngine(text)).toThrow(told);
  });

  test('and the secrets come from the variables of etcdctl', () => {
    const access = (environment: Record<string, string>) => accessTo('etcd://a:1', environment);
    const user = { name: 'me', password: 'p:w' };
    expect(access({ ETCDCTL_USER: 'me:p:w' })).toMatchObject({ user });
    expect(access({ ETCDCTL_USER: 'me', ETCDCTL_PASSWORD: 'p:w' })).toMatchObject({ user });
    expect(() => access({ ETCDCTL_USER: 'me' })).toThrow(/ETCDCTL_PASSWORD is not set/);
    expect(() => access({ ETCDCTL_CACERT: '/nowhere' })).toThrow(/cannot read the file specified by ETCDCTL_CACERT/);
  });
});

describe('a log in etcd', () => {
  let etcd: MemoryEtcd;
  let members: TestMember[];

  beforeEach(async () => {
    etcd = await new MemoryEtcd().listen();
    members = [];
  });
  afterEach(async () => {
    await Promise.all(members.map(({ log }) => log.stop('at-once')));
    await etcd.leave();
  });

  const open = (settings: ConstructorParameters<typeof EtcdSwarm>[2] = {}) =>
    new EtcdSwarm([etcd.url], async () => undefined, { leaseSeconds: 60, ...settings });
  const start = async (swarm: EtcdSwarm, id: string): Promise<TestMember> => {
    const member = await TestMember.start(swarm, id);
    members.push(member);
    return member;
  };

  test('applies a command once whose answer was lost', async () => {
    const member = await start(open(), 'a');
    await member.propose('first');
    etcd.loseAnswers = 2;
    await Promise.all(['one', 'two'].map((text) => member.propose(text)));
    expect(await member.read()).toEqual(['first', 'one', 'two']);
  });

  test('is refused to a member of another release until the present one has stopped', async () => {
    const swarm = open({ level: 2 });
    const present = await start(swarm, 'a');
    await leaderAmong([present]);
    const refusal = (older: string) => ({
      code: 'WRONG_PROTOCOL',
      message: expect.stringContaining(`machine of ${older}:`),
    });
    await expect(start(swarm.with({ level: 1 }), 'b')).rejects.toMatchObject(refusal('b'));
    await expect(start(swarm.with({ level: 3 }), 'b')).rejects.toMatchObject(refusal('a'));
    await present.log.stop('at-once');
    await leaderAmong([await start(swarm.with({ level: 3 }), 'b')]);
  });

  test('loses and doubles nothing while snapshots replace the log and answers are lost', async () => {
    const swarm = open({ snapshotEveryEntries: 10 });
    const writers = await Promise.all(['a', 'b', 'c'].map((id) => start(swarm, id)));
    const sent: string[] = [];
    for (let round = 0; round < 30; round++) {
      etcd.loseAnswers += round % 3;
      const texts = writers.map(({ id }) => `${id}${round}`);
      sent.push(...texts);
      await Promise.all(writers.map((writer, at) => writer.propose(texts[at] ?? '')));
    }
    // A snapshot whose answer was lost is written again later.
    const values = () => etcd.keys().filter((key) => /\/log\/\d/.test(key)).length;
    for (let more = 0; values() > 20; more++) {
      sent.push(`more${more}`);
      await writers[0]?.propose(`more${more}`);
    }
    const states = await Promise.all(writers.map((writer) => writer.read()));
    for (const state of states) expect([...state].sort()).toEqual([...sent].sort());
    expect(states[1]).toEqual(states[0]);
    const late = await start(swarm, 'd');
    expect(await late.read()).toEqual(states[0]);
    // It had the rest from a snapshot.
    expect(late.entries.length).toBeLessThan(60);
  });

  test('starts again from the snapshot when the history that it lacks was compacted', async () => {
    const swarm = open({ snapshotEveryEntries: 5 });
    const [writer, reader] = [await start(swarm, 'a'), await start(swarm, 'b')];
    await leaderAmong([writer, reader]);
    for (let number = 0; number < 12; number++) await writer.propose(`n${number}`);
    etcd.compactAll();
    await writer.propose('after');
    expect(await reader.read()).toEqual(await writer.read());
  });

  test.each(['snapshots/', 'log/'])('starts although etcd is compacted while it reads %s', async (prefix) => {
    const swarm = open({ snapshotEveryEntries: 5 });
    const writer = await start(swarm, 'a');
    while (!etcd.keys().some((key) => key.endsWith('/snapshot'))) await writer.propose('before');
    let compactions = 0;
    etcd.onRequest = (_, { key = '', revision }) => {
      if (revision === undefined || compactions === 2 || !atob(key).includes(prefix)) return;
      compactions += 1;
      etcd.putOther();
      etcd.compactAll();
    };
    const late = await start(swarm, 'b');
    await late.propose('after');
    expect(await late.read()).toEqual(await writer.read());
    expect([compactions, late.troubles]).toEqual([2, []]);
  });

  test('leaves the history of etcd alone', async () => {
    const member = await start(open(), 'a');
    await member.until(() => member.isLeading);
    await member.propose('one');
    expect(member.log.status()).toMatchObject({ etcd: { compaction: null } });
    expect(etcd.compacted).toBe(0);
  });

  test('compacts when it is asked to', async () => {
    const other = etcd.putOther();
    const compacted = new Promise((resolve) => {
      etcd.onRequest = () => etcd.compacted > other && resolve(undefined);
    });
    const member = await start(open({ retentionMs: 50 }), 'a');
    await compacted;
    await member.propose('after');
    expect(member.log.status()).toMatchObject({ etcd: { compaction: { retentionMs: 50, error: null } } });
  });

  test('reports that it may not compact without waiting for the retention, and keeps working', async () => {
    etcd.denied.add('kv/compaction');
    const member = await start(open({ retentionMs: 3_600_000 }), 'a');
    while (member.troubles.length === 0) await member.propose('meanwhile');
    const error = `etcd at ${etcd.url} requires the root role for compaction (permission denied)`;
    expect(member.troubles).toEqual([expect.stringContaining(error)]);
    expect(member.log.status()).toMatchObject({ etcd: { compaction: { error } } });
  });

  test('decides nothing while etcd is away, and goes on afterwards', async () => {
    const member = await start(open({ leaseSeconds: 1, requestTimeoutMs: 4_000 }), 'a');
    await member.until(() => member.isLeading);
    await member.propose('before');
    await etcd.leave();
    let refusal: unknown;
    // Whether a broken connection has delivered a command only etcd knows. Then there is none.
    do refusal = await member.propose('meanwhile').catch((error: unknown) => error);
    while (hasCode(refusal, 'OUTCOME_UNKNOWN'));
    expect(refusal).toMatchObject({
      code: 'NO_QUORUM',
      message: expect.stringMatching(/^the log is unavailable: etcd at http.* is unreachable/),
    });
    await member.until(() => !member.isLeading);
    expect(member.log.status().leaderId).toBeUndefined();
    await etcd.listen();
    await member.until(() => member.isLeading);
    await member.propose('after');
    expect(await member.read()).toEqual(['before', 'after']);
  });

  test('refuses commands while etcd is full, and takes them again', async () => {
    const member = await start(open(), 'a');
    await member.propose('before');
    etcd.isFull = true;
    await expect(member.propose('too much')).rejects.toMatchObject({ code: 'DISK_FULL' });
    etcd.isFull = false;
    await member.propose('after');
    expect(await member.read()).toEqual(['before', 'after']);
  });

  test('is not taken for new when etcd has lost it', async () => {
    const swarm = open();
    const member = await start(swarm, 'a');
    await member.log.stop('at-once');
    await etcd.leave();
    etcd = await new MemoryEtcd().listen();
    const elsewhere = TestMember.start(swarm.with({}, [etcd.url]), 'a');
    await expect(elsewhere).rejects.toMatchObject({ code: 'DATA_FOREIGN' });
  });

  test('has one process for each member', async () => {
    const swarm = open();
    const first = await start(swarm, 'a');
    await first.until(() => first.isLeading);
    const second = await start(swarm, 'a');
    await first.until(() => first.stopped.length > 0);
    expect(first.stopped).toMatchObject([{ code: 'DATA_LOCKED' }]);
    await second.propose('from the second');
  });

  test('hands leadership to a member that is made for it', async () => {
    const swarm = open();
    const last = await start(swarm.with({ standing: 'last-resort' }), 'a');
    await last.until(() => last.isLeading);
    const made = await start(swarm, 'b');
    await made.until(() => made.isLeading);
    expect(last.isLeading).toBe(false);
  });
});
