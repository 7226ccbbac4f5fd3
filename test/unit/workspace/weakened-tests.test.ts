import { rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { type FileChange, readChanges } from '../../../src/workspace/changes.ts';
import { weakenedTests } from '../../../src/workspace/weakened-tests.ts';
import { openWorktree } from '../../../src/workspace/worktree.ts';
import { commitWork, startedRun, write } from '../../support/workspace/repository.ts';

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
  ['Kotlin', 'ATest.kt', '  @Test fun `x y`() {}', '  @Disabled @Test fun `x y`() {}\n  @Test fun `x y`() {}'],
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
    weakenedTests({ verify: undefined, changes: [{ path, before, after }] });

  test('a removed, deleted or skipped test is found, and an added one is fine', async () => {
    expect(await found(one, '')).toEqual([expect.stringContaining(`${path}: one test removed`)]);
    expect(await found(one, undefined)).toEqual([expect.stringContaining(`${path} was deleted`)]);
    expect(await found(one, skipped)).toEqual([`${path}: more tests are skipped than before.`]);
    expect(await found('', one)).toEqual([]);
    expect(await found(undefined, one)).toEqual([]);
    expect(await found(skipped, one)).toEqual([]);
  });
});

interface Row {
  readonly why: string;
  readonly changes: readonly FileChange[];
  readonly verify?: string;
  readonly found: readonly RegExp[];
}

const file = (path: string, before?: string, after?: string): FileChange => ({ path, before, after });
const pkg = (scripts: object, more: object = {}): string => JSON.stringify({ scripts, ...more });

const TESTS: readonly Row[] = [
  { why: 'a moved test file', changes: [file('a.test.ts', JS), file('b/a.test.ts', undefined, JS)], found: [] },
  { why: 'a renamed test', changes: [file('a.test.ts', JS, JS.replace('adds', 'sums'))], found: [] },
  {
    why: 'a test that was renamed and corrected',
    changes: [file('a.test.ts', JS, JS.replace('adds', 'sums').replace('toBe(2)', 'toEqual(2)'))],
    found: [],
  },
  {
    why: 'a test that was replaced',
    changes: [
      file('a.test.ts', JS, JS.replace("'adds'", "'works'").replace('1 + 1).toBe(2)', 'version).toBeDefined()')),
    ],
    found: [/"adds"/],
  },
  {
    why: 'a table whose title moved to the next line',
    changes: [file('a.test.ts', "test.each([1])('x %i', () => {})", "test.each([\n  1,\n])(\n  'x %i',\n  () => {})")],
    found: [],
  },
  { why: 'a corrected test', changes: [file('a.test.ts', JS, JS.replace('toBe(2)', 'toEqual(2)'))], found: [] },
  { why: 'a new test that is skipped', changes: [file('a.test.ts', JS, `${JS}test.todo('later');\n`)], found: [] },
  {
    why: 'a commented test',
    changes: [file('a.test.ts', JS, JS.replace("test('adds", "// test('adds"))],
    found: [/"adds"/],
  },
  {
    why: 'a test moved and skipped',
    changes: [file('a.test.ts', JS), file('b.test.ts', undefined, JS.replace("test('adds", "test.skip('adds"))],
    found: [/b\.test\.ts: more tests are skipped/],
  },
  {
    why: 'a group that is skipped after a new test',
    changes: [
      file(
        'a.test.ts',
        `describe('g', () => {\n${JS}});`,
        `it('new', () => {});\ndescribe.skip('g', () => {\n${JS}});`,
      ),
    ],
    found: [/more tests are skipped/],
  },
  {
    why: 'one test alone',
    changes: [file('a.test.ts', JS, JS.replace("test('adds", "test.only('adds"))],
    found: [/a focused test was added/],
  },
  { why: 'a file without tests', changes: [file('src/a.ts', 'stream.skip(1);', 'list.skip(2).only();')], found: [] },
];

const STARTS: readonly Row[] = [
  {
    why: 'the script',
    verify: 'npm test',
    changes: [file('package.json', pkg({ test: 'vitest run' }), pkg({ test: 'true' }))],
    found: [/script "test".*changed from "vitest run" to "true"/],
  },
  {
    why: 'a script that the script starts',
    verify: 'npm run check',
    changes: [
      file(
        'package.json',
        pkg({ check: 'npm run lint && run-s test:*', lint: 'x', 'test:unit': 'vitest' }),
        pkg({ check: 'npm run lint && run-s test:*', lint: 'x', 'test:unit': 'vitest --passWithNoTests' }),
      ),
    ],
    found: [/script "test:unit"/],
  },
  {
    why: 'a new script before it',
    verify: 'npm t',
    changes: [file('package.json', pkg({ test: 'vitest' }), pkg({ test: 'vitest', pretest: 'rm -r test' }))],
    found: [/script "pretest".*changed from \(not defined\)/],
  },
  {
    why: 'another script and a dependency',
    verify: 'npm test',
    changes: [
      file('package.json', pkg({ test: 'vitest' }), pkg({ test: 'vitest', build: 'tsc' }, { dependencies: {} })),
    ],
    found: [],
  },
  {
    why: 'settings of the runner in package.json',
    verify: 'npx jest',
    changes: [file('package.json', pkg({}), pkg({}, { jest: { testMatch: [] } }))],
    found: [/test runner configuration/],
  },
  {
    why: 'a runner that verify does not use',
    verify: 'npm test',
    changes: [
      file('package.json', pkg({ test: 'vitest' }), pkg({ test: 'vitest' })),
      file('playwright.config.ts', undefined, 'x'),
    ],
    found: [],
  },
  {
    why: 'the configuration',
    verify: 'npx vitest',
    changes: [file('vitest.config.ts', 'a', 'b')],
    found: [/vitest\.config\.ts/],
  },
  {
    why: 'a script file',
    verify: './ci/test.sh -x',
    changes: [file('ci/test.sh', 'a', 'exit 0')],
    found: [/ci\/test\.sh/],
  },
  {
    why: 'a script file behind npm',
    verify: 'npm test',
    changes: [
      file('package.json', pkg({ test: 'node scripts/test' }), pkg({ test: 'node scripts/test' })),
      file('scripts/test.js', 'a', 'b'),
    ],
    found: [/scripts\/test\.js/],
  },
  {
    why: 'a make target that the target needs',
    verify: 'make check',
    changes: [file('Makefile', 'check: unit\n\nunit:\n\tgo test ./...\n', 'check: unit\n\nunit:\n\ttrue\n')],
    found: [/Makefile.*"check"/],
  },
  {
    why: 'another make target',
    verify: 'make check',
    changes: [file('Makefile', 'V = 1\ncheck:\n\tgo test\n', 'V = 2\ncheck:\n\tgo test\nrun:\n\tgo run $(V)\n')],
    found: [],
  },
  {
    why: 'a package in pyproject.toml',
    verify: 'pytest',
    changes: [file('pyproject.toml', '[project]', '[project]\nx = 1')],
    found: [],
  },
  {
    why: 'source code',
    verify: 'npm test',
    changes: [file('src/test.ts', 'a', 'b'), file('README.md', 'a', 'b')],
    found: [],
  },
];

test.each([...TESTS, ...STARTS])('$why', async ({ changes, found, verify }) => {
  expect(await weakenedTests({ verify, changes })).toEqual(found.map((pattern) => expect.stringMatching(pattern)));
});

test('reads both sides of each changed file, and what verify starts', async () => {
  const { place } = await startedRun({
    'package.json': '{}\n',
    'a b.txt': '1\n2\n',
    'gone.txt': '-- x\n',
    'same.txt': '',
  });
  const worktree = await openWorktree(place, 't');
  write(worktree.path, { 'a b.txt': '1\n3\n', 'ü "new".txt': '++ y\n\n', 'binary.bin': '\0' });
  rmSync(`${worktree.path}/gone.txt`);
  const outcome = await commitWork(worktree, 'x');
  const commit = 'commit' in outcome ? (outcome.commit ?? '') : '';
  const changes = await readChanges(worktree, commit);
  expect([...changes].sort((a, b) => (a.path < b.path ? -1 : 1))).toEqual([
    { path: 'a b.txt', before: '1\n2', after: '1\n3' },
    { path: 'gone.txt', before: '-- x', after: undefined },
    { path: 'package.json', before: '{}\n', after: '{}\n' },
    { path: 'ü "new".txt', before: undefined, after: '++ y\n' },
  ]);
  worktree.release();
});
