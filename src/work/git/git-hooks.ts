/** Lets the hooks that guard the user's commits guard those of tasks, where a hook manager has installed them. */
import { existsSync, readFileSync } from 'node:fs';
import { constants, realpath } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { cp, isWithin, rm, writeFile } from '#base/shell/files.ts';
import { type GitAnswer, type GitRun, gitFolderOf, gitPathSetting, runGit } from '#base/shell/git.ts';
import { lockOneOf, machineFolder } from './locks.ts';
import { gitFolder, gitIn, settingsAt, type Worktree } from './place.ts';

/** The hooks that `git commit` runs before it creates the commit. */
export const COMMIT_HOOKS = ['pre-commit', 'prepare-commit-msg', 'commit-msg'] as const;

interface HooksDirectory {
  /** The absolute path from which git runs hooks in the user's checkout. It may not exist. */
  readonly path: string;
  /** Whether `core.hooksPath` is relative, so that it names another directory in each worktree. */
  readonly isRelative: boolean;
}

/** Where the user's hooks are installed. */
export async function hooksDirectory(repository: string, signal?: AbortSignal): Promise<HooksDirectory> {
  const configured = await gitPathSetting(repository, 'core.hookspath', signal);
  if (configured === undefined) return { path: join(gitFolder(repository), 'hooks'), isRelative: false };
  const isRelative = configured !== '' && !isAbsolute(configured) && gitFolderOf(repository) !== undefined;
  return { path: resolve(repository, configured === '' ? '/' : configured), isRelative };
}

/** Whether the user has a hook for `event`: as a file or, since git 2.54, in the configuration. */
export async function hasGitHook(
  event: (typeof COMMIT_HOOKS)[number] | 'pre-push',
  repository: string,
  signal?: AbortSignal,
): Promise<boolean> {
  if (existsSync(join((await hooksDirectory(repository, signal)).path, event))) return true;
  const settings = await settingsAt({ repository });
  return settings.some(({ name, value }) => /^hook\..*\.event$/.test(name) && value === event);
}

/** Whether the user has installed any of `COMMIT_HOOKS`. */
export async function hasCommitHook(repository: string): Promise<boolean> {
  const { path } = await hooksDirectory(repository);
  return COMMIT_HOOKS.some((name) => existsSync(join(path, name)));
}

/** The hooks directory relative to the top, if each worktree should have its own. */
function ownPath(repository: string, { isRelative, path }: HooksDirectory): string | undefined {
  const isAmongFiles = isWithin(repository, path) && !isWithin(join(repository, '.git'), path) && path !== repository;
  return isRelative && isAmongFiles ? relative(repository, path) : undefined;
}

/**
 * Copies the untracked files of the user's hooks directory, such as husky's `.husky/_`, into a new worktree. Without them
 * git silently runs no hook there.
 */
export async function copyHooks(worktree: Worktree, signal: AbortSignal | undefined): Promise<void> {
  const { repository } = worktree.place;
  const own = ownPath(repository, await hooksDirectory(repository, signal));
  if (own === undefined || !existsSync(join(repository, own))) return;
  const asked = ['--literal-pathspecs', 'ls-files', '-z', '--others', '--', own];
  const { stdout } = await runGit(asked, { cwd: repository, signal });
  // A path that ends with a slash is another repository; `hookSettings` uses it where it is.
  for (const path of stdout.split('\0').filter((one) => one !== '' && !one.endsWith('/'))) {
    await cp(join(repository, path), join(worktree.path, path), {
      force: false,
      verbatimSymlinks: true,
      mode: constants.COPYFILE_FICLONE,
    }).catch(ifCode('ENOENT', 'ERR_FS_CP_SOCKET', 'ERR_FS_CP_FIFO_PIPE'));
  }
}

/**
 * Runs git in a worktree with the hooks that the user has installed, and no others. A wait for the hooks of another
 * commit does not count for the timeout.
 */
export async function gitWithHooks(
  worktree: Worktree,
  args: readonly string[],
  run: Partial<GitRun>,
): Promise<GitAnswer> {
  const { repository } = worktree.place;
  const { settings = [], signal } = run;
  const hooks = await hooksDirectory(repository, signal);
  const runWith = (own: readonly string[]) =>
    gitIn(worktree, args, { ...run, hooks: 'configured', settings: [...settings, ...own] });
  const isLefthook = ownPath(repository, hooks) === undefined && isManagedByLefthook(hooks);
  if (!isLefthook && !usesStash(repository, hooks)) return runWith(hookSettings(worktree, hooks));
  const unlock = await lockOneOf([machineFolder('commit-hooks')], { signal, hasHeartbeat: true });
  try {
    return await (isLefthook ? withCopyOf(hooks, worktree, runWith) : runWith(hookSettings(worktree, hooks)));
  } finally {
    unlock();
  }
}

function isManagedByLefthook({ path }: HooksDirectory): boolean {
  const texts = COMMIT_HOOKS.map((name) => readIfPresent(join(path, name))).filter((text) => text !== '');
  return texts.length > 0 && texts.every((text) => text.includes('call_lefthook'));
}

/**
 * Calls `use` with the settings for a copy of the user's hooks, and afterwards restores Lefthook's record of the
 * installed configuration. Lefthook installs its hooks again whenever it runs with a changed configuration, so a task's
 * unmerged `lefthook.yml` would otherwise change the user's hooks.
 */
async function withCopyOf<T>(
  hooks: HooksDirectory,
  { path, place }: Worktree,
  use: (settings: readonly string[]) => Promise<T>,
): Promise<T> {
  const copy = join(gitFolderOf(path) ?? path, 'hooks');
  await rm(copy, { recursive: true, force: true });
  await cp(await realpath(hooks.path), copy, {
    recursive: true,
    dereference: true,
    filter: (file) => existsSync(file),
  });
  const checksum = join(gitFolder(place.repository), 'info/lefthook.checksum');
  const installed = readIfPresent(checksum);
  try {
    return await use([`core.hooksPath=${copy}`]);
  } finally {
    if (readIfPresent(checksum) !== installed) {
      await (installed === '' ? rm(checksum, { force: true }) : writeFile(checksum, installed));
    }
  }
}

/**
 * The settings that make git run the user's hooks in a worktree. Empty where git finds the right hooks by itself,
 * because the git commands of a hook inherit the settings.
 */
function hookSettings({ path, place }: Worktree, hooks: HooksDirectory): readonly string[] {
  const own = ownPath(place.repository, hooks);
  const hasHook = (directory: string): boolean => COMMIT_HOOKS.some((name) => existsSync(join(directory, name)));
  // `setup` may have generated hooks that the user lacks, and the agent may have deleted those that the user has.
  const isComplete = own !== undefined && existsSync(hooks.path) && (hasHook(join(path, own)) || !hasHook(hooks.path));
  const isOverridden = /hookspath/i.test(readIfPresent(join(gitFolderOf(path) ?? path, 'config.worktree')));
  if (!isOverridden && (isComplete || !hooks.isRelative)) return [];
  return [`core.hooksPath=${isComplete ? own : hooks.path}`];
}

/**
 * Whether the pre-commit hook may run lint-staged. That tool keeps a backup in the stash, which all worktrees share,
 * and restores and drops it by its position. Concurrent runs can therefore drop or apply another entry, including one
 * of the user.
 */
function usesStash(repository: string, { path }: HooksDirectory): boolean {
  if (!existsSync(join(path, 'pre-commit'))) return false;
  const files = [join(path, 'pre-commit'), join(path, '../pre-commit'), join(repository, 'package.json')];
  return files.some((file) => readIfPresent(file).includes('lint-staged'));
}

/** The text of a file. Empty if the file is missing or unreadable. */
export function readIfPresent(path: string): string {
  return orElse(() => readFileSync(path, 'utf8'), ifCode('ENOENT', 'ENOTDIR', 'EISDIR', 'EACCES', 'ELOOP')) ?? '';
}
