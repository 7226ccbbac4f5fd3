/**
 * The `git` that commands in a worktree find first in their `PATH`.
 *
 * Its files are outside the repository: a client's sandbox may write to the git directory, and the client runs git outside
 * the sandbox.
 */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { rmSync } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { readText, replaceFile } from './store.ts';
import { wrapperScript } from './wrapper-script.ts';

interface Installation {
  readonly path: string;
  readonly slot: number;
  /** The git directory that all worktrees share. */
  readonly common: string;
  /** What the wrapper refuses to change. See `wrapperScript`. */
  readonly refs: string;
}

/** Writes the wrapper of a worktree unless it is up to date. */
export function installGitWrapper({ common, path, refs, slot }: Installation): void {
  const folder = wrapperDirectory(slot);
  const own = gitFolderOf(path) ?? path;
  const pattern = realpathSync.native(own).replace(/[\\*?[]/g, '\\$&');
  const including = (file: string): string => `[includeIf ${quote(`gitdir:${pattern}`)}]\n\tpath = ${file}\n`;
  const include = including('local');
  // Another `include` means that the slot belonged to another worktree, whose settings must not apply here.
  if (readText(join(folder, 'include')) !== include) forgetGitConfig({ slot });
  const files = {
    include,
    refs,
    'include-sandboxed': including('sandboxed'),
    // Git LFS writes to its store even for `git status`. The user's stays read-only, as it may have the only copy of a file.
    sandboxed: `[lfs]\n\tstorage = ${quote(join(own, 'lfs'))}\n`,
    'bin/git': wrapperScript({ common, folder, own }),
  };
  for (const [name, text] of Object.entries(files)) {
    if (readText(join(folder, name)) !== text) replaceFile(join(folder, name), text, { mode: 0o700 });
  }
}

/** `text` as a string in a configuration file of git. */
function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}

/** Discards what commands in a worktree have configured, and the hooks that they have installed. */
export function forgetGitConfig({ slot }: { readonly slot: number }): void {
  for (const name of ['local', 'local.lock', 'global', 'global.lock', 'hooks'])
    rmSync(join(wrapperDirectory(slot), name), { force: true, recursive: true });
}
