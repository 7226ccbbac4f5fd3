import { expect, test } from 'vitest';
import { DiffReading } from '#work/attempt/reviewer/reading.ts';

const PART = '/review/diff-1.txt';
const TEXTS = ['+one', '  two ', '3: folded', ''];
const LINES = TEXTS.map((text, at) => ({ part: PART, number: at + 1, file: 'a.js', text }));
const ALL = TEXTS.join('\n');
const LONG = `${ALL}${'x'.repeat(10_000)}`;
const numbered = (separator: string) => TEXTS.map((text, at) => `  ${at + 1}${separator}${text}`).join('\n');
const GEMINI = { name: 'gemini', tool: 'read_file' };

interface Row extends Partial<Record<'coverage' | 'name' | 'path' | 'tool' | 'why', string>> {
  readonly results: readonly string[];
  readonly isError?: boolean;
  readonly unread?: readonly number[];
}

test.each<Row>([
  { why: 'no read', results: [], unread: [1, 2, 3] },
  ...['\t', '→', ': ', '| '].map((separator) => ({
    why: `numbers with "${separator}"`,
    results: [numbered(separator)],
  })),
  { why: 'ranges add up', results: ['+one', '  two\n3: folded'] },
  { why: 'a cut line', results: ['+one\n  tw…\n3: folded'], unread: [2] },
  { why: 'a refused read', results: ['too long'], isError: true, unread: [1, 2, 3] },
  { why: 'a read past the end', results: ['+one', 'the file is shorter'], unread: [2, 3] },
  { why: 'a search without matches', tool: 'Grep', results: [''], unread: [1, 2, 3] },
  { why: 'a long read', results: [LONG] },
  { why: 'long output of a command may have been cut', tool: 'shell', results: [LONG], coverage: 'unknown' },
  { why: 'short output settles that', tool: 'shell', results: [LONG, ALL, LONG] },
  { why: 'a read without its text', name: 'acp: agent', results: [''], coverage: 'unknown' },
  { why: 'a whole file in Gemini CLI', ...GEMINI, results: [''] },
  { why: 'a range in Gemini CLI', ...GEMINI, results: ['Read lines 2-2 of 4 from diff-1.txt'], unread: [1, 3] },
  { why: 'another part in Gemini CLI', ...GEMINI, path: '/review/diff-11.txt', results: [''], unread: [1, 2, 3] },
])('$why', ({ coverage, isError = false, name = 'claude-code', path = PART, results, tool = 'Read', unread }) => {
  const reading = new DiffReading(LINES, { name, streams: true });
  for (const [id, text] of Object.entries(results)) {
    reading.record({ type: 'tool-call', id, name: tool, input: { path } });
    reading.record({ type: 'tool-result', id, text, isError });
  }
  expect(reading.unread.map(({ number }) => number)).toEqual(unread ?? []);
  expect(reading.coverage).toBe(unread ? 'partial' : coverage);
});

test('a program may have read anything, and has seen a diff without parts', () => {
  expect(new DiffReading(LINES, { name: 'exec: review' })).toMatchObject({ coverage: 'unknown', unread: [] });
  expect(new DiffReading([], { name: 'exec: review' }).coverage).toBeUndefined();
});
