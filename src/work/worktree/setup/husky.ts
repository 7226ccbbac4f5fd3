/**
 * What the `prepare` script `husky` adds to the output of `setup`: a directory of hooks, and a git setting that names it.
 * A task's worktree already has the user's copy of that directory, which husky overwrites.
 */
import { join } from 'node:path';
import type { Worktree } from '../../git/place.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { readText } from '../shared-state/store.ts';

/** Matches the directory of hooks and the paths in it. */
export const HUSKY_PATH: RegExp = /(?:^|\/)\.husky\/_(?:\/|$)/;

/** The file that receives what `git config` writes in a checkout; see `wrapperScript`. */
export function settingsFile({ slot }: Pick<Worktree, 'slot'>): string {
  return join(wrapperDirectory(slot), 'local');
}

/** The text of `settingsFile`, if it has only the setting of husky. */
export function readHuskySetting(worktree: Worktree): string | undefined {
  return /^\[core\]\n\thooksPath = (?:[\w-]+\/)*\.husky(?:\/_)?\n$/.exec(readText(settingsFile(worktree)) ?? '')?.[0];
}
