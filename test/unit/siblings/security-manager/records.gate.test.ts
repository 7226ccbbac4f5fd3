import { expect, test } from 'vitest';
import { MAX_FORMER_CERTIFICATES, MAX_SPENT_TOKENS } from '#base/limits/security.ts';
import { MAX_RECORD_WRITES } from '#base/limits/tasks.ts';
import { pruneRecords, readRecords, recordWrite } from '#siblings/security-manager/records.ts';
import { secured } from './secured-swarm.ts';

const NOW = 1_000;
const cert = (id: string) => recordWrite('cert', id, { name: 'x', certificate: id });
const trust = (id: string) => recordWrite('trust', id, { authorities: [], shows: id });
const used = { memberId: 'x', name: 'x', at: 0 };
const token = (name: string, rest: { expiresAt: number; used?: typeof used }) =>
  recordWrite('join', name, { hash: '', createdAt: 0, ...rest });

/** Older rows get smaller versions. */
const prune = (rows: readonly ReturnType<typeof cert>[], members: readonly string[] = []) =>
  pruneRecords(readRecords(rows.map(({ key, value = '' }, at) => ({ key, value, version: at + 1 }))), members, NOW).map(
    ({ key, expect: version }) => `${key}@${version}`,
  );

const many = <T>(count: number, make: (at: number) => T): readonly T[] =>
  Array.from({ length: count }, (_, at) => make(at));

test.each([
  {
    why: 'certificates within the limit stay',
    rows: many(MAX_FORMER_CERTIFICATES, (at) => cert(`s.${at}`)),
    gone: [],
  },
  {
    why: 'beyond the limit, the oldest certificate goes with its trust record',
    rows: [cert('old.1'), trust('old.1'), ...many(MAX_FORMER_CERTIFICATES, (at) => cert(`s.${at}`))],
    gone: ['trust:old.1@2', 'cert:old.1@1'],
  },
  {
    why: 'members keep their certificates',
    rows: [cert('member'), ...many(MAX_FORMER_CERTIFICATES, (at) => cert(`s.${at}`))],
    gone: [],
  },
  {
    why: 'a former member with a pending request keeps its certificate',
    rows: [
      cert('old.1'),
      recordWrite('request', 'old.1', { name: 'x', csr: 'x' }),
      ...many(MAX_FORMER_CERTIFICATES, (at) => cert(`s.${at}`)),
    ],
    gone: [],
  },
  {
    why: 'used and expired tokens go beyond the limit, valid ones stay',
    rows: [
      token('good', { expiresAt: NOW + 1 }),
      token('used', { expiresAt: NOW + 1, used }),
      token('over', { expiresAt: NOW }),
      ...many(MAX_SPENT_TOKENS, (at) => token(`t${at}`, { expiresAt: 0 })),
    ],
    gone: ['join:used@2', 'join:over@3'],
  },
])('$why: $gone', ({ rows, gone }) => {
  expect(prune(rows, ['member'])).toEqual(gone);
});

test('one entry of the log changes a limited number of records, and removes both records of a member', () => {
  const rows = many(MAX_FORMER_CERTIFICATES + 100, (at) => [cert(`s.${at}`), trust(`s.${at}`)]).flat();
  const gone = prune(rows);
  expect(gone).toHaveLength(MAX_RECORD_WRITES);
  expect(gone.slice(-2)).toEqual(['trust:s.31@64', 'cert:s.31@63']);
});

test('a swarm prunes its tokens', async () => {
  const swarm = await secured();
  const rows = many(MAX_SPENT_TOKENS + 40, (at) => token(`t${at}`, { expiresAt: 1 }));
  for (let from = 0; from < rows.length; from += MAX_RECORD_WRITES) {
    const writes = rows.slice(from, from + MAX_RECORD_WRITES);
    await swarm.client.execute({ kind: 'record', writes });
  }
  const { joinTokens } = await swarm.untilState((state) => state.joinTokens.expired <= MAX_SPENT_TOKENS);
  expect(joinTokens).toEqual({ open: 0, used: 0, expired: MAX_SPENT_TOKENS });
});
