import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS, MAX_PROGRESS_CHARS } from '#base/limits/tasks.ts';
import { OutputTail, PendingOutput } from '#base/shell/output.ts';

/** The number of dropped characters in the notice, and the text after it. */
function read(text: string): { readonly dropped: number; readonly kept: string } {
  const notice = /^\[(\d+) earlier characters discarded\]\n/.exec(text);
  return { dropped: Number(notice?.[1] ?? 0), kept: text.slice(notice?.[0].length ?? 0) };
}

describe('the tail of an output', () => {
  test.each([
    { why: 'an empty output', length: 0, isWhole: true },
    { why: 'an output of the maximum length', length: MAX_OUTPUT_CHARS, isWhole: true },
    { why: 'an output one character longer', length: MAX_OUTPUT_CHARS + 1, isWhole: false },
  ])('of $why', ({ length, isWhole }) => {
    const tail = new OutputTail();
    tail.add('x'.repeat(length));
    expect(tail.text.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(tail.text.startsWith('[')).toBe(!isWhole);
    expect(read(tail.text).dropped + read(tail.text).kept.length).toBe(length);
  });

  test('can be read repeatedly while output arrives', () => {
    const tail = new OutputTail();
    tail.add('x'.repeat(MAX_OUTPUT_CHARS + 1));
    const first = read(tail.text);
    expect(read(tail.text)).toEqual(first);
    tail.add('y');
    expect(read(tail.text).dropped).toBe(first.dropped + 1);
    expect(tail.text.endsWith('xy')).toBe(true);
  });

  test('is the end of the whole output, without a split character', async () => {
    const piece = fc.tuple(fc.constantFrom('a', '🗳', 'ß\n'), fc.integer({ min: 0, max: 60_000 }));
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 6 }), (pieces) => {
        const tail = new OutputTail();
        const parts = pieces.map(([text, times]) => text.repeat(times));
        for (const part of parts) tail.add(part);
        const whole = parts.join('');
        const { dropped, kept } = read(tail.text);
        expect(tail.text.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
        expect(kept.length).toBeGreaterThanOrEqual(Math.min(whole.length, MAX_OUTPUT_CHARS - 65));
        expect(whole.slice(dropped)).toBe(kept);
        expect(Buffer.from(kept).toString()).toBe(kept);
      }),
    );
  });

  test('needs bounded memory', () => {
    const tail = new OutputTail();
    const chunk = 'x'.repeat(16 * 1024 * 1024);
    // More than the longest possible string.
    for (let at = 0; at < 40; at += 1) tail.add(chunk);
    expect(read(tail.text).dropped).toBeGreaterThan(2 ** 29);
  });
});

describe('pending output', () => {
  /** The longest end that fits and starts a line, unless that is blank. */
  function modelOf(whole: string): string {
    if (whole.length <= MAX_PROGRESS_CHARS) return whole;
    const [, ...lines] = whole.slice(-MAX_PROGRESS_CHARS - 1).split('\n');
    if (lines.join('').trim() !== '') return lines.join('\n');
    return whole.slice(-MAX_PROGRESS_CHARS).replace(/\p{Cs}/u, '');
  }

  test('is the end of all that was added since it was taken, however that was divided', async () => {
    const text = fc.constantFrom('a', '🗳', '\n', 'ß\n', ' ', '5 %\r', '\u001B[31m');
    const times = fc.oneof(fc.nat(3), fc.nat(MAX_PROGRESS_CHARS), fc.constant(MAX_PROGRESS_CHARS));
    const chunk = fc.tuple(text, times).map(([unit, count]) => unit.repeat(count));
    await fc.assert(
      fc.property(fc.array(fc.array(chunk)), (intervals) => {
        const pending = new PendingOutput();
        for (const chunks of intervals) {
          for (const added of chunks) pending.add(added);
          expect(pending.isEmpty).toBe(chunks.join('') === '');
          expect(pending.take()).toBe(modelOf(chunks.join('')));
        }
      }),
      { examples: [[[['a'.repeat(MAX_PROGRESS_CHARS), 'b\n'.repeat(MAX_PROGRESS_CHARS / 2)]]]] },
    );
  });
});
