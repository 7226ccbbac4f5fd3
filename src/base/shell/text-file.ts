/** Reads a text file that the user has named: a task file, a specification or a list of tasks. */
import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { isCode, messageOf, SwarmError } from '../errors/errors.ts';
import { decodeText } from './encoding.ts';
import { readLimited } from './read-limited.ts';

/** A file to read, and the size that it may have. */
export interface SourceFile {
  readonly cwd: string;
  /** Absolute, or relative to `cwd`. Messages show it as given. */
  readonly file: string;
  /** What messages call such a file. Default: `text file`. */
  readonly kind?: string;
  readonly maxBytes: number;
  /** What to do about a larger file. */
  readonly remedy: string;
  /** Read instead of the file. */
  readonly input?: Readable | undefined;
}

/**
 * The text of a file, a pipe or a device.
 *
 * @throws SwarmError BAD_INPUT if it cannot be read, is too large, or is not text.
 */
export async function readSourceFile(source: SourceFile, signal?: AbortSignal): Promise<string> {
  const { cwd, file, input, kind = 'text file', maxBytes } = source;
  let bytes: Buffer | undefined;
  try {
    const stream = input ?? createReadStream(resolve(cwd, file));
    bytes = await readLimited(signal === undefined ? stream : addAbortSignal(signal, stream), maxBytes);
  } catch (error) {
    if (isCode(error, 'ENOENT', 'ENOTDIR')) throw invalidFile(file, `no such file; specify the path of a ${kind}`);
    if (isCode(error, 'EISDIR')) throw invalidFile(file, `is a directory; specify the path of a ${kind}`);
    throw invalidFile(file, `cannot read the file (${messageOf(error)})`);
  }
  if (bytes === undefined) throw fileTooLarge(source);
  return decodeSourceFile(file, bytes);
}

/** `decodeText` for a file that must be read exactly. @throws SwarmError BAD_INPUT if the bytes are not text. */
export function decodeSourceFile(file: string, bytes: Uint8Array): string {
  let text: string;
  try {
    text = decodeText(bytes, { fatal: true });
  } catch (error) {
    throw error instanceof TypeError ? invalidFile(file, 'invalid UTF-8; save the file as UTF-8') : error;
  }
  if (!text.includes('\0')) return text;
  const cause = 'a binary file, or UTF-16 without a byte order mark';
  throw invalidFile(file, `contains NUL characters (${cause}); save the file as UTF-8`);
}

/** The error for a file of more than `maxBytes`. */
export function fileTooLarge({ file, maxBytes, remedy }: SourceFile): SwarmError {
  const limit = maxBytes < 2 ** 20 ? `${maxBytes / 2 ** 10} KiB` : `${maxBytes / 2 ** 20} MiB`;
  return invalidFile(file, `file exceeds the limit of ${limit}; ${remedy}`);
}

/** The error for a file that cannot be used. `reason` ends with what to do. */
export function invalidFile(file: string, reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', `${file}: ${reason}`, { file });
}
