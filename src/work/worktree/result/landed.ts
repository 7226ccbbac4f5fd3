/** Proves with git alone that work has reached a branch of the user. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { EXCLUDE_PREFIXED, gitAt, type RunPlace } from '../../git/place.ts';
import { MERGE_FILE_EXIT_CODES, withIndexOf } from '../../git/temporary-index.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Local and remote-tracking branches, except those of runs: a result that was only pushed has not landed. */
export const USER_BRANCHES = [
  ...['--exclude=raft/*', EXCLUDE_PREFIXED, '--branches'],
  ...['--exclude=*/raft/*', EXCLUDE_PREFIXED, '--remotes'],
];

/** The most paths that select candidate commits. Some of the paths suffice, and the limit keeps the command line short. */
const MAX_PATHS = 200;
/**
 * How many of the oldest and of the newest candidate commits are tried. Each costs a merge. A squash is among the first
 * ones, and the end of a rebase among the last.
 */
const CANDIDATES_PER_END = 10;
/** How much older than the work a candidate may be: a forge whose clock is behind may date its commit earlier. */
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
  const [committedAt = ''] = nonEmptyLines(await output(place, ['log', '-1', '--format=%ct', ...own, '--']));
  if (committedAt === '') return true;
  const names = await output(place, ['log', '--format=', '--name-only', '--no-renames', '-z', ...own, '--']);
  const paths = [...new Set(names.split('\0'))].filter((path) => path !== '').slice(0, MAX_PATHS);
  const since = `--max-age=${Math.max(0, Number(committedAt) - CLOCK_SKEW_SECONDS)}`;
  const later = ['--literal-pathspecs', 'rev-list', '--reverse', since, ...targets, `^${tip}`, '--', ...paths];
  const commits = nonEmptyLines(await output(place, later));
  for (const commit of new Set([...commits.slice(0, CANDIDATES_PER_END), ...commits.slice(-CANDIDATES_PER_END)])) {
    if (await addsNothing(place, { commit, tip })) return true;
  }
  return false;
}

/** Whether merging `tip` into `commit` changes no file. */
export async function addsNothing(
  place: Repository,
  { commit, tip }: { readonly commit: string; readonly tip: string },
): Promise<boolean> {
  const merge = await gitAt(place, ['merge-tree', '--write-tree', commit, tip], { exitCodes: [1, 128, 129] });
  if (merge.exitCode > 1) return addsNothingToIndex(place, { commit, tip });
  return merge.exitCode === 0 && merge.stdout === (await output(place, ['rev-parse', `${commit}^{tree}`]));
}

/**
 * Implements `addsNothing` for git before 2.38, which lacks `merge-tree --write-tree`. It does not follow renames, and
 * returns false for them.
 */
async function addsNothingToIndex(
  place: Repository,
  { commit, tip }: { readonly commit: string; readonly tip: string },
): Promise<boolean> {
  const bases = await gitAt(place, ['merge-base', '--all', commit, tip], { exitCodes: [1, 128] });
  const [base, ...others] = nonEmptyLines(bases.stdout);
  if (base === undefined || others.length > 0) return false;
  return withIndexOf(place.repository, commit, async (git, folder) => {
    await git(['read-tree', '-i', '-m', '--aggressive', base, commit, tip]);
    const changes = await git(['diff-index', '--cached', '--no-renames', '--name-status', commit]);
    if (nonEmptyLines(changes.stdout).some((line) => !line.startsWith('U'))) return false;
    const { stdout } = await git(['ls-files', '--unmerged', '-z']);
    // This matches the three stages of a regular file whose mode in `tip` is that of the base or of `commit`.
    const file = /(100\d+) (\w+) 1\t([^\0]+)\0(100\d+) (\w+) 2\t\3\0(?:\1|\4) (\w+) 3\t\3\0/gy;
    if (stdout.replace(file, '') !== '') return false;
    for (const [, , ancestor = '', , , ours = '', theirs = ''] of stdout.matchAll(file)) {
      const names: string[] = [];
      for (const blob of [ours, ancestor, theirs]) names.push((await git(['unpack-file', blob])).stdout.trim());
      const merged = join(folder, names[0] ?? '');
      const before = await readFile(merged);
      const { exitCode } = await git(['merge-file', ...names], { exitCodes: MERGE_FILE_EXIT_CODES });
      if (exitCode !== 0 || !before.equals(await readFile(merged))) return false;
    }
    return true;
  });
}

async function output(place: Repository, args: readonly string[]): Promise<string> {
  return (await gitAt(place, args)).stdout;
}

function nonEmptyLines(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '');
}
