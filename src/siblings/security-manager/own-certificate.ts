import { X509Certificate } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { certifiedIdentity, type LinkReport } from '#consensus/transport/port.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { withClient } from '#swarm/client/client.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { certificatesIn, type Trust, validKeyPair, whyDistrusted } from '#swarm/data-dir/link-credentials.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import {
  isSecured,
  type KeyPair,
  pendingKey,
  readBundle,
  readKeyPair,
  readRevoked,
  settlePendingKey,
  writeKeyPair,
  writeRevoked,
} from '#swarm/data-dir/security-folder.ts';
import { recordOperatorAction } from './audit-log.ts';
import {
  createRequest,
  hasAuthorityKey,
  issue,
  loadAuthority,
  matchesKey,
  newKey,
  publicHalf,
  readCertificateLife,
  signProof,
} from './authority.ts';
import { hashSecret, newSecret } from './authorization.ts';
import { NAMESPACE, querySecurityRecords, readRecords, recordWrite, type SecurityRecords } from './records.ts';

export interface Holder {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly memberId: NodeId;
}

/**
 * The certificate that an instance starts with: its own if it is valid, or a new one if the key of the
 * authority is on this machine. Undefined: it has to request one from the swarm.
 */
export async function certificateAtStart(holder: Holder, now: Date): Promise<KeyPair | undefined> {
  const { folder, name, memberId } = holder;
  const pair = readKeyPair(folder, name);
  if (pair !== undefined && whyUnusable(pair, holder, now) === undefined) return pair;
  const place = localAuthorityFolder(folder);
  const authority = place === undefined ? undefined : loadAuthority(place);
  if (place === undefined || authority === undefined) return undefined;
  const key = newKey();
  const { clusterId } = loadRoster(folder);
  const certificate = await issue({
    authority,
    identity: { clusterId, kind: 'member', name: memberId },
    publicKey: publicHalf(key),
    from: now,
    until: new Date(now.getTime() + readCertificateLife(place)),
  });
  const made = { certificate, key };
  writeKeyPair(folder, name, made);
  return made;
}

function whyUnusable({ certificate }: KeyPair, { folder, memberId }: Holder, now: Date): string | undefined {
  const x509 = new X509Certificate(certificate);
  const identity = certifiedIdentity(x509);
  if (identity?.name !== memberId) return `its certificate was issued to ${identity?.name ?? 'an unknown subject'}`;
  if (identity.clusterId !== loadRoster(folder).clusterId) return 'its certificate belongs to another cluster';
  const trust = { authorities: certificatesIn(readBundle(folder)), revoked: readRevoked(folder) };
  return whyDistrusted(x509, trust, now.getTime());
}

export function missingCertificate({ folder, memberId }: Holder): SwarmError {
  const message = `${memberId} has no valid certificate, and ${folder.security} has no CA key to sign one. Run "raft-manager security token" on the machine that created the swarm, then "raft-manager agent FILE --join wss://… --token TOKEN" on this machine`;
  return new SwarmError('UNAUTHORIZED', message);
}

/** This folder, or the swarm's folder on this machine that the instance belongs to. */
function localAuthorityFolder(folder: SwarmFolder): SwarmFolder | undefined {
  return placesOf(folder).find(hasAuthorityKey);
}

function placesOf(folder: SwarmFolder): readonly SwarmFolder[] {
  const { beside } = loadRoster(folder);
  return [folder, ...(beside === undefined ? [] : [swarmFolder(beside)])];
}

/** The part of the transport server that depends on trust. */
export interface SecuredServer {
  recheck(): void;
  /** Default: all peers. */
  renewLinks(peers?: readonly string[]): Promise<void>;
  links(): readonly LinkReport[];
}

/** Security state of one instance, shared by the parts of this sibling. */
export interface SecurityContext extends Holder {
  readonly machine: TaskMachine;
  readonly isSecured: boolean;
  /** The run whose host has added this instance as a worker. */
  readonly runKey?: string | undefined;
  /** The certificate shown now; undefined without TLS. */
  pair: KeyPair | undefined;
  trust: Trust | undefined;
  /** The trusted authorities as PEM. Other instances of this folder may be one step ahead. */
  bundle: string;
  records: SecurityRecords;
  server: SecuredServer | undefined;
  /** This instance was revoked. */
  onRevoked(): void;
}

export function setTrust(context: SecurityContext, bundle: string, revoked: ReadonlySet<string>): void {
  context.bundle = bundle;
  context.trust = { authorities: certificatesIn(bundle), revoked };
}

export function readSecurityRecords(machine: TaskMachine): SecurityRecords {
  return readRecords([...machine.records.values()].filter(({ namespace }) => namespace === NAMESPACE));
}

function revokedError({ memberId, name, folder }: Holder): SwarmError {
  const message = `${memberId} was revoked, and all members reject its connections. To rejoin under a new id, run "raft-manager security token" on the machine that created the swarm and join with --token, or, if this machine holds the CA key, move ${folder.nodeFolder(name)} aside`;
  return new SwarmError('REVOKED', message, { memberId });
}

/** True if this folder knows that the instance was revoked. */
export function isRevoked({ folder, memberId }: Holder): boolean {
  return readRevoked(folder).has(memberId);
}

/** @throws SwarmError REVOKED if this folder knows that the instance was revoked */
export function checkNotRevoked(holder: Holder): void {
  if (isRevoked(holder)) throw revokedError(holder);
}

/** A function that stores the revocation and calls `onRevoked`, the first time it is called. */
export function onceRevoked(holder: Holder, onRevoked: (error: SwarmError) => void): () => void {
  let isKnown = false;
  return () => {
    if (isKnown) return;
    isKnown = true;
    const { folder, memberId } = holder;
    const names = readRevoked(folder);
    if (!names.has(memberId)) writeRevoked(folder, [...names, memberId]);
    // The caller may still be starting the instance.
    queueMicrotask(() => onRevoked(revokedError(holder)));
  };
}

/** This folder, or that of the swarm beside which it has joined, if an instance there has a valid certificate. */
function certifiedNeighbour(folder: SwarmFolder): SwarmFolder | undefined {
  return placesOf(folder).find((place) => isSecured(place) && validKeyPair(place) !== undefined);
}

/** Records a join token as issued and used, which any member may do. Its secret exists nowhere. */
function vouchFor({ memberId, name }: Holder, request: RecordWrite, swarm: TaskClient): Promise<void> {
  const at = Date.now();
  const token = { hash: hashSecret(newSecret()), createdAt: at, expiresAt: at, used: { memberId, name, at } };
  const detail = `${name} joined beside another instance of its machine`;
  const event = { by: memberId, subject: `member ${memberId}`, kind: 'joined', detail } as const;
  return recordOperatorAction(swarm, event, [recordWrite('join', memberId, token), request]);
}

const CERTIFICATE_TIMEOUT_MS = 60_000;
const POLL_MS = 100;

/**
 * Requests a certificate for an instance with a new id. If it lost its data, its former key proves its name; for a new one,
 * another instance of this machine vouches. Undefined if there is neither.
 *
 * @throws SwarmError TIMEOUT if no authority signs; NOT_RUNNING, NO_QUORUM if the swarm cannot be reached
 */
export async function requestCertificate(
  holder: Holder,
  former: string | undefined,
  version: string,
): Promise<KeyPair | undefined> {
  const { folder, name, memberId } = holder;
  const before = readKeyPair(folder, name);
  const asker = before === undefined ? certifiedNeighbour(folder) : former && folder;
  if (!asker) return undefined;
  const key = pendingKey(folder, name, newKey);
  const csr = await createRequest(key);
  return withClient({ folder: asker, name: `certify-${process.pid}`, version, except: name }, async (swarm) => {
    const request = recordWrite('request', memberId, {
      name,
      csr,
      ...(before && former && { former, proof: signProof(before.key, csr) }),
    });
    if (before === undefined) await vouchFor(holder, request, swarm);
    else await swarm.execute({ kind: 'record', writes: [request] });
    const deadline = performance.now() + CERTIFICATE_TIMEOUT_MS;
    for (; performance.now() < deadline; await delay(POLL_MS)) {
      const { cert, request: pending } = await querySecurityRecords(swarm);
      const certificate = cert.get(memberId)?.value.certificate;
      if (certificate !== undefined && matchesKey(certificate, key)) {
        settlePendingKey(folder, name, { certificate, key });
        return { certificate, key };
      }
      if (!pending.has(memberId)) return undefined;
    }
    const message = `timed out waiting for the certificate of ${memberId} to be signed; start an instance on the machine that holds the CA key`;
    throw new SwarmError('TIMEOUT', message);
  });
}
