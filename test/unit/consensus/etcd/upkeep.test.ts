import { describe, expect, onTestFinished, test } from 'vitest';
import { readSpace } from '#consensus/etcd/client-space.ts';
import { healthOf } from '#consensus/etcd/port.ts';
import { Retention } from '#consensus/etcd/upkeep.ts';
import { chooseRetention } from '#swarm/data-dir/etcd-retention.ts';
import { MemoryEtcd } from '../../../support/etcd/memory-etcd.ts';

const MIB = 2 ** 20;

test.each([
  { why: 'at its steps', everyMs: 100 },
  { why: 'more often', everyMs: 7 },
  { why: 'late', everyMs: 130 },
])('history is kept for the whole retention and little longer, when asked $why', ({ everyMs }) => {
  const retention = new Retention(1_000);
  // One revision a millisecond, so a revision is the time at which it was written.
  const times = Array.from({ length: Math.floor(5_000 / everyMs) }, (_, at) => 5_000 + at * everyMs);
  const answers = times.map((now) => ({ now, target: retention.advance(now, now) }));
  expect(new Set(answers.filter(({ now }) => now < 6_000).map(({ target }) => target))).toEqual(new Set([1]));
  const ages = answers.filter(({ now }) => now >= 6_000).map(({ now, target }) => now - target);
  expect(Math.min(...ages)).toBeGreaterThanOrEqual(1_000);
  expect(Math.max(...ages)).toBeLessThan(1_200);
});

describe('the space of etcd', () => {
  async function member(settings: Partial<MemoryEtcd>, denied: readonly string[] = []): Promise<string> {
    const etcd = await Object.assign(new MemoryEtcd(), {
      space: { size: 7, inUse: 5, quota: 10 },
      ...settings,
    }).listen();
    for (const name of denied) etcd.denied.add(name);
    onTestFinished(() => etcd.leave());
    return etcd.url;
  }
  const read = (...urls: readonly string[]) => readSpace({ urls }, new AbortController().signal);
  const SPACE = { sizeBytes: 7, inUseBytes: 5, quotaBytes: 10, isQuotaAssumed: false, noSpace: false };

  test.each([
    { why: 'the quota is in the metrics only', settings: {}, space: {} },
    { why: 'the quota is in the status only', settings: { hasQuotaInStatus: true }, denied: ['/metrics'], space: {} },
    { why: 'the quota is nowhere', denied: ['/metrics'], space: { quotaBytes: 2 ** 31, isQuotaAssumed: true } },
    { why: 'there is no quota', settings: { space: { size: 7, inUse: 5, quota: -1 } }, space: { quotaBytes: null } },
    { why: 'the alarm is raised', settings: { isFull: true }, space: { noSpace: true } },
    {
      why: 'the status is for root',
      settings: { isFull: true },
      denied: ['maintenance/status'],
      space: { noSpace: true },
    },
  ])('is read when $why', async ({ denied, settings = {}, space }) => {
    expect(await read(await member(settings, denied))).toEqual({ ...SPACE, ...space });
  });

  test('is that of the fullest member that answers', async () => {
    const gone = await new MemoryEtcd().listen();
    const urls = [gone.url, await member({ space: { size: 50, inUse: 50, quota: 100 } }), await member({})];
    await gone.leave();
    expect(await read(...urls)).toEqual(SPACE);
  });

  test('is given up when the time is over', async () => {
    const limit = new AbortController();
    const url = await member({ onRequest: () => limit.abort() });
    await expect(readSpace({ urls: [url] }, limit.signal)).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('is not made up when etcd shows nothing', async () => {
    const url = await member({}, ['maintenance/status', '/metrics']);
    await expect(read(url)).rejects.toThrow('denies this user access to both its status and /metrics');
  });

  test.each([
    { why: 'below 60%', sizeBytes: 59 * MIB, codes: [] },
    { why: 'at 60%', sizeBytes: 60 * MIB, codes: ['NEAR_QUOTA'] },
    { why: 'without a quota', sizeBytes: 9_000 * MIB, quotaBytes: null, codes: [] },
    { why: 'with an alarm that was not disarmed', sizeBytes: MIB, noSpace: true, codes: ['NOSPACE'] },
  ])('warnings $why', ({ codes, why: _, ...space }) => {
    const { warnings } = healthOf({ compaction: null, space: { ...SPACE, quotaBytes: 100 * MIB, ...space } });
    expect(warnings.map(({ code }) => code)).toEqual(codes);
  });
});

describe('--compact-etcd', () => {
  const engine = 'etcd://a:1';
  const environment = { RAFT_MANAGER_COMPACT_ETCD: '1h' };

  test.each([
    { why: 'the option wins', options: { compactEtcd: 0 }, swarm: { engine, isNew: true }, stored: 0 },
    { why: 'a new swarm takes the variable', options: {}, swarm: { engine, isNew: true }, stored: 3_600_000 },
    { why: 'an existing swarm ignores it', options: {}, swarm: { engine, isNew: false }, stored: undefined },
    { why: 'so does one without etcd', options: {}, swarm: { isNew: true }, stored: undefined },
  ])('$why', ({ options, stored, swarm }) => {
    expect(chooseRetention(options, swarm, environment)).toBe(stored);
  });

  test('needs an engine', () => {
    expect(() => chooseRetention({ compactEtcd: 1_000 }, { isNew: true }, {})).toThrow('stores its log in etcd');
  });

  test.each(['1', '500ms', 'on'])('rejects "%s"', (text) => {
    const choose = () => chooseRetention({}, { engine, isNew: true }, { RAFT_MANAGER_COMPACT_ETCD: text });
    expect(choose).toThrow('at least 1s with a unit');
  });
});
