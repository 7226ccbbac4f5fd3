/** Renews and releases the leases of workers outside the swarm. Hooks load this file, so it imports no schemas. */
import { SwarmError } from '#base/errors/errors.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { ExecuteOptions } from '#swarm/port.ts';

/** Extends a claim by one lease period. @throws SwarmError STALE_FENCE */
export async function renewClaim(run: TaskClient, { fence, taskId }: TaskFence): Promise<void> {
  const { stale } = await run.execute({ kind: 'renew', tasks: [{ taskId, fence }], reservations: [] });
  for (const { why } of stale) throw new SwarmError('STALE_FENCE', why);
}

/** Releases all tasks and reservations of `holders`. Returns the log index at which they were listed. */
export async function releaseLeases(
  run: TaskClient,
  { holders, reason }: { readonly holders: readonly string[]; readonly reason: string },
  options?: ExecuteOptions,
): Promise<number> {
  const brief = await run.query({ kind: 'brief', holders, capabilities: [], since: null }, options);
  const reserved = brief.reservations.filter(({ holder }) => holders.includes(holder));
  // Leases that expired or were released meanwhile are refused, which is harmless.
  await Promise.allSettled([
    ...brief.held.map(({ id, fence }) => run.execute({ kind: 'release', taskId: id, fence, reason }, options)),
    ...reserved.map(({ id, fence }) => run.execute({ kind: 'release-reservation', reservationId: id, fence }, options)),
  ]);
  return brief.appliedIndex;
}
