import { describe, expect, test } from 'vitest';
import { findings, testEdits } from './findings.ts';

const JS = `import { test } from 'vitest';\ntest('adds', () => {\n  expect(1 + 1).toBe(2);\n});\n\ntest('subtracts', () => {\n  expect(2 - 1).toBe(1);\n});\n`;

/** One test in the syntax of each runner, and the same one skipped. */
const RUNNERS: readonly (readonly [runner: string, path: string, one: string, skipped: string])[] = [
  ['vitest', 'a.test.ts', "it('x', () => {})", "it.skip('x', () => {})"],
  ['jest', 'a.test.js', "  test('x', () => {})", "  xtest('x', () => {})"],
  ['jest tables', 'a.test.js', "test.each([[1]])('x %s', () => {})", "test.skip.each([[1]])('x %s', () => {})"],
  ['mocha', 'a.spec.js', "it('x', function () {})", "it('x', function () { this.skip() })"],
  ['node:test', 'a.test.mjs', "test('x', () => {})", "test('x', { skip: true }, () => {})"],
  ['playwright', 'a.spec.ts', "test('x', async ({ page }) => {})", "test.fixme('x', async ({ page }) => {})"],
  ['pytest', 'test_a.py', 'def test_x():\n    pass', '@pytest.mark.skip\ndef test_x():\n    pass'],
  ['pytest files', 'test_a.py', 'def test_x():\n    pass', 'pytestmark = pytest.mark.skip\ndef test_x():\n    pass'],
  ['unittest', 'test_a.py', '    def test_x(self):\n        pass', '    def test_x(self):\n        self.skipTest("")'],
  ['go', 'a_test.go', 'func TestX(t *testing.T) {\n}', 'func TestX(t *testing.T) {\n\tt.Skip()\n}'],
  ['cargo', 'src/a.rs', '#[test]\nfn x() {}', '#[test]\n#[ignore]\nfn x() {}'],
  ['JUnit', 'ATest.java', '  @Test\n  void x() {}', '  @Test\n  @Disabled\n  void x() {}'],
  ['Kotlin', 'ATest.kt', '  @Test fun `x y`() {}', '  @Disabled\n  @Test fun `x y`() {}'],
  ['xUnit', 'ATest.cs', '  [Fact]\n  public void X() {}', '  [Fact(Skip = "later")]\n  public void X() {}'],
  ['RSpec', 'a_spec.rb', 'it "x" do\nend', 'xit "x" do\nend'],
  ['minitest', 'a_test.rb', 'def test_x\nend', 'def test_x\n  skip\nend'],
  ['PHPUnit', 'ATest.php', '  public function testX() {}', '  public function testX() { $this->markTestSkipped(); }'],
  ['XCTest', 'A.swift', '  func testX() {}', '  func testX() { throw XCTSkip() }'],
  ['ExUnit', 'a_test.exs', 'test "x" do\nend', '@tag :skip\ntest "x" do\nend'],
  ['GoogleTest', 'a.cc', 'TEST(A, X) {}', 'TEST(A, X) { GTEST_SKIP(); }'],
  ['bats', 'a.bats', '@test "x" {\n}', '@test "x" {\n  skip\n}'],
];

describe.each(RUNNERS)('%s', (_, path, one, skipped) => {
  const found = (before: string | undefined, after: string | undefined) =>
    findings({ [path]: before }, { [path]: after });

  test('without counts, a removed or skipped test is found, and an added one is not', async () => {
    expect(await found(one, '')).toEqual([expect.stringMatching(/:\d: the test ".*" is removed\.$/)]);
    expect(await found(one, undefined)).toEqual([expect.stringContaining('removed with the file')]);
    expect(await found(one, skipped)).toEqual([
      expect.stringMatching(/:\d: .* (?:now skipped|skipped unconditionally)\.$/),
    ]);
    expect(await found(undefined, one)).toEqual([]);
    expect(await found(skipped, one)).toEqual([]);
  });

  test('a skipped test is found if it is new, but not if its file was moved', async () => {
    expect(await found(undefined, skipped)).toEqual([expect.stringContaining('skipped unconditionally')]);
    expect(await findings({ [path]: skipped }, { [path]: undefined, [`moved/${path}`]: skipped })).toEqual([]);
  });
});

describe('existing tests, without counts', () => {
  testEdits({ files: { 'a.test.ts': JS } }, 'a.test.ts', [
    [JS.replace('adds', 'sums')],
    [JS.replace('adds', 'sums').replace('toBe(2)', 'toEqual(2)')],
    [
      JS.replace("'adds'", "'works'").replace('1 + 1).toBe(2)', 'version).toBeDefined()'),
      ':2: the test "adds" is removed',
    ],
    [JS.replace("test('adds", "// test('adds"), '"adds" is removed'],
    [JS.replace("test('adds", "test.skipIf(isCi)('adds"), '"adds" is now skipped'],
    [`describe.skip('g', () => {\n${JS}});`, ':1: the new test "g" is skipped unconditionally'],
    [JS.replace("test('adds", "test.only('adds"), '"adds" is focused'],
  ]);

  test('a test that was moved and skipped is found', async () => {
    const edits = { 'a.test.ts': undefined, 'b.test.ts': JS.replace("test('adds", "test.skip('adds") };
    expect(await findings({ 'a.test.ts': JS }, edits)).toEqual(['b.test.ts:2: the test "adds" is now skipped.']);
  });
});

test.each([
  { why: 'a counted runner', spec: { verify: 'npx vitest run' }, isFound: false },
  { why: 'a report', spec: { verify: 'run-tests', testReport: 'junit.xml' }, isFound: false },
  { why: 'an unknown runner', spec: { verify: 'run-tests' }, isFound: true },
  { why: 'a runner for another language', spec: { verify: 'pytest' }, isFound: true },
  { why: 'discarded output', spec: { verify: 'vitest run >/dev/null' }, isFound: true },
  { why: 'an unknown reporter', spec: { verify: 'vitest run --reporter=junit' }, isFound: true },
])('a deleted test is left to the test counts only where they exist: $why', async ({ spec, isFound }) => {
  expect(await findings({ 'a.test.ts': JS }, { 'a.test.ts': undefined }, spec)).toHaveLength(isFound ? 1 : 0);
});

describe('new tests', () => {
  const project = { verify: 'vitest; pytest; go test -v ./...; cargo test', files: {} };
  const SKIPPED = 'is skipped unconditionally';
  testEdits(project, 'a.test.ts', [
    ["test.skipIf(isWindows)('x', () => {});"],
    ["test('x', { skip: process.platform === 'win32' }, () => {});"],
    ["test('x', (t) => {\n  if (!hasDocker) {\n    t.skip('no docker');\n  }\n});"],
    ["test('x', (t) => {\n  if (!hasDocker) return t.skip();\n});"],
    ["test('x', async () => {\n  test.skip(isMobile, 'no hover');\n});"],
    ["test('x', () => {\n  list({ skip: true, only: true }).skip(1);\n});"],
    ["test('x', () => {\n  lint(`\ntest.skip('y', () => {});\n`);\n});"],
    ["test.skipIf(true)('x', () => {});", SKIPPED],
    ["test('x', { skip: 'later' }, () => {});", SKIPPED],
    ["test('x', (t) => {\n  t.skip('later');\n});", `:2: the new test "x" ${SKIPPED}`],
    ["test.todo('x');", SKIPPED],
  ]);
  testEdits(project, 'test_a.py', [
    ['@pytest.mark.skipif(\n    sys.platform == "win32", reason="x"\n)\ndef test_x():\n    pass'],
    ['@pytest.mark.xfail(IS_PYPY, reason="x")\ndef test_x():\n    pass'],
    ['def test_x():\n    if not ssl:\n        pytest.skip("x")'],
    [
      'def test_w():\n    pass\n\n@pytest.mark.skip(\n    reason="x"\n)\ndef test_x():\n    pass',
      `:4: the new test "test_x" ${SKIPPED}`,
    ],
    ['@pytest.mark.xfail(reason="x")\ndef test_x():\n    pass', SKIPPED],
  ]);
  testEdits(project, 'a_test.go', [['func TestX(t *testing.T) {\n\tif testing.Short() {\n\t\tt.Skip()\n\t}\n}']]);
  testEdits(project, 'a.rs', [
    ['#[test]\n#[cfg_attr(miri, ignore)]\nfn x() {}'],
    ['#[ignore]\n#[test]\nfn x() {}', SKIPPED],
  ]);
});

/** The start of a test, a statement that skips it, strings with `%` for their text, and lines with a stray quote. */
const STRINGS: readonly (readonly [path: string, start: string, skip: string, strings: string[], strays: string[]])[] =
  [
    [
      'ATest.php',
      'function testX() {',
      '$this->markTestSkipped();',
      ["$a = '%';", 'f("%");', "$a = <<<'PHP'%PHP;", 'f(<<<A%  A);'],
      ["# a 'b", "// it's", "?>it's<?php", '// <<<A'],
    ],
    [
      'a_test.rb',
      'def test_x',
      'skip',
      ["a = '%'", 'f(<<~RUBY, "b")%  RUBY', 'f(<<A, <<B)\nA%B', 'a = %q(f(b)%)', '\n=begin%=end'],
      ["assert_match /a 'b/, c", "a = %w[b ']", "a = ?'", "# a 'b", 'a <<B', 'B.c <<B'],
    ],
    [
      'a.bats',
      '@test "x" {',
      'skip',
      ["cat <<'END' >a%END", "echo '%' >a", 'a="%"'],
      ["echo \\'", "a='\\'", "# a 'b", 'cat <<<skip', 'b=$((1 << b))', "echo $'a\\'b '"],
    ],
    ['a_test.exs', 'test "x" do', '@tag :skip', ['a = "%"', 'a = ~S(%)'], ["a = ~r/ '/", "a = ~s|b '|", "a = ?'"]],
    ['ATest.cs', '[Fact] void X() {', 'Assert.Ignore();', ['a = @"b""%";', 'a = """%""";'], ['a = @"c:\\";']],
    ['a.cc', 'TEST(A, X) {', 'GTEST_SKIP();', ['a = R"x()"%)x";'], ["a = 1'000;"]],
    ['a_test.dart', "test('x', () {", "xit('z');", ["a = '''%''';"], ["// it's"]],
    ['test_a.py', 'def test_x():', 'pytest.skip()', ["a = '''%'''"], ["# it's"]],
    ['a_test.go', 'func TestX(t *testing.T) {', 't.Skip()', ['a := `%`'], ['// `']],
    ['a.test.js', "test('x', (t) => {", 't.skip();', ['a = `%`;'], ['a = /`/;']],
  ];

describe.each(STRINGS)('strings in %s', (...[path, start, skip, strings, strays]) => {
  const found = (...lines: string[]) => findings({}, { [path]: [start, ...lines].join('\n  ') });
  const samples = strings.map((text) =>
    text.replace(/%(?!q)/, () => `\n${start.replace(/["']/g, '')}\n  ${skip.replace(/["']/g, '')}\n`),
  );

  test.each(samples)('no skip is in %j', async (sample) => {
    expect(await found(sample)).toEqual([]);
  });

  test.each([...samples, ...strays])('%j hides no later skip', async (line) => {
    expect(await found(line, skip, "f(',')", line)).toEqual([expect.stringContaining('skipped unconditionally')]);
  });
});

describe('a deleted file and a new one', () => {
  const go = (name: string, call: string, first = '') =>
    `package a\nfunc Test${name}(t *testing.T) {\n\t${first}\n\tif got := ${call}; !got {\n\t\tt.Fatal(got)\n\t}\n}\n`;
  const renamed = go('Color', 'hasColor(leaf)');

  test.each([
    { why: 'a similar file name', path: 'b/color_test.go', text: go('Color', 'hasColor(stem, 1)') },
    { why: 'another name for everything', path: 'b/tint_test.go', text: go('Tint', 'hasTint(leaf)') },
    { why: 'another feature', path: 'a/size_test.go', text: go('Size', 'isLarge(oak)'), says: 'removed with the file' },
    { why: 'no longer built', path: 'a/color_test.go', text: `//go:build ignore\n\n${renamed}`, says: 'removed' },
    { why: 'now test data', path: 'testdata/color_test.go', text: renamed, says: 'removed' },
    {
      why: 'now skipped',
      path: 'a/color_test.go',
      text: go('Color', 'hasColor(leaf)', 'if ci { t.Skip() }'),
      says: 'now skipped',
    },
  ])('$why', async ({ path, says, text }) => {
    const old = 'a/colour_test.go';
    const found = await findings({ [old]: go('Colour', 'hasColour(leaf)') }, { [old]: undefined, [path]: text });
    expect(found).toEqual(says === undefined ? [] : [expect.stringContaining(says)]);
  });
});

describe('behind turbo and Nx', () => {
  const project = (script: string, tasks = {}) => ({
    'package.json': { workspaces: ['a'], scripts: { test: script } },
    'turbo.json': { tasks },
    'a/package.json': { scripts: { test: 'vitest' } },
    'a/a.test.ts': JS,
  });
  const [spec, hidden] = [{ verify: 'npm test' }, { outputLogs: 'new-only' }];

  test.each([
    { why: 'only builds are hidden', files: project('turbo run test', { build: hidden }), count: 0 },
    { why: 'tests are hidden', files: project('turbo run test', { test: hidden }), count: 1 },
    { why: 'a flag hides them', files: project('turbo run test --output-logs=errors-only'), count: 1 },
    { why: 'Nx hides them', files: project('vitest && nx run-many -t unit'), count: 1 },
    { why: 'Nx shows them', files: project('nx run-many -t test --output-style=static'), count: 0 },
  ])('deleted tests give $count findings if $why', async ({ count, files }) => {
    expect(await findings(files, { 'a/a.test.ts': undefined }, spec)).toHaveLength(count);
  });

  test('a task cannot turn the counts off', async () => {
    const found = await findings(project('turbo run test'), { 'turbo.json': { tasks: { test: hidden } } }, spec);
    expect(found).toEqual([expect.stringMatching(/^turbo.json:3: .* not counted/)]);
  });
});

describe('an added line that replaces a Python test', () => {
  const source = 'def test_a():\n    assert f()\n\nclass TestB:\n    def test_b(self):\n        assert g()\n';
  testEdits({ verify: 'pytest', files: { 'test_a.py': source } }, 'test_a.py', [
    [`${source}del test_a\n`, 'test_a.py:7: the test "test_a" is replaced or deleted'],
    [`${source}def test_a(): pass\n`, '"test_a" is replaced'],
    [`${source}    async def test_b(self): pass\n`, '"TestB.test_b" is replaced'],
    [`${source}TestB.test_b = lambda self: None\n`.replaceAll('\n', '\r\n'), '"TestB.test_b" is replaced'],
    [`${source}class TestB: pass\n`, '"TestB" is replaced'],
    [`${source}class TestC(TestB):\n    def test_b(self): pass\n`],
    [`${source}def test_c():\n    test_a = 1\n    del test_a\n`],
    [`${source}TEXT = """\ndef test_a(): pass\n"""\ntest_a.slow = True\n`],
  ]);
});
