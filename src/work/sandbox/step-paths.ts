/** Chooses the paths that the file sandbox protects, and those that it leaves writable inside them. */
import { dirname } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { toolDirectories } from './caches.ts';
import { dockerFiles } from './credentials.ts';
import { canonical, UserDirectories } from './paths.ts';

/** What differs for `setup` and `verify` from the other commands of a task. */
export interface StepPaths {
  /** The paths that are read-only in the file sandbox, which leaves all unlisted paths writable. */
  readonly readOnly: readonly string[];
  /** The further paths that they may read and write, even if those are hidden from other commands. */
  readonly writable: readonly string[];
}

interface StepPlace {
  readonly environment: Environment;
  readonly root: string;
  readonly checkouts?: readonly string[];
  /** The canonical paths that the commands may write in any case. */
  readonly opened: readonly string[];
  /** The git directory of `root` if that is a linked worktree. It has only the index and the submodules. */
  readonly ownGitDir: string | undefined;
}

/** The paths of the file sandbox for commands that work in `root`. */
export function fileSandboxPaths({ checkouts = [], environment, opened, ownGitDir, root }: StepPlace): StepPaths {
  const user = new UserDirectories(environment);
  const home = canonical(user.home);
  // Protecting the directory around a worktree also covers the worktrees that are created while the command runs.
  const [neighbours, own] = ownGitDir === undefined ? [[], []] : [[dirname(root)], [ownGitDir]];
  const tools = toolDirectories(environment);
  const settings = tools.readOnly.filter((path) => !opened.some((one) => isWithin(one, path)));
  const readOnly = [home, ...checkouts, ...neighbours, ...settings, ...dockerFiles(user)].map(canonical);
  const writable = ['/tmp', ...user.named('TMPDIR'), ...tools.writable, ...own].map(canonical);
  return {
    readOnly: readOnly.filter((path) => path !== '/'),
    writable: [...writable.filter((path) => path !== home), ...opened],
  };
}
