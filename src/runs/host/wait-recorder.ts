/** Writes to a run's timeline what its host learns from the log, which keeps no times of phases. */
import { isOutageReason } from '#base/errors/reasons.ts';
import { type Activity, openTimeline } from '#base/state/timeline.ts';
import type { AccountHold } from '#domain/commands/command.ts';
import { isAccountPause } from '#domain/machine/hold-code.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import type { RunEvent, RunListener } from '../record/events.ts';
import { recordLoad } from './load-recorder.ts';

/**
 * Returns a listener that records the run's waits in the timeline at `path`. Call it once the log has the run's start.
 * A wait that outlasts the host stays open.
 */
export function recordWaits(path: string): RunListener {
  const endHost = openTimeline(path)('host');
  const sampleLoad = recordLoad(openTimeline(path));
  const waits = new Map<string | undefined, { readonly activity: Activity; end(): void }>();
  const enter = (task: string | undefined, activity: Activity | undefined): void => {
    if (waits.get(task)?.activity === activity) return;
    waits.get(task)?.end();
    if (activity === undefined) waits.delete(task);
    else waits.set(task, { activity, end: openTimeline(path, task)(activity) });
  };
  const pauses = new Map<string, () => void>();
  const onAccount = (account: string, hold: AccountHold | undefined): void => {
    pauses.get(account)?.();
    pauses.delete(account);
    if (hold === undefined) return;
    const activity = isAccountPause(hold.code) ? 'paused' : 'aside';
    pauses.set(account, openTimeline(path)(activity, { cause: `${account}: ${hold.reason}`, until: hold.until }));
  };
  return (event) => {
    sampleLoad();
    for (const { account, hold } of accountChangesIn(event)) onAccount(account, hold);
    if (event.type === 'stopped') endHost();
    if (event.type === 'outage') enter(undefined, event.reason === undefined ? undefined : 'outage');
    for (const task of tasksIn(event)) enter(task.id, waitOf(task));
  };
}

function accountChangesIn(event: RunEvent) {
  const changes = event.type === 'notice' && event.notice.type === 'applied' ? event.notice.events : [];
  return changes.filter((change) => change.type === 'account');
}

function tasksIn(event: RunEvent): readonly TaskJson[] {
  if (event.type === 'tasks') return event.tasks;
  return event.type === 'notice' && event.notice.type === 'applied' ? event.notice.tasks : [];
}

function waitOf({ phase, reason, state }: TaskJson): Activity | undefined {
  if (state === 'parked' || state === 'failed') return 'person';
  if (!isSettled(state) && isOutageReason(reason)) return 'outage';
  if (phase === 'queued-for-merge') return 'queued';
  return phase === 'verifying' ? 'batch' : undefined;
}
