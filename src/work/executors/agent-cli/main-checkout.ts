import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { settingsError } from '../results/causes.ts';
import { checkoutOf, readSettingsText } from './settings-files.ts';

/**
 * Returns the items that `read` finds in the file `name` of the main checkout and not in that of the worktree `cwd`,
 * which lacks untracked files and uncommitted edits. Empty outside a linked worktree.
 */
export async function onlyInCheckout<Item>(
  cwd: string,
  name: string,
  read: (path: string) => Promise<readonly Item[]>,
): Promise<readonly Item[]> {
  const checkout = await checkoutOf(cwd);
  const expected = checkout === undefined ? [] : await read(join(checkout, name));
  const present = expected.length === 0 ? [] : await read(join(cwd, name));
  return expected.filter((item) => !present.some((one) => isDeepStrictEqual(one, item)));
}

/**
 * Checks that the worktree has all restrictions of a text file that cannot be passed to the client. `restriction` is a
 * global pattern that matches each one.
 *
 * @throws SwarmError BAD_INPUT when the worktree lacks one, or a file cannot be read.
 */
export async function requireInWorktree(cwd: string, name: string, restriction: RegExp): Promise<void> {
  const missing = await onlyInCheckout(cwd, name, async (path) =>
    ((await readSettingsText(path)).match(restriction) ?? []).map((text) => text.replaceAll(/\s+/g, ' ').trim()),
  );
  if (missing.length > 0) throw notInWorktree(cwd, name);
}

/**
 * The error for a settings file `name` whose restrictions are missing from the worktree `cwd`. It asks for a copy,
 * because a retry reuses the worktree, so a commit or `.worktreeinclude` helps only later tasks.
 */
export function notInWorktree(cwd: string, name: string): Error {
  return settingsError({
    problem: `${name} in your checkout has restrictions that are missing from the task's worktree`,
    remedy: `copy it to ${join(cwd, name)}`,
    tip: 'For new runs, either commit it, or add it to both .gitignore and .worktreeinclude',
  });
}
