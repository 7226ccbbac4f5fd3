import { SwarmError } from '../protocol/errors.ts';
import { runGit } from '../shell/git.ts';
import { shellWord } from '../shell/processes.ts';
import { commitOf, gitAt, idOf, isMergedInto, type RunPlace, resultBranch } from './place.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Why a branch cannot be updated, and the command that updates it manually. */
export interface Obstacle {
  readonly reason: string;
  readonly command: string;
}

/** `commit`: the tip of `into`, which has all work of the run. */
export type TakeOutcome =
  | { readonly kind: 'taken'; readonly commit: string }
  | ({ readonly kind: 'by-hand' } & Obstacle)
  /** By `check`. */
  | { readonly kind: 'rejected'; readonly reason: string };

export interface TakeOptions {
  readonly into: string;
  /** Called before the branch moves to `commit`. Returns why it must not. */
  check?(commit: string): Promise<string | undefined>;
}

/**
 * Fast-forwards a branch to the result of a run, creating it if needed. If that is impossible or would overwrite the
 * user's changes, the outcome has the command to run manually.
 *
 * @throws SwarmError BAD_INPUT when the name cannot be that of a branch, or as `moveForward`.
 */
export async function takeResult(place: RunPlace, { check, into }: TakeOptions): Promise<TakeOutcome> {
  const branch = into.replace(/^refs\/heads\//, '');
  const result = resultBranch(place.run);
  const to = (await gitAt(place, ['rev-parse', '--verify', `refs/heads/${result}`])).stdout.trim();
  const from = await commitOf(place, `refs/heads/${branch}`);
  if (from !== undefined && (await isMergedInto(place, to, from))) return { kind: 'taken', commit: from };
  if (from !== undefined && !(await isMergedInto(place, from, to))) {
    const checkout = (await checkoutOf(place, branch)) ?? place.repository;
    const command = `cd ${shellWord(checkout)} && git switch ${shellWord(branch)} && git merge ${result}`;
    return { kind: 'by-hand', reason: `${branch} has commits that are not in the result branch`, command };
  }
  const reason = await check?.(to);
  if (reason !== undefined) return { kind: 'rejected', reason };
  if (from === undefined) {
    await gitAt(place, ['branch', '--no-track', branch, to]);
    return { kind: 'taken', commit: to };
  }
  const obstacle = await moveForward(place, branch, { from, to });
  return obstacle === undefined ? { kind: 'taken', commit: to } : { kind: 'by-hand', ...obstacle };
}

/**
 * Moves a branch forward to `to`, which contains it. Where it is checked out, its files move with it, and only if none of
 * them has changes.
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
  if (checkout === undefined) {
    await gitAt(place, ['update-ref', '-m', 'raft-manager: merge', `refs/heads/${branch}`, to, from]);
    return undefined;
  }
  const command = `git -C ${shellWord(checkout)} merge --ff-only --no-overwrite-ignore ${to}`;
  const status = await runGit(['status', '--porcelain', '--untracked-files=no'], { cwd: checkout });
  if (status.stdout !== '') {
    return { reason: `${branch} is checked out in ${checkout} and has uncommitted changes`, command };
  }
  // By default git replaces an ignored file of the user with a committed one of the same name.
  const merge = ['merge', '--quiet', '--ff-only', '--no-overwrite-ignore', to];
  const { exitCode, output } = await runGit(merge, {
    cwd: checkout,
    exitCodes: [1, 128],
  });
  return exitCode === 0 ? undefined : { reason: `git merge failed in ${checkout}: ${output.trim()}`, command };
}

/** The directory in which a branch is checked out. */
async function checkoutOf(place: Repository, branch: string): Promise<string | undefined> {
  const { stdout } = await gitAt(place, ['worktree', 'list', '--porcelain']);
  const entry = stdout.split('\n\n').find((lines) => lines.split('\n').includes(`branch refs/heads/${branch}`));
  return entry === undefined ? undefined : /^worktree (.+)$/m.exec(entry)?.[1];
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
