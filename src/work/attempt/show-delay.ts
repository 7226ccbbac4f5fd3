import { tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import type { CommandLog } from '../merge-queue/port.ts';
import type { TaskLease } from './port.ts';

/**
 * Shows why an attempt waits, or with an undefined `reason` that it no longer does. This is only for display, so a failure
 * is ignored.
 */
export async function showDelay(
  lease: Pick<TaskLease, 'claim'>,
  log: CommandLog,
  { phase, reason }: { readonly phase: 'review' | 'setup' | 'working'; readonly reason: string | undefined },
): Promise<void> {
  const command = { kind: 'report-phase', ...lease.claim, phase, ...present({ waitsFor: reason }) } as const;
  await tolerate(() => log.execute(command));
}
