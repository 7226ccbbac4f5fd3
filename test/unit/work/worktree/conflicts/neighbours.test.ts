import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { mergeIndependent } from '#work/worktree/conflicts/neighbours.ts';

/** Two additions at the `|` of `around`. */
interface Additions {
  readonly why: string;
  readonly path: string;
  readonly around: string;
  readonly first: string;
  readonly second: string;
}

/** The merge of both additions, and what remains if the first is undone after the second. */
function tryAdditions({ around, first, path, second }: Additions) {
  const text = (added: string) => around.replace('|', added);
  const both = text(first + second);
  return {
    results: {
      joined: mergeIndependent(path, { base: text(''), ours: text(first), theirs: text(second) }),
      withoutFirst: mergeIndependent(path, { base: text(first), ours: both, theirs: text('') }),
    },
    independent: { joined: both, withoutFirst: text(second) },
  };
}

const js = (name: string) => `\n  it('${name}', () => {\n    run();\n  });\n`;
const python = (name: string) => `\n    @slow\n    def test_${name}(self):\n        run()\n`;
const java = (name: string) => `  @Test\n  void ${name}() {\n    run();\n  }\n\n`;
const go = (name: string) => `\nfunc Test${name}(t *testing.T) {\n\trun()\n}\n`;
const rust = (name: string) => `\n#[test]\nfn ${name}() {\n    run();\n}\n`;
const ruby = (name: string) => `\n  it '${name}' do\n    run\n  end\n`;
const IN_JS = { path: 'a.test.js', around: `describe('all', () => {${js('old')}|});\n` };
const NEWS = { path: 'NEWS.md', around: '# News\n\n- old\n|' };

test.each<Additions>([
  { why: 'entries of a changelog', ...NEWS, first: '- a\n', second: '- b\n' },
  { why: 'sections of a document', ...NEWS, first: '\n## A\n\na\n', second: '\n## B\n\nb\n' },
  { why: 'a comment in a block of code is no heading', ...NEWS, first: '```sh\n# a\n```\n', second: 'b\n' },
  { why: 'entries in AsciiDoc', path: 'NEWS.adoc', around: '= News\n|', first: '* a\n', second: '* b\n' },
  { why: 'overlined sections', path: 'a.rst', around: '|', first: '\n==\nAa\n==\na\n', second: '\n==\nBb\n==\nb\n' },
  { why: 'tests in JavaScript', ...IN_JS, first: js('a'), second: js('b') },
  {
    why: 'tests in Python',
    path: 'test_a.py',
    around: `class A:\n|${python('old')}`,
    first: python('a'),
    second: python('b'),
  },
  {
    why: 'tests in Java',
    path: 'MyTest.java',
    around: `class A {\n|${java('old')}}\n`,
    first: java('a'),
    second: java('b'),
  },
  { why: 'tests in Go', path: 'a_test.go', around: `${go('Old')}|`, first: go('A'), second: go('B') },
  { why: 'tests in Rust', path: 'tests/a.rs', around: `use a;\n|${rust('old')}`, first: rust('a'), second: rust('b') },
  { why: 'tests in Ruby', path: 'a_spec.rb', around: 'describe A do\n|end\n', first: ruby('a'), second: ruby('b') },
])('additions at one place are independent: $why', (row) => {
  const { independent, results } = tryAdditions(row);
  expect(results).toEqual(independent);
});

test.each<Additions>([
  { why: 'one key', path: 'a.json', around: '{\n|"z": 1\n}\n', first: '"timeout": 30,\n', second: '"timeout": 5,\n' },
  { why: 'a section and a setting', path: 'a.yaml', around: 'db:\n  a: 1\n|', first: 'cache:\n', second: '  ttl: 5\n' },
  { why: 'statements', path: 'a.js', around: 'start();\n|', first: 'return;\n', second: 'save();\n' },
  { why: 'instructions for agents', path: 'AGENTS.md', around: '|', first: '- a\n', second: '- b\n' },
  { why: 'text of an unknown structure', path: 'NEWS', around: '|', first: '- a\n', second: '- b\n' },
  { why: 'data of tests', path: 'test/a.yaml', around: '|', first: 'a: 1\n', second: 'b: 2\n' },
  { why: 'tests outside a file of tests', ...IN_JS, path: 'a.js', first: js('a'), second: js('b') },
  {
    why: 'lines of one test',
    path: 'a.test.js',
    around: 'it("a", () => {\n|});\n',
    first: '  a();\n',
    second: '  b();\n',
  },
  { why: 'a test and a hook', ...IN_JS, first: '  beforeEach(reset);\n', second: js('b') },
  { why: 'a test with a helper', ...IN_JS, first: js('a'), second: `${js('b')}  const limit = 1;\n` },
  {
    why: 'a test and a further line of it',
    path: 'test_a.py',
    around: 'def test_old():\n    run()\n|',
    first: 'def test_a():\n    a()\n',
    second: '    b()\n',
  },
  {
    why: 'tests that take the end of another',
    path: 'test_a.py',
    around: 'def test_old():\n    run()\n|    end()\n',
    first: 'def test_a():\n    a()\n',
    second: 'def test_b():\n    b()\n',
  },
  {
    why: 'tests that take the annotation of another',
    path: 'test_a.py',
    around: '@skip\n|def test_old(): run()\n',
    first: 'def test_a(): a()\n',
    second: 'def test_b(): b()\n',
  },
])('additions at one place conflict: $why', (row) => {
  expect(tryAdditions(row).results).toEqual({ joined: undefined, withoutFirst: undefined });
});

describe.each([
  { why: 'ATX', path: 'a.md', heading: (title: string) => `## ${title}\n` },
  { why: 'setext', path: 'a.md', heading: (title: string) => `\n${title}\n---\n` },
  { why: 'a line before a list', path: 'a.md', heading: (title: string) => `\n**${title}**\n`, entry: '- b\n' },
  { why: 'reStructuredText', path: 'a.rst', heading: (title: string) => `\n${title}\n~~~\n` },
  { why: 'AsciiDoc', path: 'a.adoc', heading: (title: string) => `== ${title}\n` },
  { why: 'CRLF', path: 'a.md', heading: (title: string) => `\r\n${title}\r\n===\r\n`, entry: 'b\r\n' },
])('an entry stays below its heading: $why', ({ entry = 'b\n', heading, path }) => {
  const [base, section] = [`${heading('Old')}- old\n`, `${heading('New')}- a\n`];

  test('it precedes a new section, and is not taken out of one', () => {
    const { results } = tryAdditions({ why: '', path, around: `${base}|`, first: section, second: entry });
    expect(results).toEqual({ joined: base + entry + section, withoutFirst: undefined });
  });

  test('it does not join a section that the other side has renamed', () => {
    expect(mergeIndependent(path, { base, ours: base.replace('Old', 'New'), theirs: base + entry })).toBeUndefined();
  });

  test('a heading that both sides add is not repeated', () => {
    const theirs = base + heading('New') + entry;
    expect(mergeIndependent(path, { base, ours: base + section, theirs })).toBeUndefined();
  });
});

test.each([
  {
    why: 'two tests have one name',
    path: 'test_a.py',
    base: '',
    ours: 'def test_a():\n  a()\n',
    theirs: 'def test_a():\n  b()\n',
  },
  {
    why: 'a key is renamed next to a new one',
    path: 'a.env',
    base: 'wait=5\n',
    ours: 'wait=5\nttl=9\n',
    theirs: 'ttl=5\n',
  },
  {
    why: 'a distant section goes',
    path: 'a.toml',
    base: '[db]\n[cache]\na=1\n',
    ours: '[db]\n[cache]\na=1\nb=2\n',
    theirs: '[db]\na=1\n',
  },
  {
    why: 'a distant key is renamed',
    path: 'a.yaml',
    base: 'cache:\n  a: 1\n',
    ours: 'cache:\n  a: 1\n  b: 2\n',
    theirs: 'db:\n  a: 1\n',
  },
])('it is a conflict if $why', ({ path, why: _why, ...texts }) => {
  expect(mergeIndependent(path, texts)).toBeUndefined();
});

test('every entry of a merged changelog is there once, below the heading that its side gave it', async () => {
  const line = fc.record({ side: fc.constantFrom('base', 'ours', 'theirs'), mark: fc.constantFrom('##', '-', '-') });
  const sectionsOf = (text: string) =>
    text
      .split(/^(?=##)/m)
      .flatMap((part) => (part.match(/^- .*/gm) ?? []).map((one) => `${/^##.*/.exec(part)} ${one}`));
  let merges = 0;
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 10 }), (lines) => {
      const version = (own: string) =>
        lines.map(({ mark, side }, at) => ([own, 'base'].includes(side) ? `${mark} ${side} ${at}\n` : '')).join('');
      const [base, ours, theirs] = ['base', 'ours', 'theirs'].map(version);
      const merged = mergeIndependent('NEWS.md', { base, ours, theirs });
      if (merged === undefined) return;
      merges++;
      const added = (text: string) => sectionsOf(text).filter((one) => !one.includes('- base'));
      expect(added(merged).sort()).toEqual([...added(ours), ...added(theirs)].sort());
    }),
  );
  expect(merges).toBeGreaterThan(20);
});
