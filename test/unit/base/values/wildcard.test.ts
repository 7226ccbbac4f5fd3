import { describe, expect, test } from 'vitest';
import { matchesName, matchesPath, matchesStars, matchesWildcard } from '#base/values/wildcard.ts';

describe('a pattern', () => {
  test.each([
    { pattern: '**/*.ts', yes: ['a.ts', 'a/b.ts', 'a/b/c.ts'], no: ['a.js', 'a.ts/b'] },
    { pattern: '*.ts', yes: ['a.ts', '.ts'], no: ['a/b.ts'] },
    { pattern: 'src/**', yes: ['src/a', 'src/a/b'], no: ['a/src/b', 'source/a'] },
    { pattern: 'src/', yes: ['src/a'], no: ['a/src'] },
    { pattern: './a?.[ch]', yes: ['ab.c', 'ab.h'], no: ['a.c', 'ab.x'] },
    { pattern: '[!a-c]x', yes: ['dx'], no: ['ax', 'bx'] },
    { pattern: '**/{a,b{c,d}}.md', yes: ['a.md', 'x/bc.md', 'bd.md'], no: ['b.md', 'c.md'] },
    { pattern: 'a/**/b/**/c', yes: ['a/b/c', 'a/x/b/y/z/c', 'a/b/b/c'], no: ['a/c', 'a/b', 'b/c'] },
    { pattern: '\\*.md', yes: ['*.md'], no: ['a.md'] },
    { pattern: 'a[', yes: ['a['], no: ['a'] },
  ])('$pattern', ({ pattern, yes, no }) => {
    expect(yes.filter((path) => !matchesPath(pattern, path))).toEqual([]);
    expect(no.filter((path) => matchesPath(pattern, path))).toEqual([]);
  });

  test('takes bounded time', () => {
    expect(matchesName(`${'*a'.repeat(100)}b`, 'a'.repeat(5_000))).toBe(false);
    expect(matchesPath(`${'**/a/'.repeat(100)}b`, 'a/'.repeat(2_000))).toBe(false);
    expect(matchesPath('{a,b}'.repeat(50), 'c')).toBe(false);
  });
});

test.each([
  { why: 'a star crosses slashes and lines', pattern: 'a*c', text: 'a/b\nc', stars: true, wildcard: true },
  { why: 'the whole text must match', pattern: 'a*c', text: 'abcd', stars: false, wildcard: false },
  { why: 'only one syntax has a question mark', pattern: 'a?', text: 'ab', stars: false, wildcard: true },
  { why: 'brackets and backslashes are literal', pattern: '[a]\\*', text: '[a]\\b', stars: true, wildcard: true },
])('in a pattern for text, $why', ({ pattern, stars, text, wildcard }) => {
  expect([matchesStars(pattern, text), matchesWildcard(pattern, text)]).toEqual([stars, wildcard]);
});
