import * as z from 'zod';
import { MAX_FORMER_CERTIFICATES, MAX_SPENT_TOKENS } from '#base/limits/security.ts';
import { MAX_RECORD_WRITES } from '#base/limits/tasks.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import type { StoredRecord } from '#domain/machine/state.ts';
import { soundJson } from '#swarm/data-dir/checked-json.ts';
import type { Swarm } from '#swarm/port.ts';

/** The security manager's records in the log. None holds a secret: they are certificates and hashes of tokens. */
export const NAMESPACE = 'security';

export const CLIENT_ROLES = ['read', 'work', 'operate'] as const;
export type ClientRole = (typeof CLIENT_ROLES)[number];

const time = z.int().min(0);

/** The trusted authorities, and which of them signs. */
const caSchema = z.object({
  /**
   * - `steady`: there is one authority.
   * - `overlap`: members learn to trust the next one; no certificate of it is shown yet.
   * - `issue`: all members trust it, and get certificates of it in turn.
   */
  phase: z.enum(['steady', 'overlap', 'issue']),
  trusted: z.array(z.string()).min(1),
  /** Fingerprint of the signing authority. */
  signing: z.string(),
  /** Validity of members' certificates. */
  lifeMs: z.int().positive(),
  /** Members that the rotation does not wait for; they have to join again. */
  without: z.array(z.string()),
});
export type CaRecord = Readonly<z.output<typeof caSchema>>;

/**
 * The certificate of a member. `former`: the earlier member id whose key proved its identity. `runKey`: the run whose host
 * has added the member as a worker.
 */
const certSchema = z.object({
  name: z.string(),
  certificate: z.string(),
  former: z.string().exactOptional(),
  runKey: z.string().exactOptional(),
});

/**
 * A member requests a certificate. `proof`: signature with the key of its present certificate, or of the one
 * of `former`.
 */
const requestSchema = z.object({
  name: z.string(),
  csr: z.string(),
  former: z.string().exactOptional(),
  proof: z.string().exactOptional(),
});
export type RequestRecord = Readonly<z.output<typeof requestSchema>>;

/** Fingerprints of the authorities that a member trusts, and of the certificate that it shows on all links. */
const trustSchema = z.object({ authorities: z.array(z.string()), shows: z.string() });

const joinSchema = z.object({
  hash: z.string(),
  createdAt: time,
  expiresAt: time,
  /** The instance that used it. */
  used: z.object({ memberId: z.string(), name: z.string(), at: time }).exactOptional(),
});

const clientSchema = z.object({
  role: z.enum(CLIENT_ROLES),
  /** Hash of the client's token; absent if it has only a certificate. */
  hash: z.string().exactOptional(),
  createdAt: time,
  expiresAt: time.nullable(),
});

const revokedSchema = z.object({ at: time, why: z.string() });

const SCHEMAS = {
  ca: caSchema,
  cert: certSchema,
  request: requestSchema,
  trust: trustSchema,
  join: joinSchema,
  client: clientSchema,
  revoked: revokedSchema,
} as const;

type Kind = keyof typeof SCHEMAS;
type ValueOf<K extends Kind> = z.output<(typeof SCHEMAS)[K]>;

/** A value with the version to expect when it is changed. */
interface Versioned<T> {
  readonly value: T;
  readonly version: number;
}

/** All records by kind and name. Unreadable ones, written by a later release, are left out. */
export type SecurityRecords = { readonly [K in Kind]: ReadonlyMap<string, Versioned<ValueOf<K>>> };

/** The fields that both members and clients can read. */
export type RawRecord = Pick<StoredRecord, 'key' | 'value' | 'version'>;

export function readRecords(raw: Iterable<RawRecord>): SecurityRecords {
  const found = Object.fromEntries(Object.keys(SCHEMAS).map((kind) => [kind, new Map()])) as {
    [K in Kind]: Map<string, Versioned<never>>;
  };
  for (const { key, value, version } of raw) {
    const [kind = '', name = ''] = splitKey(key);
    const schema = Object.hasOwn(SCHEMAS, kind) ? SCHEMAS[kind as Kind] : undefined;
    const read = schema === undefined ? undefined : soundJson<unknown>(value, schema);
    if (read !== undefined) found[kind as Kind].set(name, { value: read as never, version });
  }
  return found;
}

/** Name of the record of a kind that has only one. */
export const SINGLETON = '';

/** One change of a record. `expect`: the version it must have; 0: it must not exist. */
export function recordWrite<K extends Kind>(
  kind: K,
  name: string,
  value: ValueOf<K> | undefined,
  expect?: number,
): { namespace: string; key: string; value?: string; expect?: number } {
  return {
    namespace: NAMESPACE,
    key: name === SINGLETON ? kind : `${kind}:${name}`,
    ...(value === undefined ? {} : { value: JSON.stringify(value) }),
    ...(expect === undefined ? {} : { expect }),
  };
}

function splitKey(key: string): readonly string[] {
  const at = key.indexOf(':');
  return at === -1 ? [key, SINGLETON] : [key.slice(0, at), key.slice(at + 1)];
}

export async function querySecurityRecords(swarm: Pick<Swarm, 'query'>): Promise<SecurityRecords> {
  return readRecords(await swarm.query({ kind: 'records', namespace: NAMESPACE }));
}

/**
 * Removes outdated records, as many as one entry of the log may change: certificates of former members and
 * tokens that are used or expired, the oldest first, beyond the number kept for the operator. Every session
 * adds a member for a while.
 */
export function pruneRecords(
  { cert, join, request, trust }: SecurityRecords,
  members: readonly string[],
  now: number,
): readonly RecordWrite[] {
  const left = [...cert].filter(([id]) => !members.includes(id) && !request.has(id));
  const spent = [...join].filter(([, { value }]) => value.used !== undefined || value.expiresAt <= now);
  const writes = oldestBeyond(MAX_FORMER_CERTIFICATES, left).flatMap(([id, { version }]) => {
    const said = trust.get(id);
    const gone = recordWrite('cert', id, undefined, version);
    return said === undefined ? [gone] : [recordWrite('trust', id, undefined, said.version), gone];
  });
  for (const [id, { version }] of oldestBeyond(MAX_SPENT_TOKENS, spent))
    writes.push(recordWrite('join', id, undefined, version));
  return writes.slice(0, MAX_RECORD_WRITES);
}

function oldestBeyond<T extends { readonly version: number }>(
  kept: number,
  all: readonly (readonly [string, T])[],
): readonly (readonly [string, T])[] {
  const byAge = [...all].sort(([, one], [, other]) => one.version - other.version);
  return byAge.slice(0, Math.max(0, all.length - kept));
}
