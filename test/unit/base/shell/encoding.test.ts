import { expect, test } from 'vitest';
import { decodeText, encodeLike } from '#base/shell/encoding.ts';

test.each([
  { why: 'UTF-8', save: (text: string) => Buffer.from(text) },
  { why: 'UTF-8 with a mark', save: (text: string) => Buffer.from(`\uFEFF${text}`) },
  { why: 'little-endian UTF-16', save: (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le') },
  { why: 'big-endian UTF-16', save: (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16() },
])('a file in $why is read without its mark, and written in the same way', ({ save }) => {
  for (const text of ['', 'café 👩\r\n']) {
    expect(decodeText(save(text), { fatal: true })).toBe(text);
    expect(encodeLike(save(text), 'né')).toEqual(save('né'));
  }
});
