/** Protects the files in submodules and nested repositories, which git does not check before it updates a checkout. */
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { runGit } from '#base/shell/git.ts';
import { parentsOf } from '#base/values/relative-path.ts';

const GITLINK = '160000';

/**
 * The paths that an update of `checkout` would replace without the check for untracked files. Git deletes the directory
 * of a submodule that becomes a file or a link, with all that is in it, and git 2.25 crashes on a nested repository.
 */
export async function pathsInTheWay(
  checkout: string,
  { from, to }: Record<'from' | 'to', string>,
): Promise<readonly string[]> {
  const options = ['-r', '-z', '--raw', '--no-renames', '--ignore-submodules=none', '--diff-filter=ADT'];
  const { stdout } = await runGit(['diff-tree', ...options, from, to], { cwd: checkout });
  const changes = Array.from(stdout.matchAll(/:(\d+) (\d+) [^\0]+\0([^\0]+)\0/g), ([, before, after, path = '']) => {
    return { path, wasSubmodule: before === GITLINK, isWritten: after !== GITLINK && after !== '000000' };
  });
  const submodules = new Set(changes.filter(({ wasSubmodule }) => wasSubmodule).map(({ path }) => path));
  const statOf = (path: string) => lstat(join(checkout, path)).catch(ifCode('ENOENT', 'ENOTDIR'));
  const found: string[] = [];
  for (const { path, wasSubmodule } of changes.filter(({ isWritten }) => isWritten)) {
    const there = await statOf(path);
    if (there === undefined) continue;
    const names = there.isDirectory() ? await readdir(join(checkout, path)) : [];
    const isInSubmodule = parentsOf(path).some((parent) => submodules.has(parent));
    if (names.includes('.git') || (wasSubmodule && names.length > 0) || isInSubmodule) found.push(path);
  }
  return found;
}
