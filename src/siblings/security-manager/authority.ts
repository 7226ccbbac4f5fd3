import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  sign,
  verify,
  type webcrypto,
  X509Certificate,
} from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_CERTIFICATE_DAYS } from '#base/limits/security.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { renameSync, rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { type CertifiedIdentity, identityUri } from '#consensus/transport/port.ts';
import { readIfThere, writeWhole } from '#swarm/data-dir/files.ts';
import { certificatesIn } from '#swarm/data-dir/link-credentials.ts';
import { readBundle, readPrivate, writeBundle } from '#swarm/data-dir/security-folder.ts';

/** The certificate authority of a swarm: its key decides who is a member. */
export interface Authority {
  /** PEM. */
  readonly certificate: string;
  /** PEM, PKCS #8. */
  readonly key: string;
}

export interface Issue {
  readonly authority: Authority;
  readonly identity: CertifiedIdentity;
  /** PEM, SPKI: the key of the member or client that the certificate names. */
  readonly publicKey: string;
  readonly from: Date;
  readonly until: Date;
}

export const DAY_MS: Millis = 24 * 60 * 60 * 1000;

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** Longer than any certificate it signs; a rotation replaces it much earlier. */
const AUTHORITY_LIFE_MS = 10 * 365 * DAY_MS;

/** Clocks of two machines differ, so the validity of certificates begins this much earlier. */
const CLOCK_SKEW_MS = 5 * 60 * 1000;

/** Loading this package takes as long as starting a command, and only signing needs it. */
async function loadX509(): Promise<typeof import('@peculiar/x509')> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

/** PEM of a new private key, on P-256. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** PEM of the public half of a private key. */
export function publicHalf(key: string): string {
  return createPublicKey(createPrivateKey(key)).export({ type: 'spki', format: 'pem' }).toString();
}

/** Issue and end of a certificate, in milliseconds of the wall clock. */
export function validityOf(certificate: string): { readonly from: number; readonly until: number } {
  const { validFrom, validTo } = new X509Certificate(certificate);
  return { from: Date.parse(validFrom) + CLOCK_SKEW_MS, until: Date.parse(validTo) };
}

export function matchesKey(certificate: string, key: string): boolean {
  return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
}

/** SHA-256 of a certificate, hexadecimal. */
export function fingerprintOf(certificate: string | X509Certificate): string {
  const { raw } = typeof certificate === 'string' ? new X509Certificate(certificate) : certificate;
  return sha256Of(raw);
}

/** Creates a self-signed authority with a new key. */
export async function createAuthority(now: Date): Promise<Authority> {
  const x509 = await loadX509();
  const key = newKey();
  const keys = { privateKey: await signingKey(key), publicKey: await verifyingKey(publicHalf(key)) };
  const made = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: ['raft-manager authority'] }],
    notBefore: new Date(now.getTime() - CLOCK_SKEW_MS),
    notAfter: new Date(now.getTime() + AUTHORITY_LIFE_MS),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      // It may sign members and clients, but no further authorities.
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: made.toString('pem'), key };
}

/** Signs a certificate for `publicKey`; returns PEM. */
export async function issue({ authority, identity, publicKey, from, until }: Issue): Promise<string> {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(authority.certificate);
  const subjectKey = await verifyingKey(publicKey);
  const made = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [identity.name] }],
    issuer: issuer.subjectName,
    notBefore: new Date(from.getTime() - CLOCK_SKEW_MS),
    notAfter: until,
    publicKey: subjectKey,
    signingKey: await signingKey(authority.key),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: identityUri(identity) }], false),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return made.toString('pem');
}

/** PEM of a certificate request (PKCS #10): proves possession of the key; no other field of it is used. */
export async function createRequest(key: string): Promise<string> {
  const x509 = await loadX509();
  const keys = { privateKey: await signingKey(key), publicKey: await verifyingKey(publicHalf(key)) };
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: [{ CN: ['raft-manager'] }],
    keys,
    signingAlgorithm: ALGORITHM,
  });
  return request.toString('pem');
}

/**
 * Returns the public key (PEM) of a request, after checking that the sender has the private key.
 *
 * @throws SwarmError MALFORMED
 */
export async function verifyRequest(pem: string): Promise<string> {
  const x509 = await loadX509();
  const malformed = (why: string): SwarmError => new SwarmError('MALFORMED', `invalid certificate request: ${why}`);
  let publicKey: string;
  let isProven: boolean;
  try {
    const request = new x509.Pkcs10CertificateRequest(pem);
    publicKey = request.publicKey.toString('pem');
    isProven = await request.verify();
  } catch (error) {
    throw malformed(messageOf(error));
  }
  if (!isProven) throw malformed('its signature does not match its key');
  const { asymmetricKeyDetails } = createPublicKey(publicKey);
  if (asymmetricKeyDetails?.namedCurve !== 'prime256v1') throw malformed('expected a P-256 key');
  return publicKey;
}

function signingKey(pem: string): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return crypto.subtle.importKey('pkcs8', new Uint8Array(der), ALGORITHM, false, ['sign']);
}

function verifyingKey(pem: string): Promise<webcrypto.CryptoKey> {
  const der = createPublicKey(pem).export({ type: 'spki', format: 'der' });
  return crypto.subtle.importKey('spki', new Uint8Array(der), ALGORITHM, true, ['verify']);
}

/** Signs a new certificate request with the key of an earlier certificate, which proves the identity in that. */
export function signProof(key: string, csr: string): string {
  return sign('sha256', Buffer.from(csr), createPrivateKey(key)).toString('base64');
}

export function verifyProof(certificate: string, csr: string, proof: string | undefined): boolean {
  if (proof === undefined) return false;
  const { publicKey } = new X509Certificate(certificate);
  return verify('sha256', Buffer.from(csr), publicKey, Buffer.from(proof, 'base64'));
}

/**
 * Creates the first authority of a swarm in its folder. Its key never leaves the folder, and no member joins
 * without it. `lifeMs`: validity of the members' certificates; default `DEFAULT_CERTIFICATE_DAYS`.
 */
export async function installAuthority(folder: SwarmFolder, now: Date, lifeMs?: Millis): Promise<Authority> {
  const authority = await createAuthority(now);
  writeWhole(keyPath(folder), authority.key, 0o600);
  writeBundle(folder, authority.certificate);
  if (lifeMs !== undefined) writeCertificateLife(folder, lifeMs);
  return authority;
}

/** True if this folder can sign certificates. */
export function hasAuthorityKey(folder: SwarmFolder): boolean {
  return existsSync(keyPath(folder));
}

/**
 * Loads the authority whose key is in this folder: the one with this fingerprint, or without one the first.
 *
 * @throws SwarmError UNAUTHORIZED if other users can read the key
 */
export function loadAuthority(folder: SwarmFolder, fingerprint?: string): Authority | undefined {
  const next = readIfThere(nextPath(folder, 'crt')) ?? '';
  const certificates = certificatesIn(`${readBundle(folder)}\n${next}`);
  for (const path of [keyPath(folder), nextPath(folder, 'key')]) {
    if (!existsSync(path)) continue;
    const key = readPrivate(path);
    const found = certificates.find(
      (one) =>
        one.checkPrivateKey(createPrivateKey(key)) && (fingerprint === undefined || fingerprintOf(one) === fingerprint),
    );
    if (found !== undefined) return { certificate: found.toString(), key };
  }
  return undefined;
}

/** Creates the next authority of a rotation, or returns the one that was created earlier. */
export async function prepareNextAuthority(folder: SwarmFolder, now: Date): Promise<Authority> {
  const certificate = readIfThere(nextPath(folder, 'crt'));
  if (certificate !== undefined) return { certificate, key: readPrivate(nextPath(folder, 'key')) };
  const made = await createAuthority(now);
  writeWhole(nextPath(folder, 'key'), made.key, 0o600);
  writeWhole(nextPath(folder, 'crt'), made.certificate, 0o600);
  return made;
}

/** `signing`: fingerprint of the authority that signs now. If that is the next one, its key replaces the former. */
export function promoteNextAuthority(folder: SwarmFolder, signing: string): void {
  const certificate = readIfThere(nextPath(folder, 'crt'));
  if (certificate === undefined || fingerprintOf(certificate) !== signing) return;
  // Another instance of this folder may have moved the key already.
  if (existsSync(nextPath(folder, 'key'))) renameSync(nextPath(folder, 'key'), keyPath(folder));
  rmSync(nextPath(folder, 'crt'), { force: true });
}

/**
 * Validity of the members' certificates. It is stored beside the key of the authority, as the instances there
 * create certificates before they have read the log.
 */
export function readCertificateLife(folder: SwarmFolder): Millis {
  const life = Number(readIfThere(lifePath(folder)) ?? DEFAULT_LIFE_MS);
  return Number.isSafeInteger(life) && life > 0 ? life : DEFAULT_LIFE_MS;
}

const DEFAULT_LIFE_MS: Millis = DEFAULT_CERTIFICATE_DAYS * DAY_MS;

export function writeCertificateLife(folder: SwarmFolder, lifeMs: Millis): void {
  if (readCertificateLife(folder) !== lifeMs) writeWhole(lifePath(folder), `${lifeMs}\n`, 0o600);
}

/** Lets the new swarm in `to` use the authority of `from`, which must have its key. */
export function copyAuthority({ from, to }: Readonly<Record<'from' | 'to', SwarmFolder>>): void {
  writeWhole(keyPath(to), readPrivate(keyPath(from)), 0o600);
  writeCertificateLife(to, readCertificateLife(from));
  writeBundle(to, readBundle(from));
}

const keyPath = ({ security }: SwarmFolder): string => join(security, 'ca.key');
const nextPath = ({ security }: SwarmFolder, what: 'key' | 'crt'): string => join(security, `ca-next.${what}`);
const lifePath = ({ security }: SwarmFolder): string => join(security, 'certificate-life');
