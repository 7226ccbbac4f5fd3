/** Lists the secret files that the sandbox hides in the user's checkouts. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { orElse } from '#base/errors/errors.ts';
import { git, gitFolderOf, ifGitRefuses } from '#base/shell/git.ts';
import { canonical, entriesIn, isFile, readSettings, unique } from '../../sandbox/paths.ts';
import { recordFile, recordsOf } from '../record/record.ts';
import { expandFolders, isSearched, isSecretPath } from './secret-files.ts';

/** The most files that are hidden. Each is a mount, and bubblewrap takes at most 9000 arguments. */
const MAX_FILES = 2000;

/** A search is reused for this multiple of its duration, so searching takes 2 % of the time in a checkout of any size. */
const REUSE_FACTOR = 50;

/** The latest search of each checkout. It may be reused `until` that time, while the checkout has the same `stamp`. */
const searches = new Map<string, Readonly<{ files: readonly string[]; stamp: string; until: number }>>();

/**
 * The canonical paths of the secret files in those `checkouts` of a repository that are the user's. A worktree with a
 * record belongs to a task, and what its `setup` has created must stay readable.
 */
export function checkoutSecrets(repository: string, checkouts: readonly string[]): readonly string[] {
  const records = entriesIn(recordsOf(repository))
    .flatMap(({ name, parentPath }) => entriesIn(join(parentPath, name)))
    .map(({ name, parentPath }) => readSettings(recordFile(join(parentPath, name))));
  const isOfTask = (path: string): boolean => records.some((record) => record?.includes(JSON.stringify(path)));
  const own = checkouts.filter((path) => path === repository || !isOfTask(path));
  return shallowest(unique(own.flatMap(recentSecretsIn)));
}

/** Selects the `MAX_FILES` paths with the fewest directories. */
function shallowest(paths: readonly string[]): readonly string[] {
  return paths.toSorted((one, other) => one.split('/').length - other.split('/').length).slice(0, MAX_FILES);
}

/** Like `secretsIn`, but reuses a recent search unless the top directory or `.worktreeinclude` has changed since. */
function recentSecretsIn(checkout: string): readonly string[] {
  // A submodule need not be checked out.
  if (gitFolderOf(checkout) === undefined) return [];
  const stamp = `${statSync(checkout, { throwIfNoEntry: false })?.mtimeMs} ${readSettings(join(checkout, '.worktreeinclude'))}`;
  const [known, start] = [searches.get(checkout), performance.now()];
  if (known?.stamp === stamp && start < known.until) return known.files;
  const files = secretsIn(checkout);
  searches.set(checkout, { files, stamp, until: start + REUSE_FACTOR * (performance.now() - start) });
  return files;
}

/** The untracked secret files of a checkout and its submodules that `.worktreeinclude` does not list. */
function secretsIn(checkout: string): readonly string[] {
  const list = (...options: readonly string[]): readonly string[] => {
    const args = ['--literal-pathspecs', 'ls-files', '-z', '--others', ...options];
    return orElse(() => git(args, { cwd: checkout }), ifGitRefuses)?.match(/[^\0]+/g) ?? [];
  };
  const found = shallowest(expandFolders(checkout, list('--directory').filter(isSearched)).filter(isSecretPath));
  const include = join(checkout, '.worktreeinclude');
  const mayBeListed = found.length > 0 && existsSync(include);
  const listed = mayBeListed ? list('--ignored', `--exclude-from=${include}`, '--', ...found) : [];
  const real = (path: string): string => canonical(join(checkout, path));
  // A link is copied as a link, so its target must stay readable under any name.
  const kept = new Set(listed.map(real));
  const entries = String(readSettings(join(checkout, '.gitmodules'))).matchAll(/^[ \t]*path *= *(\S.*)/gm);
  const submodules = Array.from(entries, ([, path = '']) => real(path));
  return [
    ...found.map(real).filter((path) => isFile(path) && !kept.has(path)),
    ...submodules.flatMap((path) => (path.startsWith(`${checkout}/`) ? recentSecretsIn(path) : [])),
  ];
}
