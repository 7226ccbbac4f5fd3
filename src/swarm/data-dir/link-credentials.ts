import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { certifiedIdentity, type LinkCredentials } from '#consensus/transport/port.ts';
import {
  checkSecurityFolder,
  isSecured,
  type KeyPair,
  readBundle,
  readKeyPair,
  readRevoked,
} from './security-folder.ts';

export interface Trust {
  readonly authorities: readonly X509Certificate[];
  /** Names of members, and of clients as `client/NAME`. */
  readonly revoked: ReadonlySet<string>;
}

/**
 * The certificate that a client of the swarm in `folder` shows at `url`, and those that it trusts. Undefined for a link
 * without TLS, which is only possible within this machine.
 *
 * @throws SwarmError UNAUTHORIZED for a link without TLS to another machine.
 */
export function credentialsFor(folder: SwarmFolder, url: string): LinkCredentials | undefined {
  const { protocol, hostname } = new URL(url);
  if (protocol === 'wss:') {
    if (!isSecured(folder)) return undefined;
    checkSecurityFolder(folder);
    const trust = trustOf(folder);
    // Without a valid certificate, the token of the folder still works on this machine.
    return credentialsWith(readBundle(folder), trust, validKeyPair(folder, trust));
  }
  if (isLoopback(hostname)) return undefined;
  throw new SwarmError(
    'UNAUTHORIZED',
    `refusing to connect to remote address ${url} without TLS: the traffic could be intercepted. Run "raft-manager security init" on the machine that created the swarm, and join with a wss:// URL`,
    { url },
  );
}

/** Credentials that show `own`, if given, and accept certificates according to `trust`. */
export function credentialsWith(ca: string, trust: Trust, own: KeyPair | undefined): LinkCredentials {
  return {
    ca,
    ...(own === undefined ? {} : { own }),
    objection: (certificate) => whyDistrusted(certificate, trust, Date.now()),
  };
}

/** Why a certificate is not accepted; undefined if it is. */
export function whyDistrusted(certificate: X509Certificate, trust: Trust, now: number): string | undefined {
  return distrustOf(certificate, trust, now)?.message;
}

/** The same as an error for the owner of the certificate: `REVOKED`, or `UNAUTHORIZED` for all other reasons. */
export function distrustOf(
  certificate: X509Certificate,
  { authorities, revoked }: Trust,
  now: number,
): SwarmError | undefined {
  const refuse = (why: string): SwarmError => new SwarmError('UNAUTHORIZED', why);
  const identity = certifiedIdentity(certificate);
  if (identity === undefined) return refuse('the certificate does not identify a swarm member');
  const name = identity.kind === 'member' ? identity.name : `client/${identity.name}`;
  const isOurs = authorities.some((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
  if (!isOurs) return refuse(`the certificate of ${name} was issued by an untrusted certificate authority`);
  if (revoked.has(name)) return new SwarmError('REVOKED', `the certificate of ${name} was revoked`);
  if (Date.parse(certificate.validTo) <= now)
    return refuse(`the certificate of ${name} expired on ${certificate.validTo}`);
  if (Date.parse(certificate.validFrom) > now) {
    return refuse(`the certificate of ${name} is not valid before ${certificate.validFrom}; check for clock skew`);
  }
  return undefined;
}

export function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

function trustOf(folder: SwarmFolder): Trust {
  return { authorities: certificatesIn(readBundle(folder)), revoked: readRevoked(folder) };
}

/** A valid certificate of any instance in this folder, which must use TLS. */
export function validKeyPair(folder: SwarmFolder, trust = trustOf(folder)): KeyPair | undefined {
  const nodes = join(folder.security, 'nodes');
  const names = existsSync(nodes) ? readdirSync(nodes).sort() : [];
  const now = Date.now();
  return names
    .flatMap((name) => readKeyPair(folder, name as NodeId) ?? [])
    .find(({ certificate }) => whyDistrusted(new X509Certificate(certificate), trust, now) === undefined);
}

/**
 * Checks that instances which listen on `host` use TLS, unless only this machine can reach them. `remedy`: the commands
 * that set up TLS, for the message.
 *
 * @throws SwarmError BAD_INPUT
 */
export function checkExposure(host: string, secured: boolean, remedy: string): void {
  if (secured || isLoopback(host)) return;
  const message = `refusing to listen on ${host} without TLS: an attacker on that network could read the swarm token and join. Run ${remedy}`;
  throw new SwarmError('BAD_INPUT', message, { host });
}

const LOOPBACK_NAMES: ReadonlySet<string> = new Set(['localhost', '::1', '[::1]']);

/** True for an address that other machines cannot reach. */
export function isLoopback(host: string): boolean {
  return LOOPBACK_NAMES.has(host) || (isIPv4(host) && host.startsWith('127.'));
}
