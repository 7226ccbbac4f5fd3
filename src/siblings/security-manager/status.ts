import { X509Certificate } from 'node:crypto';
import { members } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { certificatesIn } from '#swarm/data-dir/link-credentials.ts';
import { isSecured, readBundle } from '#swarm/data-dir/security-folder.ts';
import type { Swarm } from '#swarm/port.ts';
import { fingerprintOf, loadAuthority } from './authority.ts';
import { authorityWarnings, warningAt, withoutNewCertificate, withoutNewTrust } from './reconcile.ts';
import { type CaRecord, type ClientRole, querySecurityRecords, type SecurityRecords, SINGLETON } from './records.ts';

interface RotationState {
  readonly phase: 'overlap' | 'issue';
  /** Members that have not completed this phase. */
  readonly waitingFor: readonly string[];
}

interface CertificateState {
  readonly id: string;
  readonly name: string;
  readonly isMember: boolean;
  /** End of its certificate; null if the log has none. */
  readonly expiresAt: string | null;
  readonly fingerprint: string | null;
  readonly isRevoked: boolean;
}

export interface SecurityState {
  readonly secured: boolean;
  readonly authorities: readonly {
    readonly fingerprint: string;
    readonly expiresAt: string;
    readonly signs: boolean;
  }[];
  /** Validity of members' certificates; null if the log does not say. */
  readonly certificateLifeMs: number | null;
  /** The key of the signing authority is on this machine. */
  readonly hasKey: boolean;
  readonly rotation: RotationState | null;
  readonly certificates: readonly CertificateState[];
  readonly clients: readonly {
    readonly name: string;
    readonly role: ClientRole;
    readonly expiresAt: string | null;
  }[];
  readonly joinTokens: { readonly open: number; readonly used: number; readonly expired: number };
  readonly revoked: readonly { readonly id: string; readonly at: string; readonly why: string }[];
  readonly warnings: readonly string[];
}

/** Who has access, by what means and until when. Contains no secret. */
export async function securityState({
  folder,
  swarm,
}: {
  readonly folder: SwarmFolder;
  readonly swarm: Pick<Swarm, 'query'>;
}): Promise<SecurityState> {
  const records = await querySecurityRecords(swarm);
  const { configuration } = await swarm.query({ kind: 'status' });
  const ids = members(configuration);
  const secured = isSecured(folder);
  const ca = records.ca.get(SINGLETON)?.value;
  const now = Date.now();
  const certificates = certificateStates(records, ids);
  return {
    secured,
    authorities: certificatesIn(ca?.trusted.join('\n') ?? (secured ? readBundle(folder) : '')).map((one) => {
      const fingerprint = fingerprintOf(one);
      return { fingerprint, expiresAt: isoOf(one.validTo), signs: fingerprint === ca?.signing };
    }),
    certificateLifeMs: ca?.lifeMs ?? null,
    hasKey: secured && loadAuthority(folder, ca?.signing) !== undefined,
    rotation: ca === undefined ? null : rotationOf(ca, records, ids),
    certificates,
    clients: [...records.client].map(([name, { value }]) => {
      return { name, role: value.role, expiresAt: value.expiresAt === null ? null : isoOf(value.expiresAt) };
    }),
    joinTokens: tokenCounts(records, now),
    revoked: [...records.revoked].map(([id, { value }]) => ({ id, at: isoOf(value.at), why: value.why })),
    warnings: [
      ...certificates.flatMap((one) => warningFor(one, records, now)),
      ...authorityWarnings(ca?.trusted.join('\n') ?? '', now),
    ],
  };
}

function certificateStates({ cert, revoked }: SecurityRecords, ids: readonly NodeId[]): readonly CertificateState[] {
  const all = [...new Set<string>([...ids, ...cert.keys()])].sort();
  return all.map((id) => {
    const known = cert.get(id)?.value;
    const x509 = known === undefined ? undefined : new X509Certificate(known.certificate);
    return {
      id,
      name: known?.name ?? id,
      isMember: ids.some((one) => one === id),
      expiresAt: x509 === undefined ? null : isoOf(x509.validTo),
      fingerprint: x509 === undefined ? null : fingerprintOf(x509),
      isRevoked: revoked.has(id),
    };
  });
}

function warningFor(
  { id, isMember, isRevoked, expiresAt }: CertificateState,
  { cert }: SecurityRecords,
  now: number,
): readonly string[] {
  const certificate = cert.get(id)?.value.certificate;
  if (!isMember || certificate === undefined) return [];
  if (isRevoked) return [`${id} is revoked but still a member; run "raft-manager members remove ${id}"`];
  if (now < warningAt(certificate)) return [];
  return [
    `the certificate of ${id} expires on ${expiresAt} and has not been renewed; check that it is running, and that an instance is running on the machine that holds the CA key`,
  ];
}

function rotationOf(ca: CaRecord, records: SecurityRecords, ids: readonly string[]): RotationState | null {
  if (ca.phase === 'steady') return null;
  const waiting = ca.phase === 'overlap' ? withoutNewTrust(ca, records, ids) : withoutNewCertificate(ca, records, ids);
  return { phase: ca.phase, waitingFor: waiting };
}

function tokenCounts({ join }: SecurityRecords, now: number): SecurityState['joinTokens'] {
  const all = [...join.values()].map(({ value }) => value);
  const used = all.filter((one) => one.used !== undefined).length;
  const expired = all.filter((one) => one.used === undefined && one.expiresAt <= now).length;
  return { open: all.length - used - expired, used, expired };
}

function isoOf(time: string | number): string {
  return new Date(time).toISOString();
}
