/** Checks that the filters of a repository work in worktrees. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '../protocol/errors.ts';
import { definedFilters, encrypts, filtersOf, isGitCrypt } from './attributes.ts';
import { oneLine } from './infrastructure.ts';
import { type Git, withIndexOf } from './temporary-index.ts';
import { withTrialCheckout } from './trial-checkout.ts';

/** As in the worktree of a task. */
const TRIAL = { environment: { GIT_LFS_SKIP_SMUDGE: '1' }, exitCodes: [1, 128, 141] };

/**
 * Checks out and cleans one file of each filter that `base` uses. Leaves no file behind.
 *
 * @returns what the user should know about these filters, a note each.
 * @throws SwarmError BAD_INPUT if git fails because of a filter.
 */
export async function checkFilters(repository: string, base: string): Promise<readonly string[]> {
  const samples = await withIndexOf(repository, base, sampleFiles);
  if (samples.size === 0) return [];
  const defined = await definedFilters(repository);
  for (const [filter, file] of samples) {
    const cause = defined.has(filter) ? await tryFilter(repository, { base, file }) : undefined;
    if (cause === undefined) continue;
    throw new SwarmError(
      'BAD_INPUT',
      `git filter "${filter}" of ${file} fails in a new worktree: ${cause}. Install its program on the PATH or correct filter.${filter} in the git configuration; it cannot use untracked files of your checkout`,
    );
  }
  return [...samples].flatMap(([filter, file]) => noteOn({ file, filter, isDefined: defined.has(filter) }) ?? []);
}

/** One regular file for each filter. */
async function sampleFiles(git: Git): Promise<ReadonlyMap<string, string>> {
  const { stdout } = await git(['ls-files', '--stage', '-z', '--', '.', ':(exclude,attr:!filter)']);
  const files = stdout.split('\0').flatMap((entry) => /^100\d+ \S+ 0\t(.+)$/s.exec(entry)?.[1] ?? []);
  return new Map([...(await filtersOf(git, files))].map(([file, filter]) => [filter, file]));
}

/** Returns git's error, if any. */
function tryFilter(
  repository: string,
  { base, file }: { readonly base: string; readonly file: string },
): Promise<string | undefined> {
  return withTrialCheckout(repository, { commit: base }, async (git, path) => {
    const roundTrip = async (checkout: readonly string[]): Promise<string | undefined> => {
      let result = await git(checkout, TRIAL);
      // A sparse checkout may not have the file.
      if (result.exitCode === 0 && existsSync(join(path, file))) result = await git(['hash-object', '--', file], TRIAL);
      return result.exitCode === 0 ? undefined : oneLine(result.output);
    };
    // `git hash-object` does not read them from the index.
    await git(['checkout', '--quiet', '--', ':(glob)**/.gitattributes'], TRIAL);
    if ((await roundTrip(['checkout-index', '--force', '--', file])) === undefined) return undefined;
    // The filter may be a script of the repository, or read other tracked files.
    await git(['read-tree', '--empty']);
    return roundTrip(['reset', '--quiet', '--hard']);
  });
}

function noteOn({ file, filter, isDefined }: { file: string; filter: string; isDefined: boolean }): string | undefined {
  if (filter === 'lfs') {
    return isDefined
      ? 'Git LFS files are checked out as pointers in worktrees. If a task needs them, add setup: git lfs pull'
      : `Git LFS is not set up, so tasks cannot read or change files such as ${file}. If they must, run: git lfs install`;
  }
  if (isDefined || !encrypts(filter)) return undefined;
  const remedy = isGitCrypt(filter) ? 'run: git-crypt unlock' : `configure the filter "${filter}"`;
  return `The repository is locked, so tasks cannot read or change encrypted files such as ${file}. If they must, ${remedy}`;
}
