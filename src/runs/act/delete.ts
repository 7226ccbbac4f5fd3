/** Removes a run from the history. */
import { existsSync } from 'node:fs';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import { removeRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { removeArchives } from '#work/worktree/files/archive.ts';
import { releaseRemovedCommits } from '#work/worktree/result/removed-commits.ts';
import { removePrivateLog } from '../host/clean-up.ts';
import { takeRunLock } from '../host/lock.ts';
import { keepRunCosts } from '../inspect/costs.ts';
import type { NamedRun } from '../project/run.ts';
import { worktreesOf } from '../record/settings.ts';

/**
 * Removes a run, its tasks, their transcripts, archives and removed commits from the history. Branches, worktrees and its cost file stay.
 *
 * @throws SwarmError WRONG_STATE if it is running.
 */
export async function deleteRun(run: NamedRun): Promise<RunJson> {
  const { context, record } = run;
  const { id: runId, key, state, fence } = record;
  if (state === 'running') {
    throw new SwarmError('WRONG_STATE', `run ${runId} is running; cancel it first: raft-manager runs cancel ${runId}`);
  }
  const folder = runFolderOf(context.project, key);
  const repository = worktreesOf(context.project, record)?.repository;
  const unlock = await takeRunLock(context, key);
  try {
    await keepRunCosts(run);
    if (run.kind === 'project') {
      await run.connect(async (client) => {
        // The log still has the run as running if its host died.
        await client.execute({ kind: 'stop-run', runId, fence }).catch(ifCode('STALE_FENCE'));
        await client.execute({ kind: 'delete-run', runId });
      });
    }
    await removePrivateLog(folder, context);
    removeRun(folder);
    await run.log.reset();
    if (repository !== undefined && existsSync(repository)) {
      await removeArchives(repository, runId);
      await releaseRemovedCommits({ repository, root: '', run: runId });
    }
    new TranscriptFolder(context.project.state).removeRun(key);
  } finally {
    unlock();
  }
  return record;
}
