import { gitIn, type Worktree } from './place.ts';
import type { StagedChange } from './stage.ts';

/** Git would commit only a reference to a repository inside of this one, and none of its files. */
export async function nestedRepository(
  worktree: Worktree,
  staged: readonly StagedChange[],
): Promise<string | undefined> {
  const nested = staged.filter(({ isNewRepository }) => isNewRepository).map(({ path }) => path);
  // `git submodule add` changes this file, too.
  if (nested.length === 0 || staged.some(({ path }) => path === '.gitmodules')) return undefined;
  await gitIn(worktree, ['--literal-pathspecs', 'reset', '--quiet', '--', ...nested]);
  return `${nested.join(', ')}: cannot commit the files of a nested git repository. Remove its .git directory, or remove the whole directory.`;
}
