import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { TaskMachine } from '#domain/machine/machine.ts';
import { decodeRequest, encodeRequest } from '#siblings/quorum-manager/requests.ts';
import { verifyRequest } from '#siblings/security-manager/authority.ts';
import { authorize, formatJoinToken, hashSecret, parseJoinToken } from '#siblings/security-manager/authorization.ts';
import type { SecurityContext } from '#siblings/security-manager/own-certificate.ts';
import { readRecords } from '#siblings/security-manager/records.ts';
import { createRequestHandler } from '#siblings/security-manager/request-handler.ts';
import { pack } from '#swarm/client/wire.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { HOUR_MS, trustIn } from '../../support/siblings/security-manager/pki.ts';
import { isClean, refusing, type Target } from './targets.ts';

const SECRET = 'a-secret-of-32-characters-or-so_';
/** Stored, because new keys and signatures would give other inputs for the same seed. */
const PEM: Readonly<Record<'authority' | 'member' | 'client' | 'foreign' | 'request', string> & { validAt: number }> =
  JSON.parse(readFileSync(new URL('certificates.json', import.meta.url), 'utf8'));
const NOW = PEM.validAt;
const nothing = async (): Promise<void> => undefined;

const RECORDS = {
  'join:t1': { hash: hashSecret(SECRET), createdAt: NOW, expiresAt: NOW + HOUR_MS },
  'client:c1': { role: 'work', hash: hashSecret(SECRET), createdAt: NOW, expiresAt: null },
  'revoked:n9': { at: NOW, why: 'lost' },
  'cert:n1': { name: 'n1', certificate: 'x' },
  'request:n1': { name: 'n1', csr: 'x', former: 'n0', proof: 'x' },
  'trust:n1': { authorities: ['x'], shows: 'y' },
};
const raw = Object.entries(RECORDS).map(([key, value]) => ({
  key,
  value: JSON.stringify(value),
  version: 1,
}));

/** The request handler of a swarm without tokens: it parses every request, and then refuses it. */
function handler() {
  const machine = new TaskMachine();
  const guarded = { isSecured: true, machine, folder: {}, server: { links: () => [] }, bundle: '' };
  const host = { id: 'n1', readBarrier: nothing } as unknown as PluginHost;
  return createRequestHandler({ context: guarded as unknown as SecurityContext, host, nextChange: nothing });
}

async function refusingLater(work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isClean(error)) throw error;
  }
}

const derOf = (pem: string): Buffer => Buffer.from(pem.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64');

const pemOf = (der: Uint8Array, what: string): string =>
  `-----BEGIN ${what}-----\n${Buffer.from(der).toString('base64')}\n-----END ${what}-----\n`;

/** A certificate as OpenSSL parses it in the handshake; undefined when that fails. */
function certificateOf(der: Buffer): X509Certificate | undefined {
  try {
    return new X509Certificate(der);
  } catch {
    return undefined;
  }
}

/** Untrusted input for the security manager and the quorum manager. */
export function createSecurityTargets(): readonly Target[] {
  const csr = PEM.request;
  const ask = handler();
  const view = {
    clusterId: 'test',
    localToken: SECRET,
    trust: trustIn([PEM.authority]),
    records: readRecords(raw),
  };
  const claim = { kind: 'client', clusterId: 'test', nodeId: 'n1', isLocal: true } as const;
  return [
    {
      name: 'certificates',
      share: 2,
      seeds: [PEM.member, PEM.client, PEM.foreign].map(derOf),
      feed(der) {
        const certificate = certificateOf(der);
        if (certificate === undefined) return;
        for (const kind of ['peer', 'client'] as const) {
          authorize({ ...claim, kind, token: '', certificate }, view, NOW);
        }
      },
    },
    {
      name: 'requests for certificates',
      share: 2,
      seeds: [derOf(csr)],
      feed: (der) => refusingLater(() => verifyRequest(pemOf(der, 'CERTIFICATE REQUEST'))),
    },
    {
      name: 'requests to the security manager',
      share: 2,
      seeds: [
        pack({ kind: 'enrol', token: 't1', secret: SECRET, name: 'n2', csr }),
        pack({ kind: 'enrol', token: 't1', secret: SECRET, name: 'n2', csr, memberId: 'n1', proof: 'x' }),
        pack({ kind: 'links' }),
      ],
      feed: (bytes) => refusingLater(async () => ask(bytes, {} as never)),
    },
    {
      name: 'tokens',
      share: 2,
      seeds: [`rm-client:c1:${SECRET}`, `rm-join:t1:${SECRET}`, SECRET, joinToken()].map((text) => Buffer.from(text)),
      feed(bytes) {
        const token = bytes.toString();
        authorize({ ...claim, token, certificate: undefined }, view, NOW);
        authorize({ ...claim, token, certificate: undefined }, { ...view, trust: undefined }, NOW);
        refusing(() => parseJoinToken(token));
      },
    },
    {
      name: 'records of the security manager',
      share: 1,
      seeds: raw.map(({ key, value }) => Buffer.from(`${key} ${value}`)),
      feed(bytes) {
        const [key = '', ...value] = bytes.toString().split(' ');
        readRecords([{ key, value: value.join(' '), version: 1 }]);
      },
    },
    {
      name: 'requests to the quorum manager',
      share: 2,
      seeds: [
        encodeRequest({ op: 'status' }, false),
        encodeRequest({ op: 'plan', wish: { strategy: 'hybrid', voters: 5 } }, true),
        encodeRequest({ op: 'auto', changes: { auto: true, coolDownMs: 1_000 } }, false),
        encodeRequest({ op: 'weigh', id: 'n1' as never, weight: 1.5 }, false),
        encodeRequest({ op: 'place', id: 'n1' as never, domain: 'rack-1' }, false),
      ],
      feed: (bytes) => refusing(() => decodeRequest(bytes)),
    },
  ];
}

function joinToken(): string {
  return formatJoinToken({ clusterId: 'test', pin: 'a'.repeat(64), name: 't1', secret: SECRET });
}
