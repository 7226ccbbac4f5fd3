/** The directory of a repository in which a task works. */

import type { WrittenHistory } from './history-key.ts';
import { toStoredHistory } from './history-key.ts';
import type { WorktreeSpec } from './worktree.ts';

/** Names the top of the repository in a task file. A `WorktreeSpec` has no `directory` then. */
export const TOP_DIRECTORY = '/';

const MAX_DIRECTORY_CHARS = 1024;

/** Whether `path` has the form of `WorktreeSpec.directory`, which cannot name anything outside a worktree's files. */
export function isDirectoryPath(path: string): boolean {
  if (path.length > MAX_DIRECTORY_CHARS || /\p{Cc}/u.test(path)) return false;
  return path.split('/').every((name) => !['', '.', '..', '.git'].includes(name.toLowerCase()));
}

/** `packages/web` for `/packages/web/` and `./packages/web`, and `TOP_DIRECTORY` for `.`; undefined if it is invalid. */
export function parseDirectory(text: string): string | undefined {
  const names = text.split('/').filter((name) => name !== '' && name !== '.');
  if (names.length === 0) return TOP_DIRECTORY;
  return isDirectoryPath(names.join('/')) ? names.join('/') : undefined;
}

/** Combines what the tasks of a result share with the keys of one task, which take precedence. */
export function worktreeSpec(
  shared: Omit<WorktreeSpec, 'history'> & WrittenHistory,
  own: Partial<WorktreeSpec>,
): WorktreeSpec {
  const { directory = TOP_DIRECTORY, ...rest } = { ...toStoredHistory(shared), ...own };
  return directory === TOP_DIRECTORY ? rest : { ...rest, directory };
}
