/** Finds the git repositories inside a worktree. It starts no process, because nearly all worktrees have none. */
import { realpathSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { type GitRun, gitFolderOf, isGitFolder, runGit, sharedFolder } from '#base/shell/git.ts';
import { isDependencyPath, MARKERS, markedFolders } from './dependency-folders.ts';

export interface NestedRepository {
  /** The repository's path from the top of the worktree, or the name of a submodule that is not checked out. */
  readonly path: string;
  readonly gitDir: string;
  /**
   * The directory of its files. Undefined for a submodule of which only the git directory is left, as after
   * `git submodule deinit`.
   */
  readonly checkout: string | undefined;
  /** Whether its refs are deleted with the worktree. False, for example, for a linked worktree of the user's repository. */
  readonly ownsRefs: boolean;
}

const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'ELOOP');

/** All repositories below `top`, ignored or not, except in dependency directories. Links are not followed. */
export async function findRepositories(top: string): Promise<readonly NestedRepository[]> {
  const found = (await checkoutsIn(top)).flatMap((path) => repositoryAt(top, path) ?? []);
  const gitDirs = new Set(found.map(({ gitDir }) => gitDir));
  const parents = [gitDirOf(top) ?? [], ...found.filter(({ ownsRefs }) => ownsRefs).map(({ gitDir }) => gitDir)].flat();
  for (const parent of parents) {
    const modules = join(parent, 'modules');
    for (const gitDir of await gitDirsIn(modules)) {
      const path = relative(modules, gitDir);
      if (gitDirs.has(gitDir) || isDependencyPath(`${path}/`)) continue;
      gitDirs.add(gitDir);
      parents.push(gitDir);
      found.push({ path, gitDir, checkout: undefined, ownsRefs: true });
    }
  }
  return found.sort((a, b) => (a.path < b.path ? -1 : 1));
}

async function checkoutsIn(top: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (let level = ['']; level.length > 0;) {
    const listings = await Promise.all(level.map(async (path) => ({ path, entries: await list(join(top, path)) })));
    level = listings.flatMap(({ entries, path }) => {
      if (path !== '' && entries.some(({ name }) => name === '.git')) found.push(path);
      const names = entries.map(({ name }) => (name === 'conda-meta' ? 'conda-meta/history' : name));
      const markers = names.filter((name) => MARKERS.includes(name)).map((name) => join(path, name));
      if (markedFolders(markers, []).has(path)) return [];
      const folders = entries.filter((entry) => entry.isDirectory() && entry.name !== '.git');
      return folders.map(({ name }) => join(path, name)).filter((child) => !isDependencyPath(child));
    });
  }
  return found;
}

/** The repository whose top is `path`; undefined if there is none, or git would not recognize it. */
export function repositoryAt(top: string, path: string): NestedRepository | undefined {
  const checkout = join(top, path);
  const gitDir = gitDirOf(checkout);
  const shared = gitDir && sharedFolder(gitDir);
  if (gitDir === undefined || shared === undefined || !isGitFolder(shared)) return undefined;
  return { path, gitDir, checkout, ownsRefs: diesWith(top, shared) };
}

/** True for a real path that is deleted together with the worktree at `top`. */
export function diesWith(top: string, path: string): boolean {
  return [realpathSync.native(top), gitDirOf(top)].some((folder) => folder !== undefined && isWithin(folder, path));
}

/** Runs git in a nested repository, whatever its `core.worktree` says. */
export function gitInNested(
  { checkout, gitDir }: NestedRepository,
  args: readonly string[],
  run: Partial<GitRun> = {},
) {
  const cwd = checkout ?? gitDir;
  // A partial clone must not contact its remote for a missing object.
  const environment = { GIT_ALLOW_PROTOCOL: 'none' };
  return runGit([`--git-dir=${gitDir}`, `--work-tree=${cwd}`, ...args], { cwd, environment, ...run });
}

function gitDirOf(checkout: string): string | undefined {
  return orElse(() => {
    // Reading a named pipe would block.
    if (statSync(join(checkout, '.git')).isFIFO()) return undefined;
    const named = gitFolderOf(checkout);
    return named && realpathSync.native(named);
  }, ifUnreadable);
}

async function list(folder: string) {
  return (await readdir(folder, { withFileTypes: true }).catch(ifUnreadable)) ?? [];
}

/** The git directories below `folder`, at any depth, because the name of a submodule may contain slashes. */
async function gitDirsIn(folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const entry of (await list(folder)).filter((one) => one.isDirectory())) {
    const path = join(folder, entry.name);
    found.push(...(isGitFolder(path) ? [path] : await gitDirsIn(path)));
  }
  return found;
}
