/** Reads `package.json` files, and the workspaces that they form. */

import { posix } from 'node:path';
import { parseDocument } from 'yaml';
import { parseJson } from '#base/protocol/stored-format.ts';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { stringsIn, type Table, tableAt } from '#base/values/table.ts';
import { matchesSegments, matchesStars } from '#base/values/wildcard.ts';
import type { GitTree } from './tree.ts';

export const DEPENDENCY_KEYS = ['dependencies', 'devDependencies', 'optionalDependencies', 'peerDependencies'];

/** Parses the `package.json` in `directory`. Undefined if the file is missing or is not a JSON object. */
export async function readPackage(tree: GitTree, directory: string): Promise<Table | undefined> {
  return tableAt(parseJson(await tree.read(directory, 'package.json')));
}

/** The directories of the packages in the workspace at `root`, without `root` itself. */
export async function membersOf(tree: GitTree, root: string): Promise<readonly string[]> {
  const patterns = await patternsOf(tree, root);
  if (patterns.length === 0) return [];
  const split = (pattern: string): string[] => posix.normalize(pattern).split('/').filter(Boolean);
  const included = patterns.filter((pattern) => !pattern.startsWith('!')).map(split);
  const excluded = patterns.filter((pattern) => pattern.startsWith('!')).map((pattern) => split(pattern.slice(1)));
  return tree
    .below(root)
    .filter((path) => path.endsWith('/package.json'))
    .map((path) => path.split('/').slice(0, -1))
    .filter((names) => !names.includes('node_modules'))
    .filter((names) => included.some((glob) => matches(glob, names)) && !excluded.some((glob) => matches(glob, names)))
    .map((names) => posix.join(root, ...names));
}

/** The directories of `packages`, each after those that it depends on, except in a cycle. Undefined if none depends on another. */
export function sortByDependencies(packages: ReadonlyMap<string, Table>): readonly string[] | undefined {
  const directories = new Map([...packages].map(([directory, { name }]) => [name, directory]));
  const needsOf = (directory: string): readonly string[] =>
    DEPENDENCY_KEYS.flatMap((key) => Object.keys(tableAt(packages.get(directory), key) ?? {})).flatMap(
      (name) => directories.get(name) ?? [],
    );
  const [seen, sorted] = [new Set<string>(), [] as string[]];
  const visit = (directory: string): void => {
    if (seen.has(directory)) return;
    seen.add(directory);
    needsOf(directory).forEach(visit);
    sorted.push(directory);
  };
  [...packages.keys()].forEach(visit);
  return sorted.some((directory) => needsOf(directory).length > 0) ? sorted : undefined;
}

/** The root of the workspace that has the package in `directory` as a member; otherwise `directory`. */
export async function workspaceRootOf(tree: GitTree, directory: string): Promise<string> {
  for (const parent of upwardsFrom(directory).slice(1)) {
    if ((await membersOf(tree, parent)).includes(directory)) return parent;
  }
  return directory;
}

async function patternsOf(tree: GitTree, root: string): Promise<readonly string[]> {
  if (tree.has(root, 'pnpm-workspace.yaml')) {
    const packages = parseDocument(await tree.read(root, 'pnpm-workspace.yaml')).get('packages');
    return stringsIn(tableAt(JSON.parse(JSON.stringify({ packages })))?.packages);
  }
  const workspaces = (await readPackage(tree, root))?.workspaces;
  return stringsIn(tableAt(workspaces)?.packages ?? workspaces);
}

/** Whether a path matches a glob, both split at their slashes. Supports `**` and `*`. */
function matches(glob: readonly string[], names: readonly string[]): boolean {
  return matchesSegments(glob, names, matchesStars);
}
