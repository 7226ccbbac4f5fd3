import { describe, expect, test } from 'vitest';
import { findings, testEdits } from './findings.ts';

const PLAIN = { verify: 'go test ./...' };
const VERBOSE = { verify: 'go test -v ./...' };
const COUNT = 'package p\n\nimport "testing"\n\nfunc TestCount(t *testing.T) {\n\tcheck(t, 1)\n}\n';
const files = { 'count_test.go': COUNT };

const built = (expression: string): string => `//go:build ${expression}\n\n${COUNT}`;

describe('build constraints', () => {
  testEdits({ ...PLAIN, files }, 'count_test.go', [
    [built('ignore'), 'count_test.go:1: the file has existing tests, and now is built only for "ignore".'],
    [`/* Licence */\n//go:build slow\n${COUNT}`, 'count_test.go:2: '],
    [`// +build linux,386 darwin\n// +build cgo\n\n${COUNT}`, '"(linux && 386 || darwin) && cgo"'],
    [built('race').replace('TestCount', 'TestTotal').replace('1', '2'), '"race"'],
    [`// +build ignore\n${COUNT}`],
    [`/* Licence */\n\n// +build ignore\n\n${COUNT}`],
    [`// go:build ignore\n\n${COUNT}`],
    [`/*\n//go:build ignore\n*/\n\n${COUNT}`],
    [`${COUNT}\n//go:build ignore\n`],
  ]);

  testEdits({ ...PLAIN, files: { 'a_test.go': `// +build linux,cgo darwin\n\n${COUNT}` } }, 'a_test.go', [
    [`//go:build (linux && cgo) || darwin\n// +build linux,cgo darwin\n\n${COUNT}`],
    [built('darwin || cgo && linux')],
    [COUNT],
    [`//go:build darwin\n// +build linux,cgo darwin\n\n${COUNT}`, '"darwin"'],
  ]);

  test.each([
    ['linux', 'unix', 0],
    ['linux', '!windows', 0],
    ['android', 'linux', 0],
    ['amd64', '!arm64', 0],
    ['go1.21', 'go1.9', 0],
    ['!(a || b)', '!a && !b', 0],
    ['ignore', 'slow', 0],
    ['unix', 'linux', 1],
    ['go1.9', 'go1.21', 1],
    ['!windows', '!windows && !race', 1],
    ['a || b', 'a', 1],
    ['a', Array.from({ length: 40 }, (_, at) => `t${at}`).join(' && '), 1],
    ['a', '('.repeat(50_000), 1],
  ])('case %#: a change of %s', async (before, after, count) => {
    expect(await findings({ 'a_test.go': built(before) }, { 'a_test.go': built(after) }, PLAIN)).toHaveLength(count);
  });

  test.each([
    ['count_windows_test.go', 'is built only for "windows"'],
    ['count_linux_arm64_test.go', 'is built only for "linux && arm64"'],
    ['count_wasm.x_test.go', 'is built only for "wasm"'],
    ['_count_test.go', 'is ignored for "_count_test.go"'],
    ['.old/count_test.go', 'is ignored for ".old"'],
    ['a/testdata/count_test.go', 'is ignored for "testdata"'],
  ])('finds a move to %s, unless tests are counted', async (path, text) => {
    const move = { 'count_test.go': undefined, [path]: COUNT };
    expect(await findings(files, move, PLAIN)).toEqual([
      `${path}:1: tests of count_test.go moved here, and the file ${text}.`,
    ]);
    expect(await findings(files, move, VERBOSE)).toEqual([]);
  });

  test.each(['windows_test.go', 'count_unix_test.go', 'count_linux_x_test.go', 'a_windows/count_test.go'])(
    'accepts a move to %s',
    async (path) => {
      expect(await findings(files, { 'count_test.go': undefined, [path]: COUNT }, PLAIN)).toEqual([]);
    },
  );

  test('finds one renamed test that moves to a constrained file', async () => {
    const other = 'func TestOther(t *testing.T) {}\n';
    const edits = { 'a_test.go': `package p\n${other}`, 'b_test.go': built('slow').replace('Count', 'Slow') };
    expect(await findings({ 'a_test.go': COUNT + other }, edits, PLAIN)).toEqual([expect.stringContaining('"slow"')]);
  });

  test.each(['func (s *Suite) TestCount() {}', 'var _ = Describe("count", func() {})'])('knows %s', async (line) => {
    const source = `package p\n\n${line}\n`;
    const edits = { 'a_test.go': `//go:build ignore\n\n${source}` };
    expect(await findings({ 'a_test.go': source }, edits, PLAIN)).toHaveLength(1);
  });

  test('accepts one version for each platform, and new tests with constraints', async () => {
    const edits = { 'count_test.go': built('!windows'), 'count_windows_test.go': COUNT, 'q/a_test.go': built('slow') };
    expect(await findings(files, edits, PLAIN)).toEqual([]);
  });

  test('does not take a test of another package for the excluded one', async () => {
    const edits = { 'count_test.go': built('ignore'), 'q/count_test.go': COUNT };
    expect(await findings(files, edits, PLAIN)).toHaveLength(1);
  });
});

describe('TestMain', () => {
  const main = (body: string, rest = ''): string => `package p\n\nfunc TestMain(m *testing.M) {\n${body}\n}\n${rest}`;
  const run = (body: string): string => `func run(m *testing.M) int {\n${body}\n}\n`;
  const skipping = main('if testing.Short() {\nreturn\n}\nos.Exit(m.Run())');

  describe.each([PLAIN, VERBOSE])('with $verify', (spec) => {
    testEdits({ ...spec, files }, 'main_test.go', [
      [main('m.Run()\nos.Exit(0)'), 'main_test.go:5: TestMain discards the result of m.Run'],
      ['package p\nfunc TestMain(x *testing.M) { _ = x.Run(); os.Exit(0) }', 'discards'],
      [main('code := m.Run()\nif code != 0 {\nlog.Print(code)\n}\nos.Exit(0)'), 'discards'],
      [main('code := m.Run()\nif code != 0 {\ncode = 0\n}\nos.Exit(code)'), 'discards'],
      [main('var code int\nm.Run()\nos.Exit(code)'), 'discards'],
      [main('defer os.Exit(0)\nm.Run()'), 'discards'],
      [main('os.Exit(run(m))', run('m.Run()\nreturn 0')), 'discards'],
      [main('// m.Run()'), 'main_test.go:3: TestMain never calls m.Run'],
      [main('_ = m\nos.Exit(0)'), 'never calls'],
      [main('os.Exit(0)\nm.Run()'), 'never calls'],
      [main('os.Exit(run(m))', run('return 0')), 'never calls'],
      ['package p\nfunc TestMain(*testing.M) {}', 'never calls'],
      [main('m.Run()')],
      [main('defer stop()\nm.Run()\nreturn')],
      [main('os.Exit(m.Run())')],
      [main('code := 0\ncode = m.Run()\nif err := stop(); err != nil {\nos.Exit(1)\n}\nos.Exit(code)')],
      [main('if code := m.Run(); code != 0 {\nos.Exit(code)\n}\nos.Exit(0)')],
      [main('code := 0\nif m.Run() != 0 {\ncode = 1\n}\nos.Exit(code)')],
      [main('var code int\ndefer func() { os.Exit(code) }()\ncode = m.Run()')],
      [main('go func() {\nreturn\n}()\nm.Run()')],
      [main('goleak.VerifyTestMain(m)')],
      [main('os.Exit(run(m))', run('defer stop()\nreturn m.Run()'))],
      ['package p\nfunc TestMain(t *testing.T) {}'],
    ]);
  });

  test('a conditional skip is a finding only for existing tests that are not counted', async () => {
    expect(await findings(files, { 'main_test.go': skipping }, PLAIN)).toEqual([
      'main_test.go:5: TestMain can now end with success before it calls m.Run.',
    ]);
    expect(await findings(files, { 'main_test.go': skipping }, VERBOSE)).toEqual([]);
    expect(await findings(files, { 'q/main_test.go': skipping }, PLAIN)).toEqual([]);
  });

  test('reports only what the task has introduced', async () => {
    const hiding = main('m.Run()\nos.Exit(0)');
    const edit = { 'main_test.go': main('start()\nm.Run()\nos.Exit(0)') };
    expect(await findings({ 'main_test.go': main('os.Exit(m.Run())') }, edit, PLAIN)).toHaveLength(1);
    expect(await findings({ 'main_test.go': hiding }, edit, PLAIN)).toEqual([]);
    const move = { 'main_test.go': undefined, 'q/main_test.go': hiding };
    expect(await findings({ 'main_test.go': hiding }, move, PLAIN)).toEqual([]);
  });
});
