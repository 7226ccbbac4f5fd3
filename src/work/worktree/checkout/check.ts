import { accessSync, constants, existsSync, realpathSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifMissing, ifSwarmError, isCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { DISK_RESERVE_BYTES } from '#base/limits/log.ts';
import { isWithin } from '#base/shell/files.ts';
import { type GitAnswer, gitSettings, isGitFolder, runGit } from '#base/shell/git.ts';
import { plain } from '#base/shell/plain-text.ts';
import { DEFAULT_PLAN_FILE, PLAN_FILE_NAME } from '#base/state/state-layout.ts';
import { listText } from '#base/values/text.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { BoundedMap } from '#domain/machine/state.ts';
import { checkFilters } from '../../git/filter-check.ts';
import { readIfPresent } from '../../git/git-hooks.ts';
import { factAbout, isCommitId } from '../../git/known-facts.ts';
import { machineFolder } from '../../git/locks.ts';
import { omittedPaths } from '../../git/omitted-paths.ts';
import { commitOf, gitAt, type RunPlace } from '../../git/place.ts';
import { signingNote } from '../../git/signing.ts';
import { canonical, entriesIn } from '../../sandbox/paths.ts';
import { replaceFile } from '../shared-state/store.ts';
import { isSparse } from './sparse-checkout.ts';
import { checkOutsideCheckouts, usableRoot } from './worktree-root.ts';

/** The oldest version of git that has all options which are used here. */
const OLDEST_GIT = [2, 25] as const;

const MAX_NAMED_FILES = 3;

export interface CheckOptions {
  /** Where the work begins: a branch, tag or commit. Default: `HEAD`. */
  readonly base?: string | undefined;
  /** A fetched commit that replaces `HEAD` as the default of `base`, for a pull request. */
  readonly fetched?: string | undefined;
  /** Directory for the worktrees. Default: `defaultRoot`. */
  readonly worktrees?: string | undefined;
  /** How many worktrees are needed at a time. Default: 1. */
  readonly count?: number;
  /** The task file, relative to `cwd`. Worktrees do not need it, so it does not count as an uncommitted change. */
  readonly taskFile?: string | undefined;
  /** The file from which the goal was read, relative to `cwd`. The plan has its text, so it does not count either. */
  readonly goalFile?: string | undefined;
}

export interface CheckedRepository extends Pick<RunPlace, 'repository' | 'root'> {
  /** The full id of the commit at which the work begins. */
  readonly base: string;
  /** What the person should know before agents begin, such as changes that are not committed. A sentence each. */
  readonly notes: readonly string[];
}

/**
 * Finds the repository around `cwd`, and checks that worktrees can be made for it. Changes nothing in it.
 *
 * @throws SwarmError BAD_INPUT that says what is wrong and what to do; DISK_FULL.
 */
export async function checkRepository(cwd: string, options: CheckOptions = {}): Promise<CheckedRepository> {
  if (options.worktrees !== undefined) checkOutsideCheckouts(await findRepository(cwd), resolve(options.worktrees));
  const { base, repository } = await checkGit(cwd, options.base ?? options.fetched);
  const place = { repository, root: checkRoot(repository, options) };
  await checkSpace(place, base, options.count);
  // First, because a broken filter also fails `git status`.
  const onFilters = await checkFilters(repository, base);
  const hasCheckout = options.base === undefined && !isGitFolder(repository);
  const onCheckout = hasCheckout
    ? await notesOnCheckout(repository, options, withoutOwnFiles(repository, cwd, options))
    : [];
  return { ...place, base, notes: [...onCheckout, ...(await notesOn(repository, base)), ...onFilters] };
}

/** The repository for each directory and base for which `checkGit` has passed. */
const checkedRepositories = new BoundedMap<string>(1_000);

/**
 * Checks that a task of a started run can get a worktree. Unlike `checkRepository`, it makes no notes and does not
 * check filters. `worktrees` is treated as in `usableRoot`. Git, the repository and the base are checked once per
 * process.
 */
export async function checkWorktrees(
  cwd: string,
  options: CheckOptions & { readonly base: string },
): Promise<Pick<RunPlace, 'repository' | 'root'>> {
  const { base } = options;
  const key = `${cwd}\0${base}`;
  const repository = checkedRepositories.get(key) ?? (await checkGit(cwd, base)).repository;
  if (isCommitId(base)) checkedRepositories.set(key, repository);
  const place = { repository, root: checkRoot(repository, options) };
  await checkSpace(place, base, options.count);
  return place;
}

async function checkGit(
  cwd: string,
  baseName: string | undefined,
): Promise<Pick<CheckedRepository, 'base' | 'repository'>> {
  checkVersion((await runGit(['--version'], { cwd })).stdout);
  const repository = await findRepository(cwd);
  const base = await baseCommit(repository, baseName);
  if ((await commitOf({ repository }, 'refs/heads/raft')) === undefined) return { base, repository };
  const remedy = 'Rename it: git branch -m raft NEW-NAME';
  throw new SwarmError('BAD_INPUT', `branch "raft" conflicts with the raft/… branches that runs create. ${remedy}`);
}

/** The repository around `cwd`, and the directory of its worktrees. @throws SwarmError BAD_INPUT */
export async function locateWorktrees(
  cwd: string,
  options: Pick<CheckOptions, 'worktrees'>,
): Promise<Pick<RunPlace, 'repository' | 'root'>> {
  const repository = await findRepository(cwd);
  return { repository, root: checkRoot(repository, options) };
}

function checkVersion(text: string): void {
  const [major = 0, minor = 0] = (/(\d+)\.(\d+)/.exec(text)?.slice(1) ?? []).map(Number);
  if (major > OLDEST_GIT[0] || (major === OLDEST_GIT[0] && minor >= OLDEST_GIT[1])) return;
  throw new SwarmError('BAD_INPUT', `worktrees require git ${OLDEST_GIT.join('.')} or newer, found ${text.trim()}`);
}

/**
 * The top folder of the checkout around `cwd`, or a bare repository.
 *
 * @throws SwarmError BAD_INPUT when there is none.
 */
export async function findRepository(cwd: string): Promise<string> {
  const found = await runGit(['rev-parse', '--show-toplevel'], { cwd, exitCodes: [128] });
  if (found.exitCode === 0) return found.stdout.replace(/\r?\n$/, '');
  if (isGitFolder(cwd) && basename(cwd) !== '.git') return realpathSync.native(cwd);
  if (!/not a git repository/.test(found.output)) throw new SwarmError('BAD_INPUT', found.output.trim());
  const remedy =
    'Change to a repository, or create one: git init && git add --all && git commit --message "Initial commit"';
  throw new SwarmError('BAD_INPUT', `${cwd} is not in a git repository, which worktrees require. ${remedy}`);
}

async function baseCommit(repository: string, name: string | undefined): Promise<string> {
  const commit = await resolveIn(repository, name ?? 'HEAD');
  if (commit !== undefined) return commit;
  if (name !== undefined && /^[0-9a-f]{40,}$/.test(name)) {
    const remedy = 'If the run was started on another machine, run "git fetch"';
    throw new SwarmError('BAD_INPUT', `base commit ${name} does not exist in ${repository}. ${remedy}`);
  }
  if (name !== undefined && (await resolveIn(repository, 'HEAD')) !== undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      `${repository} has no branch, tag or commit "${name}"; "git branch --all" lists branches`,
    );
  }
  const remedy = 'Commit your files first: git add --all && git commit --message "Initial commit"';
  throw new SwarmError('BAD_INPUT', `${repository} has no commits yet, so worktrees would be empty. ${remedy}`);
}

/**
 * Resolves `name` to a commit; undefined if there is none. `HEAD` means the HEAD of this checkout, which may be a
 * linked worktree.
 */
async function resolveIn(repository: string, name: string): Promise<string | undefined> {
  // Git would take such a name for an option.
  if (name.startsWith('-')) return undefined;
  if (isGitFolder(repository)) return commitOf({ repository }, name);
  const asked = ['rev-parse', '--verify', '--quiet', `${name}^{commit}`];
  const { exitCode, stdout } = await runGit(asked, { cwd: repository, exitCodes: [1, 128] });
  return exitCode === 0 ? stdout.trim() : undefined;
}

function checkRoot(repository: string, { worktrees }: CheckOptions): string {
  const root = canonical(usableRoot(repository, worktrees && resolve(worktrees)));
  checkOutsideCheckouts(repository, root);
  const existing = existingPart(root);
  const remedy = 'Specify another directory with --worktrees';
  try {
    accessSync(existing, constants.W_OK);
  } catch (error) {
    if (isCode(error, 'ENOENT')) return checkRoot(repository, { worktrees: root });
    throw new SwarmError('BAD_INPUT', `cannot create ${root}: ${existing} is not writable. ${remedy}`);
  }
  return root;
}

/** `path`, or the nearest directory around it that exists. It may be gone when it is used: see `removeEmptyParents`. */
function existingPart(path: string): string {
  return existsSync(path) ? path : existingPart(dirname(path));
}

/** The free space of the disk on which `path` is or would be, in bytes. */
async function freeBytesAt(path: string): Promise<number> {
  const disk = await statfs(existingPart(path)).catch(ifMissing);
  return disk === undefined ? freeBytesAt(path) : disk.bavail * disk.bsize;
}

/**
 * Checks that the disk has room for `count` worktrees of `base`. The packages that `setup` installs are not counted,
 * because their size is unknown.
 *
 * @throws SwarmError DISK_FULL
 */
export async function checkSpace(place: Pick<RunPlace, 'repository' | 'root'>, base: string, count = 1): Promise<void> {
  const about = { repository: place.repository, question: 'size', commits: [base] };
  const size = Number(await factAbout(about, async () => String(await sizeOf(place, base))));
  const needed = count * size + DISK_RESERVE_BYTES;
  const free = await freeBytesAt(place.root);
  if (free >= needed) return;
  const inMiB = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  const found = `not enough disk space at ${place.root}: ${inMiB(free)} MiB free, ${inMiB(needed)} MiB required for ${count} worktree${count === 1 ? '' : 's'}`;
  throw new SwarmError(
    'DISK_FULL',
    `${found}. Free up space, run fewer agents, or specify another disk with --worktrees`,
  );
}

/**
 * The length of a listing of about 1,000 files. The size of a larger commit is stored if possible, or each worker would
 * open every object again.
 */
const LONG_LISTING_CHARS = 100_000;

/** Bytes of all files of a commit; 0 for a partial clone, which would download them to know. */
async function sizeOf(place: Pick<RunPlace, 'repository'>, commit: string): Promise<number> {
  if (await hasPromisorRemote(place)) return 0;
  const file = join(machineFolder('sizes'), 'latest');
  const [, measured, known] = /^(\w+) (\d+)\n$/.exec(readIfPresent(file)) ?? [];
  if (measured === commit) return Number(known);
  const { stdout } = await gitAt(place, ['ls-tree', '-r', '-l', '-z', '--full-tree', commit]);
  let bytes = 0;
  for (const [, size] of stdout.matchAll(/(?:^|\0)\d+ blob \S+ +(\d+)\t/g)) bytes += Number(size);
  if (isCommitId(commit) && stdout.length > LONG_LISTING_CHARS) {
    try {
      replaceFile(file, `${commit} ${bytes}\n`);
    } catch (error) {
      if (!isSystemError(error)) ifSwarmError(error);
    }
  }
  return bytes;
}

async function hasPromisorRemote(place: Pick<RunPlace, 'repository'>): Promise<boolean> {
  const settings = await gitSettings(place.repository);
  return settings.some(({ name }) => /^(?:extensions\.partialclone|remote\..*\.promisor)$/.test(name));
}

async function notesOn(repository: string, base: string): Promise<readonly string[]> {
  const submodules = await gitAt({ repository }, ['cat-file', 'blob', `${base}:.gitmodules`], { exitCodes: [128] });
  const notes: string[] = [];
  if (submodules.stdout !== '') {
    notes.push(
      'Submodules are not checked out in worktrees. If a task needs them, add setup: git submodule update --init',
    );
  }
  if ((await omittedPaths(repository)).size > 0) {
    notes.push(
      'This partial clone is sparse, so verify runs no tests outside your checkout and the directories that tasks change. To include more, run: git sparse-checkout add DIRECTORY',
    );
  } else if (await isSparse(repository)) {
    const download = (await hasPromisorRemote({ repository }))
      ? '. Git downloads those that this partial clone lacks'
      : '';
    notes.push(`Your checkout is sparse, but tasks and verify get all files of the repository${download}`);
  }
  const signing = await signingNote(repository, base);
  return signing === undefined ? notes : [...notes, signing];
}

/** The pathspecs for the repository without the project file and the task files, which apply whether or not they are committed. */
function withoutOwnFiles(
  repository: string,
  cwd: string,
  { goalFile, taskFile = DEFAULT_PLAN_FILE }: CheckOptions,
): readonly string[] {
  const plans = entriesIn(cwd).flatMap(({ name }) => (PLAN_FILE_NAME.test(name) ? name : []));
  const files = [
    join(repository, PROJECT_FILE_NAME),
    ...[plans, taskFile, goalFile ?? []].flat().map((name) => resolve(cwd, name)),
  ];
  const exclusions = files
    .filter((path) => existsSync(path))
    // If the file is a link, git lists the link.
    .map((path) => join(realpathSync(dirname(path)), basename(path)))
    .filter((path) => isWithin(repository, path))
    .map((path) => `:(exclude,literal)${relative(repository, path)}`);
  return ['.', ...exclusions];
}

async function notesOnCheckout(
  repository: string,
  { fetched }: CheckOptions,
  pathspecs: readonly string[],
): Promise<readonly string[]> {
  const ask = (...args: readonly string[]): Promise<GitAnswer> => runGit(args, { cwd: repository, exitCodes: [128] });
  const { stdout } = await ask('status', '--porcelain', '-z', '--no-renames', '--', ...pathspecs);
  const changed = stdout
    .split('\0')
    .slice(0, -1)
    .map((entry) => plain(entry.slice('XY '.length)))
    // This list is read from the user's checkout, so it applies without a commit.
    .filter((path) => path !== '.worktreeinclude');
  const behind = fetched === undefined ? Number((await ask('rev-list', '--count', 'HEAD..@{upstream}')).stdout) : 0;
  return [
    ...(changed.length > 0
      ? [`Task worktrees do not contain your uncommitted changes in ${listText(changed, MAX_NAMED_FILES)}`]
      : []),
    ...(behind > 0
      ? [`This branch is ${behind} commit${behind === 1 ? '' : 's'} behind its upstream. To update it, run: git pull`]
      : []),
  ];
}
