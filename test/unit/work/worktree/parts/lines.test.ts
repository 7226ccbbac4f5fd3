import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readParts } from '#work/attempt/delivery/division-answer.ts';
import { assignLines, fileAtPart, formatRanges, numberLines, parseRanges } from '#work/worktree/parts/lines.ts';
import { formatNumberedDiff } from '#work/worktree/parts/numbered-diff.ts';

/** A file from lines such as `-a`. One that ends with `$` has no line ending. */
function fileOf(...diff: readonly string[]) {
  const lines = diff.map((line) => ({
    sign: line[0],
    text: line.endsWith('$') ? line.slice(1, -1) : `${line.slice(1)}\n`,
  }));
  return { path: 'f', before: '100644 1', after: '100644 2', lines };
}

test.each([
  ['replaces the first of two neighbours', ['-a', '-b', '+A', '+B'], ['1,3', '2,4'], 'A\nb\n'],
  ['replaces the second of two neighbours', ['-a', '-b', '+A', '+B'], ['2,4', '1,3'], 'a\nB\n'],
  ['inserts between two replaced lines', ['-a', '-b', '+A', '+n', '+B'], ['4', '1,3', '2,5'], 'a\nn\nb\n'],
  ['only removes', [' a', '-b', '-c', ' d'], ['2', '1'], 'a\nb\nd\n'],
  ['appends to a file without a final line ending', ['-a$', '+a', '+b$'], ['3', '1-2'], 'a\nb'],
])('a first part that %s', (_, diff, ranges, text) => {
  const change = numberLines([fileOf(...diff)]);
  const assignment = assignLines(
    ranges.map((lines) => ({ lines })),
    change,
  );
  const versions = [-1, 0, 2].map((upTo) => fileAtPart(change.files[0], assignment, upTo));
  expect(versions).toEqual(['before', { text }, 'after']);
});

test.each([
  ['a draft stands for a line until its part', [' x', '-a', '+a b c', ' y'], 'a b', 'x\na b\ny\n'],
  ['a draft gets the line ending of its line', ['-a\r', '+a b c\r', ' y\r'], 'a b\n', 'a b\r\ny\r\n'],
  ['a draft of the last line may have none', ['-a$', '+a b c$'], 'a b', 'a b'],
  ['a draft is written in UTF-8', ['-a', '+a b c'], 'a é', 'a \xc3\xa9\n'],
])('%s', (_, diff, draft, text) => {
  const change = numberLines([fileOf(...diff)]);
  const assignment = assignLines([{ lines: '1', drafts: [{ line: 2, text: draft }] }, { lines: '2' }], change);
  expect([0, 1].map((upTo) => fileAtPart(change.files[0], assignment, upTo))).toEqual([{ text }, 'after']);
});

test.each([
  ['a removed line', 1],
  ['a line of its own part', 2],
  ['a file that moves whole', 4],
  ['a number that does not exist', 5],
])('a draft of %s is rejected', (_, line) => {
  const change = numberLines([fileOf('-a', '+b', '+c'), { ...fileOf(), path: 'g', lines: undefined }]);
  expect(assignLines([{ lines: '2', drafts: [{ line, text: 'x' }] }, { lines: '1,3-4' }], change)).toBe(
    `commit 1 has a draft of ${line}, which is no added line of a later commit`,
  );
});

test.each([
  { why: 'a setting before its section', diff: [' db:', '+cache:', '+  ttl: 5'], ranges: ['2', '1'], isEarly: true },
  {
    why: 'an entry before its heading',
    diff: ['+## New', ' ', '+- a'],
    ranges: ['2', '1'],
    path: 'a.md',
    isEarly: true,
  },
  { why: 'a setting after its section', diff: ['+cache:', '+  ttl: 5'], ranges: ['1', '2'] },
  { why: 'lines of one level in any order', diff: ['+import a', '+import b'], ranges: ['2', '1'] },
  {
    why: 'a line of a function whose signature changes later',
    diff: ['-f(a):', '+f(b):', '+  x'],
    ranges: ['3', '1-2'],
  },
])('the order of a division: $why', ({ diff, isEarly, path = 'f', ranges }) => {
  const change = numberLines([{ ...fileOf(...diff), path }]);
  const commits = ranges.map((lines) => ({ message: 'Add it', items: [], lines }));
  expect(readParts({ commits }, { change, items: [], required: [] })).toEqual(
    isEarly ? expect.stringMatching(/^line 2 stands below line 1/) : commits,
  );
});

/** Reads an answer for three lines and the items a and b. A commit is `[items, lines, ...needs]`. */
function readAnswer(...answered) {
  const commits = answered.map(([items, lines, ...needs]) => ({ message: 'Do it', items: [...items], lines, needs }));
  const [change, required] = [numberLines([fileOf('+x', '+y', '+z')]), ['a', 'b']];
  return readParts({ commits }, { change, items: required.map((id) => ({ id })), required });
}

test.each([
  {
    why: 'through another commit',
    answer: [
      ['', '1'],
      ['a', '2', 1],
      ['b', '3', 2],
    ],
    neededBy: ['ab', 'b', ''],
  },
  {
    why: 'without a line of its own',
    answer: [
      ['a', '1-3'],
      ['b', '', 1],
    ],
    neededBy: ['b'],
  },
  {
    why: 'but never itself',
    answer: [
      ['a', '1'],
      ['a', '2', 1],
      ['b', '3'],
    ],
    neededBy: ['', '', ''],
  },
])('an item needs a commit $why', ({ answer, neededBy }) => {
  expect(readAnswer(...answer).map((part) => part.neededBy?.join('') ?? '')).toEqual(neededBy);
});

test.each([
  {
    why: 'a commit has two items',
    answer: [['ab', '1-3']],
    error: 'commit 1 names a, b, but a commit has at most one',
  },
  {
    why: 'a commit needs a later one',
    answer: [
      ['a', '1', 2],
      ['b', '2-3'],
    ],
    error: '"needs" of commit 1',
  },
  {
    why: 'a position is 0',
    answer: [
      ['a', '1'],
      ['b', '2-3', 0],
    ],
    error: '"needs" of commit 2',
  },
  {
    why: 'an item has nothing',
    answer: [
      ['a', '1-3'],
      ['b', ''],
    ],
    error: 'commit 2 has no lines',
  },
  {
    why: 'an item has only groundwork',
    answer: [
      ['', '1'],
      ['a', '2-3'],
      ['b', '', 1],
    ],
    error: 'commit 3 has no lines',
  },
  { why: 'an item is missing', answer: [['a', '1-3']], error: 'no commit names b' },
])('an answer is returned if $why', ({ answer, error }) => {
  expect(readAnswer(...answer)).toContain(error);
});

test.each([
  [['1-2', '2-4'], 'these numbers are assigned twice: 2'],
  [['1', '4'], 'these numbers are not assigned: 2-3'],
  [['1-4', ''], 'the lines of commit 2 are not ranges of the numbers 1 to 4'],
  ...['0-4', '1-5', '4-1', '1-4,', 'all', '1-99999999999', '1-4,1-4'].map((lines) => [
    [lines],
    expect.stringContaining('not ranges'),
  ]),
])('the lines %j are rejected', (ranges, error) => {
  expect(
    assignLines(
      ranges.map((lines) => ({ lines })),
      numberLines([fileOf('+1', '+2', '+3', '+4')]),
    ),
  ).toEqual(error);
});

test('ranges are read as they are written', async () => {
  const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 20 })).map((all) => all.sort((a, b) => a - b));
  await fc.assert(fc.property(numbers, (all) => void expect(parseRanges(formatRanges(all), 20)).toEqual(all)));
});

test('the digest depends on the changed lines and their files, and not on the others', () => {
  const digestOf = (file) => numberLines([file]).digest;
  const others = [fileOf('+b'), fileOf('-a'), { ...fileOf('+a'), path: 'g' }, { ...fileOf(), lines: undefined }];
  expect(digestOf(fileOf(' x', '+a'))).toBe(digestOf(fileOf('+a', ' y')));
  expect(new Set([fileOf('+a'), ...others].map(digestOf)).size).toBe(5);
});

test('a model sees numbered lines with two of context, and only the name of a file that moves whole', () => {
  const edited = fileOf(' 1', ' 2', ' 3', '-a', '+caf\xc3\xa9 \x1b[2J', ' 4', ' 5', ' 6', ' 7', ' 8', '+@z');
  const moved = { path: 'new\nname', from: 'old', before: '100644 1', after: '100644 1' };
  expect(formatNumberedDiff(numberLines([edited, moved])).split('\n')).toEqual([
    ...[
      '### f (edited)',
      '...',
      '  2',
      '  3',
      '1 -a',
      '2 +café \\u001b[2J',
      '  4',
      '  5',
      '...',
      '  7',
      '  8',
      '3 +\\@z',
    ],
    ...['### "new\\nname" (renamed from old)', '4 * the whole file'],
  ]);
});
