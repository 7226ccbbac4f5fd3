/** A site that fails different tasks in a row stands aside: it is put on a hold that only applies while others can work. */
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import { bareId } from '../task/task-id.ts';
import type { Change, Held } from './change.ts';
import { dropHold, putHold } from './controls.ts';
import { HANDOVER_LEVEL, siteOf, standsAside } from './sites.ts';
import type { Instance } from './state.ts';
import { takersElsewhere } from './takers.ts';

/** Two broken tasks in a row are common enough on a healthy worker. */
const MAX_FAILED_TASKS = 3;
/** Short, because the tasks may be at fault. It doubles with each further task that the site fails. */
const FIRST_PAUSE_MS: Millis = 2 * 60_000;
const MAX_DOUBLINGS = 5;

/** Counts the failure of an attempt against the site of its worker. */
export function countFailure(change: Change, { lease, record }: Held, reason: string): void {
  const { at, state } = change;
  const instance = state.instances.get(lease.holder);
  // A task that has failed before says little about this worker.
  if (instance === undefined || state.level < HANDOVER_LEVEL || record.failures > 0 || record.failedOn) return;
  const site = siteOf(instance, record);
  const others = takersElsewhere(state, instance, record);
  if (others.length === 0 || standsAside(state, site, at)) return;
  const kept = (instance.failed ?? []).slice(1 - MAX_FAILED_TASKS - MAX_DOUBLINGS);
  putFailed(change, instance, [...kept, { site, taskId: record.id }]);
  const failed = [...state.instances.values()].flatMap((one) => one.failed ?? []).filter((one) => one.site === site);
  const count = new Set(failed.map(({ taskId }) => taskId)).size;
  const isOnHold = at < (state.holds.get(site)?.until ?? 0);
  if (count < MAX_FAILED_TASKS || isOnHold || others.every((one) => standsAside(state, siteOf(one, record), at)))
    return;
  putHold(change, site, {
    code: 'FAILING',
    until: at + FIRST_PAUSE_MS * 2 ** Math.min(MAX_DOUBLINGS, count - MAX_FAILED_TASKS),
    reason: clip(`${count} tasks in a row failed there; the last was ${bareId(record.id)}: ${reason}`, MAX_LINE_CHARS),
  });
}

/** A completed task shows that the site of its worker works. */
export function countSuccess(change: Change, { lease, record }: Held): void {
  const instance = change.state.instances.get(lease.holder);
  if (instance !== undefined && change.state.level >= HANDOVER_LEVEL) clearSite(change, siteOf(instance, record));
}

/** Forgets the failures of a site, and ends its pause. */
export function clearSite(change: Change, site: string): void {
  const { holds, instances } = change.state;
  for (const instance of instances.values()) {
    const others = instance.failed?.filter((one) => one.site !== site);
    if (others !== undefined && others.length !== instance.failed?.length) putFailed(change, instance, others);
  }
  if (holds.get(site)?.code === 'FAILING') dropHold(change, site);
}

/** No event, because watchers would take one for a registration. */
function putFailed({ hash, state }: Change, instance: Instance, failed: NonNullable<Instance['failed']>): void {
  state.instances.set(instance.id, { ...instance, failed });
  hash.value({ id: instance.id, failed });
}
