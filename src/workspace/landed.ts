/** Proves with git alone that work has reached a branch of the user. */
import { gitAt, type RunPlace } from './place.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Local and remote-tracking branches, except those of runs: a result that was only pushed has not landed. */
const USER_BRANCHES = ['--exclude=raft/*', '--branches', '--exclude=*/raft/*', '--remotes'];

/** The paths only select candidates, so a part of them suffices. The limit keeps the command line short. */
const MAX_PATHS = 200;
/** Each candidate costs a merge. A squash is among the first ones, and the end of a rebase among the last. */
const CANDIDATES_PER_END = 10;
/** A forge whose clock is behind may date its commit before the work. */
const CLOCK_SKEW_SECONDS = 3_600;

/**
 * Whether a branch of the user contains the commit `tip` or, after a squash or a rebase, all of its changes. `targets`:
 * the commits to search instead of the user's branches.
 */
export async function hasLanded(
  place: Repository,
  tip: string,
  targets: readonly string[] = USER_BRANCHES,
): Promise<boolean> {
  const own = [tip, '--not', ...targets];
  const [committedAt = ''] = linesOf(await output(place, ['log', '-1', '--format=%ct', ...own, '--']));
  if (committedAt === '') return true;
  const names = await output(place, ['log', '--format=', '--name-only', '--no-renames', '-z', ...own, '--']);
  const paths = [...new Set(names.split('\0'))].filter((path) => path !== '').slice(0, MAX_PATHS);
  const since = `--max-age=${Math.max(0, Number(committedAt) - CLOCK_SKEW_SECONDS)}`;
  const later = ['--literal-pathspecs', 'rev-list', '--reverse', since, ...targets, `^${tip}`, '--', ...paths];
  const commits = linesOf(await output(place, later));
  for (const commit of new Set([...commits.slice(0, CANDIDATES_PER_END), ...commits.slice(-CANDIDATES_PER_END)])) {
    if (await addsNothing(place, { commit, tip })) return true;
  }
  return false;
}

/** Whether merging `tip` into `commit` changes no file. Always false before git 2.38, which cannot tell. */
export async function addsNothing(
  place: Repository,
  { commit, tip }: { readonly commit: string; readonly tip: string },
): Promise<boolean> {
  const merge = await gitAt(place, ['merge-tree', '--write-tree', commit, tip], { exitCodes: [1, 128, 129] });
  return merge.exitCode === 0 && merge.stdout === (await output(place, ['rev-parse', `${commit}^{tree}`]));
}

async function output(place: Repository, args: readonly string[]): Promise<string> {
  return (await gitAt(place, args)).stdout;
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '');
}
