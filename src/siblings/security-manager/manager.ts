import { randomBytes } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isId, type Millis } from '#base/values/ids.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { findSwarm } from '#swarm/data-dir/discovery.ts';
import { certificatesIn } from '#swarm/data-dir/link-credentials.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { isSecured, type KeyPair, readBundle } from '#swarm/data-dir/security-folder.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import type { Swarm } from '#swarm/port.ts';
import { type AuditEvent, recordOperatorAction } from './audit-log.ts';
import {
  DAY_MS,
  fingerprintOf,
  hasAuthorityKey,
  issue,
  loadAuthority,
  newKey,
  prepareNextAuthority,
  publicHalf,
} from './authority.ts';
import { formatJoinToken, formatLinkToken, hashSecret, newSecret } from './authorization.ts';
import {
  type CaRecord,
  type ClientRole,
  querySecurityRecords,
  recordWrite,
  type SecurityRecords,
  SINGLETON,
} from './records.ts';
import { type SecurityState, securityState } from './status.ts';

/** The author of a change, with a link to the swarm and its folder on this machine. */
export interface Operator {
  /** Author for the audit log. */
  readonly by: string;
  readonly swarm: Pick<Swarm, 'execute' | 'query'>;
  readonly folder: SwarmFolder;
}

export interface NewToken<Until extends number | null = number> {
  /** The token to give to the instance or client that gets access. It is stored nowhere else. */
  readonly token: string;
  /** Milliseconds of the wall clock; null: never. */
  readonly expiresAt: Until;
}

/** Creates a token that lets one instance join, once. @throws SwarmError UNAUTHORIZED without certificates */
export async function createJoinToken(operator: Operator, lifeMs: Millis): Promise<NewToken> {
  const { folder, swarm } = operator;
  const pin = fingerprintOf(signingCertificate(folder, await querySecurityRecords(swarm)));
  const { clusterId } = loadRoster(folder);
  const [name, secret] = [randomBytes(6).toString('hex'), newSecret()];
  const now = Date.now();
  const expiresAt = now + lifeMs;
  const detail = `allows one instance to join ${untilText(expiresAt)}`;
  const issued = recordWrite('join', name, { hash: hashSecret(secret), createdAt: now, expiresAt }, 0);
  await recordAction(operator, { subject: `token ${name}`, kind: 'token-issued', detail }, issued);
  return { token: formatJoinToken({ clusterId, pin, name, secret }), expiresAt };
}

/** The authority that signs, which newcomers will see. */
function signingCertificate(folder: SwarmFolder, { ca }: SecurityRecords): string {
  checkSecured(folder);
  const bundle = certificatesIn(readBundle(folder));
  const signing = ca.get(SINGLETON)?.value.signing;
  const found = bundle.find((one) => fingerprintOf(one) === signing) ?? bundle[0];
  if (found === undefined) throw new SwarmError('DATA_DAMAGED', `${folder.security} does not contain a CA certificate`);
  return found.toString();
}

export interface NewClient {
  readonly name: string;
  readonly role: ClientRole;
  /** Null: without end. */
  readonly lifeMs: Millis | null;
}

/** Creates a token for a client that is not a member. It replaces earlier access of the same name. */
export async function createClient(
  operator: Operator,
  { name, role, lifeMs }: NewClient,
): Promise<NewToken<number | null>> {
  checkClientName(name);
  const secret = newSecret();
  const now = Date.now();
  const expiresAt = lifeMs === null ? null : now + lifeMs;
  const detail = `${role} access ${untilText(expiresAt)}`;
  const issued = recordWrite('client', name, { role, hash: hashSecret(secret), createdAt: now, expiresAt });
  await recordAction(operator, { subject: `client ${name}`, kind: 'client-issued', detail }, issued);
  return { token: formatLinkToken({ kind: 'client', name, secret }), expiresAt };
}

/**
 * Creates a certificate for a client that is not a member. The key is returned and stored nowhere else. The
 * certificate replaces earlier access of the same name, and ends with a rotation of the authority.
 *
 * @throws SwarmError BAD_INPUT; UNAUTHORIZED if the key of the authority is not on this machine
 */
export async function certifyClient(
  operator: Operator,
  { name, role, lifeMs }: NewClient & { readonly lifeMs: Millis },
): Promise<{ readonly pair: KeyPair; readonly expiresAt: number }> {
  const { folder, swarm } = operator;
  checkClientName(name);
  checkSecured(folder);
  const { ca } = await querySecurityRecords(swarm);
  const authority = loadAuthority(folder, ca.get(SINGLETON)?.value.signing);
  if (authority === undefined) {
    throw new SwarmError(
      'UNAUTHORIZED',
      `${folder.security} does not contain the CA key; run this command on the machine that created the swarm, or omit --certificate to issue a token`,
    );
  }
  const key = newKey();
  const now = new Date();
  const until = new Date(now.getTime() + lifeMs);
  const certificate = await issue({
    authority,
    identity: { clusterId: loadRoster(folder).clusterId, kind: 'client', name },
    publicKey: publicHalf(key),
    from: now,
    until,
  });
  const [createdAt, expiresAt] = [now.getTime(), until.getTime()];
  const detail = `${role} access by certificate until ${until.toISOString()}`;
  const issued = recordWrite('client', name, { role, createdAt, expiresAt });
  await recordAction(operator, { subject: `client ${name}`, kind: 'client-issued', detail }, issued);
  return { pair: { certificate, key }, expiresAt };
}

/** Maximum number of ids revoked by one entry of the log, which also holds the audit record. */
const MAX_REVOKED_AT_ONCE = 32;

/**
 * Refuses a member (by its id) or a client (`client/NAME`) from this entry of the log on. A member stays in the
 * configuration until it is removed. All certificates that were requested with the same key are revoked with it.
 *
 * @throws SwarmError UNKNOWN_MEMBER
 */
export async function revoke(operator: Operator, who: string, why: string): Promise<void> {
  const { swarm } = operator;
  const records = await querySecurityRecords(swarm);
  const unknown = (what: string): SwarmError =>
    new SwarmError('UNKNOWN_MEMBER', `unknown ${what}; run "raft-manager security status" to list members and clients`);
  if (who.startsWith('client/')) {
    const name = who.slice('client/'.length);
    if (!records.client.has(name)) throw unknown(`client ${name}`);
    const gone = recordWrite('client', name, undefined);
    return recordAction(operator, { subject: `client ${name}`, kind: 'revoked', detail: why }, gone);
  }
  const isKnown = records.cert.has(who) || (await swarm.query({ kind: 'members' })).some(({ id }) => id === who);
  if (!isKnown) throw unknown(`member ${who}`);
  const ids = idsOfOneKey(who, records).filter((id) => !records.revoked.has(id));
  for (let from = 0; from < ids.length; from += MAX_REVOKED_AT_ONCE) {
    const some = ids.slice(from, from + MAX_REVOKED_AT_ONCE);
    const others = some.filter((id) => id !== who);
    const along = others.length === 0 ? '' : `; also revoked because they used the same key: ${others.join(', ')}`;
    const revoked = some.map((id) => recordWrite('revoked', id, { at: Date.now(), why }));
    await recordAction(operator, { subject: `member ${who}`, kind: 'revoked', detail: `${why}${along}` }, ...revoked);
  }
}

/**
 * All ids whose certificates were requested with the key of this member. A member that lost its data returns
 * under a new id with the same key, and a thief of the key may have requested more.
 */
export function idsOfOneKey(who: string, { cert }: SecurityRecords): readonly string[] {
  const found = new Set([who]);
  for (const id of found) {
    const former = cert.get(id)?.value.former;
    if (former !== undefined) found.add(former);
    for (const [other, { value }] of cert) if (value.former === id) found.add(other);
  }
  return [...found];
}

export interface RotationOptions {
  /** Members that the rotation does not wait for; they have to join again. Default: none. */
  readonly without?: readonly string[];
  /** New validity of certificates. Default: unchanged. */
  readonly lifeMs?: Millis;
}

/**
 * Starts to replace the authority; the instances do the rest. Changes the options of a rotation that is in progress.
 *
 * @throws SwarmError UNAUTHORIZED if the key of the authority is not on this machine
 */
export async function beginRotation(operator: Operator, options: RotationOptions = {}): Promise<void> {
  const { folder, swarm } = operator;
  const { without = [] } = options;
  checkSecured(folder);
  if (!hasAuthorityKey(folder)) {
    throw new SwarmError(
      'UNAUTHORIZED',
      `${folder.security} does not contain the CA key; run the rotation on the machine that created the swarm`,
    );
  }
  const found = (await querySecurityRecords(swarm)).ca.get(SINGLETON);
  if (found === undefined)
    throw new SwarmError('NOT_READY', 'no instance has started yet on the machine that holds the CA key');
  const { value: ca, version } = found;
  const { lifeMs = ca.lifeMs } = options;
  const lifeText = lifeMs === ca.lifeMs ? '' : `; certificates are valid for ${lifeMs / DAY_MS} days`;
  const change = (detail: string, changed: CaRecord): Promise<void> => {
    const write = recordWrite('ca', SINGLETON, changed, version);
    return recordAction(operator, { subject: 'authority', kind: 'rotation', detail }, write);
  };
  if (ca.phase === 'steady') {
    const next = await prepareNextAuthority(folder, new Date());
    const trusted = [...ca.trusted, next.certificate];
    const detail = `${fingerprintOf(next.certificate)} replaces ${ca.signing}${lifeText}${withoutText(without)}`;
    return change(detail, { ...ca, phase: 'overlap', trusted, without: [...without], lifeMs });
  }
  const all = [...new Set([...ca.without, ...without])];
  if (all.length === ca.without.length && lifeMs === ca.lifeMs) return;
  await change(`continues${lifeText}${withoutText(all)}`, { ...ca, without: all, lifeMs });
}

function recordAction(
  { by, swarm }: Operator,
  what: Pick<AuditEvent, 'subject' | 'kind' | 'detail'>,
  ...changes: readonly RecordWrite[]
): Promise<void> {
  return recordOperatorAction(swarm, { by, ...what }, changes);
}

function untilText(expiresAt: number | null): string {
  return expiresAt === null ? 'until revoked' : `until ${new Date(expiresAt).toISOString()}`;
}

function withoutText(ids: readonly string[]): string {
  return ids.length === 0 ? '' : `; not waiting for ${ids.join(', ')}`;
}

/** @throws SwarmError BAD_INPUT */
function checkClientName(name: string): void {
  if (isId(name)) return;
  throw new SwarmError('BAD_INPUT', `invalid name "${name}": expected 1 to 64 characters from A-Z a-z 0-9 . _ -`);
}

/** @throws SwarmError UNAUTHORIZED */
function checkSecured(folder: SwarmFolder): void {
  if (isSecured(folder)) return;
  throw new SwarmError(
    'UNAUTHORIZED',
    `the swarm in ${folder.root} has no certificates; run "raft-manager down", "raft-manager security init", then "raft-manager up"`,
  );
}

export interface SecurityManagerOptions {
  /**
   * State folder, or that of one swarm. Default: `RAFT_MANAGER_DIR`, or that of the current
   * folder's project.
   */
  readonly dir?: string;
}

/** The security manager of a swarm on this machine, for programs. */
export interface SecurityManager {
  /** Who has access, by what means and until when; contains no secret. */
  status(): Promise<SecurityState>;
  /** Creates a token for one instance, valid once. @throws SwarmError UNAUTHORIZED if the swarm has no certificates */
  joinToken(lifeMs?: Millis): Promise<NewToken>;
  /** Creates a token for a client that is not a member. */
  clientToken(client: NewClient): Promise<NewToken<number | null>>;
  /** Refuses a member (by its id) or a client (`client/NAME`) from now on. @throws SwarmError UNKNOWN_MEMBER */
  revoke(who: string, why: string): Promise<void>;
  /** Starts to replace all keys; `status().rotation` reports the progress. @throws SwarmError UNAUTHORIZED */
  rotate(options?: RotationOptions): Promise<void>;
  close(): Promise<void>;
}

const HOUR_MS: Millis = 3_600_000;

/** @throws SwarmError NOT_RUNNING if there is no swarm */
export function securityManager({ dir }: SecurityManagerOptions = {}): SecurityManager {
  const folder = findSwarm(openProject({ dir }));
  const by = `security-${process.pid}`;
  const swarm = new ClusterClient({ folder, name: by, version: 'library' });
  const operator = { by, swarm, folder };
  return {
    status: () => securityState(operator),
    joinToken: (lifeMs = HOUR_MS) => createJoinToken(operator, lifeMs),
    clientToken: (client) => createClient(operator, client),
    revoke: (who, why) => revoke(operator, who, why),
    rotate: (options) => beginRotation(operator, options),
    close: () => swarm.close(),
  };
}
