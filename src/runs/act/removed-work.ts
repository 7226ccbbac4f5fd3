/** Finds the work on an unmet item that the result does not have. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { isNeeded, listNeededCommits } from '#domain/item/needs.ts';
import { nameItem } from '#views/item-names.ts';
import { commitOf, type RunPlace, taskBranch } from '#work/git/place.ts';
import { fetchObjects } from '#work/git/remote-refs.ts';
import { findWork } from '#work/worktree/diff/task-work.ts';
import type { FoundItem } from '../project/items.ts';
import { settingsOf } from '../record/settings.ts';

/**
 * The git commands that print the commits which were taken out, and the work of the item's unmerged tasks. A coder may run
 * them without a grant. Warns of commits that are gone.
 */
export async function listRemovedWork({ item, run }: FoundItem): Promise<readonly string[]> {
  const { context, record } = run;
  const { worktrees } = settingsOf(context.project, record);
  if (worktrees === undefined) return [];
  const place = { ...worktrees, run: record.id };
  const remote = worktrees.pullRequest?.remote ?? worktrees.remote;
  const commands: string[] = [];
  const tasks = await run.tasks();
  const groundwork = listNeededCommits(item.id, tasks).filter(
    (one) => one.item === undefined && !isNeeded(one.commit, record.goal?.items ?? []),
  );
  for (const { commit } of [...groundwork, ...(item.commits ?? [])]) {
    if (await obtainCommit(place, { commit, remote })) commands.push(`git show --first-parent -m ${commit}`);
    else
      context.warn(
        `commit ${commit.slice(0, 12)} of ${nameItem(item.id, record.goal?.items)} is gone, so the follow-up starts without it`,
      );
  }
  for (const { commit: logged, id } of tasks.filter((one) => item.tasks.includes(one.id) && !one.merged)) {
    const commit = (await commitOf(place, `refs/heads/${taskBranch(record.id, id)}`)) ?? logged;
    const work = await findWork({ id, commit, worktree: (await run.spec(id))?.worktree ?? null }, place.repository);
    if (work?.start != null && work.start !== commit) commands.push(`git diff ${work.start} ${commit}`);
  }
  return commands;
}

/** Whether the repository has `commit`, if need be after a fetch. Git prunes the commits of a squashed pull request, but a forge keeps them. */
async function obtainCommit(
  place: RunPlace,
  { commit, remote }: { readonly commit: string; readonly remote: string | undefined },
): Promise<boolean> {
  if (remote !== undefined && (await commitOf(place, commit)) === undefined)
    await fetchObjects(place, [commit], { remote }).catch(ifSwarmError);
  return (await commitOf(place, commit)) !== undefined;
}
