import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setupInputsDigest } from '#work/worktree/setup/inputs.ts';
import { parseInstalls } from '#work/worktree/setup/inputs-command.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';
import { write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

const json = JSON.stringify;
const manifest = (content: object): Files => ({ 'package.json': json(content) });
const pip = (args: string): string => `python3 -m venv .venv && .venv/bin/python -m pip install ${args}`;
const FLIT = '[build-system]\nrequires = ["flit_core>=3"]\n[project]\nname = "a"\n';

/** `digest` returns the reason in place of undefined. */
function checkout(files: Files, step: { command: string; inputs?: readonly string[] | false }) {
  const path = ownFolder();
  execFileSync('git', ['init', '--quiet', '--template=', path]);
  write(path, files);
  const digest = async (): Promise<string> => {
    const reasons: string[] = [];
    const options = { environment: {}, ...step, signal: new AbortController().signal };
    const found = await setupInputsDigest(
      { path, record: join(path, '.git') },
      { ...options, onNotReusable: (reason) => reasons.push(reason) },
    );
    return found ?? `not reusable: ${reasons.join()}`;
  };
  return { digest, path };
}

test.each([
  ['HUSKY=0 npm install --no-package-lock --omit dev', 'node .'],
  ['yarn install --frozen-lockfile --mutex "file:$(FORCE_COLOR=0 yarn -s cache dir)/.mutex"', 'node .'],
  ['(cd ./web/ && pnpm install --no-frozen-lockfile) && uv sync --locked --group tests', 'node web, uv .'],
  ['cd web\nbun install\n', 'node web'],
  [pip("'pip>=25.1' -e '.[test]'"), 'venv ., pip .'],
  ['python3 -m venv .venv && VIRTUAL_ENV="$PWD/.venv" poetry install --with test', 'venv ., poetry .'],
])('%j only installs', (command, expected) => {
  const installs = parseInstalls({ command, environment: {} });
  expect(installs?.map(({ directory, tool }) => `${tool} ${directory}`).join(', ')).toBe(expected);
});

test.each([
  ...['npm ci && npm run build', 'npm ci; make', 'npm ci >log', 'npm ci $FLAGS', 'npm install -g', 'npm install ./a'],
  ...['yarn build', 'cd .. && npm ci', 'pip install a', 'poetry install', 'uv sync --no-editable', 'cargo fetch'],
])('%j may do more than install into the checkout', (command) => {
  expect(parseInstalls({ command, environment: {} })).toBeUndefined();
});

test('a variable can move the output', () => {
  expect(parseInstalls({ command: 'uv sync', environment: { UV_PROJECT_ENVIRONMENT: '/a' } })).toBeUndefined();
});

test.each<{
  why: string;
  command: string;
  inputs?: string[];
  environment?: Files;
  files: Files;
  read: string;
  unread: string;
}>([
  {
    why: 'manifests, ignored settings and local packages',
    command: 'npm ci',
    files: {
      ...manifest({ dependencies: { a: 'file:a.tar', b: './b', c: 'user/c', d: '~1.0' } }),
      ...{ '.gitignore': '.npmrc', 'a.tar': '', 'b/package.json': '{}' },
      'example/package.json': json({ scripts: { prepare: 'tsc' } }),
    },
    read: 'package.json package-lock.json .npmrc a.tar b/index.js patches/a.patch',
    unread: 'index.js node_modules/a/package.json',
  },
  {
    why: 'the manifests and programs of linked workspaces',
    command: 'cd p/a && pnpm install',
    files: {
      'pnpm-workspace.yaml': 'packages: [p/*]\npatchedDependencies: {x: x.diff}',
      ...{ 'x.diff': '', 'p/a/package.json': '{}', 'p/b/package.json': json({ bin: './cli.js' }) },
    },
    read: 'pnpm-lock.yaml pnpm-workspace.yaml x.diff p/b/package.json p/b/cli.js',
    unread: 'p/a/index.js p/b/index.js',
  },
  {
    why: 'variables, and local packages in catalogs, extensions and bare names',
    command: 'yarn',
    files: {
      ...manifest({ dependencies: { a: 'a' }, workspaces: { catalog: { b: 'file:b' } } }),
      '.yarnrc.yml': 'yarnPath: .yarn/releases/y.js\npackageExtensions: {x: {dependencies: {c: "file:c"}}}',
      ...{ 'a/package.json': '{}', 'b/package.json': '{}', 'c/package.json': '{}' },
    },
    read: '.env .env.yarn .yarn/releases/y.js a/index.js b/index.js c/index.js',
    unread: '.env.example a.js a0',
  },
  {
    why: 'no sources if scripts are off',
    command: 'npm ci --ignore-scripts',
    files: manifest({ scripts: { prepare: 'tsc' } }),
    read: 'package.json',
    unread: 'a.ts',
  },
  {
    why: 'nested requirements, and the modules of an editable project',
    command: pip('-q -r deps/dev.txt'),
    files: {
      'deps/dev.txt': '-rbase.txt # see a/b\n-e .[test]\na-r==1 ; python_version < "3.9" \\\n --hash=sha256:0',
      'deps/base.txt': '--constraint=../pins\n-r dev.txt\n./a.zip\nb.tar.xz',
      ...{
        pins: '',
        'a.zip': '',
        'b.tar.xz': '',
        'pyproject.toml': `${FLIT}readme = "./a.md"`,
        'src/a/__init__.py': '',
      },
    },
    read: 'deps/dev.txt deps/base.txt pins a.zip b.tar.xz pyproject.toml a.md LICENSE src/b/__init__.py',
    unread: 'src/a/__init__.py src/a/new.py',
  },
  {
    why: 'no modules of an application',
    command: 'uv sync',
    files: { 'pyproject.toml': '' },
    read: 'uv.lock .python-version',
    unread: 'new.py',
  },
  {
    why: 'a local index, and settings that a variable names',
    command: pip('-i ./index/ a'),
    environment: { PIP_CONFIG_FILE: 'ci/pip.conf', PIP_CACHE_DIR: '/ci', PIP_PROXY: '' },
    files: { 'a.py': '' },
    read: 'index/a/index.html ci/pip.conf',
    unread: 'a.py ci/run',
  },
  {
    why: 'those that are listed',
    command: 'make',
    inputs: ['Makefile', 'p/*/schema'],
    files: { Makefile: '', 'p/a/schema/x': '' },
    read: 'Makefile p/b/schema/y/z',
    unread: 'package.json p/a/Makefile',
  },
])('the inputs are $why', async ({ files, read, unread, ...step }) => {
  const { digest, path } = checkout(files, step);
  const changing: string[] = [];
  let before = await digest();
  for (const name of `${read} ${unread}`.split(' ')) {
    write(path, { [name]: `${files[name] ?? ''}\n` });
    const after = await digest();
    expect(after).toMatch(/^\w{64}$/);
    if (after !== before) changing.push(name);
    before = after;
  }
  expect(changing.join(' ')).toBe(read);
});

test.each<[reason: string, command: string, files: Files]>([
  ['the project has the script postinstall', 'npm ci', manifest({ scripts: { postinstall: 'tsc' } })],
  [
    'p/a has binding.gyp',
    'yarn',
    { ...manifest({ workspaces: { packages: ['./{p,q}/*/'] } }), 'p/a/package.json': '{}', 'p/a/binding.gyp': '' },
  ],
  [
    'a has the script prepare',
    'npm ci --ignore-scripts',
    { ...manifest({ workspaces: ['a'] }), 'a/package.json': json({ scripts: { prepare: 'tsc' } }) },
  ],
  [
    'p/q/a has package.yaml',
    'pnpm i',
    { ...manifest({}), 'pnpm-workspace.yaml': 'packages: [p/**]', 'p/q/a/package.yaml': '' },
  ],
  ['the setting yarn-path', 'yarn', { ...manifest({}), '.yarnrc': 'yarn-path "./tools/yarn.js"' }],
  ['the setting globalPnpmfile', 'pnpm i', { ...manifest({}), 'pnpm-workspace.yaml': "{'globalPnpmfile': a.cjs}" }],
  ['r.txt is not UTF-8', pip('-r r.txt'), { 'r.txt': Buffer.from('-e .', 'utf16le').toString() }],
  ['has prisma', 'npm ci', manifest({ devDependencies: { prisma: '6' } })],
  ['../a is not in the repository', 'npm ci', manifest({ overrides: { b: { a: 'file:../a' } } })],
  ['package.json is invalid', 'npm ci', { 'package.json': '{' }],
  ['injected dependencies', 'pnpm i', manifest({ dependenciesMeta: { a: { injected: true } } })],
  ['the setting plugins', 'yarn', { ...manifest({}), '.yarnrc.yml': 'plugins: [a.js]' }],
  ['"." is built from sources', pip('.'), { 'pyproject.toml': FLIT }],
  ['the option --target', pip('--target /a b'), {}],
  ['setup.py', pip('-r r.txt'), { 'r.txt': '-e .', 'setup.py': '' }],
  ['"module"', pip('-e .'), { 'pyproject.toml': 'tool.flit.metadata.module = "a"' }],
  ['a.zip;', pip('-r r.txt'), { 'r.txt': 'a.zip; os_name == "posix"', 'a.zip': '' }],
  ['maturin', 'uv sync', { 'pyproject.toml': FLIT.replace('flit_core', 'maturin') }],
  ['dynamic', 'uv sync', { 'pyproject.toml': `${FLIT}dynamic = ["version"]` }],
  ['"b" is built from sources', 'uv sync', { 'pyproject.toml': 'tool.uv.sources.b.path = "b"' }],
])('nothing is inferred: %s', async (reason, command, files) => {
  expect(await checkout(files, { command }).digest()).toContain(reason);
});

test.each([
  { command: 'npm ci', workspaces: ['link/*'], reason: 'link/a/package.json is behind a link' },
  { command: 'cd link/a && npm ci', workspaces: [], reason: 'link/a/package.json is behind a link' },
  { command: 'yarn', workspaces: ['**'], reason: 'p/a/package.json is behind a link or in a submodule' },
])('nothing is inferred for $command if git does not list a package', async ({ command, reason, workspaces }) => {
  const { digest, path } = checkout({ ...manifest({ workspaces }), 'p/a/package.json': '{}' }, { command });
  execFileSync('git', ['init', '--quiet', '--template=', join(path, 'p')]);
  symlinkSync('p', join(path, 'link'));
  expect(await digest()).toContain(reason);
});

test.each([
  { inputs: false as const, reason: 'not reusable' },
  { inputs: ['package.json', 'pakage-lock.json'], reason: '"pakage-lock.json" in setupInputs matches no file' },
  { inputs: ['outside'], reason: '"outside" is not a regular file' },
])('setupInputs $inputs prevents reuse', async ({ inputs, reason }) => {
  const { digest, path } = checkout(manifest({}), { command: 'npm ci', inputs });
  symlinkSync('..', join(path, 'outside'));
  expect(await digest()).toContain(reason);
});
