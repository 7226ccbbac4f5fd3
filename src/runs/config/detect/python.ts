/** Detects the commands of Python projects that uv, Poetry or pip installs. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { stringsIn, type Table, tableAt } from '#base/values/table.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  neither,
  none,
  notInstalled,
  type PackageRoot,
  readToml,
} from './ecosystem.ts';
import { pipSetup, poetrySetup, requirementsFiles, type TestDependencies, VENV_PYTHON } from './python-venv.ts';

export const python: Ecosystem = {
  language: 'Python',
  manifests: ['pyproject.toml', 'setup.py', 'requirements.txt', 'manage.py'],
  detect,
};

/** The usual directories of packages that are not at the top of their project. */
const SOURCE_DIRECTORIES = ['src', 'lib', 'python'];
const OTHER_LOCK_FILES = ['pdm.lock', 'Pipfile.lock', 'pixi.lock'];
const PYTEST_SETTINGS = ['pytest.ini', '.pytest.ini', 'pytest.toml', 'pyproject.toml', 'tox.ini', 'setup.cfg'];
/** Matches `addopts` with `-q`, also on a continuation line. */
const QUIET_OPTIONS = /^addopts\b(?:.*\n(?=[ \t]))*.*[\s="'](?:-[svx]*q|--quiet)/m;
const TEST_FILE = /(?:^|\/)(?:test_[^/]*|[^/]*_test|tests)\.py$/;
/** Matches a requirement for pytest, or for a plugin such as pytest-cov, which depends on pytest. */
const PYTEST = /^pytest(?![a-z0-9])/i;
/** The number of test files that are read to tell unittest from pytest. */
const SAMPLE_SIZE = 50;

/** How to run the tests. */
interface Runner {
  /** The arguments of `python`; undefined if there are no tests. */
  readonly arguments?: string | undefined;
  readonly reason: string;
  /** The requirements file that lists pytest. */
  readonly requirements?: string;
  readonly addsPytest?: boolean;
}

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const path = manifestPath(site);
  const project = await readToml(tree, directory, 'pyproject.toml');
  if (project === undefined) return neither(`${path} is not valid TOML`);
  const lock = await lockFileOf(site);
  const other = OTHER_LOCK_FILES.find((name) => tree.has(directory, name));
  if (lock === undefined && other !== undefined)
    return neither(`the commands for ${posix.join(directory, other)} are not detected`);
  const program = installerOf(site, project, lock);
  if (!site.isInstalled(program)) return notInstalled(program, lock ?? path);
  const { dependencies, listsPytest } = await testDependenciesOf(site, project);
  const runner: Runner = listsPytest
    ? { arguments: await pytestArguments(site), reason: `pytest in ${path}` }
    : await unlistedRunner(site);
  if (runner.arguments !== undefined && site.variants.includes('active-python')) return activeCommands(site, runner);
  if (program === 'uv') return uvCommands(site, { dependencies, lock, project, runner });
  if (runner.arguments === undefined) return neither(runner.reason);
  const addsPytest = runner.addsPytest ?? (program === 'poetry' && runner.requirements !== undefined);
  return {
    setup: await (program === 'poetry' ? poetrySetup : pipSetup)(site, { addsPytest, dependencies, project }),
    verify: found(directory, `${VENV_PYTHON} ${runner.arguments}`, runner.reason),
  };
}

/** The commands for the environment that the user has activated, on which each worktree gets a layer of its own. */
function activeCommands({ tree, directory }: PackageRoot, runner: Runner): Detections {
  // The environment may have a released copy of the project, which the tests must not import.
  const sources = SOURCE_DIRECTORIES.filter(
    (name) =>
      !tree.has(directory, `${name}/__init__.py`) &&
      tree.below(posix.join(directory, name)).some((file) => file.endsWith('.py')),
  );
  const path = sources.length === 0 ? '' : `PYTHONPATH="${sources.map((name) => `$PWD/${name}`).join(':')}" `;
  return {
    setup: none('the activated Python environment has the packages'),
    verify: found(directory, `${path}python ${runner.arguments}`, `${runner.reason}, in the activated environment`),
  };
}

function installerOf(site: PackageRoot, project: Table, uvLock: string | undefined): 'uv' | 'poetry' | 'python3' {
  const hasPoetry = site.tree.has(site.directory, 'poetry.lock') || tableAt(project, 'tool', 'poetry') !== undefined;
  if (uvLock === undefined && hasPoetry) return 'poetry';
  // pip ignores these keys, and would look for private packages in the public index.
  const settings = tableAt(project, 'tool', 'uv') ?? {};
  const needsUv = ['workspace', 'sources', 'index', 'index-url', 'extra-index-url', 'dev-dependencies'].some(
    (key) => key in settings,
  );
  const isMember = uvLock !== undefined && posix.dirname(uvLock) !== site.directory;
  return needsUv || isMember || (tableAt(project, 'project') !== undefined && site.isInstalled('uv'))
    ? 'uv'
    : 'python3';
}

interface UvProject {
  readonly dependencies: TestDependencies | undefined;
  readonly lock: string | undefined;
  readonly project: Table;
  readonly runner: Runner;
}

function uvCommands(site: PackageRoot, { dependencies, lock, project, runner }: UvProject): Detections {
  const isDefault = dependencies === undefined || (dependencies.kind === 'group' && dependencies.name === 'dev');
  const selection = isDefault ? '' : ` --${dependencies.kind} ${shellWord(dependencies.name)}`;
  const options = `${tableAt(project, 'tool', 'uv', 'workspace') === undefined ? '' : ' --all-packages'}${selection}`;
  const requirements = runner.requirements === undefined ? '' : ` --with-requirements ${runner.requirements}`;
  const run = `uv run${options}${runner.addsPytest ? ' --with pytest' : requirements} python`;
  return {
    setup: found(
      site.from,
      `uv sync${lock === undefined ? '' : ' --locked'}${options}`,
      lock ?? `${manifestPath(site)} without a committed lock file`,
    ),
    verify:
      runner.arguments === undefined
        ? none(runner.reason)
        : found(site.directory, `${run} ${runner.arguments}`, runner.reason),
  };
}

/** The arguments of `python` that run pytest. Unlike the `pytest` program, this form can import modules from the project's directory. */
async function pytestArguments({ tree, directory }: PackageRoot): Promise<string> {
  const texts = await Promise.all(PYTEST_SETTINGS.map((name) => tree.read(directory, name)));
  // `-v` would only cancel `-q`, and no names would be printed.
  return texts.some((text) => QUIET_OPTIONS.test(text)) ? '-m pytest --verbosity=1' : '-m pytest -v';
}

/** Chooses the test runner of a project whose manifest does not list pytest. */
async function unlistedRunner(site: PackageRoot): Promise<Runner> {
  const { tree, directory } = site;
  for (const requirements of requirementsFiles(site).toReversed()) {
    if (!(await tree.read(directory, requirements)).split('\n').some((line) => PYTEST.test(line))) continue;
    return {
      arguments: await pytestArguments(site),
      reason: `pytest in ${posix.join(directory, requirements)}`,
      requirements,
    };
  }
  const unlisted = `${manifestPath(site)} does not list pytest`;
  const tests = tree.below(directory).filter((file) => TEST_FILE.test(file));
  const [first] = tests;
  if (first === undefined) return { reason: `${unlisted}, and there is no test_*.py` };
  if (/django/i.test(await tree.read(directory, 'manage.py')))
    return { arguments: 'manage.py test -v 2', reason: `Django in ${posix.join(directory, 'manage.py')}` };
  const unittest = await unittestArguments(site, tests);
  const example = posix.join(directory, first);
  if (unittest !== undefined) return { arguments: unittest, reason: `unittest in ${example}` };
  return { arguments: await pytestArguments(site), reason: `${example}; ${unlisted}`, addsPytest: true };
}

/** The path of the project's `uv.lock`; undefined if it has none. The members of a workspace share the lock file at its root. */
async function lockFileOf({ tree, directory }: PackageRoot): Promise<string | undefined> {
  const root = upwardsFrom(directory).find((one) => tree.has(one, 'uv.lock'));
  if (root === undefined) return undefined;
  const isMember =
    root === directory || (await tree.read(root, 'uv.lock')).includes(` = "${posix.relative(root, directory)}" }`);
  return isMember ? posix.join(root, 'uv.lock') : undefined;
}

/** The group or extra that has pytest, or else is named after tests. */
async function testDependenciesOf(
  { tree, directory }: PackageRoot,
  project: Table,
): Promise<{ readonly dependencies?: TestDependencies | undefined; readonly listsPytest: boolean }> {
  // Poetry has tables in place of lists.
  const hasPytest = (list: unknown): boolean =>
    [...stringsIn(list), ...Object.keys(tableAt(list, 'dependencies') ?? tableAt(list) ?? {})].some((name) =>
      PYTEST.test(name),
    );
  const owners = [tableAt(project, 'project'), tableAt(project, 'tool', 'uv'), tableAt(project, 'tool', 'poetry')];
  if (owners.some((owner) => hasPytest(owner?.dependencies) || hasPytest(owner?.['dev-dependencies'])))
    return { listsPytest: true };
  const groups = { ...tableAt(project, 'dependency-groups'), ...tableAt(project, 'tool', 'poetry', 'group') };
  if (hasPytest(groups.dev)) return { dependencies: { kind: 'group', name: 'dev' }, listsPytest: true };
  const extras = tableAt(project, 'project', 'optional-dependencies') ?? {};
  const lists = [
    ...Object.entries(groups).map(([name, list]) => ({ kind: 'group' as const, name, list })),
    ...Object.entries(extras).map(([name, list]) => ({ kind: 'extra' as const, name, list })),
  ].filter(({ name }) => /^\w/.test(name));
  const isForTests = ({ name }: TestDependencies): boolean => /^test(?:s|ing)?$/.test(name);
  const withPytest = lists.filter(({ list }) => hasPytest(list));
  const dependencies = withPytest.find(isForTests) ?? withPytest[0] ?? lists.find(isForTests);
  if (dependencies !== undefined) return { dependencies, listsPytest: withPytest.length > 0 };
  const setuptools = `${await tree.read(directory, 'setup.cfg')}\n${await tree.read(directory, 'setup.py')}`;
  const [, declarations = ''] = setuptools.split('extras_require');
  const extra = ['test', 'tests', 'testing', 'dev'].find((one) =>
    new RegExp(`\\b${one}["']? *[:=]`).test(declarations),
  );
  return { dependencies: extra === undefined ? undefined : { kind: 'extra', name: extra }, listsPytest: false };
}

/**
 * The arguments of `python` that run the tests with unittest. Undefined unless the tests need only that runner, and it
 * would find them all.
 */
async function unittestArguments(
  { tree, directory }: PackageRoot,
  tests: readonly string[],
): Promise<string | undefined> {
  const sample = tests.slice(0, SAMPLE_SIZE);
  await tree.load(sample.map((file) => posix.join(directory, file)));
  const texts = await Promise.all(sample.map((file) => tree.read(directory, file)));
  const isUnittest = (text: string): boolean => /\bunittest\b/.test(text) && !/\bpytest\b|^def test/m.test(text);
  if (!texts.every(isUnittest) || !tests.every((file) => posix.basename(file).startsWith('test'))) return undefined;
  const folders = [...new Set(tests.map((file) => posix.dirname(file)))];
  // Discovery enters packages only.
  const isPackage = (folder: string): boolean =>
    folder === '.' || tree.has(posix.join(directory, folder), '__init__.py');
  if (folders.every((folder) => upwardsFrom(folder).every(isPackage))) return '-m unittest discover -v';
  return folders.length === 1 ? `-m unittest discover -v -s ${shellWord(`./${folders[0]}`)}` : undefined;
}
