/** Installs a Python project into `.venv` in the worktree, with pip or Poetry. */
import { posix } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import { type Table, tableAt } from '#base/values/table.ts';
import { type Detection, found, manifestPath, type PackageRoot } from './ecosystem.ts';

export const VENV_PYTHON = '.venv/bin/python';

/** The usual requirements files of a project and of its tests. The first existing file of each list is installed. */
const REQUIREMENTS = [
  ['requirements.txt', 'requirements/base.txt'],
  ['test', 'tests', 'testing', 'dev', 'local'].flatMap((name) => [
    `requirements-${name}.txt`,
    `requirements_${name}.txt`,
    `${name}-requirements.txt`,
    `requirements/${name}.txt`,
    `${name}/requirements.txt`,
  ]),
];

/** The optional dependencies that the tests need. */
export interface TestDependencies {
  readonly kind: 'group' | 'extra';
  readonly name: string;
}

interface Installation {
  /** The content of `pyproject.toml`. */
  readonly project: Table;
  readonly dependencies: TestDependencies | undefined;
  /** Whether the tests need pytest although the project does not list it. */
  readonly addsPytest: boolean;
}

export function requirementsFiles({ tree, directory }: PackageRoot): readonly string[] {
  return REQUIREMENTS.flatMap((names) => names.find((name) => tree.has(directory, name)) ?? []);
}

export async function pipSetup(site: PackageRoot, installation: Installation): Promise<Detection> {
  const { tree, directory } = site;
  const { dependencies, project } = installation;
  const files = requirementsFiles(site);
  const texts = await Promise.all(files.map((file) => tree.read(directory, file)));
  const extra = dependencies?.kind === 'extra' ? `[${dependencies.name}]` : '';
  // An application with requirements files often cannot be built.
  const isPackage =
    tree.has(directory, 'setup.py') ||
    tableAt(project, 'build-system') !== undefined ||
    (tableAt(project, 'project') !== undefined && !files.includes('requirements.txt'));
  const requiresItself = texts.some((text) => /^-e\s*\.(?:\[|\s|$)/m.test(text));
  // Separate commands, because one requirement with a hash makes pip demand hashes for all.
  const installs = [
    ...files.map((file) => `-r ${file}`),
    ...(extra !== '' || (isPackage && !requiresItself) ? [`-e ${shellWord(`.${extra}`)}`] : []),
    ...(dependencies?.kind === 'group' ? ["'pip>=25.1'", `--group ${shellWord(dependencies.name)}`] : []),
  ];
  const evidence = [...new Set([site.manifest, ...files])].map((file) => posix.join(directory, file)).join(', ');
  const remark = tree.has(directory, 'uv.lock') ? ' (not uv.lock: uv is not in PATH)' : '';
  return found(directory, inNewEnvironment(installs.map(pipInstall), installation), `${evidence}${remark}`);
}

export function poetrySetup(site: PackageRoot, installation: Installation): Detection {
  const { dependencies } = installation;
  const option = dependencies?.kind === 'group' ? '--with' : '--extras';
  const selection = dependencies === undefined ? '' : ` ${option} ${shellWord(dependencies.name)}`;
  // Poetry would otherwise use the active environment, or leave one in its cache for each worktree.
  const install = `VIRTUAL_ENV="$PWD/.venv" poetry install${selection}`;
  return found(site.directory, inNewEnvironment([install], installation), `Poetry and ${manifestPath(site)}`);
}

function inNewEnvironment(commands: readonly string[], { addsPytest }: Installation): string {
  return ['python3 -m venv .venv', ...commands, ...(addsPytest ? [pipInstall('pytest')] : [])].join(' && ');
}

function pipInstall(operands: string): string {
  return `${VENV_PYTHON} -m pip install ${operands}`;
}
