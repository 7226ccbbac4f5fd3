import { closeSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { MAX_ATTEMPT_TRANSCRIPT_BYTES, MAX_TRANSCRIPT_ENTRY_CHARS } from '../../protocol/limits.ts';
import { mkdirSync, openSync } from '../../shell/files.ts';
import { clip } from '../../tasks/text.ts';
import {
  entryLine,
  headerLine,
  isStream,
  type TranscriptEntry,
  type TranscriptHeader,
  type UntimedEntry,
} from './transcript-file.ts';

type TextEntry = Extract<UntimedEntry, { readonly text: string }>;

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
  #chunk: (TextEntry & { readonly at: number }) | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #tail: Buffer[] = [];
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
    if (entry.type !== 'tool-call' && isStream(entry.type)) this.#collect(entry);
    else this.#append({ at: Date.now(), ...entry });
  }

  #collect(entry: TextEntry): void {
    const { at = Date.now(), text: before = '' } = this.#chunk ?? {};
    let text = before + entry.text;
    while (text.length > MAX_TRANSCRIPT_ENTRY_CHARS) {
      const head = clip(text, MAX_TRANSCRIPT_ENTRY_CHARS);
      this.#append({ at, ...entry, text: head });
      text = text.slice(head.length);
    }
    this.#chunk = { at, ...entry, text };
    this.#timer ??= setTimeout(() => this.#flush(), FLUSH_MS).unref();
  }

  close(): void {
    this.#flush();
    if (this.#omittedBytes > 0) {
      const text = `${this.#omittedBytes} bytes omitted: the transcript of an attempt is limited to ${MAX_ATTEMPT_TRANSCRIPT_BYTES} bytes`;
      this.#write(Buffer.from(entryLine({ at: Date.now(), type: 'omitted', text })));
    }
    for (const line of this.#tail.splice(0)) this.#write(line);
    this.#closeFile();
  }

  #flush(): void {
    const chunk = this.#chunk;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#chunk = undefined;
    if (chunk !== undefined && chunk.text !== '') this.#append(chunk);
  }

  #append(entry: TranscriptEntry): void {
    const line = Buffer.from(entryLine(entry));
    const fits = this.#bytes + line.length <= MAX_ATTEMPT_TRANSCRIPT_BYTES - TAIL_BYTES - NOTICE_BYTES;
    if (fits && this.#tailBytes + this.#omittedBytes === 0) this.#write(line);
    else this.#hold(line);
  }

  #hold(line: Buffer): void {
    this.#tail.push(line);
    this.#tailBytes += line.length;
    while (this.#tailBytes > TAIL_BYTES) {
      const dropped = this.#tail.shift()?.length ?? 0;
      this.#tailBytes -= dropped;
      this.#omittedBytes += dropped;
    }
  }

  #write(line: Buffer): void {
    if (this.#file === undefined) return;
    try {
      for (let done = 0; done < line.length; ) done += writeSync(this.#file, line, done);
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
