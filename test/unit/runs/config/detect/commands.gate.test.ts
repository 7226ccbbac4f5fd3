import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { detectCommands } from '#runs/config/detect/commands.ts';
import type { Variant } from '#runs/config/detect/ecosystem.ts';
import { TestRepository, write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

interface Case {
  readonly why: string;
  readonly files: Files;
  readonly start?: string;
  readonly missing?: string;
  readonly variants?: readonly Variant[];
  readonly commands: readonly [setup: string | null, verify: string | null];
  /** Part of either reason. */
  readonly reason?: string;
}

const PROGRAMS = [
  'npm',
  'pnpm',
  'yarn',
  'bun',
  'deno',
  'gradle',
  'uv',
  'python3',
  'poetry',
  'cargo',
  'go',
  'mvn',
  'make',
];

function choose(
  repository: TestRepository,
  { missing, start = '.', variants }: Pick<Case, 'missing' | 'start' | 'variants'> = {},
) {
  const bin = join(repository.folder, 'bin');
  mkdirSync(bin, { recursive: true });
  for (const name of PROGRAMS.filter((one) => one !== missing)) writeFileSync(join(bin, name), '', { mode: 0o755 });
  return detectCommands(join(repository.top, start), { PATH: bin }, variants);
}

async function detect(...request: Parameters<typeof choose>) {
  const choices = await choose(...request);
  return { commands: choices.map(({ value }) => value), reasons: choices.map(({ reason }) => reason).join('\n') };
}

const pkg = (more: object = {}): string =>
  JSON.stringify({ scripts: { test: 'node --test' }, dependencies: { a: '1' }, ...more });

const NPM = { 'package.json': pkg(), 'package-lock.json': '{}' };
const BERRY_LOCK = '__metadata:\n  version: 8\n';
const WORKSPACE = {
  'package.json': pkg({ scripts: {}, workspaces: ['./packages/*', '!packages/old'] }),
  'packages/a/package.json': pkg(),
  'packages/b/package.json': '{}',
  'packages/old/package.json': pkg(),
};
const PROJECT = '[project]\nname = "x"\n';
const UNITTEST = 'import unittest\n';
const VENV_PYTEST = '.venv/bin/python -m pytest -v';
const MAVEN_LOCKS = '-Daether.syncContext.named.factory=file-lock -Daether.syncContext.named.nameMapper=file-gav';

const pip = (...installs: readonly string[]): string =>
  ['python3 -m venv .venv', ...installs].join(' && .venv/bin/python -m pip install ');

const CASES: readonly Case[] = [
  {
    why: 'benchmarks do not stand in for a project whose commands are not detected',
    files: { 'package.json': pkg({ packageManager: 'vlt@1' }), 'bench/package.json': pkg() },
    commands: [null, null],
  },
  {
    why: 'the builds of a workspace without a script at its root',
    files: { ...WORKSPACE, 'pnpm-lock.yaml': '', 'packages/b/package.json': '{"scripts": {"build": "tsc"}}' },
    variants: ['build-first', 'legacy-peers'],
    commands: ['pnpm install --frozen-lockfile', 'pnpm -r run build && pnpm -r run test'],
  },
  {
    why: 'npm builds a library before the application that needs it',
    files: {
      ...WORKSPACE,
      'package-lock.json': '{}',
      'packages/a/package.json': pkg({ dependencies: { lib: '*' } }),
      'packages/b/package.json': '{"name": "lib", "scripts": {"build": "tsc"}}',
    },
    variants: ['build-first'],
    commands: [
      'npm ci',
      'npm run build -w ./packages/b -w ./packages/a --if-present && npm test --workspaces --if-present',
    ],
  },
  {
    why: 'a build that would not exit',
    files: { ...NPM, 'package.json': pkg({ scripts: { test: 'jest', build: 'tsc --watch' } }) },
    variants: ['build-first'],
    commands: ['npm ci', 'npm test -- --verbose'],
  },
  {
    why: 'a build does not stand in for tests',
    files: { ...NPM, 'package.json': pkg({ scripts: { build: 'tsc' } }) },
    variants: ['build-first'],
    commands: ['npm ci', null],
  },
  {
    why: 'the activated environment',
    files: { 'requirements.txt': 'units', 'test_a.py': UNITTEST },
    variants: ['active-python'],
    commands: [null, 'python -m unittest discover -v'],
  },
  {
    why: 'the sources come before a release in the activated environment',
    files: { 'pyproject.toml': PROJECT, 'src/x/__init__.py': '', 'test_a.py': 'import pytest' },
    variants: ['active-python'],
    commands: [null, 'PYTHONPATH="$PWD/src" python -m pytest -v'],
  },
  { why: 'npm', files: NPM, commands: ['npm ci', 'npm test'], reason: 'package-lock.json' },
  {
    why: 'no lock file, and a byte order mark',
    files: { 'package.json': `\uFEFF${pkg()}` },
    commands: ['npm install --no-package-lock', 'npm test'],
  },
  { why: 'no dependencies', files: { 'package.json': pkg({ dependencies: {} }) }, commands: [null, 'npm test'] },
  {
    why: 'a stray lock file of npm',
    files: { ...NPM, 'pnpm-lock.yaml': '' },
    commands: ['pnpm install --frozen-lockfile', 'pnpm test'],
    reason: '(not package-lock.json)',
  },
  {
    why: 'two lock files, one installed manager',
    files: { ...NPM, 'yarn.lock': '' },
    missing: 'yarn',
    commands: ['npm ci', 'npm test'],
  },
  {
    why: 'packageManager outranks lock files',
    files: { ...NPM, 'package.json': pkg({ packageManager: 'yarn@4.1.0+sha512.abc' }) },
    commands: ['yarn install --no-immutable', 'yarn test'],
  },
  {
    why: 'Yarn 1',
    files: { 'package.json': pkg(), 'yarn.lock': '# yarn lockfile v1\n' },
    commands: ['yarn install --frozen-lockfile --mutex "file:$(FORCE_COLOR=0 yarn -s cache dir)/.mutex"', 'yarn test'],
  },
  {
    why: 'a manager that is not installed',
    files: { 'package.json': pkg(), 'pnpm-lock.yaml': '' },
    missing: 'pnpm',
    commands: [null, null],
    reason: 'pnpm-lock.yaml requires pnpm, which is not in PATH',
  },
  {
    why: 'Bun runs a script only with "run"',
    files: { 'package.json': pkg(), 'bun.lock': '' },
    commands: ['bun install --frozen-lockfile', 'bun run test'],
  },
  {
    why: "Bun's own runner, because the script calls one that watches",
    files: {
      'package.json': pkg({ scripts: { test: 'bun run dev', dev: 'bun test --watch' } }),
      'bunfig.toml': '',
      'a.spec.ts': '',
    },
    commands: ['bun install --no-save', 'bun test'],
  },
  {
    why: 'Bun without tests',
    files: { 'package.json': '{}', 'bun.lockb': '' },
    commands: ['bun install --frozen-lockfile', null],
  },
  {
    why: 'a workspace of Bun',
    files: { ...WORKSPACE, 'bun.lock': '', 'packages/b/package.json': '{"scripts": {"build": "tsc"}}' },
    variants: ['build-first'],
    commands: ['bun install --frozen-lockfile', "bun run --filter '*' build && bun run --filter '*' test"],
  },
  {
    why: 'a task of Deno that only has dependencies',
    files: { 'deno.jsonc': '// Tasks.\n{"tasks": {"test": {"dependencies": ["unit"]},}}', 'deno.lock': '' },
    commands: ['deno install --frozen', 'deno task test'],
  },
  {
    why: "Deno's own runner, because the task watches",
    files: { 'deno.json': '{"tasks": {"test": {"command": "deno test --watch"}}}', 'src/a_test.ts': '' },
    commands: ['deno install', 'deno test -A'],
  },
  {
    why: 'a task of Deno in a comment',
    files: { 'deno.jsonc': '{"tasks": {\n// "test": "deno test"\n}}', 'latest.ts': '' },
    commands: [null, null],
  },
  {
    why: 'broken settings of Deno',
    files: { 'deno.json': '{"tasks": {"test": "deno test"' },
    commands: [null, null],
    reason: 'deno.json is not valid JSON',
  },
  {
    why: 'a package that has deno.json only for JSR',
    files: { ...NPM, 'deno.json': '{"name": "@a/b"}', 'a.test.ts': '' },
    commands: ['npm ci', 'npm test'],
  },
  { why: 'Gradle', files: { 'settings.gradle.kts': '' }, commands: [null, 'gradle test --no-build-cache'] },
  {
    why: 'a subproject of Gradle, with a wrapper that is not executable',
    files: { 'settings.gradle': '', gradlew: '', 'core/build.gradle': '' },
    start: 'core',
    missing: 'gradle',
    commands: [null, 'sh ../gradlew test --no-build-cache'],
  },
  {
    why: 'neither Gradle nor its wrapper',
    files: { 'build.gradle': '' },
    missing: 'gradle',
    commands: [null, null],
    reason: 'build.gradle requires gradle',
  },
  {
    why: 'broken JSON and TOML',
    files: { 'package.json': '{,', 'Cargo.toml': '[package', 'pyproject.toml': '=' },
    commands: [null, null],
    reason: 'Cargo.toml is not valid TOML',
  },
  {
    why: 'npm workspaces',
    files: { ...WORKSPACE, 'package-lock.json': '' },
    commands: ['npm ci', 'npm test --workspaces --if-present'],
    reason: '1 of 2 workspace packages',
  },
  {
    why: 'Yarn 4 workspaces',
    files: { ...WORKSPACE, 'yarn.lock': BERRY_LOCK },
    commands: ['yarn install --immutable', 'yarn workspaces foreach -A -vv run test'],
  },
  {
    why: 'pnpm workspaces',
    files: { ...WORKSPACE, 'pnpm-workspace.yaml': 'packages:\r\n  - "**"\r\n' },
    commands: ['pnpm install --no-frozen-lockfile', 'pnpm -r run test'],
  },
  {
    why: 'a member whose test script would fail',
    files: { ...WORKSPACE, 'package-lock.json': '', 'packages/b/package.json': pkg({ scripts: { test: 'exit 1' } }) },
    commands: ['npm ci', '(cd ./packages/a && npm test)'],
  },
  {
    why: 'started in a member',
    files: { ...WORKSPACE, 'package-lock.json': '' },
    start: 'packages/a',
    commands: ['(cd ../.. && npm ci)', 'npm test'],
  },
  {
    why: 'started in an excluded package',
    files: { ...WORKSPACE, 'package-lock.json': '' },
    start: 'packages/old',
    commands: ['npm install --no-package-lock', 'npm test'],
  },
  {
    why: 'started below two languages',
    files: { ...NPM, 'go.mod': '', 'src/Makefile': 'html:\n' },
    start: 'src',
    commands: ['npm ci && go mod download', 'npm test && (cd .. && go test -v ./...)'],
  },
  {
    why: 'projects side by side',
    files: {
      "it's $web/package.json": pkg({ dependencies: {} }),
      'api/go.mod': '',
      'api/vendor/modules.txt': '',
      'examples/go.mod': '',
    },
    commands: [null, "(cd ./api && go test -v ./...) && (cd './it'\\''s $web' && npm test)"],
  },
  {
    why: 'uv with pytest in a group',
    files: {
      'pyproject.toml': `${PROJECT}[dependency-groups]\ndocs = ["pytest"]\ntest = ["pytest>=8"]\n`,
      'uv.lock': '',
    },
    commands: ['uv sync --locked --group test', 'uv run --group test python -m pytest -v'],
  },
  {
    why: 'uv with a requirements file',
    files: { 'pyproject.toml': PROJECT, 'requirements-dev.txt': 'ruff\npytest==8\n' },
    commands: ['uv sync', 'uv run --with-requirements requirements-dev.txt python -m pytest -v'],
  },
  {
    why: 'uv with unittest',
    files: { 'pyproject.toml': PROJECT, 'tests/test_a.py': UNITTEST },
    commands: ['uv sync', 'uv run python -m unittest discover -v -s ./tests'],
  },
  {
    why: 'test functions that unittest would miss',
    files: { 'pyproject.toml': PROJECT, 'test_a.py': `${UNITTEST}def test_a(): pass\n` },
    commands: ['uv sync', 'uv run --with pytest python -m pytest -v'],
  },
  {
    why: 'pip with an extra',
    files: { 'pyproject.toml': `${PROJECT}[project.optional-dependencies]\ntests = ["pytest"]\n` },
    missing: 'uv',
    commands: [pip("-e '.[tests]'"), VENV_PYTEST],
  },
  {
    why: 'pip with a group',
    files: { 'pyproject.toml': `${PROJECT}[dependency-groups]\ndev = ["pytest"]\n`, 'uv.lock': '' },
    missing: 'uv',
    commands: [pip('-e .', "'pip>=25.1'", '--group dev'), VENV_PYTEST],
    reason: 'not uv.lock',
  },
  {
    why: 'sources that pip would look for in the public index',
    files: { 'pyproject.toml': `${PROJECT}[tool.uv.sources]\n`, 'test_a.py': '' },
    missing: 'uv',
    commands: [null, null],
    reason: 'requires uv',
  },
  {
    why: 'requirements files',
    files: { 'requirements.txt': '', 'requirements/dev.txt': 'pytest\n' },
    commands: [pip('-r requirements.txt', '-r requirements/dev.txt'), VENV_PYTEST],
  },
  {
    why: 'requirements without tests',
    files: { ...NPM, 'requirements.txt': 'mkdocs' },
    commands: ['npm ci', 'npm test'],
  },
  {
    why: 'setup.py',
    files: { 'setup.py': 'setup(extras_require={"dev": DEV})', 'test_a.py': '' },
    commands: [pip("-e '.[dev]'", 'pytest'), VENV_PYTEST],
  },
  {
    why: 'Django',
    files: { 'requirements.txt': '', 'manage.py': 'import django', 'shop/tests.py': '' },
    commands: [pip('-r requirements.txt'), '.venv/bin/python manage.py test -v 2'],
  },
  {
    why: 'Poetry',
    files: { 'pyproject.toml': '[tool.poetry.group.test.dependencies]\npytest = "*"\n' },
    commands: [`${pip()} && VIRTUAL_ENV="$PWD/.venv" poetry install --with test`, VENV_PYTEST],
  },
  {
    why: 'PDM falls back on make',
    files: { 'pyproject.toml': PROJECT, 'pdm.lock': '', Makefile: 'deps:\ninstall:\ncheck: lint\n' },
    commands: ['make deps', 'make check'],
    reason: 'pdm.lock',
  },
  {
    why: 'a Cargo workspace outranks make',
    files: { 'Cargo.toml': '[workspace]\n', Makefile: 'test:\n' },
    commands: ['cargo fetch', 'cargo test --workspace'],
  },
  {
    why: 'a member of a Cargo workspace',
    files: { 'Cargo.toml': '[workspace]\n', 'Cargo.lock': '', 'a/Cargo.toml': '' },
    start: 'a',
    commands: ['cargo fetch --locked', 'cargo test'],
  },
  {
    why: 'a Go workspace',
    files: { 'go.work': 'use .\nuse (\n\t"./a" // first\n\t../outside\n)\n', 'go.mod': '', 'a/go.mod': '' },
    commands: ['go mod download', 'go test -v ./... ./a/...'],
  },
  {
    why: 'a Maven module',
    files: { 'pom.xml': '<module>core</module>', 'core/pom.xml': '' },
    start: 'core',
    commands: [null, `(cd .. && mvn -B test -pl ./core -am ${MAVEN_LOCKS})`],
  },
  {
    why: 'a target that a directory shadows',
    files: { Makefile: 'all \\\n test: ; ./run\n', 'test/a': '' },
    commands: [null, 'make -B test'],
  },
  { why: 'a phony target', files: { Makefile: '.PHONY: test\ntest::\n', 'test/a': '' }, commands: [null, 'make test'] },
  {
    why: 'no target',
    files: { Makefile: 'test := 1\ncheck: X = 1\n# test:\nall:\n\ttest: x\n.PHONY: test\n' },
    commands: [null, null],
    reason: 'no target "test"',
  },
  { why: 'nothing', files: { 'README.md': '' }, commands: [null, null], reason: 'found none of package.json' },
];

test.each(CASES)('$why', async ({ commands, files, reason = '', ...where }) => {
  const repository = TestRepository.withFiles(files);
  expect(await detect(repository, where)).toEqual({ commands, reasons: expect.stringContaining(reason) });
});

test.each([
  { why: 'Gradle', paths: 'build.gradle src/com/example/A.java', leftOut: 'JVM code (build.gradle, 1 of 5' },
  {
    why: 'a project far below',
    paths: 'apps/api/Gemfile apps/api/a.rb',
    leftOut: 'Ruby code (apps/api/Gemfile, 1 of 5',
  },
  { why: 'a tool that is missing', paths: 'go.mod a.go', leftOut: 'Go code (go.mod, 1 of 5' },
  { why: 'much code without a manifest', paths: 'a.c b.c', leftOut: 'C or C++ code (2 of 6' },
  {
    why: 'a separate package',
    paths: 'api/package.json api/yarn.lock api/a.ts api/b.ts',
    leftOut: 'JavaScript code (api/package.json, 2 of 6',
  },
  { why: 'a member', paths: 'api/package.json api/a.ts api/b.ts' },
  { why: 'scripts and examples', paths: 'release.py Gemfile examples/a.rb' },
])('what npm test leaves out: $why', async ({ leftOut, paths }) => {
  const files = Object.fromEntries(`a.js b.js c.js d.js ${paths}`.split(' ').map((path) => [path, '']));
  const [, verify] = await choose(TestRepository.withFiles({ ...NPM, ...files }), {
    missing: paths.includes('gradle') ? 'gradle' : 'go',
  });
  expect(verify?.leftOut).toEqual(leftOut && [`${leftOut} source files)`]);
  expect(verify).toMatchObject({ value: 'npm test', reason: expect.stringContaining(leftOut ?? '') });
});

const CMAKE = { 'CMakeLists.txt': 'add_subdirectory(unit)', 'unit/CMakeLists.txt': 'ADD_TEST (NAME a COMMAND a)' };

test.each([
  {
    why: "CMake's tests",
    makefile: 'test:\n\t./demo # not ctest\nall:\n\tcmake .',
    files: CMAKE,
    leftOut: 'unit/CMakeLists.txt',
  },
  { why: "Meson's", makefile: 'test: ; ./demo', files: { 'meson.build': "test('a', a)" }, leftOut: "Meson's tests" },
  { why: 'not if it calls the tool', makefile: 'RUN ?= ctest\ntest: unit\nunit:\n\t$(RUN)', files: CMAKE },
  {
    why: 'not without tests of its own',
    makefile: 'test:',
    files: { 'CMakeLists.txt': '# add_test(a)', 'vendor/CMakeLists.txt': 'add_test(a)' },
  },
])('what make test leaves out: $why', async ({ files, leftOut, makefile }) => {
  const [, verify] = await choose(TestRepository.withFiles({ Makefile: makefile, ...files }));
  expect([verify?.value, verify?.leftOut]).toEqual(['make test', leftOut && [expect.stringContaining(leftOut)]]);
});

test('only committed files count', async () => {
  const repository = TestRepository.withFiles({ 'package.json': pkg() });
  write(repository.top, { 'package.json': '{}', 'package-lock.json': '{}', 'go.mod': '' });
  expect(await detect(repository)).toEqual({
    commands: ['npm install --no-package-lock', 'npm test'],
    reasons: expect.stringContaining('not committed, and so not in worktrees: go.mod'),
  });
});

test('the Maven wrapper needs neither Maven nor its executable bit', async () => {
  const repository = TestRepository.withFiles({ 'pom.xml': '', mvnw: '', '.mvn/wrapper/maven-wrapper.properties': '' });
  expect((await detect(repository, { missing: 'mvn' })).commands).toEqual([null, `sh mvnw -B test ${MAVEN_LOCKS}`]);
  chmodSync(join(repository.top, 'mvnw'), 0o755);
  repository.commit({});
  expect((await detect(repository, { missing: 'mvn' })).commands).toEqual([null, `./mvnw -B test ${MAVEN_LOCKS}`]);
});

test('a manifest may be a symbolic link', async () => {
  const repository = new TestRepository();
  symlinkSync('build/rules.mk', join(repository.top, 'Makefile'));
  symlinkSync('package.json', join(repository.top, 'package.json'));
  repository.commit({ 'build/rules.mk': 'test:\n' });
  expect((await detect(repository)).commands).toEqual([null, 'make test']);
});

const workflow = (steps: readonly (object | string)[], on: unknown = ['pull_request']) => ({
  '.github/workflows/ci.yml': JSON.stringify({
    on,
    jobs: { a: { steps: steps.map((run) => (typeof run === 'string' ? { run } : run)) } },
  }),
});
const withScripts = (scripts: object) => ({ ...NPM, 'package.json': pkg({ scripts: { test: 'jest', ...scripts } }) });

test.each<{ why: string; files: Files; checks?: readonly string[]; others?: readonly string[] }>([
  {
    why: 'installs and tests',
    files: { ...NPM, ...workflow([{ uses: 'actions/setup-node@v4' }, 'npm ci\nCI=1 npm test']) },
  },
  {
    why: 'runs usual scripts, whose text is not taken',
    files: {
      ...withScripts({ lint: 'eslint .', typecheck: 'tsc' }),
      ...workflow(['npm run -s lint -- $(evil) && npm run typecheck']),
    },
    checks: ['npm run lint', 'npm run typecheck'],
  },
  {
    why: 'calls them through another script',
    files: { ...withScripts({ all: 'npm run lint && npm test', lint: 'eslint .' }), ...workflow(['npm run all']) },
    checks: ['npm run lint'],
  },
  {
    why: 'lints as the tests do',
    files: { ...withScripts({ pretest: 'npm run lint', lint: 'eslint .' }), ...workflow(['npm run lint']) },
  },
  {
    why: 'has a linter that repairs files, and other tests',
    files: {
      ...withScripts({ lint: 'eslint --fix .', 'test:e2e': 'cypress run' }),
      ...workflow(['npm run lint', 'npm run test:e2e', './check.sh']),
    },
    others: ['npm run lint', 'npm run test:e2e', './check.sh'],
  },
  {
    why: 'has lines and actions that check nothing',
    files: {
      ...NPM,
      ...workflow([
        { uses: 'actions/checkout@v7' },
        { uses: 'dtolnay/rust-toolchain@clippy' },
        { uses: 'docker/build-push-action@v6' },
        { uses: 'dorny/test-reporter@v2' },
        'date; node --version; npx tsc --version; pnpm add -D eslint; go clean -testcache; npx pkg@latest',
        'if test -d coverage\nthen\n  find test -name "*.tmp" -delete\nfi',
        'case $TARGET in\n  lint-unit) unset CHECK ;;\nesac',
        'sed "s/a;b/lint/" tests/*.tsx && bash scripts/create-archive.sh && ci/install-linters',
        'cat >notes <<END\nnpm run lint\nEND\necho "done; npm run check"',
        'Get-ChildItem | ForEach-Object { if ($_.Length -gt 0) { $_ } }',
        'npm test',
      ]),
    },
  },
  {
    why: 'has checks among such lines',
    files: {
      ...NPM,
      ...workflow([
        'case $TARGET in\n  unit) CPU=4 ./scripts/test.sh -p=2 ;;\nesac',
        'for d in a b; do\n  make -C $d \\\n    verify | tee log\ndone',
        'git ls-files "*.sh" | xargs shellcheck',
      ]),
    },
    others: ['./scripts/test.sh -p=2', 'make -C $d verify', 'xargs shellcheck'],
  },
  {
    why: 'lints only for a release',
    files: { ...withScripts({ lint: 'eslint .' }), ...workflow(['npm run lint'], { push: { tags: ['v*'] } }) },
  },
  { why: 'is of another service', files: { ...NPM, '.gitlab-ci.yml': '' }, others: ['.gitlab-ci.yml'] },
  {
    why: 'is no valid YAML',
    files: { ...NPM, '.github/workflows/ci.yml': 'on: push\n\tjobs: {' },
    others: ['.github/workflows/ci.yml'],
  },
  {
    why: 'only calls a workflow of another repository',
    files: {
      ...NPM,
      '.github/workflows/ci.yml': 'on: push\njobs:\n  a:\n    uses: acme/ci/.github/workflows/node.yml@v1',
    },
    others: ['.github/workflows/ci.yml'],
  },
  {
    why: 'checks Python',
    files: {
      'requirements.txt': 'pytest',
      ...workflow(['pip install ruff', 'ruff check . && ruff format --diff', 'pytest', 'pyright']),
    },
    checks: ['.venv/bin/python -m ruff check --no-fix .', '.venv/bin/python -m ruff format --check .'],
    others: ['pyright'],
  },
  {
    why: 'checks Go, also with an action',
    files: {
      'go.mod': 'module x',
      ...workflow(['go vet ./...', 'test -z "$(gofmt -l .)"', { uses: 'golangci/golangci-lint-action@v6' }]),
    },
    checks: ['go vet ./...', '! gofmt -d . | grep .', 'golangci-lint run'],
  },
  {
    why: 'checks Rust',
    files: { 'Cargo.toml': '', ...workflow(['cargo fmt -- --check', 'cargo clippy -- -D warnings', 'cargo test']) },
    checks: ['cargo fmt --all --check', 'cargo clippy --all-targets -- -D warnings'],
  },
])('a CI that $why', async ({ checks = [], files, others = [] }) => {
  const [, { ci = { checks: [], others: [] } }] = await choose(TestRepository.withFiles(files));
  expect(ci).toEqual({ checks, others });
});

const testing = (script: string, files: Files = NPM): Files => ({
  ...files,
  'package.json': pkg({ scripts: { test: script, unit: 'jest' } }),
});
const members = (...scripts: readonly string[]): Files => ({
  'package.json': pkg({ scripts: {}, workspaces: ['*'] }),
  ...Object.fromEntries(scripts.map((one, at) => [`p${at}/package.json`, pkg({ scripts: { test: one } })])),
});

test.each<{ why: string; files: Files; verify: string }>([
  { why: 'vitest', files: testing('tsc && vitest run'), verify: 'npm test -- --reporter=verbose' },
  { why: 'jest behind wrappers', files: testing('cross-env A=1 npx jest --ci'), verify: 'npm test -- --verbose' },
  {
    why: 'jest by its path',
    files: testing('node --experimental-vm-modules node_modules/jest/bin/jest.js'),
    verify: 'npm test -- --verbose',
  },
  { why: 'react-scripts', files: testing('react-scripts test'), verify: 'CI=true npm test -- --verbose' },
  { why: 'pnpm', files: testing('vitest', { 'pnpm-lock.yaml': '' }), verify: 'pnpm run test --reporter=verbose' },
  { why: 'Yarn', files: testing('jest', { 'yarn.lock': '' }), verify: 'yarn test --verbose' },
  { why: 'Bun', files: testing('jest', { 'bun.lock': '' }), verify: 'bun run test --verbose' },
  { why: 'a workspace', files: members('jest', 'jest -i'), verify: 'npm test --workspaces --if-present -- --verbose' },
  {
    why: 'a workspace with two runners',
    files: members('jest', 'vitest'),
    verify: 'npm test --workspaces --if-present',
  },
  { why: 'a runner before another command', files: testing('jest && eslint .'), verify: 'npm test' },
  { why: 'a runner in a pipe', files: testing('jest | tee log'), verify: 'npm test' },
  { why: 'a runner in a subshell', files: testing('(cd a && jest)'), verify: 'npm test' },
  { why: 'a runner before a comment', files: testing('jest # all'), verify: 'npm test' },
  { why: 'a runner in another script', files: testing('npm run unit'), verify: 'npm test' },
  { why: 'a runner that takes only paths', files: testing('jest -- src'), verify: 'npm test' },
  { why: 'a wrapper that keeps options', files: testing('dotenv -e .env jest'), verify: 'npm test' },
  { why: 'a script that has chosen', files: testing('jest --verbose=false'), verify: 'npm test' },
  { why: 'a reporter in the script', files: testing('vitest --reporter=dot'), verify: 'npm test' },
  {
    why: 'reporters in the configuration',
    files: testing('vitest', { 'vite.config.mts': "export default { test: { reporters: ['junit'] } }" }),
    verify: 'npm test',
  },
  {
    why: 'reporters in a named configuration',
    files: testing('vitest --config=./test/unit.ts', {
      'test/unit.ts': "export default { test: { reporters: 'dot' } }",
    }),
    verify: 'npm test',
  },
  {
    why: 'reporters only of the coverage',
    files: testing('vitest', { 'vitest.config.ts': "export default { test: { coverage: { reporter: ['text'] } } }" }),
    verify: 'npm test -- --reporter=verbose',
  },
  { why: 'mocha, which prints them by default', files: testing('mocha'), verify: 'npm test' },
  {
    why: 'a quiet pytest',
    files: { 'requirements.txt': 'pytest', 'pytest.ini': '[pytest]\naddopts =\n  -ra\n  -q\n' },
    verify: '.venv/bin/python -m pytest --verbosity=1',
  },
  {
    why: 'pytest beside another quiet command',
    files: { 'requirements.txt': 'pytest', 'tox.ini': '[pytest]\naddopts = -ra\n[testenv]\ncommands = pip -q list\n' },
    verify: '.venv/bin/python -m pytest -v',
  },
])('the option for the names of tests, with $why', async ({ files, verify }) => {
  expect((await detect(TestRepository.withFiles(files))).commands[1]).toBe(verify);
});
