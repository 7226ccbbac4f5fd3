/** Cancels a run from outside its host. */
import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import type { RunJson } from '#domain/run/run.ts';
import { hostOf, readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { archiveRun, releaseRun } from '../host/clean-up.ts';
import { keepRunCosts } from '../inspect/costs.ts';
import { stepOptionsOf, syncBranches } from '../land/landing-steps.ts';
import type { NamedRun } from '../project/run.ts';
import { logStore, type RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';

/** Time for the host of a cancelled run to stop its workers. */
const HOST_EXIT_MS: Millis = 30_000;
const POLL_MS: Millis = 50;

/**
 * Cancels the unfinished tasks of a run, and waits for its workers to stop. Branches and worktrees stay.
 *
 * @throws SwarmError WRONG_STATE if it has finished.
 */
export async function cancelRun(run: NamedRun, by: string): Promise<RunJson> {
  const { context, record } = run;
  const { id: runId, key, state } = record;
  if (state === 'cancelled') return record;
  if (state === 'finished') throw new SwarmError('WRONG_STATE', `run ${runId} has already finished`);
  const folder = runFolderOf(context.project, key);
  const latest = await run.connect(async (client) => {
    await client.execute({ kind: 'cancel-run', runId, reason: `the run was cancelled by ${by}` });
    const store = logStore(client, runId);
    // If the run has a host, the host updates the branches and writes the archive.
    const isUnhosted = hostOf(folder) === undefined;
    if (isUnhosted && existsSync(folder.root)) await followLog(context, record, store);
    const cancelled = await store.run();
    await warnOfLanding(context, store);
    if (isUnhosted) await archiveRun(client, folder, cancelled);
    return cancelled;
  });
  const deadline = performance.now() + HOST_EXIT_MS;
  while (hostOf(folder) !== undefined && performance.now() < deadline) await delay(POLL_MS);
  if (hostOf(folder) === undefined) await keepRunCosts(run);
  // A host releases its run itself, and removes the run's order file.
  const order = hostOf(folder) === undefined ? readRunOrder(folder) : undefined;
  if (order?.reportFile !== undefined)
    context.warn(`${order.reportFile} shows the run before the cancel; see "raft-manager runs show ${runId}"`);
  if (order !== undefined) await releaseRun(folder, context, { keep: order.keep === true });
  return latest;
}

/** Tells the user of a landing that the log had decided before the cancel. A replaced host may have completed it, or still do so. */
async function warnOfLanding({ warn }: RunContext, store: RunStore): Promise<void> {
  const { landing } = (await store.queue()) ?? {};
  // The user knows of a part that has landed.
  if (landing === undefined || landing.to === (await store.run()).landedPart?.commit) return;
  warn(
    `the landing of commit ${landing.to.slice(0, 12)} had already begun, so ${landing.into} may have it despite the cancel`,
  );
}

/** Brings the branches of a run up to date with the log, whose last decision may be newer than they are. */
async function followLog(context: RunContext, run: RunJson, store: RunStore): Promise<void> {
  const worktrees = worktreesOf(context.project, run);
  if (worktrees === undefined || !existsSync(worktrees.repository)) return;
  const { signal } = new AbortController();
  const options = stepOptionsOf({
    by: { kind: 'host' },
    context,
    onEvent: () => undefined,
    run,
    signal,
    store,
    worktrees,
  });
  for (const notice of await syncBranches(options)) context.warn(notice);
}
