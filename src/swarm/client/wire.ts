import { Packr } from 'msgpackr/pack';
import { ERROR_KINDS, type ErrorCode, messageOf, type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { Notice, Query } from '../port.ts';

/** Kinds of request on a client link. `propose` is the hot path: its body goes into the log unchanged. */
export const REQUEST = {
  /** Body: an encoded command. Answer: `Settled`. */
  propose: 1,
  /** Body: a `WireQuery`. Answer: of its kind. */
  query: 2,
  /** No body, no further answer: `Notice`s are pushed from now on. */
  watch: 3,
  /** Body: a `Control`. */
  control: 4,
  /** Body: a blob. Answer: its `BlobName`, once it is on the disk. */
  storeBlob: 5,
  /** Body: `{sha256}`. Answer: the blob. */
  readBlob: 6,
  /** Body and answer: see the quorum manager's requests. */
  quorum: 7,
  /** Body and answer: see the security manager's requests. */
  security: 8,
  /** Body and answer: see the CRDT synchronizer's requests. */
  crdt: 9,
  /** No body. Answer: the votes that the node has seen. */
  ballots: 10,
  /** Body and answer: see the performance benchmarker's requests. */
  performance: 11,
} as const;

/** A query on the wire. All tasks may not fit into one frame, so they come in pages. */
export type WireQuery =
  Exclude<Query, { kind: 'tasks' }> | (Extract<Query, { kind: 'tasks' }> & { readonly from: number });

export interface TaskPage {
  readonly tasks: readonly TaskJson[];
  /** Where the next page begins; null after the last one. */
  readonly next: number | null;
}

export interface SnapshotTaken {
  readonly index: number;
  readonly bytes: number;
  readonly durationMs: number;
}

/** The result of verifying the state of one node. */
export interface Inspection {
  /** Release of the node; others may encode the same state differently. */
  readonly release: string;
  /** SHA-256 of the whole state, hexadecimal. */
  readonly digest: string;
  /** State hash of a machine restored from that state. A different one means that snapshots lose something. */
  readonly restoredHash: string;
  /** Index of the snapshot file that was read again and is intact; 0 without one. */
  readonly snapshotIndex: number;
}

/** An operator's order to one node. `transfer` and `change-membership` are for the leader only. */
export type Control =
  /** Answer: the id of the new leader. */
  | { readonly kind: 'transfer'; readonly target: string | null }
  /** Any node takes a snapshot now. Answer: `SnapshotTaken`. */
  | { readonly kind: 'snapshot' }
  /** Any node verifies all of its state at a full checkpoint. Answer: `Inspection`. */
  | { readonly kind: 'inspect'; readonly index: number }
  /** A node that differs from the majority at a checkpoint stops and keeps its data. The answer is empty. */
  | { readonly kind: 'quarantine'; readonly index: number; readonly why: string }
  /** Answer: the `Configuration` that is committed then. */
  | {
      readonly kind: 'change-membership';
      readonly changes: readonly { readonly type: MembershipChange['type']; readonly id: string }[];
    };

// No record extension: bodies must be readable on their own. Structures would be state of a link.
const packr = new Packr({ useRecords: false });

export function pack(value: unknown): Uint8Array {
  return packr.pack(value);
}

/** @throws SwarmError MALFORMED when `bytes` are no message pack document. */
export function unpack(bytes: Uint8Array): unknown {
  try {
    return packr.unpack(bytes);
  } catch (error) {
    throw new SwarmError('MALFORMED', `failed to decode the frame body: ${messageOf(error)}`);
  }
}

/** A notice that a node pushed to a watcher, or why it is invalid. */
export function unpackNotice(bytes: Uint8Array): Outcome<Notice> {
  try {
    const said: unknown = unpack(bytes);
    if (isNotice(said)) return { ok: true, value: said };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return { ok: false, error };
  }
  return { ok: false, error: new SwarmError('MALFORMED', 'the node sent an invalid notification') };
}

/** Checks the outline only, as notices come from members of the swarm. */
function isNotice(said: unknown): said is Notice {
  if (!isRecord(said)) return false;
  const { type, index, events, status, tasks } = said;
  if (type === 'role') return isRecord(status);
  if (typeof index !== 'number') return false;
  return type === 'restored' || (type === 'applied' && areRecords(events) && areRecords(tasks));
}

function areRecords(said: unknown): boolean {
  return Array.isArray(said) && said.every(isRecord);
}

function isRecord(said: unknown): said is Readonly<Record<string, unknown>> {
  return typeof said === 'object' && said !== null;
}

export function packError(error: SwarmError): Uint8Array {
  const { code, kind, message, details } = error;
  // Clients act on this detail only. The others are for the logs of the node.
  const { retryAfterMs } = details;
  return pack({ code, kind, message, ...(typeof retryAfterMs === 'number' ? { retryAfterMs } : {}) });
}

/**
 * The error that a node answered with. `STOPPED` becomes `NOT_RUNNING`: it means this process's own node, and another node may
 * answer. Never throws, as it is called while a frame is read.
 */
export function unpackError(bytes: Uint8Array): SwarmError {
  let told: { code?: ErrorCode; kind?: string; message?: string; retryAfterMs?: number } | null | undefined;
  try {
    told = unpack(bytes) as typeof told;
  } catch (error) {
    if (error instanceof SwarmError) return error;
    throw error;
  }
  const { code, kind, message, retryAfterMs } = told ?? {};
  if (typeof code !== 'string' || typeof message !== 'string') {
    return new SwarmError('MALFORMED', 'the node returned a malformed error response');
  }
  const details = typeof retryAfterMs === 'number' ? { retryAfterMs } : {};
  if (code === 'STOPPED') return new SwarmError('NOT_RUNNING', message, details);
  const knownKind = ERROR_KINDS.find((known) => known === kind);
  return new SwarmError(code, message, details, knownKind);
}
