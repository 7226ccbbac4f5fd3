import { createHash, timingSafeEqual } from 'node:crypto';
import { hostname } from 'node:os';
import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_HELLO_BYTES } from '#base/limits/connections.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { type ClusterId, isId, type NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';

/** Releases up to 0.11.0 answer only a hello with this `protocol`, and their answer tells us their release. We ignore it. */
const PROTOCOL = 5;

export type LinkKind = 'peer' | 'client';

/** How a process identifies itself in every hello. */
export interface Identity {
  readonly clusterId: ClusterId;
  /** A node's id; for a client any name, shown to people. */
  readonly nodeId: NodeId;
  /** The swarm's shared secret, or the token of a client or newcomer. */
  readonly token: string;
  /** The version of the package, for messages. A client that does not know it sends a word, such as `hook`. */
  readonly version: string;
  /** The latest log level of its release. Both ends of a link must have the same. */
  readonly level: number;
  /** Random per process, to distinguish a restarted peer from a reconnecting one. */
  readonly nonce: string;
  /** The link replaces one that stays open until everything sent on it has arrived. */
  readonly renewal?: boolean;
  /** Where a node can be dialled now. Absent for clients. */
  readonly url?: string;
}

/** The first frame in either direction. */
export interface Hello extends Identity {
  readonly kind: LinkKind;
  /** A nonce for this link only; the sequence numbers of its frames start from it. */
  readonly link: string;
}

export interface Expected {
  readonly kind: LinkKind;
  /** Why this node is not accepted on the link; undefined: it is. Checked last, after authentication. */
  readonly objection: (nodeId: NodeId) => string | undefined;
  /** The name or address of the other end's machine, for messages. Default: it is this machine. */
  readonly host?: string | undefined;
  /** Returns an error when the other end is not authentic. Default: compares the shared secret. */
  readonly authenticate?: (hello: Hello) => SwarmError | undefined;
}

/** `link`: this end's nonce for the link. */
export function encodeHello(identity: Identity, kind: LinkKind, link: string): string {
  const { clusterId, nodeId, token, version, level, nonce, renewal, url } = identity;
  return JSON.stringify({
    protocol: PROTOCOL,
    kind,
    clusterId,
    nodeId,
    token,
    version,
    level,
    nonce,
    link,
    renewal,
    url,
  });
}

/** Parses a hello of any release. Errors: `MALFORMED`. */
export function decodeHello(bytes: Uint8Array): Outcome<Hello> {
  const fields = bytes.length > MAX_HELLO_BYTES ? undefined : parseFields(bytes);
  if (fields === undefined) return malformed('the first frame must be a hello');
  const hello = readFields(fields);
  return typeof hello === 'string' ? malformed(`invalid hello: invalid field ${hello}`) : { ok: true, value: hello };
}

/** Why `hello` is rejected; undefined: it is accepted. The messages reveal nothing to unauthenticated senders. */
export function refusalOf(hello: Hello, ours: Identity, expected: Expected): SwarmError | undefined {
  if (hello.clusterId !== ours.clusterId) {
    return new SwarmError('WRONG_CLUSTER', `${ours.nodeId} belongs to another cluster; check the URL`);
  }
  const authenticate = expected.authenticate ?? ((theirs) => checkSecret(theirs, ours));
  const reason = authenticate(hello);
  if (reason !== undefined) return reason;
  if (hello.kind !== expected.kind) {
    return new SwarmError('MALFORMED', `expected a hello for a ${expected.kind} connection`);
  }
  if (hello.level !== ours.level) return otherRelease(hello, ours, expected.host);
  const objection = expected.objection(hello.nodeId);
  return objection === undefined ? undefined : new SwarmError('UNKNOWN_NODE', objection, { nodeId: hello.nodeId });
}

/**
 * The refusal of a process of another release. Both ends show it, so it names each of them. The remedy comes first,
 * because the reason of a WebSocket close is cut at 123 bytes.
 */
function otherRelease(theirs: Hello, ours: Identity, host = hostname()): SwarmError {
  const isTheirsOlder = theirs.level < ours.level;
  const [older, newer] = isTheirsOlder ? [theirs, ours] : [ours, theirs];
  const runs = ({ nodeId, version }: Identity, unknown: string): string =>
    `${nodeId} runs ${/^\d/.test(version) ? version : unknown}`;
  const remedy = `upgrade and restart raft-manager on ${isTheirsOlder ? host : hostname()}`;
  const message = `${remedy}: ${runs(older, 'an older release')}, but ${runs(newer, 'a newer release')}`;
  return new SwarmError('WRONG_PROTOCOL', message, isTheirsOlder ? { olderVersion: theirs.version } : {});
}

/** Compares in constant time; hashing first makes the lengths equal. */
export function sameSecret(left: string, right: string): boolean {
  return timingSafeEqual(digest(left), digest(right));
}

// Parsed by hand: hooks dial a node for every tool call, and loading a schema library takes as long as everything
// else they do.

/** The hello, or the name of an invalid field. Unknown keys are ignored. Clients up to 0.11.0 state no level. */
function readFields({
  kind,
  clusterId,
  nodeId,
  token,
  version,
  level = 1,
  nonce,
  link,
  renewal = false,
  url,
}: Fields): Hello | keyof Hello {
  if (kind !== 'peer' && kind !== 'client') return 'kind';
  if (!isText(clusterId, 1, 128)) return 'clusterId';
  if (!isText(nodeId, 1, 64) || !isId(nodeId)) return 'nodeId';
  if (!isText(token, 1, 1_024)) return 'token';
  if (!isText(version, 0, 64)) return 'version';
  if (!isCount(level)) return 'level';
  if (!isText(nonce, 1, 64)) return 'nonce';
  if (!isText(link, 1, 64)) return 'link';
  if (typeof renewal !== 'boolean') return 'renewal';
  if (!isUrlOrAbsent(url)) return 'url';
  const ids = { clusterId: clusterId as ClusterId, nodeId: nodeId as NodeId };
  return { kind, ...ids, token, version, level, nonce, link, ...present({ renewal: renewal || undefined, url }) };
}

type Fields = Readonly<Record<string, unknown>>;

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

function isText(value: unknown, least: number, most: number): value is string {
  return typeof value === 'string' && value.length >= least && value.length <= most;
}

function isUrlOrAbsent(value: unknown): value is string | undefined {
  return value === undefined || (isText(value, 1, 512) && URL.canParse(value));
}

function checkSecret({ token }: Hello, ours: Identity): SwarmError | undefined {
  if (sameSecret(token, ours.token)) return undefined;
  return new SwarmError('UNAUTHORIZED', `${ours.nodeId} rejected the token`);
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}

function parseFields(bytes: Uint8Array): Fields | undefined {
  const value = parseJson(Buffer.from(bytes).toString());
  return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
}

function malformed(what: string): Outcome<never> {
  return { ok: false, error: new SwarmError('MALFORMED', what) };
}
