/** Gives a worktree the state in which an attempt on another machine has left its own. */

import { hasKind, reworded } from '#base/errors/errors.ts';
import { RESTORED_WORK } from '#prompts/feedback.ts';
import { gitIn, isAncestor, treeOf } from '../../git/place.ts';
import { withIndexCopy } from '../../git/temporary-index.ts';
import { catchUpWithHead } from '../../worktree/commit/catch-up.ts';
import { archiveOverwritten } from '../../worktree/files/archive.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';
import { ownStart } from '../../worktree/record/task-start.ts';
import { pushedCommit } from '../../worktree/result/remote.ts';
import { fetchSnapshot, snapshotRef, type WorkSnapshot } from '../../worktree/result/snapshot-ref.ts';
import { despiteOutages } from '../delivery/outages.ts';
import { returnToCommit } from '../delivery/second-pass.ts';
import { endSetupDaemons, setUpWorktree } from '../delivery/worktree-setup.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import { snapshotRemoteOf } from './pusher.ts';

/**
 * Restores the task's snapshot as uncommitted changes if it is later than the work in the worktree, which is archived.
 * Repeatable until an agent works there. Returns the attempt to continue with, and what its agent must be told.
 *
 * @throws SwarmError if the snapshot cannot be restored, because starting without it would overwrite it.
 */
export async function restoreSnapshot(
  attempt: ActiveAttempt,
): Promise<{ readonly attempt: ActiveAttempt; readonly message?: string }> {
  const { merger, report, signal, task, worktree } = attempt;
  const { branch, place, record } = worktree;
  const remote = snapshotRemoteOf(attempt);
  if (remote === undefined || task.phase === 'verifying') return { attempt };
  const { snapshot } = await merger.patiently(() => fetchSnapshot(worktree, { remote, signal }));
  const { agentFence = 0, claim, isRevising } = (await readRecord(record)) ?? {};
  if (snapshot === undefined || snapshot.fence <= Math.max(agentFence, claim?.fence ?? 0)) return { attempt };

  const pushed = await pushedCommit(worktree, remote);
  const isOutdated = pushed !== undefined && pushed !== snapshot.pushed;
  const isOfEndedPass = snapshot.writer === 'second-pass' && task.secondPass?.state !== 'due';
  if (isOutdated || isOfEndedPass || snapshot.tree === (await treeOf(place, snapshot.tip))) {
    // The other machine has pushed all its work that counts, and older work here must not replace that.
    if (pushed !== undefined && (isRevising || !(await isAncestor(place, pushed, `refs/heads/${branch}`))))
      await resetTo(attempt, pushed);
    return { attempt };
  }
  // Only a run on clean files shows whether a later failure of `setup` is due to this machine or to the work.
  if (worktree.isNew) await setUpWorktree(attempt, 'fresh');
  await despiteOutages(attempt, () => checkOut(attempt, snapshot)).catch((error: unknown) => {
    if (!hasKind(error, 'git')) throw error;
    const remedy = `to start without it, run "git push ${remote} :${snapshotRef(worktree)}" and retry`;
    throw reworded(error, `cannot restore the snapshot of the task; ${remedy}: ${error.message}`);
  });
  report('restored the unfinished work of an earlier attempt from its snapshot\n');
  return { attempt: { ...attempt, worktree: { ...worktree, isNew: false } }, message: RESTORED_WORK };
}

/** Moves the worktree to `commit`, and forgets what its record says about the former commits. */
async function resetTo(attempt: ActiveAttempt, commit: string): Promise<void> {
  const { worktree } = attempt;
  await endSetupDaemons(attempt);
  // Only the task's own work is archived, although the worktree may have started from a later result.
  const head = (await gitIn(worktree, ['rev-parse', 'HEAD'])).stdout.trim();
  await returnToCommit(attempt, commit, head === commit ? head : await ownStart(worktree, head));
  await changeRecord(worktree.record, { message: undefined, starts: undefined });
}

async function checkOut(attempt: ActiveAttempt, { pushed, start, tip, tree }: WorkSnapshot): Promise<void> {
  const { confinement, environment, signal, spec, worktree } = attempt;
  await resetTo(attempt, tip);
  await changeRecord(worktree.record, { isRevising: true, starts: tip === pushed ? undefined : [tip] });
  // Repeating the merge puts its conflicts on record, so that none passes unresolved.
  await catchUpWithHead(worktree, { head: start, base: spec.base, confinement, environment, signal });
  await archiveOverwritten(worktree, [tree]);
  await withIndexCopy(worktree, (git) => git(['read-tree', '--reset', '-u', tree]), signal);
}
