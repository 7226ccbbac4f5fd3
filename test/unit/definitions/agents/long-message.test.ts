import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { concernsIn, joinedConcerns, readFinalMessage, unclosedStop } from '#definitions/agents/final-message.ts';
import { keptMessage, LongMessage } from '#definitions/agents/long-message.ts';
import { proposedMessage } from '#work/worktree/commit/commit-message.ts';

const LOG = `connection refused ${'.'.repeat(480)}\n`.repeat(300);
const LIST = LOG.replace(/^(?=.)/gm, '- ');

function streamed(message: string): string {
  const stream = new LongMessage();
  for (const line of message.split(/(?<=\n)/)) stream.add(line);
  return stream.text;
}

/** All that is read from a message. The summary of finished work is its start, which may be discarded. */
function reading(message: string) {
  const { doubt, result } = readFinalMessage(message);
  const read = result?.status === 'done' ? { ...result, summary: '' } : result;
  const concerns = joinedConcerns(concernsIn(message));
  return { read, doubt, concerns, stop: unclosedStop(message), commit: proposedMessage(message) };
}

const concerns = (count: number, chars: number): string =>
  Array.from({ length: count }, (_, at) => `CONCERN: ${String(at).padEnd(chars, 'x')}\n`).join('');

test.each([
  { why: 'a block before a quoted log', message: `Tried.\nBLOCKED: no database\n\`\`\`\n${LOG.repeat(3)}\`\`\`\n` },
  { why: 'a block before a bare log', message: `${LOG}BLOCKED: no database\n${LOG.repeat(3)}` },
  { why: 'a reason on the next line', message: `Tried.\nBLOCKED:\nno database\n${LIST}` },
  { why: 'a block that was overcome', message: `BLOCKED: no database\n${LOG}DONE\n${LIST}` },
  { why: 'a marker in a quoted log', message: `\`\`\`\n${LOG}BLOCKED: quoted\n${LOG.repeat(3)}\`\`\`\n` },
  { why: 'a marker and its quotation', message: `BLOCKED: real\n~~~\n${LOG}BLOCKED: quoted\n${LOG.repeat(3)}~~~\n` },
  { why: 'a marker on a long line', message: `QUESTION: ${'why '.repeat(100_000)}\n` },
  { why: 'a word where a long line is cut', message: `${'BLOCKED: '.repeat(9_000).replace('B', 'b')}\n` },
  {
    why: 'texts of full size',
    message: `${concerns(20, 2_048)}${LOG}COMMIT: a\n\n${'b\n'.repeat(8_000)}DONE\n${LIST}`,
  },
  { why: 'too many concerns', message: `${concerns(3, 9).repeat(30)}${concerns(5_000, 90)}` },
])('a long message is read as a whole: $why', ({ message }) => {
  for (const kept of [keptMessage(message), streamed(message)]) {
    expect(kept.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(reading(kept)).toEqual(reading(message));
  }
});

test('the result does not depend on where its lines are', async () => {
  const markers = ['DONE', 'BLOCKED: b', 'QUESTION: q', 'NO CHANGES: n', 'TESTS: t', 'CONCERN: c', 'COMMIT: m'];
  const piece = fc.constantFrom(...[...markers, '```\n- item', 'text', ''].map((line) => `${line}\n`), LOG, LIST, LIST);
  await fc.assert(
    fc.property(fc.array(piece, { minLength: 4, maxLength: 10 }), (pieces) => {
      const kept = streamed(pieces.join(''));
      expect(kept.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
      expect(reading(kept)).toEqual(reading(pieces.join('')));
    }),
    { numRuns: 40 },
  );
});

test('the end and the lines that resolve conflicts are kept, and the rest is counted', () => {
  const message = `${LOG}KEEP OURS: a\nKEEP THEIRS: b\nDONE\n${LOG.repeat(4)}the end\n`;
  const kept = streamed(message);
  const notices = /^\[(\d+) earlier characters discarded\]\n/gm;
  const discarded = [...kept.matchAll(notices)].reduce((sum, [, count]) => sum + Number(count), 0);
  expect(kept).toMatch(/\nKEEP OURS: a\nKEEP THEIRS: b\n.*the end\n$/s);
  expect((discarded + kept.replace(notices, '').length) / message.length).toBeCloseTo(1, 2);
});

test('marker lines that exceed the limit together lose their ends', () => {
  const markers = ['TESTS', 'COMMIT', 'NO CHANGES', 'QUESTION', 'BLOCKED'].map(
    (one) => `${one}: ${'x'.repeat(20_000)}\n`,
  );
  const kept = keptMessage(concerns(30, 3_000) + markers.join(''));
  expect(kept.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
  expect(reading(kept).read).toMatchObject({ status: 'blocked', summary: `${'x'.repeat(4_095)}…` });
  expect(reading(kept).concerns?.slice(-2)).toEqual([
    expect.stringMatching(/^18x+…$/),
    expect.stringMatching(/omitted/),
  ]);
});
