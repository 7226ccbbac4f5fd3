import fc from 'fast-check';
import { expect, test } from 'vitest';
import { finalState, lastPlainLine, plain, plainLines } from '#base/shell/plain-text.ts';

const output = fc.string({ unit: fc.constantFrom('a', 'b', ' ', '\r', '\n', '\u001B[1m') });

test('the final state of a line follows its last carriage return, unless the line ends there', () => {
  fc.assert(fc.property(output, (line) => finalState(line) === /([^\r]*)\r*$/.exec(line)?.[1]));
});

test('the last plain line is the last of all plain lines', () => {
  fc.assert(fc.property(output, (text) => lastPlainLine(text) === (plainLines(text).at(-1) ?? '')));
});

test('a line may have a million carriage returns', () => {
  expect(plain(`${'\r'.repeat(1_000_000)}done`)).toBe('done');
});
