import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import * as z from 'zod';
import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { type Claim, certifiedIdentity, type LinkRole } from '#consensus/transport/port.ts';
import { soundJson } from '#swarm/data-dir/checked-json.ts';
import { distrustOf, type Trust } from '#swarm/data-dir/link-credentials.ts';
import type { SecurityRecords } from './records.ts';

export interface AuthorizationInputs {
  readonly clusterId: string;
  /**
   * Readable only for the owner of this machine's folder. Once there are certificates, it is valid on this
   * machine only.
   */
  readonly localToken: string;
  /** Undefined while the swarm is without TLS. */
  readonly trust: Trust | undefined;
  readonly records: Pick<SecurityRecords, 'client' | 'join'>;
}

/** The role for a connection, or why it is refused. The reasons reveal nothing that helps a stranger. */
export function authorize(claim: Claim, view: AuthorizationInputs, now: number): Outcome<LinkRole> {
  if (view.trust === undefined) return authorizeWithoutTls(claim, view, now);
  if (claim.certificate !== undefined) return authorizeCertificate(claim, view, now);
  if (claim.kind === 'peer')
    return refused('members must present a certificate; join with a token from "raft-manager security token"');
  return authorizeToken(claim, view, now);
}

function authorizeWithoutTls(claim: Claim, view: AuthorizationInputs, now: number): Outcome<LinkRole> {
  if (claim.kind === 'client') return authorizeToken({ ...claim, isLocal: true }, view, now);
  return isLocalToken(claim.token, view) ? granted('member') : refused('invalid token');
}

function authorizeCertificate(
  { kind, nodeId, certificate }: Claim,
  { clusterId, trust, records }: AuthorizationInputs,
  now: number,
): Outcome<LinkRole> {
  if (certificate === undefined || trust === undefined) return refused('no certificate was presented');
  const error = distrustOf(certificate, trust, now);
  if (error !== undefined) return { ok: false, error };
  const identity = certifiedIdentity(certificate);
  if (identity?.clusterId !== clusterId) {
    return { ok: false, error: new SwarmError('WRONG_CLUSTER', 'the certificate belongs to another cluster') };
  }
  const { name } = identity;
  if (identity.kind === 'member') {
    if (kind === 'client' || name === nodeId) return granted('member');
    return refused(`${nodeId} presented the certificate of ${name}`);
  }
  if (kind === 'peer') return refused(`${name} presented a client certificate instead of a member certificate`);
  const known = records.client.get(name)?.value;
  if (known === undefined) return refused(`unknown client ${name}`);
  return hasExpired(known.expiresAt, now) ? refused(`access for ${name} has expired`) : granted(known.role);
}

function authorizeToken({ token, isLocal }: Claim, view: AuthorizationInputs, now: number): Outcome<LinkRole> {
  const parsed = parseLinkToken(token);
  if (parsed?.kind === 'client') return authorizeClientToken(parsed, view, now);
  if (parsed?.kind === 'join') return authorizeJoinToken(parsed, view, now);
  if (!isLocalToken(token, view)) return refused('invalid token');
  return isLocal ? granted('member') : refused('this token is valid only for local connections');
}

/** Compared with secrets of unknown names, so that the time of a refusal does not reveal which names exist. */
const UNKNOWN_HASH = hashSecret('matches no token');

function authorizeClientToken(
  { name, secret }: LinkToken,
  { records }: AuthorizationInputs,
  now: number,
): Outcome<LinkRole> {
  const known = records.client.get(name)?.value;
  const hash = known?.hash;
  const isRight = matchesHash(secret, hash ?? UNKNOWN_HASH);
  if (!isRight || known === undefined || hash === undefined) return refused('invalid token');
  return hasExpired(known.expiresAt, now) ? refused(`access for ${name} has expired`) : granted(known.role);
}

function authorizeJoinToken(
  { name, secret }: LinkToken,
  { records }: AuthorizationInputs,
  now: number,
): Outcome<LinkRole> {
  const known = records.join.get(name)?.value;
  const isRight = matchesHash(secret, known?.hash ?? UNKNOWN_HASH);
  if (!isRight || known === undefined) return refused('invalid token');
  if (known.used !== undefined) return refused('this token has already been used; join tokens are single-use');
  return hasExpired(known.expiresAt, now) ? refused('this token has expired') : granted('newcomer');
}

function isLocalToken(token: string, { localToken }: AuthorizationInputs): boolean {
  return matchesHash(token, hashSecret(localToken));
}

function hasExpired(expiresAt: number | null, now: number): boolean {
  return expiresAt !== null && expiresAt <= now;
}

function granted(role: LinkRole): Outcome<LinkRole> {
  return { ok: true, value: role };
}

function refused(why: string): Outcome<LinkRole> {
  return { ok: false, error: new SwarmError('UNAUTHORIZED', why) };
}

/** 256 random bits cannot be guessed, so their hash may be public. */
export function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

/** The form in which the log stores a secret. */
export function hashSecret(secret: string): string {
  return sha256Of(secret);
}

/** Compares in constant time. `hash`: a result of `hashSecret`. */
export function matchesHash(secret: string, hash: string): boolean {
  const expected = Buffer.from(hash, 'hex');
  const given = createHash('sha256').update(secret).digest();
  return expected.length === given.length && timingSafeEqual(expected, given);
}

/** The token in the hello of a link. */
export interface LinkToken {
  readonly kind: 'join' | 'client';
  /** The number of a join token, or the name of a client. */
  readonly name: string;
  readonly secret: string;
}

const LINK_TOKEN = /^rm-(?<kind>join|client):(?<name>[A-Za-z0-9._-]{1,64}):(?<secret>[A-Za-z0-9_-]{16,128})$/;

export function formatLinkToken({ kind, name, secret }: LinkToken): string {
  return `rm-${kind}:${name}:${secret}`;
}

/** Undefined for other tokens, such as the secret of the swarm. */
export function parseLinkToken(text: string): LinkToken | undefined {
  const { kind, name, secret } = LINK_TOKEN.exec(text)?.groups ?? {};
  if (name === undefined || secret === undefined) return undefined;
  return { kind: kind === 'join' ? 'join' : 'client', name, secret };
}

/** All that an instance needs to join, as one word for the operator to copy. */
export interface JoinToken {
  readonly clusterId: string;
  /** SHA-256 of the authority's certificate, hexadecimal: an answer signed by another authority is refused. */
  readonly pin: string;
  readonly name: string;
  readonly secret: string;
}

const JOIN_PREFIX = 'rmj1_';
const joinTokenParts = z.tuple([z.string(), z.string().regex(/^[0-9a-f]{64}$/), z.string(), z.string()]);

export function formatJoinToken({ clusterId, pin, name, secret }: JoinToken): string {
  return JOIN_PREFIX + Buffer.from(JSON.stringify([clusterId, pin, name, secret])).toString('base64url');
}

export function isJoinToken(text: string): boolean {
  return text.startsWith(JOIN_PREFIX);
}

/** @throws SwarmError BAD_INPUT */
export function parseJoinToken(text: string): JoinToken {
  const encoded = isJoinToken(text) ? text.slice(JOIN_PREFIX.length) : '';
  const parts = soundJson(Buffer.from(encoded, 'base64url').toString('utf8'), joinTokenParts);
  if (parts === undefined) {
    const message =
      'invalid or incomplete join token; copy the whole line printed by "raft-manager security token" or "raft-manager invite"';
    throw new SwarmError('BAD_INPUT', message);
  }
  const [clusterId, pin, name, secret] = parts;
  return { clusterId, pin, name, secret };
}
