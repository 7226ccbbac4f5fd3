/** Gives worktrees the keys of git-crypt, which looks for them in each worktree's own git directory. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { mkdir, rm, symlink } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { gitFolder } from './place.ts';

const KEYS = join('git-crypt', 'keys');

/** The paths of the user's keys by name. Those of a linked checkout take precedence over those of the main one. */
export async function filterKeys(repository: string): Promise<ReadonlyMap<string, string>> {
  const keys = new Map<string, string>();
  for (const gitDir of new Set([gitFolder(repository), gitFolderOf(repository) ?? repository])) {
    const names = await readdir(join(gitDir, KEYS)).catch(ifMissing);
    for (const name of names ?? []) keys.set(name, join(gitDir, KEYS, name));
  }
  return keys;
}

/**
 * Links the user's keys into the git directory of the worktree at `path`. Idempotent.
 *
 * A copy would outlive the user's `git-crypt lock`. With a link to the directory, that command in a worktree would delete
 * the user's key.
 */
export async function linkFilterKeys(repository: string, path: string): Promise<void> {
  const directory = join(gitFolderOf(path) ?? path, KEYS);
  for (const [name, key] of await filterKeys(repository)) {
    const link = join(directory, name);
    if (existsSync(link)) continue;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    // Its target may have moved with the repository.
    await rm(link, { force: true });
    await symlink(key, link);
  }
}
