import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { anchorAt, locate } from '#surfaces/board/page/anchors.ts';
import { type Context, sectionsOf } from '#surfaces/board/page/context.ts';
import { highlight } from '#surfaces/board/page/highlight/spans.ts';
import type { ChangedFile, ChangedLine } from '#surfaces/board/task-wire.ts';
import { fileDiff } from '../../../../support/board/diffs.ts';

/** Each character is a line. */
const diffOf = (before: string, after: string) => fileDiff('a.txt', { before: [...before], after: [...after] });

function shownLines(file: ChangedFile, context: Context): readonly ChangedLine[] {
  return sectionsOf(file, context).flatMap(({ leading, lines }) => [...leading, ...lines]);
}

function expanded(file: ChangedFile, baseLines: readonly string[], by = { start: 99, end: 0 }): readonly ChangedLine[] {
  const gaps = sectionsOf(file, { baseLines: undefined, expansions: new Map() }).map(({ gap }) => gap);
  return shownLines(file, { baseLines, expansions: new Map(gaps.map((gap) => [gap, by])) });
}

describe('a comment', () => {
  const BASE = 'abcdefghijkl';
  test.each([
    { why: 'moves with its new line', was: 'abXcdefghijkl', on: 3, is: 'YYabXcdefghijkl', at: 5 },
    { why: 'is outdated if its line has changed', was: 'abXcdefghijkl', on: 3, is: 'abYcdefghijkl', at: null },
    { why: 'does not jump to an equal line', was: 'abXcdefXghijkl', on: 3, is: 'abcdefXghijkl', at: null },
    { why: 'does not jump to an equal new line', was: 'abXcdefghijkl', on: 3, is: 'abcdefXghijkl', at: null },
    {
      why: 'stays among equal lines in the same diff',
      was: `XXXXXXXXXX${BASE}`,
      on: 5,
      is: `XXXXXXXXXX${BASE}`,
      at: 5,
    },
    {
      why: 'is outdated among equal lines of another diff',
      was: `XXXXXXXXXX${BASE}`,
      on: 5,
      is: `XXXXXXXXX${BASE}`,
      at: null,
    },
    { why: 'is outdated if its passage was copied', was: `XYZ${BASE}`, on: 2, is: `XYZXYZ${BASE}`, at: null },
    { why: 'moves with a line outside the hunks', was: `X${BASE}`, on: 11, is: `XYZ${BASE}W`, at: 13 },
    { why: 'ignores insertions after its line', was: `X${BASE}`, on: 3, is: `${BASE}XYZ`, at: 2 },
    {
      why: 'moves with its line on a new base',
      was: `X${BASE}`,
      on: 2,
      base: `00000${BASE}`,
      is: `00000X${BASE}`,
      at: 7,
    },
  ])('$why', ({ at, base = BASE, is, on, was }) => {
    const file = diffOf(BASE, was);
    const line = expanded(file, [...BASE]).find(({ to }) => to === on) as ChangedLine;
    const position = locate(anchorAt({ base: BASE, file }, line), { base, file: diffOf(base, is) });
    expect(position === null ? null : position.to).toBe(at);
  });
});

test('fully expanded, a diff has each line of both files once, under its number', async () => {
  const edits = fc.array(fc.constantFrom(...'        +-'), { minLength: 2, maxLength: 60, size: 'max' });
  const expansions = fc.constantFrom({ start: 99, end: 0 }, { start: 2, end: 99 }, { start: 99, end: 99 });
  await fc.assert(
    fc.property(edits, expansions, (kinds, by) => {
      const without = (kind: string) => kinds.flatMap((one, at) => (one === kind ? [] : `line ${at}`));
      const [before, after] = [without('+'), without('-')];
      fc.pre(before.length > 0 && after.length > 0 && kinds.some((kind) => kind !== ' '));
      const lines = expanded(fileDiff('a.txt', { before, after }), before, by);
      for (const [side, file] of [
        ['from', before],
        ['to', after],
      ] as const) {
        const found = lines.filter((line) => line[side] !== null).map((line) => [line[side], line.text]);
        expect(found).toEqual(file.map((text, at) => [at + 1, text]));
      }
    }),
  );
});

describe('highlighting', () => {
  const spansOf = async (path: string, before: string, after: string) => {
    const { hunks } = fileDiff(path, { before: before.split('\n'), after: after.split('\n') });
    return highlight({ path, lines: hunks.flatMap(({ lines }) => lines) });
  };

  test.each([
    { why: 'the words that differ', before: 'let a = 1;', after: 'let a = 22;', marked: ['1', '22'] },
    { why: 'nothing in a rewritten line', before: 'one two', after: 'three four', marked: [] },
    {
      why: 'words beside a new line',
      before: 'return first;',
      after: 'check()\nreturn other;',
      marked: ['first', 'other'],
    },
  ])('marks $why', async ({ after, before, marked }) => {
    const spans = (await spansOf('a.txt', before, after)).flat();
    expect(spans.filter(({ isChanged }) => isChanged).map(({ text }) => text)).toEqual(marked);
  });

  test('parses the old and the new file separately, across lines', async () => {
    const lines = await spansOf('src/A.TS', '/* a\nb */\nlet', '/* a\nb\nlet */');
    expect(lines.map((spans) => spans[0]?.syntax)).toEqual(['comment', 'comment', 'keyword', 'comment', 'comment']);
  });

  test.each(['a.tsx', 'a.md', 'a.html', 'a.php', 'Dockerfile', 'a.unknown'])('keeps the text of %s', async (path) => {
    const after = '```js\n<a b="&amp;">😀 `x` <?php $a ?>\n```\n\n\t"open';
    const lines = await spansOf(path, 'x', after);
    expect(lines.map((spans) => spans.map(({ text }) => text).join('')).join('\n')).toBe(`x\n${after}`);
  });
});
