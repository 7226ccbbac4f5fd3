/** Brings a run to its report on the machine of its user, also if a stand-in has hosted it meanwhile. */

import { messageOf } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { SUCCESSION_LEVEL } from '#consensus/tasks/run/succession.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { landingOf } from '../land/landing-outcome.ts';
import { landOnReturn } from '../land/returned.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { Catalog } from '../read/catalog.ts';
import { logStore, type RunStore } from '../read/run-store.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { outageLimitOf, worktreesOf } from '../record/settings.ts';
import { withRunClient } from './connect.ts';
import { type Execution, HostedRun, type LostRun } from './hosted-run.ts';
import { type RunReport, readPatches } from './report.ts';
import { replacedError } from './shared-host.ts';

/**
 * Hosts the run. If it loses the run to a stand-in or a partition, it takes the run back once the log responds, or else lands
 * what the stand-in has finished.
 *
 * @throws SwarmError as `HostedRun.execute`; ALREADY_RUNNING if a user has resumed the run on another machine.
 */
export async function hostUntilReport(planned: PlannedRun, execution: Execution): Promise<RunReport> {
  const startedAt = Date.now();
  for (let run = planned; ; ) {
    const outcome = run.duty === 'deliver' ? undefined : await new HostedRun(run, execution).execute();
    if (outcome !== undefined && !('isLost' in outcome)) return { ...outcome, durationMs: Date.now() - startedAt };
    const key = run.key;
    const current = await (outcome === undefined ? readRun(key, execution) : readAfterLoss(run, outcome, execution));
    if (current.endedAt !== null) {
      const report = await withLog(key, execution, (client) => reportOf(run, logStore(client, current.id), execution));
      return { ...report, durationMs: Date.now() - startedAt };
    }
    execution.context.warn(`connected to the swarm again; this process continues run ${current.id}`);
    const resumedIn = (await new Catalog(execution.context).run(key)).log.folder.root;
    run = { ...run, changed: [], duty: 'host', name: current.id, resumedIn, staleFence: current.fence };
  }
}

async function withLog<T>(key: string, { context }: Execution, use: (client: TaskClient) => Promise<T>): Promise<T> {
  return withRunClient(context, await new Catalog(context).run(key), use);
}

/**
 * Reads the run and the log level from the running swarm, because the files of a stopped one may be behind the other
 * machines.
 */
async function readRun(key: string, { context }: Execution): Promise<RunJson & { readonly level: number }> {
  const entry = await new Catalog(context).run(key);
  return withRunClient(context, entry, async (client) => {
    const { level } = await client.query({ kind: 'overview' });
    return { ...(await logStore(client, entry.run.id).run()), level };
  });
}

/**
 * Reads a run that this host has lost, waiting for the log up to the outage limit.
 *
 * @throws SwarmError unless the run still belongs to the user of this machine.
 */
async function readAfterLoss(run: PlannedRun, { error, fence }: LostRun, execution: Execution): Promise<RunJson> {
  if (run.duty === 'stand-in' || execution.signal.aborted) throw error;
  const current = await waitOutOutage(
    () => readRun(run.key, execution),
    { ...hostWaitOptions(execution), limitMs: outageLimitOf(run.settings) },
    (failure) => (isRetriable(failure) ? { cause: 'network', detail: messageOf(failure) } : undefined),
  ).catch((failure: unknown) => Promise.reject(isRetriable(failure) ? error : failure));
  const standsInFor = current.sharing?.standsInFor;
  // Without a fence, the run has ended just before a user could resume it.
  if (fence === undefined ? standsInFor === undefined : current.level < SUCCESSION_LEVEL) throw error;
  if (fence === undefined || current.fence === fence || standsInFor === machineName()) return current;
  throw replacedError({ runId: current.id, fence });
}

/** Builds the report of a run that has stopped or ended under another host, after delivering its result if that is due. */
async function reportOf(
  planned: PlannedRun,
  store: RunStore,
  execution: Execution,
): Promise<Omit<RunReport, 'durationMs'>> {
  const { context, onEvent, signal, withPatches } = execution;
  const before = await store.run();
  onEvent({ type: 'started', runId: before.id, folder: (await new Catalog(context).run(before.key)).log.folder });
  const landing = landingOf(await landOnReturn(context, store, { onEvent, settings: planned.settings, signal }));
  const [run, tasks] = [await store.run(), await store.tasks()];
  const worktrees = withPatches ? worktreesOf(context.project, run) : undefined;
  const changes = worktrees && (await readPatches(worktrees, tasks));
  const swarm = { swarm: run.key, coordinator: null, term: 0, elections: 0 };
  return { run, tasks, ...swarm, exhausted: run.budget.exhausted, landing, ...present({ changes }) };
}
