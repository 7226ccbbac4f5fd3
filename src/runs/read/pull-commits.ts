/** Fetches the commits of earlier pull requests. After a squash or a rejection, and once the branch is deleted, a fresh clone lacks them. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { asLines } from '#base/values/text.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { pullNumberIn } from '#integrations/import/proposal.ts';
import { baseRemoteOf, pushRemoteOf } from '#integrations/pull-request/remotes.ts';
import type { RunPlace } from '#work/git/place.ts';
import { fetchObjects } from '#work/git/remote-refs.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';

/**
 * Fetches `refs/pull/N/head`, which GitHub keeps for ever, for each fixed try whose commits are missing. A failure is ignored: a
 * revert then goes unnoticed, and agents get no patch of the earlier try.
 */
export async function fetchPullCommits(place: Pick<RunPlace, 'repository'>, tries: readonly IssueTry[]): Promise<void> {
  const proposed = tries.filter(({ outcome, pullRequest }) => outcome === 'fixed' && pullRequest !== undefined);
  if (proposed.length === 0) return;
  try {
    const wanted = asLines(proposed.flatMap(({ commits }) => commits));
    const log = await readLog(place, ['--no-walk', '--ignore-missing', '--stdin'], wanted);
    const refs = proposed
      .filter(({ commits }) => !commits.every((commit) => log.some(({ id }) => id.startsWith(commit))))
      .map(({ pullRequest = '' }) => `refs/pull/${pullNumberIn(pullRequest)}/head`);
    if (refs.length === 0) return;
    const { source } = await baseRemoteOf(place, await pushRemoteOf(place.repository));
    await fetchObjects(place, [...new Set(refs)], { remote: source });
  } catch (error) {
    ifSwarmError(error);
  }
}
