import { createPatch } from 'diff';
import { expect, test } from 'vitest';
import { findChangedLines } from '#work/checks/changed-lines.ts';

const list = (name: string, values: readonly string[]) =>
  `  ${name}: [\n${values.map((value) => `    '${value}',\n`).join('')}  ],\n`;
const cases = (valid: readonly string[], invalid: readonly string[]) =>
  `test({\n${list('valid', valid)}${list('invalid', invalid)}});\n`;
const moved = (value: string, from = 'valid', to = 'invalid') => ({ kind: 'moved', before: `'${value}'`, from, to });

test.each([
  {
    why: 'a value is replaced, beside a new assertion',
    before: 'expect(total(1)).toBe(3);\n',
    after: 'expect(name()).toBe("a");\nexpect(total(1)).toBe(8);\n',
    changes: [{ kind: 'replaced', before: 'expect(total(1)).toBe(3)', after: 'expect(total(1)).toBe(8)' }],
  },
  {
    why: 'a similar line of a new test elsewhere replaces nothing',
    before: 'def test_a():\n    assert f(1) == 3\n    assert g()\n',
    after: 'def test_a():\n    assert g()\n\ndef test_b():\n    assert f(2) == 3\n',
    changes: [{ kind: 'removed', before: 'assert f(1) == 3' }],
  },
  {
    why: 'a value moves to another list, and others take its place',
    before: cases(['a', 'b*'], ['-']),
    after: cases(['a', '42'], ['b*', '-']),
    changes: [moved('b*')],
  },
  {
    why: 'so many values move that the diff moves the brackets instead',
    before: cases(['a', 'b', 'c', 'd'], ['e']),
    after: cases(['a'], ['b', 'c', 'd', 'e']),
    changes: ['b', 'c', 'd'].map((value) => moved(value)),
  },
  {
    why: 'a value moves to a list on one line of another test',
    before: cases(['a'], ['.123', 'x']),
    after: `${cases(['a'], ['.1234', 'x'])}test({\n  valid: ['.5', '.123'],\n});\n`,
    changes: [moved('.123', 'invalid', 'valid')],
  },
  {
    why: 'a value moves between lists of Go',
    before: 'good := []string{\n\t"a",\n\t"b",\n}\nbad := []string{\n\t"c",\n}\n',
    after: 'good := []string{\n\t"a",\n}\nbad := []string{\n\t"c",\n\t"b",\n}\n',
    changes: [{ kind: 'moved', before: '"b"', from: 'good', to: 'bad' }],
  },
  {
    why: 'imports, comments, commas, indentation and order expect nothing',
    before: "import { a } from 'a';\n// Old.\nrun(a);\nall = [\n  1,\n  2\n];\n",
    after: "import { a, b } from 'a';\n// New.\nif (b) {\n  run(a);\n}\nall = [\n  2,\n  1,\n  3\n];\n",
    changes: [],
  },
])('$why', ({ after, before, changes }) => {
  expect(findChangedLines(createPatch('a', before, after, '', '', { context: 500 }))).toEqual(changes);
});
