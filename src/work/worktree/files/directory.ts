/** The directory of a worktree in which a task's agent, `setup` and `verify` run. */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { mkdirSync } from '#base/shell/files.ts';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { isOmitted, omittedPaths } from '../../git/omitted-paths.ts';
import { gitAt, gitIn, type RunPlace, type Worktree } from '../../git/place.ts';
import { ownStart } from '../record/task-start.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The leading parts of a path: `a`, `a/b` and `a/b/c` for `a/b/c`. */
function prefixesOf(directory: string): readonly string[] {
  return directory.split('/').map((_, at, names) => names.slice(0, at + 1).join('/'));
}

/** Whether the worktree has the directory, and no symbolic link leads to it. */
export function hasDirectory({ path }: Pick<Worktree, 'path'>, directory: string): boolean {
  return prefixesOf(directory).every((one) => lstatSync(join(path, one), { throwIfNoEntry: false })?.isDirectory());
}

/**
 * The absolute path in which the agent and its hooks run. A directory that the task has deleted is created again, empty,
 * so that its conversation can continue. If a file or a link has taken its place, this is the top of the worktree.
 */
export function enterDirectory({ path }: Pick<Worktree, 'path'>, directory: string | undefined): string {
  if (directory === undefined) return path;
  for (const prefix of prefixesOf(directory)) {
    const found = lstatSync(join(path, prefix), { throwIfNoEntry: false });
    if (found === undefined) mkdirSync(join(path, prefix), { recursive: true });
    else if (!found.isDirectory()) return path;
  }
  return join(path, directory);
}

/** Why a worktree would lack a directory. `isAbsent` is true if nothing has that name, so another task could create it. */
export interface DirectoryError {
  readonly cause: string;
  readonly isAbsent: boolean;
}

/** Why a worktree of `commit` would not have the directory; undefined if it would. */
export async function checkDirectory(
  place: Repository,
  { commit, directory }: { readonly commit: string; readonly directory: string },
): Promise<DirectoryError | undefined> {
  if (isOmitted(await omittedPaths(place.repository), directory)) {
    return { cause: 'it is outside your sparse checkout; add it with "git sparse-checkout add"', isAbsent: false };
  }
  const asked = ['--literal-pathspecs', 'ls-tree', '-t', '-z', '--full-tree', commit, '--', directory];
  const modeOf = async (path: string): Promise<string | undefined> => {
    const { stdout } = await gitAt(place, asked.with(-1, path));
    return stdout
      .split('\0')
      .find((entry) => entry.endsWith(`\t${path}`))
      ?.slice(0, 6);
  };
  if ((await modeOf(directory)) === TREE) return undefined;
  for (const prefix of prefixesOf(directory)) {
    const mode = await modeOf(prefix);
    if (mode === undefined) break;
    if (mode !== TREE) return { cause: `${prefix} is ${KINDS[mode] ?? 'a file'}`, isAbsent: false };
  }
  return { cause: await whyAbsent(place, { commit, directory }), isAbsent: true };
}

const TREE = '040000';

const KINDS: Readonly<Record<string, string>> = {
  '120000': 'a symbolic link; name the directory that it points to',
  '160000': 'a submodule; start the run inside it',
};

async function whyAbsent(
  { repository }: Repository,
  { commit, directory }: { readonly commit: string; readonly directory: string },
): Promise<string> {
  const absent = `it does not exist in commit ${commit.slice(0, 12)}`;
  if (gitFolderOf(repository) === undefined || !hasDirectory({ path: repository }, directory)) return absent;
  const { exitCode } = await runGit(['check-ignore', '--quiet', '--', `./${directory}/`], {
    cwd: repository,
    exitCodes: [1, 128],
  });
  return exitCode === 0 ? 'git ignores it, so worktrees do not have it' : `${absent}; commit its files first`;
}

/** Why the task cannot start in its worktree; undefined if the directory is there, or the task itself has deleted it. */
export async function whyNoDirectory(worktree: Worktree, directory: string | undefined): Promise<string | undefined> {
  if (directory === undefined) return undefined;
  const tip = (await gitIn(worktree, ['rev-parse', 'HEAD'])).stdout.trim();
  const errorAt = (commit: string) => checkDirectory(worktree.place, { commit, directory });
  const error = (await errorAt(tip)) && (await errorAt(await ownStart(worktree, tip)));
  return error && `cannot work in ${directory}: ${error.cause}`;
}
