/**
 * A worker that cannot work stands aside, and a hold shows why. A site that fails different tasks in a row pauses while
 * others can work. A helper that is unfit for a run is excluded from it, even if no other worker is left.
 */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import { vacate } from '../queue/queue-lease.ts';
import type { RunRecord } from '../run/run-record.ts';
import { isExcluded } from '../run/sharing.ts';
import { bareId } from '../task/task-id.ts';
import type { Change, Held } from './change.ts';
import { dropHold, putHold } from './holds.ts';
import { cloneName, siteOf, standsAside } from './sites.ts';
import type { Instance } from './state.ts';
import { takersElsewhere } from './takers.ts';

/** Two broken tasks in a row are common enough on a healthy worker. */
const MAX_FAILED_TASKS = 3;
/** Short, because the tasks may be at fault. It doubles with each further task that the site fails. */
const FIRST_PAUSE_MS: Millis = 2 * 60_000;
const MAX_DOUBLINGS = 5;
/** The latest time that a `Date` can have. */
const NEVER: Millis = 8.64e15;

/** The code of a failure by which a helper says that it can neither do the tasks of a run nor hold its merge queue. */
export const UNFIT_FOR_RUN = 'UNFIT_FOR_RUN';

/** Counts the failure of an attempt against the site of its worker. */
export function countFailure(change: Change, { lease, record }: Held, { code, reason }: CommandOf<'fail'>): void {
  const { at, state } = change;
  const instance = state.instances.get(lease.holder);
  // A task that has failed before says little about this worker.
  if (instance === undefined || !applies('standAside', state) || record.failures > 0 || record.failedOn) return;
  const site = siteOf(instance, record);
  const others = takersElsewhere(state, instance, record);
  if (others.length === 0 || standsAside(state, site, at)) return;
  const kept = (instance.failed ?? []).slice(1 - MAX_FAILED_TASKS - MAX_DOUBLINGS);
  amend(change, instance, { failed: [...kept, { site, taskId: record.id }] });
  const failed = [...state.instances.values()].flatMap((one) => one.failed ?? []).filter((one) => one.site === site);
  const count = new Set(failed.map(({ taskId }) => taskId)).size;
  const isOnHold = at < (state.holds.get(site)?.until ?? 0);
  const isEmpty = code === 'BILLING' && applies('standAsideWithoutCredit', state);
  const limit = isEmpty ? 1 : MAX_FAILED_TASKS;
  if (count < limit || isOnHold || others.every((one) => standsAside(state, siteOf(one, record), at))) return;
  const cause = isEmpty
    ? 'its account has no credit'
    : `${count} tasks in a row failed there; the last was ${bareId(record.id)}`;
  putHold(change, site, {
    code: 'FAILING',
    until: at + FIRST_PAUSE_MS * 2 ** Math.min(MAX_DOUBLINGS, count - limit),
    reason: clip(`${cause}: ${reason}`, MAX_LINE_CHARS),
  });
}

/** A completed task shows that the site of its worker works. */
export function countSuccess(change: Change, { lease, record }: Held): void {
  const instance = change.state.instances.get(lease.holder);
  if (instance !== undefined && applies('standAside', change.state)) clearSite(change, siteOf(instance, record));
}

/** Forgets the failures of a site, and ends its pause. */
export function clearSite(change: Change, site: string): void {
  const { holds, instances } = change.state;
  for (const instance of instances.values()) {
    const others = instance.failed?.filter((one) => one.site !== site);
    if (others !== undefined && others.length !== instance.failed?.length) amend(change, instance, { failed: others });
  }
  if (holds.get(site)?.code === 'FAILING') dropHold(change, site);
}

/** Excludes the worker of an attempt from its run, with the others that have its clone and agent, and so lack the same. */
export function excludeFromRun(change: Change, { lease, record }: Held, reason: string): void {
  const { instances, queues, runs } = change.state;
  const [instance, run] = [instances.get(lease.holder), runs.get(record.runId ?? '')];
  if (instance === undefined || run === undefined) return;
  const isCurrent = (fence: number): boolean => [...runs.values()].some((one) => isOpen(one) && one.fence === fence);
  for (const one of instances.values()) {
    if (one.runKey !== undefined || one.agent !== instance.agent || cloneName(one) !== cloneName(instance)) continue;
    amend(change, one, { declined: [...new Set([...(one.declined ?? []).filter(isCurrent), run.fence])] });
    // A worker takes the queue as soon as it is assigned a task.
    const queue = queues.get(run.id);
    if (queue?.lease?.holder === one.id) vacate(change, queue);
  }
  const hold = { code: 'UNFIT', until: NEVER, reason: clip(reason, MAX_LINE_CHARS), runId: run.id } as const;
  putHold(change, exclusionName(instance, run), hold);
}

/** A change of host has repaired no machine, so the exclusions from `run` continue under its new `fence`. */
export function keepExclusions(change: Change, run: RunRecord, fence: number): void {
  replaceExclusions(change, run, [fence]);
}

/** Lets all helpers try the run again. */
export function endExclusions(change: Change, run: RunRecord): void {
  if (applies('lastingExclusions', change.state)) replaceExclusions(change, run, []);
}

function replaceExclusions(change: Change, run: RunRecord, fences: readonly number[]): void {
  for (const one of change.state.instances.values()) {
    const others = one.declined?.filter((fence) => fence !== run.fence) ?? [];
    if (isExcluded(one, run)) amend(change, one, { declined: [...others, ...fences] });
  }
}

/** Drops the holds of exclusions that have ended. That of a machine which is down stays. Runs after every command. */
export function dropEndedExclusions(change: Change): void {
  const { holds, instances, runs } = change.state;
  for (const { account, code, runId = '' } of holds.values()) {
    if (code !== 'UNFIT') continue;
    const run = runs.get(runId);
    if (run === undefined || !isOpen(run)) {
      // An event would announce that the machine is available again.
      holds.delete(account);
      change.hash.value(account);
      continue;
    }
    const workers = [...instances.values()].filter((one) => exclusionName(one, run) === account);
    if (workers.length > 0 && !workers.some((one) => isExcluded(one, run))) dropHold(change, account);
  }
}

function isOpen({ phase }: RunRecord): boolean {
  return phase === 'running' || phase === 'landing';
}

function exclusionName(instance: Instance, { id }: RunRecord): string {
  return `${cloneName(instance)} (run ${id})`;
}

/** No event, because watchers would take one for a registration. */
function amend({ hash, state }: Change, instance: Instance, fields: Pick<Instance, 'declined' | 'failed'>): void {
  state.instances.set(instance.id, { ...instance, ...fields });
  hash.value({ id: instance.id, ...fields });
}
