import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { mayMean, normalisePattern, patternsOverlap } from '#domain/machine/glob.ts';

describe('overlap of two patterns', () => {
  test.each([
    { why: 'a path overlaps itself', a: 'src/a.ts', b: 'src/a.ts', overlap: true },
    { why: 'two files of one folder', a: 'src/a.ts', b: 'src/b.ts', overlap: false },
    { why: 'a folder contains its files', a: 'src', b: 'src/tasks/a.ts', overlap: true },
    { why: 'a folder is not just a prefix', a: 'src', b: 'srcs/a.ts', overlap: false },
    { why: 'a star matches within one folder', a: 'src/*', b: 'src/tasks/a.ts', overlap: false },
    { why: 'two stars match any depth', a: 'src/**', b: 'src/tasks/a.ts', overlap: true },
    { why: 'two stars match no folder, too', a: 'src/**/a.ts', b: 'src/a.ts', overlap: true },
    { why: 'different endings', a: '**/*.md', b: 'src/**/*.ts', overlap: false },
    { why: 'different beginnings', a: 'src/**', b: 'test/**', overlap: false },
    { why: 'prefix and suffix can match one name', a: 'a*', b: '*b', overlap: true },
    { why: 'a name shorter than the pattern', a: 'ab*ba', b: 'aba', overlap: false },
    { why: 'a question mark matches one character', a: 'a?c', b: 'abc', overlap: true },
    { why: 'a question mark does not match nothing', a: 'a?c', b: 'ac', overlap: false },
    { why: 'an escaped letter', a: '\\a', b: 'a', overlap: true },
    { why: 'a character class matches anything', a: 'src/[ab].ts', b: 'src/c.ts', overlap: true },
    { why: 'alternatives match anything', a: 'src/{a,b}/c', b: 'src/x', overlap: true },
    { why: 'the part before alternatives counts', a: 'src/{a,b}/c', b: 'test/x', overlap: false },
    { why: 'a negation matches anything', a: '!src/**', b: 'test/x', overlap: true },
    { why: 'case is ignored', a: 'README.md', b: 'readme.md', overlap: true },
    { why: 'the right to merge overlaps itself', a: 'merge', b: 'merge', overlap: true },
    { why: 'the right to merge is no path', a: 'merge', b: '**', overlap: false },
    { why: 'a file called merge is a path', a: './merge', b: '**', overlap: true },
  ])('$why: $a and $b', ({ a, b, overlap }) => {
    expect(patternsOverlap(a, b)).toBe(overlap);
    expect(patternsOverlap(b, a)).toBe(overlap);
  });

  const piece = fc.constantFrom('a', 'b', 'A', '*', '?', '.', '[ab]', '{a,b/c}', '\\*', '\\a');
  const name = fc.array(piece, { minLength: 1, maxLength: 4 }).map((pieces) => pieces.join(''));
  const pattern = fc
    .array(fc.oneof({ weight: 3, arbitrary: name }, { weight: 1, arbitrary: fc.constant('**') }), {
      minLength: 1,
      maxLength: 4,
    })
    .map((parts) => parts.join('/'));
  const pathName = fc
    .array(fc.constantFrom('a', 'b', 'c', '.', '*'), { minLength: 1, maxLength: 3 })
    .map((chars) => chars.join(''))
    // These are no file names.
    .filter((text) => text !== '.' && text !== '..');
  const path = fc.array(pathName, { minLength: 1, maxLength: 4 }).map((parts) => parts.join('/'));

  test('is never missed when both patterns match a path', async () => {
    let both = 0;
    await fc.assert(
      fc.property(pattern, pattern, fc.array(path, { minLength: 20, maxLength: 20 }), (a, b, paths) => {
        for (const candidate of paths) {
          if (!matches(a, candidate) || !matches(b, candidate)) continue;
          both++;
          expect(patternsOverlap(a, b), `${a} and ${b} both match ${candidate}`).toBe(true);
        }
      }),
      { numRuns: 3_000 },
    );
    expect(both).toBeGreaterThan(200);
  });
});

describe('the canonical form of a path', () => {
  test.each([
    { why: 'dots and double slashes are removed', text: './src//a/./b.ts', normal: 'src/a/b.ts' },
    { why: 'a trailing slash is a folder', text: 'src/', normal: 'src/**' },
    { why: 'decomposed letters are composed', text: 'cafe\u0301', normal: 'caf\u00e9' },
    { why: 'the right to merge does not change', text: 'merge', normal: 'merge' },
    { why: 'a file called merge stays a file', text: './merge', normal: './merge' },
    { why: 'an absolute path is refused', text: '/etc/passwd', normal: undefined },
    { why: 'a drive letter is refused', text: 'C:/x', normal: undefined },
    { why: 'a path outside the repository is refused', text: 'src/../../x', normal: undefined },
    { why: 'the repository itself', text: './', normal: '**' },
    { why: 'an empty path is refused', text: '', normal: undefined },
    { why: 'NUL is refused', text: 'a\0b', normal: undefined },
  ])('$why: $text', ({ text, normal }) => {
    expect(normalisePattern(text)).toBe(normal);
  });
});

/** A simple reference matcher, which translates a pattern into a regular expression. */
function matches(pattern: string, path: string): boolean {
  return alternatives(pattern).some((plain) => {
    const parts = plain.split('/').map((part) => (part === '**' ? '**' : nameExpression(part)));
    let source = '';
    parts.forEach((part, at) => {
      const isLast = at === parts.length - 1;
      if (part === '**') source += isLast ? '(?:.*)' : '(?:[^/]+/)*';
      else source += part + (isLast ? '' : '/');
    });
    return new RegExp(`^${source}$`, 'i').test(path);
  });
}

function alternatives(pattern: string): readonly string[] {
  const found = /^(.*?)\{([^{}]*)\}(.*)$/.exec(pattern);
  if (found === null) return [pattern];
  const [, before = '', inner = '', after = ''] = found;
  return inner.split(',').flatMap((choice) => alternatives(before + choice + after));
}

function nameExpression(part: string): string {
  return part.replace(/\\[*a]|\[ab\]|[*?.]/g, (token) => {
    if (token === '\\a') return 'a';
    if (token === '*') return '[^/]*';
    if (token === '?') return '[^/]';
    if (token === '[ab]') return '[ab]';
    return token === '.' ? '\\.' : '\\*';
  });
}

describe('a pattern and the path of a file', () => {
  test.each([
    { why: 'the file itself', pattern: 'src/a.ts', path: 'src/a.ts', meant: true },
    { why: 'its folder', pattern: 'src', path: 'src/deep/a.ts', meant: true },
    { why: 'another file', pattern: 'src/a.ts', path: 'src/b.ts', meant: false },
    {
      why: 'a file below the path',
      pattern: 'src/a/b.ts',
      path: 'src/a',
      meant: false,
    },
    { why: 'brackets in a path are literal', pattern: 'app/x.ts', path: 'app/[id].ts', meant: false },
    { why: 'stars in a path are literal', pattern: 'app/x.ts', path: 'app/*', meant: false },
    { why: 'braces in a path are literal', pattern: 'app/a', path: 'app/{a,b}', meant: false },
    { why: 'a star matches brackets', pattern: 'app/*.ts', path: 'app/[id].ts', meant: true },
    { why: 'case is ignored', pattern: 'README.md', path: 'readme.md', meant: true },
    { why: 'different normal forms are equal', pattern: 'caf\u00e9', path: 'cafe\u0301', meant: true },
    { why: 'the right to merge is no file', pattern: 'merge', path: 'merge', meant: false },
    { why: 'a file called merge', pattern: './merge', path: 'merge', meant: true },
  ])('$why: $pattern matches $path: $meant', ({ pattern, path, meant }) => {
    expect(mayMean(pattern, path)).toBe(meant);
  });
});
