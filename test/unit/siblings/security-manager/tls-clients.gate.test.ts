import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import { nodeId } from '#base/values/ids.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import type { LinkCredentials, LinkRole } from '#consensus/transport/port.ts';
import type { Authority } from '#siblings/security-manager/authority.ts';
import { authorize, formatLinkToken, hashSecret, newSecret } from '#siblings/security-manager/authorization.ts';
import { readRecords, recordWrite } from '#siblings/security-manager/records.ts';
import type { KeyPair } from '#swarm/data-dir/security-folder.ts';
import {
  authority,
  certify,
  credentials,
  HOUR_MS,
  trustIn,
  x509,
} from '../../../support/siblings/security-manager/pki.ts';
import { createWsLab, identityOf, type WsLab } from '../../../support/transport/ws-lab.ts';
import { NO_RECORDS, securityOf, tlsConfig } from './tls-config.ts';

const A = nodeId('a');
let lab: WsLab;
let ca: Authority;
beforeEach(async () => {
  lab = createWsLab();
  ca = await authority();
});
afterEach(() => lab.dispose());

describe('clients under TLS', () => {
  const secret = newSecret();
  const known = { createdAt: 0, expiresAt: null };
  const rows = [
    recordWrite('client', 'reader', { role: 'read', hash: hashSecret(secret), ...known }),
    recordWrite('client', 'worker', { role: 'work', ...known }),
    recordWrite('client', 'past', { role: 'work', hash: hashSecret(secret), createdAt: 0, expiresAt: 1 }),
    recordWrite('join', 'j1', { hash: hashSecret(secret), createdAt: 0, expiresAt: Date.now() + HOUR_MS }),
    recordWrite('join', 'j2', { hash: hashSecret(secret), createdAt: 0, expiresAt: 1 }),
    recordWrite('join', 'j3', {
      hash: hashSecret(secret),
      createdAt: 0,
      expiresAt: Date.now() + HOUR_MS,
      used: { memberId: 'x', name: 'x', at: 1 },
    }),
  ];
  const records = readRecords(rows.map(({ key, value = '' }) => ({ key, value, version: 1 })));

  async function roleOf(token: string, own?: (by: Authority) => Promise<KeyPair>): Promise<LinkRole | SwarmError> {
    const roles: LinkRole[] = [];
    const a = await lab.join(A, {
      ...securityOf(await tlsConfig(ca, 'a', { records })),
      onClient: ({ role }) => {
        roles.push(role);
        return { onRequests: () => undefined, onClosed: () => undefined };
      },
    });
    const shown: LinkCredentials = credentials(own === undefined ? undefined : await own(ca), [ca.certificate]);
    try {
      const link = await openClientLink({
        url: a.server.url,
        identity: identityOf('cli', { token }),
        credentials: shown,
      });
      await link.close();
      return roles[0] ?? 'newcomer';
    } catch (error) {
      return error as SwarmError;
    }
  }

  test.each([
    { why: 'the token of this machine', token: 'secret', role: 'member' },
    {
      why: 'a token with role read',
      token: formatLinkToken({ kind: 'client', name: 'reader', secret }),
      role: 'read',
    },
    { why: 'a join token', token: formatLinkToken({ kind: 'join', name: 'j1', secret }), role: 'newcomer' },
  ])('$why gives the role $role', async ({ token, role }) => {
    expect(await roleOf(token)).toBe(role);
  });

  test.each([
    { why: 'of a known client', name: 'worker', kind: 'client', role: 'work' },
    { why: 'of a member', name: 'b', kind: 'member', role: 'member' },
  ] as const)('a certificate $why gives the role $role', async ({ name, kind, role }) => {
    expect(await roleOf('anything', (by) => certify(by, { name, kind }))).toBe(role);
  });

  test.each([
    { why: 'a guessed token', token: 'guess', told: /invalid token/ },
    {
      why: 'another secret',
      token: formatLinkToken({ kind: 'client', name: 'reader', secret: newSecret() }),
      told: /invalid token/,
    },
    {
      why: 'an unknown name',
      token: formatLinkToken({ kind: 'client', name: 'who', secret }),
      told: /invalid token/,
    },
    {
      why: 'a token of a client that has only a certificate',
      token: formatLinkToken({ kind: 'client', name: 'worker', secret }),
      told: /invalid token/,
    },
    {
      why: 'expired access',
      token: formatLinkToken({ kind: 'client', name: 'past', secret }),
      told: /has expired/,
    },
    {
      why: 'an expired join token',
      token: formatLinkToken({ kind: 'join', name: 'j2', secret }),
      told: /has expired/,
    },
    {
      why: 'a used join token',
      token: formatLinkToken({ kind: 'join', name: 'j3', secret }),
      told: /already been used/,
    },
  ])('$why is refused', async ({ token, told }) => {
    expect(await roleOf(token)).toMatchObject({ code: 'UNAUTHORIZED', message: expect.stringMatching(told) });
  });

  test('a valid token does not make up for an invalid certificate', async () => {
    const foreign = await authority();
    const answer = await roleOf('secret', () => certify(foreign, { name: 'b' }));
    expect(answer).toMatchObject({ code: 'UNAUTHORIZED' });
  });

  test('the secret of another machine is refused', () => {
    const view = {
      clusterId: 'test',
      localToken: 'secret',
      trust: trustIn([ca.certificate]),
      records: NO_RECORDS,
    };
    const claim = {
      kind: 'client',
      clusterId: 'test',
      nodeId: 'cli',
      token: 'secret',
      certificate: undefined,
      isLocal: false,
    } as const;
    expect(authorize(claim, view, Date.now())).toMatchObject({ ok: false });
    expect(authorize({ ...claim, isLocal: true }, view, Date.now())).toEqual({ ok: true, value: 'member' });
  });

  test('a member links to others only in its own name', async () => {
    const certificate = x509(await certify(ca, { name: 'b' }));
    const trust = trustIn([ca.certificate]);
    const view = { clusterId: 'test', localToken: 'secret', trust, records: NO_RECORDS };
    const roleAs = (name: string) => {
      const claim = { kind: 'peer', clusterId: 'test', nodeId: name, token: 'secret', certificate } as const;
      return authorize({ ...claim, isLocal: false }, view, Date.now());
    };
    expect(roleAs('b')).toEqual({ ok: true, value: 'member' });
    expect(roleAs('a')).toMatchObject({ ok: false, error: { code: 'UNAUTHORIZED' } });
  });

  test('a client refuses a server of another authority, and sends nothing', async () => {
    const foreign = await authority();
    const a = await lab.join(A, securityOf(await tlsConfig(foreign, 'a')));
    const opening = openClientLink({
      url: a.server.url,
      identity: identityOf('cli'),
      credentials: credentials(undefined, [ca.certificate]),
    });
    await expect(opening).rejects.toMatchObject({
      code: 'UNAUTHORIZED',
      message: expect.stringMatching(/untrusted certificate authority/),
    });
  });
});
