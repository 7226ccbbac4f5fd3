/** Converts between text and the bytes of a file that a user or another program has written. */

/** The encoding of a file: UTF-16 if it starts with that byte order mark, as files from PowerShell do, and otherwise UTF-8. */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** The text of a file, without its byte order mark. Invalid bytes become U+FFFD, or a TypeError with `fatal`. */
export function decodeText(bytes: Uint8Array, { fatal = false } = {}): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes);
}

/** The bytes of `text`, with the encoding and the byte order mark of the file `original`. */
export function encodeLike(original: Buffer, text: string): Buffer {
  const encoding = encodingOf(original);
  const marked = `\uFEFF${text}`;
  if (encoding === 'utf-8') return Buffer.from(original.toString('utf8', 0, 3) === '\uFEFF' ? marked : text);
  const units = Buffer.from(marked, 'utf16le');
  return encoding === 'utf-16be' ? units.swap16() : units;
}
