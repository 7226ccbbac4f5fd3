import type { RawData } from 'ws';
import { type ErrorCode, invariant, type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { MisconductKind } from '#base/protocol/message.ts';
import { NO_DATA } from '#base/protocol/state.ts';

const TWO_POW_32 = 0x1_0000_0000;
/** High 32-bit words from here on belong to numbers over 2^53 - 1. */
const UNSAFE_HIGH_WORD = 0x20_0000;

const FAULTS: ReadonlySet<ErrorCode> = new Set(['MALFORMED', 'OUT_OF_SEQUENCE']);

/** The bytes of a frame, copied only if ws split them. */
export function asBytes(data: RawData): Uint8Array {
  if (Array.isArray(data)) return Buffer.concat(data);
  return data instanceof ArrayBuffer ? new Uint8Array(data) : data;
}

/** Reads untrusted bytes. Methods throw `MALFORMED` instead of reading past the end; `readAll` catches it. */
export class ByteReader {
  private readonly view: DataView;
  private readonly buffer: ArrayBufferLike;
  private readonly start: number;
  private readonly length: number;
  private offset = 0;

  constructor(bytes: Uint8Array) {
    // Copied to fields: the getters of a typed array cost more than the reads themselves.
    this.buffer = bytes.buffer;
    this.start = bytes.byteOffset;
    this.length = bytes.byteLength;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get remaining(): number {
    return this.length - this.offset;
  }

  u8(): number {
    return this.view.getUint8(this.advance(1));
  }

  u32(): number {
    return this.view.getUint32(this.advance(4), true);
  }

  /** An integer from 0 to 2^53 - 1. */
  u64(): number {
    const at = this.advance(8);
    const high = this.view.getUint32(at + 4, true);
    if (high >= UNSAFE_HIGH_WORD) throw this.malformed('integer exceeds 2^53-1');
    return high * TWO_POW_32 + this.view.getUint32(at, true);
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) throw this.malformed(`expected 0 or 1, got ${value}`);
    return value === 1;
  }

  /** Length and content. The content is a view of the frame, not a copy. */
  block(): Uint8Array {
    const length = this.u32();
    if (length === 0) return NO_DATA;
    const at = this.advance(length);
    return new Uint8Array(this.buffer, this.start + at, length);
  }

  /**
   * How many items follow, each at least `minimumBytes` long. Checked against the remaining bytes before allocation.
   */
  count(minimumBytes: number): number {
    const count = this.u32();
    if (count * minimumBytes > this.remaining) {
      throw this.malformed(`${count} items do not fit in the remaining ${this.remaining} bytes`);
    }
    return count;
  }

  /** Reads the frame's sequence number. Throws `OUT_OF_SEQUENCE` unless it is `expected`. */
  sequenceNumber(expected: number): void {
    const number = this.u64();
    if (number === expected) return;
    const where =
      Math.abs(number - expected) < 2 ** 32 ? `is off by ${number - expected}` : 'belongs to another connection';
    const message = `received a frame out of order: its sequence number ${where}`;
    throw new SwarmError('OUT_OF_SEQUENCE', message, { offset: number - expected });
  }

  malformed(what: string): SwarmError {
    return new SwarmError('MALFORMED', `malformed frame at byte ${this.offset}: ${what}`, {
      offset: this.offset,
    });
  }

  private advance(length: number): number {
    const at = this.offset;
    if (length > this.length - at) throw this.malformed(`expected ${length} bytes, got ${this.remaining}`);
    this.offset = at + length;
    return at;
  }
}

/** The result of `read` over `bytes`, or the `MALFORMED` or `OUT_OF_SEQUENCE` error that it ended with. */
export function readAll<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): Outcome<T> {
  try {
    return { ok: true, value: read(new ByteReader(bytes)) };
  } catch (error) {
    // Any other error is our own bug and must not be reported as the peer's.
    if (error instanceof SwarmError && FAULTS.has(error.code)) return { ok: false, error };
    throw error;
  }
}

/**
 * Fills one little-endian buffer, whose greatest size was computed beforehand.
 *
 * Writing past the end, or a number that cannot be read back, breaks an invariant: both are bugs of the caller.
 */
export class ByteWriter {
  readonly bytes: Buffer;
  private readonly view: DataView;
  private offset = 0;

  constructor(size: number) {
    this.bytes = Buffer.allocUnsafe(size);
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, size);
  }

  u8(value: number): void {
    this.view.setUint8(this.offset, value);
    this.offset += 1;
  }

  u32(value: number): void {
    this.view.setUint32(this.offset, value, true);
    this.offset += 4;
  }

  /** Indexes, terms and counters: integers from 0 to 2^53 - 1. */
  u64(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'an encoded number must be an integer from 0 to 2^53-1');
    this.view.setUint32(this.offset, value >>> 0, true);
    this.view.setUint32(this.offset + 4, (value / TWO_POW_32) >>> 0, true);
    this.offset += 8;
  }

  /** Length and content. */
  block(data: Uint8Array): void {
    // `length`, not `byteLength`: the same number here, and V8 reads it several times faster.
    const length = data.length;
    this.view.setUint32(this.offset, length, true);
    this.bytes.set(data, this.offset + 4);
    this.offset += 4 + length;
  }

  /** What was written. The bytes behind it would leak old memory to the peer. */
  finish(): Buffer {
    return this.bytes.subarray(0, this.offset);
  }
}

/** Kinds of misconduct that a frame can show after a valid hello. */
export type FrameFault = Extract<MisconductKind, 'malformed-frame' | 'replayed-frame'>;

export function misconductOf({ code }: SwarmError): FrameFault {
  return code === 'OUT_OF_SEQUENCE' ? 'replayed-frame' : 'malformed-frame';
}
