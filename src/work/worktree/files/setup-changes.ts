/** Keeps what `setup` did out of git's view of a worktree. */

import { appendFileSync } from '#base/shell/files.ts';
import { excludeFile, gitIn, type Worktree } from '../../git/place.ts';
import { refreshUnchanged } from './unchanged-files.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

interface StatusEntry {
  /** The two letters of `git status --porcelain`. */
  readonly code: string;
  /** An untracked directory is one entry, which ends with `/`. */
  readonly path: string;
}

/** The most patterns that one call of `exclude` adds. Git matches each untracked path against all patterns. */
const MAX_PATTERNS = 1000;

export async function readStatus(worktree: Folder): Promise<readonly StatusEntry[]> {
  const options = ['--porcelain', '-z', '--no-renames', '--untracked-files=normal', '--ignore-submodules=all'];
  const entries = (await gitIn(worktree, ['status', ...options])).stdout.split('\0').slice(0, -1);
  return entries.map((entry) => ({ code: entry.slice(0, 2), path: entry.slice(3) }));
}

/** Restores the tracked files that have changed, and excludes the new ones. `before`: the paths of an earlier status. */
export async function undoChanges(worktree: Folder, before: readonly string[]): Promise<void> {
  const known = new Set(before);
  const left = (await readStatus(worktree)).filter(({ path }) => !known.has(path));
  const pathsOf = (code: RegExp): string[] => left.filter((entry) => code.test(entry.code)).map(({ path }) => path);
  const [staged, changed] = [pathsOf(/^[^ ?]|A/), pathsOf(/^[^?A][^A]/)];
  if (staged.length > 0) {
    const reset = ['--literal-pathspecs', 'reset', '--quiet', '--pathspec-from-file=-', '--pathspec-file-nul'];
    await gitIn(worktree, reset, { input: staged.join('\0') });
  }
  if (changed.length > 0) {
    const restore = ['checkout-index', '--force', '--index', '--quiet', '-z', '--stdin'];
    await gitIn(worktree, restore, { input: changed.join('\0') });
    await refreshUnchanged(worktree);
  }
  exclude(worktree, pathsOf(/[?A]/));
}

/** Hides untracked paths from our own `git status`, and lets a merge replace them. It does not decide what is committed. */
export function exclude({ record }: Pick<Worktree, 'record'>, paths: readonly string[]): void {
  if (paths.length > 0) appendFileSync(excludeFile(record), paths.slice(0, MAX_PATTERNS).map(asPattern).join(''));
}

/** A pattern of gitignore(5) that matches one path only. It cannot contain a line break. */
function asPattern(path: string): string {
  return `/${path.replace(/[\\*?[ ]/g, '\\$&').replace(/[\r\n]/g, '?')}\n`;
}
