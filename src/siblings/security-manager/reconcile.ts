import { X509Certificate } from 'node:crypto';
import { members } from '#base/protocol/state.ts';
import { present } from '#base/values/present.ts';
import type { LinkReport } from '#consensus/transport/port.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import { certificatesIn } from '#swarm/data-dir/link-credentials.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { pendingKey, settlePendingKey, writeBundle } from '#swarm/data-dir/security-folder.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { memberStore, writeWithAudit } from './audit-log.ts';
import {
  createRequest,
  DAY_MS,
  fingerprintOf,
  issue,
  loadAuthority,
  matchesKey,
  newKey,
  promoteNextAuthority,
  readCertificateLife,
  signProof,
  validityOf,
  verifyProof,
  verifyRequest,
  writeCertificateLife,
} from './authority.ts';
import { type SecurityContext, setTrust } from './own-certificate.ts';
import {
  type CaRecord,
  pruneRecords,
  type RequestRecord,
  recordWrite,
  type SecurityRecords,
  SINGLETON,
} from './records.ts';

/** A certificate is renewed with a third of its life left: time for the operator to act if that fails. */
const RENEW_AT = 1 / 3;

/** One pass over the state. */
interface Reconciliation {
  readonly context: SecurityContext;
  readonly host: PluginHost;
  readonly now: Date;
}

/**
 * Brings this instance, and the swarm if it is the instance's turn, to the state that the log's records ask
 * for. Every step depends only on the records, so restarts do no harm, and a step that is done writes
 * nothing. The order of the steps matters.
 */
export async function reconcile(round: Reconciliation): Promise<void> {
  const { context, host } = round;
  await adoptBundle(context);
  await adoptCertificate(round);
  await renewOutdatedLinks(round);
  const writes = [
    ...publishAuthority(round),
    ...publishCertificate(context),
    ...publishTrust(context),
    ...(await requestRenewal(round)),
  ];
  if (writes.length > 0) await propose(host, writes);
  for (const [memberId, found] of context.records.request) await signPendingRequest(round, memberId, found.version);
  await advanceRotation(round);
  await pruneLog(round);
  settleAuthority(context);
}

/** Polling interval during a rotation, when no event tells which members become reachable. */
const ROTATION_POLL_MS = 2_000;

/** When to reconcile next if no event comes before. */
export function nextReconciliationAt({ pair, records }: SecurityContext, now: number): number | undefined {
  if (pair === undefined) return undefined;
  // Clients are cut off when their access expires.
  const ends = [...records.client.values()].map(({ value }) => value.expiresAt ?? Number.POSITIVE_INFINITY);
  const isRotating = caOf(records)?.phase === 'issue';
  const looks = isRotating ? [now + ROTATION_POLL_MS] : [];
  return Math.min(timeWithLeft(RENEW_AT, pair.certificate), ...looks, ...ends.filter((end) => end > now));
}

/** When a certificate has this share of its life left. */
function timeWithLeft(share: number, certificate: string): number {
  const { from, until } = validityOf(certificate);
  return until - (until - from) * share;
}

async function propose(host: PluginHost, writes: readonly RecordWrite[]): Promise<void> {
  await host.execute({ kind: 'record', writes });
}

async function adoptBundle(context: SecurityContext): Promise<void> {
  const ca = caOf(context.records);
  if (ca === undefined || context.trust === undefined) return;
  const bundle = ca.trusted.map((pem) => `${pem.trim()}\n`).join('');
  if (bundle === context.bundle) return;
  // Open links still show older certificates. They are replaced while both authorities are trusted.
  if (ca.phase === 'steady') await context.server?.renewLinks();
  writeBundle(context.folder, bundle);
  setTrust(context, bundle, context.trust.revoked);
  context.server?.recheck();
}

/** The requested certificate has arrived. */
async function adoptCertificate({ context }: Reconciliation): Promise<void> {
  const { folder, memberId, name, pair, records } = context;
  const certificate = records.cert.get(memberId)?.value.certificate;
  if (certificate === undefined || certificate === pair?.certificate) return;
  const key = pendingKey(folder, name, newKey);
  if (!matchesKey(certificate, key)) return;
  context.pair = { certificate, key };
  settlePendingKey(folder, name, context.pair);
  context.server?.recheck();
  await context.server?.renewLinks();
}

/**
 * An open link shows the certificate that the peer had when it was dialled. It is opened again after a
 * renewal, before the old certificate expires.
 */
async function renewOutdatedLinks({ context: { records, server } }: Reconciliation): Promise<void> {
  const isOld = ({ peer, direction, certificate }: LinkReport): boolean => {
    const shows = records.trust.get(peer)?.value.shows;
    return direction === 'out' && shows !== undefined && certificate !== shows;
  };
  const old = (server?.links() ?? []).filter(isOld).map(({ peer }) => peer);
  if (old.length > 0) await server?.renewLinks(old);
  // Certificates expire without any event.
  server?.recheck();
}

/** The first instance with the key of the authority publishes it. */
function publishAuthority({ context: { bundle, folder, records } }: Reconciliation): readonly RecordWrite[] {
  if (records.ca.has(SINGLETON)) return [];
  const authority = loadAuthority(folder);
  if (authority === undefined) return [];
  const trusted = certificatesIn(bundle).map(String);
  const ca: CaRecord = {
    phase: 'steady',
    trusted,
    signing: fingerprintOf(authority.certificate),
    lifeMs: readCertificateLife(folder),
    without: [],
  };
  return [recordWrite('ca', SINGLETON, ca, 0)];
}

/** Publishes a certificate that was signed on this machine at the start. */
function publishCertificate({ memberId, name, pair, records, runKey }: SecurityContext): readonly RecordWrite[] {
  const known = records.cert.get(memberId);
  if (pair === undefined || known?.value.certificate === pair.certificate) return [];
  // The log holds a newer one: it was requested, and is adopted next.
  if (known !== undefined && issuedAt(known.value.certificate) > issuedAt(pair.certificate)) return [];
  const announced = { ...known?.value, name, certificate: pair.certificate, ...present({ runKey }) };
  return [recordWrite('cert', memberId, announced, known?.version ?? 0)];
}

function issuedAt(certificate: string): number {
  return Date.parse(new X509Certificate(certificate).validFrom);
}

function publishTrust({ bundle, memberId, pair, records }: SecurityContext): readonly RecordWrite[] {
  if (pair === undefined) return [];
  const authorities = certificatesIn(bundle).map(fingerprintOf);
  const shows = fingerprintOf(pair.certificate);
  const known = records.trust.get(memberId)?.value;
  const isKnown = known?.authorities.join() === authorities.join() && known.shows === shows;
  return isKnown ? [] : [recordWrite('trust', memberId, { authorities, shows })];
}

/** Requests a new certificate shortly before the old one expires, or in a rotation. */
async function requestRenewal(round: Reconciliation): Promise<readonly RecordWrite[]> {
  const { folder, memberId, name, pair, records } = round.context;
  if (pair === undefined || records.request.has(memberId)) return [];
  if (round.now.getTime() < timeWithLeft(RENEW_AT, pair.certificate) && !isOwnTurn(round)) return [];
  const key = pendingKey(folder, name, newKey);
  const csr = await createRequest(key);
  return [recordWrite('request', memberId, { name, csr, proof: signProof(pair.key, csr) }, 0)];
}

/**
 * Members take turns in order of their names, so that few links are opened at a time. Unreachable members are
 * skipped, as they would block all others.
 */
function isOwnTurn({ context, host }: Reconciliation): boolean {
  const ca = caOf(context.records);
  if (ca?.phase !== 'issue' || context.pair === undefined) return false;
  // The new certificate is adopted, but not published yet.
  if (isSignedBy(ca, context.pair.certificate)) return false;
  const linked = new Set<string>(context.server?.links().map(({ peer }) => peer));
  const row = withoutNewCertificate(ca, context.records, members(host.status().configuration));
  return row.find((id) => id === context.memberId || linked.has(id)) === context.memberId;
}

/** Members that do not show a certificate of the signing authority yet, in the order of their turns. */
export function withoutNewCertificate(
  ca: CaRecord,
  { cert, trust }: SecurityRecords,
  all: readonly string[],
): readonly string[] {
  const hasOne = (id: string): boolean => {
    const certificate = cert.get(id)?.value.certificate;
    if (certificate === undefined || !isSignedBy(ca, certificate)) return false;
    return trust.get(id)?.value.shows === fingerprintOf(certificate);
  };
  return [...all].sort().filter((id) => !ca.without.includes(id) && !hasOne(id));
}

function isSignedBy({ signing, trusted }: CaRecord, certificate: string): boolean {
  const authority = trusted.find((pem) => fingerprintOf(pem) === signing);
  return authority !== undefined && new X509Certificate(certificate).verify(new X509Certificate(authority).publicKey);
}

/** Members that do not trust all authorities of the rotation yet. */
export function withoutNewTrust(
  { trusted, without }: CaRecord,
  { trust }: SecurityRecords,
  all: readonly string[],
): readonly string[] {
  const wanted = trusted.map(fingerprintOf);
  const trusts = (id: string): boolean =>
    wanted.every((one) => trust.get(id)?.value.authorities.includes(one) === true);
  return [...all].sort().filter((id) => !without.includes(id) && !trusts(id));
}

/** Several instances may hold the key: the first certificate in the log counts. */
async function signPendingRequest(
  { context, host, now }: Reconciliation,
  memberId: string,
  version: number,
): Promise<void> {
  const { folder, records } = context;
  const ca = caOf(records);
  const request = records.request.get(memberId)?.value;
  const authority = ca === undefined ? undefined : loadAuthority(folder, ca.signing);
  if (ca === undefined || request === undefined || authority === undefined) return;
  const gone = recordWrite('request', memberId, undefined, version);
  const why = whyNotSigned(memberId, request, records);
  if (why !== undefined) {
    host.onTrouble(new Error(`rejected the certificate request of ${memberId}: ${why}`));
    return propose(host, [gone]);
  }
  const certificate = await issue({
    authority,
    identity: { clusterId: loadRoster(folder).clusterId, kind: 'member', name: memberId },
    publicKey: await verifyRequest(request.csr),
    from: now,
    until: new Date(now.getTime() + ca.lifeMs),
  });
  const { former = request.former, runKey } = records.cert.get(memberId)?.value ?? {};
  const made = { name: request.name, certificate, ...present({ former, runKey }) };
  await propose(host, [gone, recordWrite('cert', memberId, made)]);
}

/**
 * Why this request for a certificate is refused; undefined if it is valid. The sender has to prove that it is
 * the member, or was a member of the same name before it lost its data, or joined with a token.
 */
export function whyNotSigned(memberId: string, request: RequestRecord, records: SecurityRecords): string | undefined {
  const { name, former, csr, proof } = request;
  if (memberId === '') return 'the request has no member id';
  if (records.revoked.has(memberId)) return `${memberId} was revoked`;
  const known = records.cert.get(memberId)?.value;
  if (known === undefined && former === undefined) {
    const tokens = [...records.join.values()].map(({ value }) => value.used);
    const hasUsedOne = tokens.some((used) => used?.memberId === memberId && used.name === name);
    return hasUsedOne ? undefined : `${memberId} has not used a join token`;
  }
  const shown = known === undefined ? former : memberId;
  if (shown !== undefined && records.revoked.has(shown)) return `${shown} was revoked`;
  const before = shown === undefined ? undefined : records.cert.get(shown)?.value;
  if (before === undefined) return `${shown} has no previous certificate`;
  if (before.name !== name) return `${shown} is named ${before.name}, not ${name}`;
  return verifyProof(before.certificate, csr, proof) ? undefined : `the request is not signed with the key of ${shown}`;
}

/** Takes the next step of a rotation when all members are ready. Only instances with the keys do this. */
async function advanceRotation({ context: { folder, records }, host }: Reconciliation): Promise<void> {
  const found = records.ca.get(SINGLETON);
  if (found === undefined || found.value.phase === 'steady') return;
  if (loadAuthority(folder) === undefined) return;
  const next = nextPhase(found.value, records, members(host.status().configuration));
  if (next === undefined) return;
  const step = recordWrite('ca', SINGLETON, next, found.version);
  if (next.phase !== 'steady') return propose(host, [step]);
  const gone = found.value.trusted.map(fingerprintOf).filter((one) => one !== next.signing);
  const detail = `${next.signing} is now the only CA; ${gone.join(', ')} is no longer trusted`;
  await writeWithAudit(memberStore(host), { by: host.id, subject: 'authority', kind: 'rotation', detail }, [step]);
}

function nextPhase(ca: CaRecord, records: SecurityRecords, all: readonly string[]): CaRecord | undefined {
  if (ca.phase === 'overlap') {
    const next = ca.trusted.map(fingerprintOf).find((one) => one !== ca.signing);
    if (next === undefined || withoutNewTrust(ca, records, all).length > 0) return undefined;
    return { ...ca, phase: 'issue', signing: next };
  }
  if (withoutNewCertificate(ca, records, all).length > 0) return undefined;
  const trusted = ca.trusted.filter((pem) => fingerprintOf(pem) === ca.signing);
  return { ...ca, phase: 'steady', trusted, without: [] };
}

/** Only the leader does this. */
async function pruneLog({ context, host, now }: Reconciliation): Promise<void> {
  const { configuration, role } = host.status();
  if (role !== 'leader') return;
  const writes = pruneRecords(context.records, members(configuration), now.getTime());
  if (writes.length > 0) await propose(host, writes);
}

/**
 * Deletes the key of an authority that is no longer trusted, and stores the certificates' validity for the next start.
 */
function settleAuthority({ folder, records }: SecurityContext): void {
  const ca = caOf(records);
  if (ca?.phase !== 'steady' || loadAuthority(folder, ca.signing) === undefined) return;
  writeCertificateLife(folder, ca.lifeMs);
  promoteNextAuthority(folder, ca.signing);
}

function caOf({ ca }: SecurityRecords): CaRecord | undefined {
  return ca.get(SINGLETON)?.value;
}

/** The share of a certificate's life that is left when a warning is due, if the certificate was not replaced. */
const WARN_AT = 1 / 4;
const AUTHORITY_NOTICE_MS = 180 * DAY_MS;

export function warningAt(certificate: string): number {
  return timeWithLeft(WARN_AT, certificate);
}

/** Warnings for the operator of an instance about certificates that expire. */
export function warningsOf(
  { bundle, memberId, pair }: Pick<SecurityContext, 'bundle' | 'memberId' | 'pair'>,
  now: number,
): readonly string[] {
  const warnings: string[] = [];
  if (pair !== undefined && now >= warningAt(pair.certificate)) {
    const { validTo } = new X509Certificate(pair.certificate);
    warnings.push(
      `the certificate of ${memberId} expires on ${validTo} and has not been renewed; check that an instance is running on the machine that holds the CA key`,
    );
  }
  return pair === undefined ? warnings : [...warnings, ...authorityWarnings(bundle, now)];
}

/** Warnings from half a year before an authority expires. */
export function authorityWarnings(bundle: string, now: number): readonly string[] {
  return certificatesIn(bundle)
    .filter(({ validTo }) => Date.parse(validTo) - now <= AUTHORITY_NOTICE_MS)
    .map(({ validTo }) => `the CA certificate of the swarm expires on ${validTo}; run "raft-manager security rotate"`);
}
