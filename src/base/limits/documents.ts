/** Limits of the shared documents. */
import { KIB, MIB } from './units.ts';

/** Shared documents outside the log; every instance keeps all of them in memory and on disk. */
export const MAX_CRDT_DOCUMENTS = 1_000;

/** Documents after merging instances that were separated; further ones are ignored. */
export const MAX_CRDT_MERGED_DOCUMENTS = 2 * MAX_CRDT_DOCUMENTS;

/** One document in Yjs's encoding. It is rewritten and compared as a whole, in some 20 ms. */
export const MAX_CRDT_DOCUMENT_BYTES = 2 * MIB;

/** One document after merging separated instances; larger updates are ignored. */
export const MAX_CRDT_MERGED_BYTES = 8 * MIB;

/** Size and nesting depth of one value in a document; the Yjs parser recurses. */
export const MAX_CRDT_VALUE_CHARS = 16 * KIB;
export const MAX_CRDT_VALUE_DEPTH = 16;

/** Elements of one set or list, since removing an element searches the whole set; and characters of one text. */
export const MAX_CRDT_ELEMENTS = 20_000;
export const MAX_CRDT_TEXT_CHARS = 512 * KIB;

/** Fields of one document, length of their names, and nesting depth of or-maps. */
export const MAX_CRDT_FIELDS = 1_000;
export const MAX_CRDT_NAME_CHARS = 128;
export const MAX_CRDT_DEPTH = 4;

/** Operations in one request. */
export const MAX_CRDT_OPERATIONS = 1_000;

/** Updates in one frame between instances: small enough to arrive within a request timeout on a slow line. */
export const MAX_CRDT_FRAME_BYTES = 1 * MIB;

/** Document state in one checkpoint record in the log; fits a record with Base64 and metadata. */
export const MAX_CRDT_CHECKPOINT_BYTES = 372 * KIB;

/** Client requests that wait for a document to change. */
export const MAX_CRDT_WATCHERS = 256;

/** Notes on the swarm's blackboard; a new one replaces the oldest. */
export const MAX_BLACKBOARD_NOTES = 200;
