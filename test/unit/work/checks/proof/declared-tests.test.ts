import { expect, test } from 'vitest';
import { compareTests } from '#work/checks/proof/declared-tests.ts';

const TESTS = "it('reads', () => {\n  check(rows);\n});\nit('other', () => {});\n";

test.each([
  { why: 'a table', path: 'a.test.js', text: `const rows = [\n  VALUE,\n];\n${TESTS}`, changed: ['reads'] },
  { why: 'an import', path: 'a.test.js', text: `import a from 'VALUE';\n${TESTS}`, changed: [] },
  { why: 'a hook', path: 'a.test.js', text: `beforeEach(() => VALUE);\n${TESTS}`, changed: [], isShared: true },
  {
    why: 'a table that a helper reads',
    ...{ path: 'a.test.js', text: `const rows = VALUE;\nconst all = () => rows;\n${TESTS}` },
    ...{ changed: ['reads'], isShared: true },
  },
  {
    why: 'the body of a test with a table',
    ...{ path: 'a.test.js', text: `it.each([\n  1,\n])('adds', () => {\n  VALUE;\n});\n${TESTS}`, changed: ['adds'] },
  },
  {
    why: 'the parameters of pytest',
    path: 'test_a.py',
    text: 'def test_a():\n    pass\n\n@mark.parametrize(\n    "n", [VALUE]\n)\ndef test_b(n):\n    pass\n',
    changed: ['test_b'],
  },
  { why: 'a test of Rust', path: 'tests/a.rs', text: '#[test]\nfn adds() {\n    VALUE;\n}\n', changed: ['adds'] },
])('an edit of $why changes $changed', ({ changed, isShared = false, path, text }) => {
  const edit = compareTests(path, { before: text.replace('VALUE', '1'), after: text.replace('VALUE', '2') });
  expect(edit).toEqual({ added: new Set(), changed: new Set(changed), isShared });
});
