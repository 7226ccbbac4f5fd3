import { externalError, hasExternalCode, SwarmError } from '#base/errors/errors.ts';
import { runGit } from '#base/shell/git.ts';
import { lockError } from '#base/shell/git-errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { checkoutsOn } from './checkouts.ts';
import { downloadLfsObjects } from './lfs.ts';
import { localChanges } from './local-changes.ts';
import { operationOn } from './operation.ts';
import { commitOf, gitAt, idOf, type RunPlace } from './place.ts';
import { pathsInTheWay } from './submodule-files.ts';

type Repository = Pick<RunPlace, 'repository'>;

const MAX_NAMED_PATHS = 10;

/** Why a branch cannot be updated, and the command that updates it manually. */
export interface Obstacle {
  readonly reason: string;
  readonly command: string;
}

/** Removes `refs/heads/` from the name of a branch, which callers may give in either form. */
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
    if (hasExternalCode(error) && (await isStale())) return 'stale';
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
 * Moves a branch forward to `to`, which contains it. Where it is checked out, its files move with it. Changes to
 * other files stay as they are, staged or not. A branch stays while the user's content is in the way, or a rebase, a merge
 * or a similar operation is in progress on it.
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
  // This must follow the search for the checkout: a rebase that starts in between would make the branch look unused.
  const operation = await operationOn(place, branch);
  if (operation !== undefined) return { reason: operation, command: await mergeCommand(place, branch, to) };
  if (checkout === undefined) {
    await gitAt(place, ['update-ref', '-m', 'raft-manager: merge', `refs/heads/${branch}`, to, from]);
    return undefined;
  }
  const command = `git -C ${shellWord(checkout)} merge --ff-only --no-overwrite-ignore ${to}`;
  const changes = await localChanges(checkout, { from, to });
  if (changes.inTheWay.length > 0) {
    const reason = `${branch} is checked out in ${checkout} and has uncommitted changes that are in the way: ${pathsText(changes.inTheWay)}`;
    return { reason, command };
  }
  const reason = await downloadLfsObjects(place, branch, { from, to });
  if (reason !== undefined) return { reason, command };
  const inTheWay = (await pathsInTheWay(checkout, { from, to })).filter((path) => !changes.updated.has(path));
  if (inTheWay.length > 0) {
    const advice = `the merge would replace files of a submodule or nested repository in ${checkout}; move them away first: ${pathsText(inTheWay)}`;
    return { reason: advice, command };
  }
  // A fast-forward takes no expected commit: it would undo a reset, and move whatever is checked out by now.
  const { stdout } = await runGit(['rev-parse', 'HEAD', '--symbolic-full-name', 'HEAD'], { cwd: checkout });
  if (stdout !== `${from}\nrefs/heads/${branch}\n`)
    throw externalError('contention', `HEAD of ${checkout} has changed meanwhile`);
  // By default git replaces an ignored file of the user with a committed one of the same name.
  const merge = ['merge', '--quiet', '--ff-only', '--no-squash', '--no-overwrite-ignore', to];
  const { exitCode, output } = await runGit(merge, {
    cwd: checkout,
    exitCodes: [1, 128],
    // A stash would come back with its staged changes unstaged, or with conflicts.
    settings: ['merge.autoStash=false'],
  });
  return exitCode === 0 ? undefined : { reason: `git merge failed in ${checkout}: ${output.trim()}`, command };
}

function pathsText(paths: readonly string[]): string {
  const more = paths.length > MAX_NAMED_PATHS ? ` and ${paths.length - MAX_NAMED_PATHS} more` : '';
  return `${paths.slice(0, MAX_NAMED_PATHS).join(', ')}${more}`;
}

/** The directory in which a branch is checked out. */
async function checkoutOf(place: Repository, branch: string): Promise<string | undefined> {
  return (await checkoutsOn(place, branch))[0];
}

/**
 * Checks that `name` is a valid branch name.
 *
 * @throws SwarmError BAD_INPUT when no branch can have this name.
 */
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
