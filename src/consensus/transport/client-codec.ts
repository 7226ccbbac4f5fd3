import type { WebSocket } from 'ws';
import { invariant, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import { type ByteReader, ByteWriter, readAll } from './bytes.ts';
import { SEQUENCE_BYTES } from './sequence.ts';

/** Bodies are opaque at this layer; the service above defines kinds and encodings. */
export interface ClientRequest {
  /** 1 to 2^32 - 1, chosen by the client, unique among its unanswered requests. */
  readonly requestId: number;
  /** 0 to 255. */
  readonly kind: number;
  readonly body: Uint8Array;
}

/** The answer to one request, or a push (`PUSH_ID`). */
export interface ClientResponse {
  readonly requestId: number;
  readonly status: number;
  readonly body: Uint8Array;
}

export const PUSH_ID = 0;

export const STATUS_OK = 0;
/** The body describes the error. */
export const STATUS_ERROR = 1;
/** Never sent: the link closed before the answer arrived, so the outcome is unknown. */
export const STATUS_LINK_CLOSED = 2;

/** Id, kind or status, length of the body. */
const RECORD_HEADER_BYTES = 4 + 1 + 4;

/** Encodes all requests of one loop turn into one frame. */
export function encodeRequests(requests: readonly ClientRequest[], number: number): Buffer {
  const writer = frameOf(requests, number);
  for (const { requestId, kind, body } of requests) {
    invariant(requestId !== PUSH_ID, 'request id 0 is reserved for push messages');
    writer.u32(requestId);
    writer.u8(kind);
    writer.block(body);
  }
  return writer.finish();
}

/** Encodes all answers and pushes of one loop turn for one client into one frame. */
export function encodeResponses(responses: readonly ClientResponse[], number: number): Buffer {
  const writer = frameOf(responses, number);
  for (const { requestId, status, body } of responses) {
    writer.u32(requestId);
    writer.u8(status);
    writer.block(body);
  }
  return writer.finish();
}

/** Bodies are views of `bytes`. Errors: `MALFORMED`; `OUT_OF_SEQUENCE` unless the frame has number `expected`. */
export function decodeRequests(bytes: Uint8Array, expected: number): Outcome<readonly ClientRequest[]> {
  return readAll(bytes, (reader) => readRecords(reader, readRequest, expected));
}

/** Bodies are views of `bytes`. Errors: `MALFORMED`; `OUT_OF_SEQUENCE` unless the frame has number `expected`. */
export function decodeResponses(bytes: Uint8Array, expected: number): Outcome<readonly ClientResponse[]> {
  return readAll(bytes, (reader) => readRecords(reader, readResponse, expected));
}

function readRecords<T>(reader: ByteReader, readRecord: (reader: ByteReader) => T, expected: number): readonly T[] {
  reader.sequenceNumber(expected);
  const records: T[] = [];
  while (reader.remaining > 0) records.push(readRecord(reader));
  return records;
}

function readRequest(reader: ByteReader): ClientRequest {
  const requestId = reader.u32();
  if (requestId === PUSH_ID) throw reader.malformed('request id 0 is reserved for push messages');
  return { requestId, kind: reader.u8(), body: reader.block() };
}

function readResponse(reader: ByteReader): ClientResponse {
  const requestId = reader.u32();
  const status = reader.u8();
  if (status > STATUS_ERROR) throw reader.malformed(`unknown status ${status}`);
  return { requestId, status, body: reader.block() };
}

/** An empty frame of the right size, with its sequence number. */
function frameOf(records: readonly { readonly body: Uint8Array }[], number: number): ByteWriter {
  const writer = new ByteWriter(framedSize(records) + SEQUENCE_BYTES);
  writer.u64(number);
  return writer;
}

function framedSize(records: readonly { readonly body: Uint8Array }[]): number {
  let size = records.length * RECORD_HEADER_BYTES;
  for (const record of records) size += record.body.length;
  return size;
}

interface OutboxOptions<Item> {
  readonly socket: WebSocket;
  readonly encode: (items: readonly Item[]) => Buffer;
  /** Unsent bytes at which the other end counts as not reading. */
  readonly maxBufferedBytes: number;
  /** Called once; the caller must close the link, as nothing more is sent on it. */
  readonly onOverflow: () => void;
}

/** Sends all items of one loop turn as one frame. */
export function createFrameBuffer<Item extends { readonly body: Uint8Array }>(options: OutboxOptions<Item>) {
  const { socket, encode, maxBufferedBytes, onOverflow } = options;
  let items: Item[] = [];
  let bytes = 0;
  let scheduled = false;
  let overflowed = false;

  const flush = (): void => {
    if (items.length === 0 || overflowed) return;
    const frame = encode(items);
    items = [];
    bytes = 0;
    if (socket.bufferedAmount + frame.length > maxBufferedBytes) {
      overflowed = true;
      onOverflow();
      return;
    }
    socket.send(frame);
  };
  const endOfTurn = (): void => {
    scheduled = false;
    flush();
  };

  return {
    /** Sends at once what would wait for the end of the loop turn. */
    flush,
    /** @throws LIMIT_EXCEEDED when the item alone does not fit into a frame. */
    add(item: Item): void {
      if (overflowed) return;
      const size = RECORD_HEADER_BYTES + item.body.length;
      if (size > MAX_FRAME_BYTES) throw tooLarge(item.body.length);
      if (bytes + size > MAX_FRAME_BYTES) flush();
      items.push(item);
      bytes += size;
      if (scheduled) return;
      scheduled = true;
      // Not a microtask: requests of one turn are answered from several callbacks of the poll phase.
      setImmediate(endOfTurn);
    },
  };
}

function tooLarge(length: number): SwarmError {
  return new SwarmError(
    'LIMIT_EXCEEDED',
    `a body of ${length} bytes exceeds the frame limit of ${MAX_FRAME_BYTES} bytes; split it into smaller parts`,
    { length, limit: MAX_FRAME_BYTES },
  );
}
