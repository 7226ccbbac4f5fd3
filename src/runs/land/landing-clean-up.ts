/** Removes what a run no longer needs after its landing. */

import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { isInHistory } from '#domain/item/division.ts';
import { runArchivesLines } from '#views/archived-files.ts';
import { requestName } from '#views/request-name.ts';
import { taskBranch } from '#work/git/place.ts';
import { type Cleaned, cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { removeRemoteBranches, supersededBranches } from '#work/worktree/cleanup/remote-branches.ts';
import { listArchives } from '#work/worktree/files/archive.ts';
import { removeSnapshots } from '#work/worktree/result/snapshot-ref.ts';
import { reportSharedState } from '#work/worktree/shared-state/guard.ts';
import type { RunStore } from '../read/run-store.ts';
import { settingsOf } from '../record/settings.ts';
import { remainsLines } from '../result/remains.ts';
import { hasLanded, type LandingOutcome, type RunEnding } from './landing-outcome.ts';
import type { LanderOptions } from './landing-steps.ts';

/**
 * Removes merged worktrees, and the branches unless they are still needed. Adds notices to `outcome` that say what
 * remains, and how to remove it.
 */
export async function cleanUpAfter(
  options: LanderOptions,
  outcome: LandingOutcome,
  ending: RunEnding,
): Promise<LandingOutcome> {
  const { store, worktrees } = options;
  const { repository, run } = worktrees;
  const tasks = await store.tasks();
  // The branches stay until the result is delivered, even if another branch already has it.
  const isNeeded = !hasLanded(outcome) && (ending !== 'complete' || tasks.some(isInHistory));
  const open = ending === 'complete' ? [] : tasks.filter(({ state }) => state !== 'completed' && state !== 'cancelled');
  const resumable = new Set(open.map(({ id }) => taskBranch(run, id)));
  // The worktrees of unfinished tasks are expected to stay.
  const completed = new Set(tasks.filter(({ state }) => state === 'completed').map(({ id }) => id));
  const keptLines = ({ kept }: Cleaned): string[] =>
    kept
      .filter(({ path, task, usedBy }) => path !== null && usedBy === null && task !== null && completed.has(task))
      .map(({ path, reason }) => plain(`kept ${path}: ${reason}`));
  const unfinished = new Set(isNeeded ? [run] : []);
  const remote = settingsOf(options.context.project, options.run).worktrees?.remote;
  // A part that has landed is the user's, who may have rewritten it since.
  const superseded = supersededBranches(tasks.filter(({ isLanded }) => remote !== undefined || isLanded));
  const remains: string[] = [];
  const lines = await cleanWorktrees(repository, { run, resumable, superseded, unfinished })
    .then(async (cleaned) => {
      remains.push(
        ...(isNeeded ? await pullRequestRemains(store, outcome, ending) : await remainsLines(repository, run, cleaned)),
      );
      return keptLines(cleaned);
    })
    .catch(cleanUpWarning);
  const head = remote === undefined || !hasLanded(outcome) ? undefined : (await store.queue())?.head;
  if (remote !== undefined && head !== undefined) {
    lines.push(...(await removeRemoteBranches(worktrees, { head, remote }).then(() => [], cleanUpWarning)));
  }
  if (remote !== undefined && !isNeeded)
    lines.push(...(await removeSnapshots(worktrees, remote, superseded).then(() => [], cleanUpWarning)));
  // The log has the archives of other machines. It lacks one whose worker stopped before it could report.
  const logged = tasks.flatMap((task) => (task.archived === undefined ? [] : [{ task: task.id, ...task.archived }]));
  const all = [...logged, ...(await listArchives(repository, run))];
  const archived = [...new Map(all.map((archive) => [archive.location, archive])).values()];
  const archives = runArchivesLines(archived);
  const housekeeping = [...archives, ...remains];
  const sharedGitState = await reportSharedState(worktrees);
  const warnings = sharedGitState.map((text) => `warning: ${plain(text)}`);
  return {
    ...outcome,
    notices: [...warnings, ...lines, ...housekeeping, ...outcome.notices],
    ...(housekeeping.length > 0 && { housekeeping }),
    ...(warnings.length > 0 && { sharedGitState }),
    ...(archived.length > 0 && { archived }),
  };
}

/**
 * Advice on removing the branches of a pull request. A follower removes them itself, so only a pull request without one
 * gets the advice.
 */
async function pullRequestRemains(
  store: RunStore,
  { kind, target }: LandingOutcome,
  ending: RunEnding,
): Promise<readonly string[]> {
  const { follow, id, pulls } = await store.run();
  if (kind !== 'proposed' || ending !== 'complete') return [];
  // Git cannot tell from the parts that the whole result has been decided on.
  if (pulls !== undefined)
    return [
      `to remove the branches once each pull request is merged or closed: raft-manager worktrees clean --run ${id} --force`,
    ];
  if (follow !== undefined) return [];
  return [
    `to remove the branches once the ${requestName(target.pullRequest)} is merged: git fetch --all && raft-manager worktrees clean`,
  ];
}

/**
 * Turns the error of a clean-up into a warning, because it must not hide that the result has landed. Throws `error`
 * unless it is operational.
 */
function cleanUpWarning(error: unknown): string[] {
  ifSwarmError(error);
  return [plain(`warning: cannot clean up: ${messageOf(error)}; run "raft-manager worktrees clean"`)];
}
