/** Finds the base branch of a pull request as of the last fetch. It needs neither `gh` nor the network. */

import { listFetchedTargets } from '#work/git/fetched-targets.ts';
import { commitOf, gitAt, isAncestor, type RunPlace } from '#work/git/place.ts';
import type { BaseRemote } from './remotes.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The branch for which a pull request is meant, such as `origin/main`, and its tip. */
export interface PullTarget {
  readonly name: string;
  readonly commit: string;
  /** The remote or URL, and the branch, as `git pull` takes them. */
  readonly pullFrom: readonly [string, string];
}

/** The latest tip of `base`, or else of the default branch, that the user or a plan has fetched. */
export async function findLastFetched(
  place: Repository,
  { name: remote, source }: BaseRemote,
  base: string | undefined,
): Promise<PullTarget | undefined> {
  const fetched = await listFetchedTargets(place);
  for (const branch of base === undefined ? await guessDefaultBranches(place, remote) : [base]) {
    const name = `${remote}/${branch}`;
    let commit = await commitOf(place, `refs/remotes/${name}`);
    for (const own of fetched.filter((one) => one.name === name))
      if (commit === undefined || (await isAncestor(place, commit, own.commit))) commit = own.commit;
    if (commit !== undefined) return { name, commit, pullFrom: [source, branch] };
  }
  return undefined;
}

/** The names that the default branch of `remote` may have. Only a clone records it. */
async function guessDefaultBranches(place: Repository, remote: string): Promise<readonly string[]> {
  const head = await gitAt(place, ['symbolic-ref', '--quiet', `refs/remotes/${remote}/HEAD`], { exitCodes: [1, 128] });
  const name = head.stdout.trim().slice(`refs/remotes/${remote}/`.length);
  return name === '' ? ['main', 'master'] : [name];
}
