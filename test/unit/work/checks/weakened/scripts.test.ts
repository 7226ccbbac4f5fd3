import { describe, expect, test } from 'vitest';
import { type Edit, findings, testEdits } from './findings.ts';

const IGNORED = 'can now fail without failing verify';
const SOURCES = { 'src/a.ts': '', 'test/a.ts': '' };

describe('package scripts', () => {
  const scripts = {
    test: 'npm run lint && run-s test:*',
    lint: 'eslint src test --max-warnings 0',
    'test:unit': 'vitest run',
    docs: 'typedoc',
  };
  const project = {
    verify: 'npm t',
    files: { ...SOURCES, 'package.json': { scripts }, 'examples/a/package.json': { scripts } },
  };
  const edit = (changes: object, text?: string): Edit => [
    { version: '2.0.0', scripts: { ...scripts, ...changes } },
    ...(text === undefined ? ([] as const) : ([text] as const)),
  ];
  testEdits(project, 'package.json', [
    edit({}),
    edit({ docs: 'true' }),
    edit({ test: `tsc && ${scripts.test} && knip`, pretest: 'rm -rf dist' }),
    edit({ test: 'npx eslint . --cache --max-warnings=0 && vitest run --reporter dot', lint: undefined }),
    edit({ 'test:unit': 'jest' }),
    edit({ test: 'npm run lint && pnpm run "/^test:.*/"' }),
    edit({ 'test:unit': 'vitest run || exit 1' }),
    edit({ 'test:unit': 'vitest run || true' }, `package.json:6: "vitest run", which verify runs, ${IGNORED}.`),
    edit({ 'test:unit': 'vitest run; exit 0' }, IGNORED),
    edit({ 'test:unit': 'vitest run | tee log' }, IGNORED),
    edit({ 'test:unit': 'vitest run &' }, IGNORED),
    edit({ test: 'npm run lint; run-s test:*' }, IGNORED),
    edit({ 'test:unit': 'true || vitest run' }, 'condition "not true"'),
    edit({ 'test:unit': 'exit 0; vitest run' }, 'verify no longer runs "vitest run"'),
    edit({ 'test:unit': 'echo vitest run' }, 'verify no longer runs'),
    edit({ 'test:unit': 'vitest --version' }, 'verify no longer runs'),
    edit({ 'test:unit': 'vitest run -u' }, 'new option "-u"'),
    edit({ test: 'run-s test:*' }, 'verify no longer runs "eslint src'),
    edit({ lint: 'eslint src test --max-warnings 10' }, 'no longer has "--max-warnings 0"'),
    edit({ lint: 'eslint src --max-warnings 0' }, 'no longer checks test/a.ts'),
    edit({ pretest: 'rm -r test' }, 'verify now changes test/a.ts'),
    edit({ lint: 'npm run lint' }, 'verify no longer runs'),
  ]);
  testEdits(project, 'examples/a/package.json', [[{ scripts: { test: 'true' } }], [undefined]]);
});

describe.each([
  'npm test --workspaces',
  'pnpm -r test',
  'yarn workspace a test',
  'cd packages/a && yarn test',
  'turbo run test',
])('%s', (verify) => {
  const member = { name: 'a', scripts: { test: 'jest' } };
  const files = {
    'package.json': { workspaces: ['packages/*'] },
    'packages/a/package.json': member,
    'examples/b/package.json': member,
  };
  testEdits({ verify, files }, 'packages/a/package.json', [
    [{ name: 'a', scripts: { test: 'true' } }, 'no longer runs "jest"'],
  ]);
  testEdits({ verify, files }, 'examples/b/package.json', [[{}]]);
});

describe('make', () => {
  const text =
    'GO ?= go\nVERSION = 1\ncheck: vet\n\t@$(GO) test -race \\\n\t  ./...\nvet:\n\t$(GO) vet ./...\nrun:\n\t$(GO) run .\n';
  testEdits({ verify: 'make check', files: { Makefile: text, 'a.go': '', 'b/b.go': '' } }, 'Makefile', [
    [text.replace('= 1', '= 2').replace('run .', 'run ./cmd')],
    [text.replace(': vet', ': vet lint\nlint:\n\tstaticcheck ./...\ncheck:')],
    [text.replace('@', '-@'), `Makefile:4: "go test -race ./...", which verify runs, ${IGNORED}`],
    [text.replace(': vet', ':'), 'no longer runs "go vet ./..."'],
    [`${text}vet:\n\ttrue\n`, 'no longer runs "go vet ./..."'],
    [text.replace('\t$(GO) vet ./...', 'ifdef VET\n$&\nendif'), 'condition "ifdef VET"'],
    [text.replace('-race', ''), 'no longer has "-race"'],
    [text.replace('-race', '-race -run TestA'), 'new option "-run TestA"'],
    [text.replace('vet ./...', 'vet ./b/...'), 'no longer checks a.go'],
  ]);
  testEdits({ verify: 'go test ./...', files: { 'go.mod': 'go 1.21' } }, 'go.mod', [['go 1.22']]);
});

describe('shell scripts', () => {
  const text =
    '#!/bin/sh\nset -e\ncd "$(dirname "$0")/.."\nFILES="src test"\nlint() {\n  eslint $FILES\n}\nlint\ngrep -q 42 answer\necho done\n';
  testEdits({ verify: './ci/check', files: { ...SOURCES, 'ci/check': text } }, 'ci/check', [
    [text.replace('echo done', '# Types.\ntsc\necho finished')],
    [text.replace('lint\ngrep', 'if ! lint; then echo failed; exit 1; fi\ngrep')],
    [text.replace('lint\ngrep', 'lint || { echo failed; exit 1; }\ngrep')],
    [text.replace('lint\ngrep', 'lint || echo "lint failed"\ngrep'), IGNORED],
    [text.replace('grep', 'set +e\ngrep'), `ci/check:10: "grep -q 42 answer", which verify runs, ${IGNORED}`],
    [text.replace('grep', '[ -n "$CI" ] && exit 0\ngrep'), 'now depends on the condition'],
    [text.replace('lint\ngrep', 'if false; then lint; fi\ngrep'), 'condition "false"'],
    [text.replace('grep -q 42', 'for n in 41 42; do grep -q $n').replace('answer', 'answer; done')],
    [text.replace('42', '.'), 'now runs with "-q . answer"'],
    [text.replace('src test', 'src'), 'no longer checks test/a.ts'],
  ]);
});

describe('other programs', () => {
  const files = {
    'scripts/check.js': "run('tsc');\n",
    'scripts/build.js': '',
    'tsconfig.json': { compilerOptions: { strict: true } },
  };
  const project = { verify: 'node scripts/build.js && node scripts/check', files };
  testEdits(project, 'scripts/check.js', [
    ["run('tsc');\nprocess.exit(0);\n", 'check.js:2: this script, which verify runs, has changed'],
  ]);
  const hooks = { verify: 'pre-commit run -a', files: { '.pre-commit-config.yaml': '- id: ruff\n- id: mypy' } };
  testEdits(hooks, '.pre-commit-config.yaml', [
    ['- id: ruff', ':2: verify no longer runs "mypy"'],
    ['- id: mypy\n- id: ruff'],
  ]);
  testEdits({ verify: 'pytest', files: {} }, 'conftest.py', [
    ['def pytest_runtest_makereport(item):', 'can change the outcome'],
    ['def pytest_addoption(parser):'],
  ]);
  testEdits(project, 'scripts/build.js', [['bundle();']]);
  testEdits(project, 'tsconfig.json', [[{}, 'strict is no longer set to true']]);
});

test.each([
  { verify: 'npx playwright test', path: 'playwright.config.ts', isFound: true },
  { verify: 'bun test', path: 'bunfig.toml', isFound: true },
  { verify: 'run-tests', path: 'vitest.config.ts', isFound: true },
  { verify: 'npx vitest', path: 'vitest.config.ts', isFound: false },
  { verify: 'npx vitest', path: 'playwright.config.ts', isFound: false },
])('any change of $path matters only if $verify runs its tests without counts', async ({ verify, path, isFound }) => {
  expect(await findings({ [path]: 'a' }, { [path]: 'b' }, { verify })).toHaveLength(isFound ? 1 : 0);
});

test("a change of Deno's test task is found, and one of its imports is not", async () => {
  const settings = (command: string, version: number) => ({
    'deno.json': JSON.stringify({ tasks: { test: command }, imports: { bdd: `jsr:@std/testing@${version}` } }, null, 2),
  });
  const check = (after: object) => findings(settings('deno test', 1), after, { verify: 'deno task test' });
  expect(await check(settings('true', 1))).toHaveLength(1);
  expect(await check(settings('deno test', 2))).toEqual([]);
});
