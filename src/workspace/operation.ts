/** Finds a git operation of the user that has stopped half-way. No git command reports these for other worktrees. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ifMissing } from '../protocol/errors.ts';
import { gitFolderOf } from '../shell/git.ts';
import { listCheckouts } from './checkouts.ts';
import { readIfPresent } from './git-hooks.ts';
import { gitFolder, type RunPlace } from './place.ts';

/** These operations detach HEAD, and name in a file the branches that they will set or return to. */
const DETACHING = [
  ['rebase-merge/head-name', 'rebase'],
  ['rebase-merge/update-refs', 'rebase'],
  ['rebase-apply/head-name', 'rebase'],
  ['BISECT_START', 'bisect'],
] as const;

/** These work on the branch that is checked out, while the file exists. */
const ON_HEAD = [
  ['MERGE_HEAD', 'merge'],
  ['CHERRY_PICK_HEAD', 'cherry-pick'],
  ['REVERT_HEAD', 'revert'],
  ['sequencer', 'cherry-pick or revert'],
  ['rebase-apply/applying', 'am'],
] as const;

/**
 * Describes the operation that is in progress on a branch, in any worktree; undefined if there is none. The branch must not
 * move meanwhile, because aborting the operation would move it back.
 */
export async function operationOn(place: Pick<RunPlace, 'repository'>, name: string): Promise<string | undefined> {
  const branch = name.replace(/^refs\/heads\//, '');
  const describe = (command: string, checkout: string): string =>
    `git ${command} is in progress on ${branch} in ${checkout}`;
  const checkouts = await listCheckouts(place);
  const shared = gitFolder(place.repository);
  const linked = (await readdir(join(shared, 'worktrees')).catch(ifMissing)) ?? [];
  for (const directory of [shared, ...linked.map((id) => join(shared, 'worktrees', id))]) {
    const namesBranch = (file: string): boolean =>
      readIfPresent(join(directory, file))
        .split('\n')
        .some((line) => line === branch || line === `refs/heads/${branch}`);
    const [, command] = DETACHING.find(([file]) => namesBranch(file)) ?? [];
    if (command === undefined) continue;
    if (directory === shared) return describe(command, checkouts[0]?.path ?? shared);
    return describe(command, dirname(resolve(directory, readIfPresent(join(directory, 'gitdir')).trim())));
  }
  for (const { path } of checkouts.filter((checkout) => checkout.branch === branch)) {
    const [, command] = ON_HEAD.find(([file]) => existsSync(join(gitFolderOf(path) ?? path, file))) ?? [];
    if (command !== undefined) return describe(command, path);
  }
  return undefined;
}
