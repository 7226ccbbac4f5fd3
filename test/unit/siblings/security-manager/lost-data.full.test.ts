import { rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { idsOfOneKey, revoke } from '#siblings/security-manager/manager.ts';
import { readRecords, recordWrite } from '#siblings/security-manager/records.ts';
import { GUEST, type Guest, invite, type SecuredSwarm, secured } from './secured-swarm.ts';

/** Removes log and identity. The former id and the key are stored elsewhere. */
function wipe({ folder }: Guest): void {
  rmSync(folder.nodeFolder(GUEST), { recursive: true });
}

async function members({ client }: SecuredSwarm): Promise<readonly string[]> {
  const { configuration } = await client.query({ kind: 'status' });
  return [...configuration.voters, ...configuration.learners];
}

describe('an instance on another machine that has lost its data', () => {
  test.each([
    { why: 'with the same command, though its token is used', way: 'token' },
    { why: 'without a token', way: 'alone' },
  ] as const)('returns under a new id $why, as it still has its key', async ({ way }) => {
    const swarm = await secured();
    const guest = await invite(swarm);
    const first = await guest.come();
    await first.stop();
    wipe(guest);
    const second = await guest.come(way);
    expect(second.id).toMatch(/^guest\.\d+$/);
    expect(second.id).not.toBe(first.id);
    const state = await swarm.untilState(({ certificates }) =>
      certificates.some(({ id, isMember, fingerprint }) => id === second.id && isMember && fingerprint !== null),
    );
    expect(state.certificates).toContainEqual(expect.objectContaining({ id: second.id, name: 'guest' }));
    await swarm.untilState(({ certificates }) => certificates.some(({ id, isMember }) => id === first.id && !isMember));
    expect(await members(swarm)).toEqual(expect.arrayContaining([second.id]));
    const [task] = await second.client.submit([{ prompt: 'anything' }]);
    expect(await second.client.settled([task])).toMatchObject([{ state: 'completed', agent: second.id }]);
    // A thief of the machine may have either key.
    await revoke(swarm.operator, second.id, 'the laptop was stolen');
    expect((await swarm.state()).revoked.map(({ id }) => id).sort()).toEqual([first.id, second.id].sort());
  });

  test('is refused if it was revoked meanwhile', async () => {
    const swarm = await secured();
    const guest = await invite(swarm);
    const first = await guest.come();
    await first.stop();
    await revoke(swarm.operator, first.id, 'the laptop was stolen');
    wipe(guest);
    await expect(guest.come('alone')).rejects.toMatchObject({ message: expect.stringMatching(/revoked/) });
    expect((await swarm.state()).certificates.map(({ id }) => id)).not.toContainEqual(
      expect.stringMatching(new RegExp(`^guest\\.(?!${first.id.slice('guest.'.length)}$)`)),
    );
  });
});

describe('a revocation includes', () => {
  const made = (id: string, former?: string) =>
    recordWrite('cert', id, { name: 'x', certificate: 'x', ...(former === undefined ? {} : { former }) });
  const rows = [
    made('a.1'),
    made('a.2', 'a.1'),
    made('a.3', 'a.2'),
    made('ghost.4', 'a.2'),
    made('b.5'),
    made('b.6', 'b.5'),
  ];
  const records = readRecords(rows.map(({ key, value = '' }) => ({ key, value, version: 1 })));

  test.each([
    { why: 'all former ids, and all ids requested with their keys', who: 'a.2' },
    { why: 'the same ids, whichever of them is named', who: 'ghost.4' },
  ])('$why', ({ who }) => {
    expect([...idsOfOneKey(who, records)].sort()).toEqual(['a.1', 'a.2', 'a.3', 'ghost.4']);
  });

  test('no other member, even if it never had a certificate', () => {
    expect(idsOfOneKey('c.7', records)).toEqual(['c.7']);
  });
});
