import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readYaml } from '../../../src/agents/yaml.ts';

/** `isPlain`: read by lines, without the parser, which counts tokens. */
function read(text: string) {
  const { tokens, ...document } = readYaml(text, { depth: 50 });
  return { isPlain: tokens === 0, document };
}

/** A limit of tokens needs the parser. */
function parse(text: string) {
  const { tokens: _tokens, ...document } = readYaml(text, { depth: 50, tokens: Number.POSITIVE_INFINITY });
  return document;
}

test.each([
  { why: 'as a program writes it', text: 'tasks:\n  - id: a\n    run: make it\n  - id: b\n    dependsOn: [a, c.d]\n' },
  {
    why: 'without indentation',
    text: 'tasks:\n- id: a\n  retries: 2\n- id: b\n  prompt: größer, "schöner" & it\'s [new]',
  },
])('a plain list is read without the parser: $why', ({ text }) => {
  expect(read(text)).toEqual({ isPlain: true, document: parse(text) });
});

/** What has a meaning in YAML, and what surrounds it. */
const PIECES = [
  'tasks:\n',
  '\n',
  ' ',
  '  ',
  '- ',
  '  - ',
  '    ',
  '\n  - id: ',
  '\n    run: ',
  '\n- a: ',
  '\n  b: ',
  'a',
  'id',
  '🗳',
  'true',
  'Null',
  '0',
  '12',
  '1.5',
  '0x1F',
  '1e3',
  ': ',
  ':',
  ' #',
  '#',
  '[',
  ']',
  '[a, b]',
  '[a, true]',
  ', ',
  '{',
  '}',
  '"',
  "'",
  '|',
  '>',
  '&a ',
  '*a',
  '!',
  '%',
  '@',
  '`',
  '?',
  '---',
  '...',
  '\t',
  '\r\n',
  '\ufeff',
  '\u00a0',
  '\u00ad',
  'ß',
];

test('every text that it accepts has the same meaning, at the same places, for the parser', () => {
  const text = fc
    .array(fc.constantFrom(...PIECES), { maxLength: 12 })
    .map((rest) => `tasks:\n  - id: a${rest.join('')}`);
  let accepted = 0;
  fc.assert(
    fc.property(text, (written) => {
      const { document, isPlain } = read(written);
      if (isPlain) accepted += 1;
      expect(document).toEqual(parse(written));
    }),
    { numRuns: 5_000 },
  );
  expect(accepted).toBeGreaterThan(100);
});
