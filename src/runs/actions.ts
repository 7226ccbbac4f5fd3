/** What a user can do to a run from outside its host: cancel and delete it. */

import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { hostOf, readRunOrder, removeRun, runFolderOf } from '../swarm/data-dir/run-folder.ts';
import { TranscriptFolder } from '../swarm/data-dir/transcript-folder.ts';
import type { RunJson } from '../tasks/run.ts';
import { removeArchives } from '../workspace/archive.ts';
import { type RunEntry, withCatalog } from './catalog.ts';
import { archiveRun, releaseRun, removePrivateLog } from './clean-up.ts';
import { withRunClient } from './connect.ts';
import type { RunContext } from './context.ts';
import { keepRunCosts } from './costs.ts';
import { Lander } from './landing.ts';
import { takeRunLock } from './lock.ts';
import { logStore, type RunStore } from './run-store.ts';
import { worktreesOf } from './settings.ts';

/** Time for the host of a cancelled run to stop its workers. */
const HOST_EXIT_MS: Millis = 30_000;
const POLL_MS: Millis = 50;

function findEntry(context: RunContext, name: string): Promise<RunEntry> {
  return withCatalog(context, (catalog) => catalog.run(name));
}

/**
 * Cancels the unfinished tasks of a run, and waits for its workers to stop. Branches and worktrees stay.
 *
 * @throws SwarmError UNKNOWN_RUN; WRONG_STATE if it has finished.
 */
export async function cancelRun(context: RunContext, name: string, by: string): Promise<RunJson> {
  const entry = await findEntry(context, name);
  const { id: runId, key, state } = entry.run;
  if (state === 'cancelled') return entry.run;
  if (state === 'finished') throw new SwarmError('WRONG_STATE', `run ${runId} has already finished`);
  const folder = runFolderOf(context.project, key);
  const run = await withRunClient(context, entry, async (client) => {
    await client.execute({ kind: 'cancel-run', runId, reason: `the run was cancelled by ${by}` });
    const store = logStore(client, runId);
    // Otherwise the host does this.
    const isUnhosted = hostOf(folder) === undefined;
    if (isUnhosted && existsSync(folder.root)) await followLog(context, entry.run, store);
    const cancelled = await store.run();
    if (isUnhosted) await archiveRun(client, folder, cancelled);
    return cancelled;
  });
  const deadline = performance.now() + HOST_EXIT_MS;
  while (hostOf(folder) !== undefined && performance.now() < deadline) await delay(POLL_MS);
  if (hostOf(folder) === undefined) await keepRunCosts(context, key);
  // A host does this itself, and removes the order.
  const order = hostOf(folder) === undefined ? readRunOrder(folder) : undefined;
  if (order !== undefined) await releaseRun(folder, context, { keep: order.keep === true });
  return run;
}

/** The last decision of a run may be newer than its branches. */
async function followLog(context: RunContext, run: RunJson, store: RunStore): Promise<void> {
  const worktrees = worktreesOf(context.project, run);
  if (worktrees === undefined || !existsSync(worktrees.repository)) return;
  const { signal } = new AbortController();
  const lander = new Lander({ context, hasEnded: false, onEvent: () => undefined, run, signal, store, worktrees });
  for (const notice of await lander.follow()) context.warn(notice);
}

/**
 * Removes a run, its tasks, their transcripts and archives from the history. Branches, worktrees and its cost file stay.
 *
 * @throws SwarmError UNKNOWN_RUN; WRONG_STATE if it is running.
 */
export async function deleteRun(context: RunContext, name: string): Promise<RunJson> {
  const entry = await findEntry(context, name);
  const { id: runId, key, state, fence } = entry.run;
  if (state === 'running') {
    throw new SwarmError('WRONG_STATE', `run ${runId} is running; cancel it first: raft-manager runs cancel ${runId}`);
  }
  const folder = runFolderOf(context.project, key);
  const repository = worktreesOf(context.project, entry.run)?.repository;
  const unlock = await takeRunLock(context, key);
  try {
    await keepRunCosts(context, key);
    if (entry.kind === 'project') {
      await withRunClient(context, entry, async (client) => {
        // The log still has the run as running if its host died.
        await client.execute({ kind: 'stop-run', runId, fence }).catch(ifCode('STALE_FENCE'));
        await client.execute({ kind: 'delete-run', runId });
      });
    }
    await removePrivateLog(folder, context);
    removeRun(folder);
    if (repository !== undefined && existsSync(repository)) await removeArchives(repository, runId);
    new TranscriptFolder(context.project.state).removeRun(key);
  } finally {
    unlock();
  }
  return entry.run;
}
