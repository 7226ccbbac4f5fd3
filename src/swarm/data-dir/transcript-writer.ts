import { closeSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { MAX_ATTEMPT_TRANSCRIPT_BYTES, MAX_TRANSCRIPT_ENTRY_CHARS } from '#base/limits/local.ts';
import { mkdirSync, openSync } from '#base/shell/files.ts';
import { clip } from '#base/values/text.ts';
import {
  entryLine,
  headerLine,
  isStream,
  type TranscriptEntry,
  type TranscriptHeader,
  type UntimedEntry,
} from './transcript-file.ts';

type TextEntry = Exclude<UntimedEntry, { readonly id: string }>;

/** An entry for the end of the file. Most are discarded, so output is encoded only if it remains. */
interface HeldEntry {
  /** The size of its line, or less if the text has yet to be escaped. */
  readonly bytes: number;
  encode(): Buffer;
}

/** Chunks of output are collected for this long, so that a program that prints single characters causes few writes. */
const FLUSH_MS = 200;

/** The part of the size limit that is reserved for the end of an attempt, which usually explains its outcome. */
const TAIL_BYTES = 1024 * 1024;
const NOTICE_BYTES = 256;

/**
 * Appends to the transcript of one attempt. Once the file is nearly full, only the latest entries are kept, in memory,
 * and `close` writes them. Nothing is synced. The first error is reported, and ends the transcript.
 */
export class TranscriptWriter {
  readonly #onError: (error: unknown) => void;
  #file: number | undefined;
  #bytes = 0;
  #chunk: { readonly at: number; readonly type: TextEntry['type']; text: string } | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #tail: HeldEntry[] = [];
  #tailBytes = 0;
  #omittedBytes = 0;

  constructor(path: string, header: TranscriptHeader, onError: (error: unknown) => void) {
    this.#onError = onError;
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      this.#file = openSync(path, 'w', 0o600);
    } catch (error) {
      onError(error);
    }
    this.#write(Buffer.from(headerLine(header)));
  }

  add(entry: UntimedEntry): void {
    if (this.#file === undefined) return;
    if (this.#chunk?.type !== entry.type) this.#flush();
    if (!('id' in entry) && isStream(entry.type)) this.#collect(entry);
    else this.#append({ at: Date.now(), ...entry });
  }

  #collect({ text, type }: TextEntry): void {
    for (let rest = text; rest !== '';) {
      const piece = clip(rest, MAX_TRANSCRIPT_ENTRY_CHARS);
      if ((this.#chunk?.text.length ?? 0) + piece.length > MAX_TRANSCRIPT_ENTRY_CHARS) this.#flush();
      this.#chunk ??= { at: Date.now(), type, text: '' };
      this.#chunk.text += piece;
      rest = rest.slice(piece.length);
    }
    this.#timer ??= setTimeout(() => this.#flush(), FLUSH_MS).unref();
  }

  close(): void {
    this.#flush();
    // Escapes make lines longer, so the limit is applied again.
    this.#tailBytes = 0;
    for (const entry of this.#tail.splice(0)) this.#holdLine(entry.encode());
    if (this.#omittedBytes > 0) {
      const text = `${this.#omittedBytes} bytes omitted: the transcript of an attempt is limited to ${MAX_ATTEMPT_TRANSCRIPT_BYTES} bytes`;
      this.#write(encodeEntry({ at: Date.now(), type: 'omitted', text }));
    }
    for (const entry of this.#tail.splice(0)) this.#write(entry.encode());
    this.#closeFile();
  }

  #flush(): void {
    const chunk = this.#chunk;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#chunk = undefined;
    if (chunk === undefined) return;
    if (this.#isFull) {
      const bytes = entryLine({ ...chunk, text: '' }).length + Buffer.byteLength(chunk.text);
      this.#hold({ bytes, encode: () => encodeEntry(chunk) });
    } else this.#append(chunk);
  }

  get #isFull(): boolean {
    return this.#tailBytes + this.#omittedBytes > 0;
  }

  #append(entry: TranscriptEntry): void {
    const line = encodeEntry(entry);
    const fits = this.#bytes + line.length <= MAX_ATTEMPT_TRANSCRIPT_BYTES - TAIL_BYTES - NOTICE_BYTES;
    if (fits && !this.#isFull) this.#write(line);
    else this.#holdLine(line);
  }

  #holdLine(line: Buffer): void {
    this.#hold({ bytes: line.length, encode: () => line });
  }

  #hold(entry: HeldEntry): void {
    this.#tail.push(entry);
    this.#tailBytes += entry.bytes;
    while (this.#tailBytes > TAIL_BYTES) {
      const dropped = this.#tail.shift()?.bytes ?? 0;
      this.#tailBytes -= dropped;
      this.#omittedBytes += dropped;
    }
  }

  #write(line: Buffer): void {
    if (this.#file === undefined) return;
    try {
      for (let done = 0; done < line.length;) done += writeSync(this.#file, line, done);
      this.#bytes += line.length;
    } catch (error) {
      this.#onError(error);
      this.#closeFile();
    }
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = undefined;
    try {
      if (file !== undefined) closeSync(file);
    } catch (error) {
      this.#onError(error);
    }
  }
}

function encodeEntry(entry: TranscriptEntry): Buffer {
  return Buffer.from(entryLine(entry));
}
