/** Recognizes installed packages and caches. They are nobody's work: never committed, archived or recorded file by file. */
import { parentsOf } from '#base/values/relative-path.ts';

/** The directory in which an agent finds output that is too long for its prompt. It is treated as a cache. */
export const OUTPUT_FOLDER = '.raft-manager-output';

/** The names of installed packages and caches: directories, or links to them, and a few files. */
const NAMES = [
  'node_modules',
  'bower_components',
  '.pnpm-store',
  '.eslintcache',
  '.next',
  '.nuxt',
  '.parcel-cache',
  '.svelte-kit',
  '.turbo',
  '.venv',
  '__pycache__',
  '.mypy_cache',
  '.pytest_cache',
  '.ruff_cache',
  '.nox',
  '.tox',
  '.gradle',
  '.dart_tool',
  '.terraform',
  '.DS_Store',
  OUTPUT_FOLDER,
];

/** Directories below which a `node_modules` is test data. */
const FIXTURES = ['fixtures', '__fixtures__', 'testdata'];

/** Files that identify their directory: a Python or conda environment, or a cache (https://bford.info/cachedir/). */
export const MARKERS: readonly string[] = ['pyvenv.cfg', 'CACHEDIR.TAG', 'conda-meta/history'];
const MARKER = new RegExp(`^(.+)/(?:${MARKERS.join('|').replaceAll('.', '\\.')})$`, 's');

/** The paths of `isDependencyPath`, in the syntax of gitignore(5). */
export const DEPENDENCY_PATTERNS: readonly string[] = [
  ...NAMES,
  '*.pyc',
  ...FIXTURES.map((name) => `!**/${name}/**/node_modules`),
];

/** Whether `path` is, or is inside, something whose name identifies it as installed packages or a cache. */
export function isDependencyPath(path: string): boolean {
  return namedFolderOf(path) !== undefined;
}

/** The leading part of `path` that makes it a dependency path. */
export function namedFolderOf(path: string): string | undefined {
  const names = path.split('/');
  const fixtures = names.findIndex((name) => FIXTURES.includes(name));
  const isData = (name: string, at: number): boolean => name === 'node_modules' && fixtures !== -1 && fixtures < at;
  const found = names.findIndex((name, at) => (NAMES.includes(name) || name.endsWith('.pyc')) && !isData(name, at));
  return found === -1 ? undefined : names.slice(0, found + 1).join('/');
}

/**
 * The directories that a marker among the `added` files identifies, such as `venv` or Cargo's `target`. One that also has
 * `tracked` files holds source code.
 */
export function markedFolders(added: Iterable<string>, tracked: Iterable<string>): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const path of added) {
    const folder = MARKER.exec(path)?.[1];
    if (folder !== undefined && !folder.split('/').some((name) => FIXTURES.includes(name))) folders.add(folder);
  }
  if (folders.size === 0) return folders;
  for (const path of tracked) for (const parent of parentsOf(path)) folders.delete(parent);
  return folders;
}

/** True if `path` is below one of `folders`. */
export function isInOneOf(folders: ReadonlySet<string>, path: string): boolean {
  return folders.size > 0 && parentsOf(path).some((parent) => folders.has(parent));
}
