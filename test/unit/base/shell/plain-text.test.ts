import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { finalState, lastPlainLine, plain, plainLines } from '#base/shell/plain-text.ts';

const output = fc.string({ unit: fc.constantFrom('a', 'b', ' ', '\r', '\n', '\u001B[1m') });

test('the final state of a line follows its last carriage return, unless the line ends there', async () => {
  await fc.assert(fc.property(output, (line) => finalState(line) === /([^\r]*)\r*$/.exec(line)?.[1]));
});

test('the last plain line is the last of all plain lines', async () => {
  await fc.assert(fc.property(output, (text) => lastPlainLine(text) === (plainLines(text).at(-1) ?? '')));
});

test.each([
  { why: 'a title with a space goes whole', text: 'saw: \u001B]0;npm test\u00073 passed', shown: 'saw: 3 passed' },
  { why: 'a link keeps its text', text: '\u001B]8;;http://a/b c\u001B\\docs\u001B]8;;\u001B\\', shown: 'docs' },
  { why: 'a title without an end hides nothing', text: '\u001B]0;a\nfailed\u0007', shown: ']0;a failed' },
  { why: 'a reset after CR overwrites nothing', text: 'failed\r\u001B[0m\nend', shown: 'failed end' },
  { why: 'joiners stay', text: 'می\u200Cروم 👩\u200D💻', shown: 'می\u200Cروم 👩\u200D💻' },
  { why: 'separators keep words apart', text: 'a\u2028b\fc', shown: 'a b c' },
  { why: 'direction overrides and C1 controls go', text: 'a\u202Eb\u009B2Jc\u009D', shown: 'abc' },
])('plain text: $why', ({ shown, text }) => {
  expect(plain(text)).toBe(shown);
});

test('a line may have a million carriage returns', () => {
  expect(plain(`${'\r'.repeat(1_000_000)}done`)).toBe('done');
});
