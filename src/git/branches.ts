import { externalError, hasCode, SwarmError } from '../protocol/errors.ts';
import { runGit } from '../shell/git.ts';
import { lockError } from '../shell/git-errors.ts';
import { shellWord } from '../shell/processes.ts';
import { checkoutsOn } from './checkouts.ts';
import { downloadLfsObjects } from './lfs.ts';
import { uncommittedFiles } from './marks.ts';
import { operationOn } from './operation.ts';
import { commitOf, gitAt, idOf, isMergedInto, type RunPlace, resultBranch } from './place.ts';
import { pathsInTheWay } from './submodule-files.ts';

type Repository = Pick<RunPlace, 'repository'>;

const MAX_NAMED_PATHS = 10;

/** Why a branch cannot be updated, and the command that updates it manually. */
export interface Obstacle {
  readonly reason: string;
  readonly command: string;
}

/** A branch may be given as `refs/heads/NAME`. */
function shortName(branch: string): string {
  return branch.replace(/^refs\/heads\//, '');
}

/** The tip of a local branch; undefined if it does not exist. */
export function tipOf(place: Repository, branch: string): Promise<string | undefined> {
  return commitOf(place, `refs/heads/${shortName(branch)}`);
}

/**
 * Moves a branch of the user to `to` if it is still at `from`, which `to` contains. Without `from` it creates the branch.
 *
 * @returns `stale` if another process has moved the branch.
 * @throws SwarmError BAD_INPUT, which is transient if the branch or the index of its checkout is locked.
 */
export async function advanceBranch(
  place: Repository,
  name: string,
  { from, to }: { readonly from: string | undefined; readonly to: string },
): Promise<'moved' | 'stale' | Obstacle> {
  const branch = shortName(name);
  const isStale = async (): Promise<boolean> => (await tipOf(place, branch)) !== from;
  if (await isStale()) return 'stale';
  try {
    if (from === undefined) await gitAt(place, ['branch', '--no-track', branch, to]);
    const obstacle = from === undefined ? undefined : await moveForward(place, branch, { from, to });
    if (obstacle === undefined) return 'moved';
    const locked = lockError(`update ${branch}`, obstacle.reason);
    if (locked !== undefined) throw locked;
    return (await isStale()) ? 'stale' : obstacle;
  } catch (error) {
    if (hasCode(error, 'BAD_INPUT') && (await isStale())) return 'stale';
    throw error;
  }
}

/** The command with which the user merges `source` into a branch. */
export async function mergeCommand(place: Repository, name: string, source: string): Promise<string> {
  return `${await switchCommand(place, name)} && git merge ${source} --no-overwrite-ignore`;
}

/** The command that takes the user to a branch, in the worktree that has it checked out. */
export async function switchCommand(place: Repository, name: string): Promise<string> {
  const branch = shortName(name);
  const checkout = (await checkoutOf(place, branch)) ?? place.repository;
  return `cd ${shellWord(checkout)} && git switch ${shellWord(branch)}`;
}

/** Whether two commits have the same tree. */
export async function haveSameFiles(place: Repository, commits: readonly [string, string]): Promise<boolean> {
  const { stdout } = await gitAt(place, ['rev-parse', ...commits.map((commit) => `${commit}^{tree}`)]);
  return new Set(stdout.trim().split('\n')).size === 1;
}

/**
 * Moves a branch forward to `to`, which contains it. Where it is checked out, its files move with it, and only if none of
 * them has changes. Marks of `--write-back` are kept, in files that `to` does not change. A branch stays while a rebase, a
 * merge or a similar operation is in progress on it.
 *
 * @returns undefined when it has moved.
 * @throws SwarmError BAD_INPUT when another process moved it meanwhile.
 */
export async function moveForward(
  place: Repository,
  branch: string,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<Obstacle | undefined> {
  const checkout = await checkoutOf(place, branch);
  // After the checkout is known: a rebase that starts in between would make the branch look unused.
  const operation = await operationOn(place, branch);
  if (operation !== undefined) return { reason: operation, command: await mergeCommand(place, branch, to) };
  if (checkout === undefined) {
    await gitAt(place, ['update-ref', '-m', 'raft-manager: merge', `refs/heads/${branch}`, to, from]);
    return undefined;
  }
  const command = `git -C ${shellWord(checkout)} merge --ff-only --no-overwrite-ignore ${to}`;
  const { edited, marked } = await uncommittedFiles(checkout);
  if (edited.length > 0 && !(await hasFilesOf(checkout, to, marked))) {
    return { reason: `${branch} is checked out in ${checkout} and has uncommitted changes`, command };
  }
  const overlap = await changedAmong(checkout, marked, { from, to });
  if (overlap.length > 0) {
    const names = overlap.slice(0, MAX_NAMED_PATHS).join(', ');
    return {
      reason: `the result changes ${names}, where --write-back has left uncommitted marks in ${checkout}`,
      command,
    };
  }
  const reason = await downloadLfsObjects(place, branch, { from, to });
  if (reason !== undefined) return { reason, command };
  const inTheWay = edited.length === 0 ? await pathsInTheWay(checkout, { from, to }) : [];
  if (inTheWay.length > 0) {
    const advice = `the merge would replace files of a submodule or nested repository in ${checkout}; move them away first: ${inTheWay.slice(0, MAX_NAMED_PATHS).join(', ')}`;
    return { reason: advice, command };
  }
  // A fast-forward takes no expected commit: it would undo a reset, and move whatever is checked out by now.
  const { stdout } = await runGit(['rev-parse', 'HEAD', '--symbolic-full-name', 'HEAD'], { cwd: checkout });
  if (stdout !== `${from}\nrefs/heads/${branch}\n`)
    throw externalError('contention', `HEAD of ${checkout} has changed meanwhile`);
  // By default git replaces an ignored file of the user with a committed one of the same name.
  const merge = ['merge', '--quiet', '--ff-only', '--no-overwrite-ignore', to];
  const { exitCode, output } = await runGit(merge, {
    cwd: checkout,
    exitCodes: [1, 128],
  });
  return exitCode === 0 ? undefined : { reason: `git merge failed in ${checkout}: ${output.trim()}`, command };
}

/** Git updates the files before the branch, so a fast-forward that was killed or met a lock leaves this state. */
async function hasFilesOf(checkout: string, commit: string, marked: readonly string[]): Promise<boolean> {
  const unmarked = ['.', ...marked.map((path) => `:(exclude,literal)${path}`)];
  for (const against of [
    ['--cached', commit, '--'],
    ['--', ...unmarked],
  ]) {
    const { exitCode } = await runGit(['diff', '--quiet', ...against], { cwd: checkout, exitCodes: [1] });
    if (exitCode !== 0) return false;
  }
  return true;
}

/** Those of `paths` that differ between two commits. */
async function changedAmong(
  checkout: string,
  paths: readonly string[],
  { from, to }: Record<'from' | 'to', string>,
): Promise<readonly string[]> {
  if (paths.length === 0) return [];
  const args = ['diff-tree', '-r', '-z', '--name-only', from, to, '--', ...paths.map((path) => `:(literal)${path}`)];
  return (await runGit(args, { cwd: checkout })).stdout.split('\0').slice(0, -1);
}

/** The directory in which a branch is checked out. */
async function checkoutOf(place: Repository, branch: string): Promise<string | undefined> {
  return (await checkoutsOn(place, branch))[0];
}

/** Moves `result` to `base` where that has all of its work, so that later tasks do not begin with outdated files. */
export async function moveTakenResult(place: RunPlace, base: string): Promise<void> {
  const result = `refs/heads/${resultBranch(place.run)}`;
  const tip = await commitOf(place, result);
  if (tip === undefined || tip === base || !(await isMergedInto(place, tip, base))) return;
  // Exit code 128: a task was merged meanwhile.
  await gitAt(place, ['update-ref', result, base, tip], { exitCodes: [1, 128] });
}

/** @throws SwarmError BAD_INPUT when no branch can have this name. */
export async function checkBranchName(place: Repository, name: string): Promise<void> {
  const { exitCode } = await gitAt(place, ['check-ref-format', `refs/heads/${name}`], { exitCodes: [1] });
  if (exitCode !== 0 || name.startsWith('-')) {
    throw new SwarmError('BAD_INPUT', `"${name}" is not a valid branch name; into: and --into require a branch name`);
  }
}

/** The branch that is checked out in the repository; undefined if HEAD is detached. */
export async function currentBranch({ repository }: Repository): Promise<string | undefined> {
  const { exitCode, stdout } = await runGit(['symbolic-ref', '--quiet', '--short', 'HEAD'], {
    cwd: repository,
    exitCodes: [1],
  });
  return exitCode === 0 ? stdout.trim() : undefined;
}

/** The names of all runs that have a branch. */
export async function runsWithBranches(place: Repository): Promise<readonly string[]> {
  const { stdout } = await gitAt(place, ['for-each-ref', '--format=%(refname:lstrip=3)', 'refs/heads/raft/']);
  return [...new Set(stdout.split('\n').flatMap((name) => /^([^/]+)\//.exec(name)?.[1] ?? []))].map(idOf);
}

/** Whether a branch exists and contains all these commits. False if git no longer has one of them. */
export async function hasCommits(place: Repository, branch: string, commits: readonly string[]): Promise<boolean> {
  const args = ['rev-list', '--max-count=1', ...commits, `^refs/heads/${branch}`, '--'];
  const { exitCode, stdout } = await gitAt(place, args, { exitCodes: [128] });
  return exitCode === 0 && stdout === '';
}
