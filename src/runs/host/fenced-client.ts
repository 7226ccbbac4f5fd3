/** The client of a host, whose commands have no effect once another host has its run. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { RunFence, TaskCommand } from '#domain/commands/command.ts';
import { HOST_COMMANDS, whyFenced } from '#domain/run/host-fence.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { ExecuteOptions } from '#swarm/port.ts';

/**
 * Adds the fence `held` to the `HOST_COMMANDS`. `onReplaced` is called before a command fails with STALE_FENCE because
 * of another host.
 */
export function fencedClient(client: TaskClient, held: RunFence, onReplaced: () => void): TaskClient {
  const checkFence = async ({ kind }: TaskCommand, options: ExecuteOptions | undefined): Promise<void> => {
    const [run] = await client.query({ kind: 'runs', runId: held.runId }, options);
    if (run !== undefined && run.fence !== held.fence) onReplaced();
    const refusal = run && whyFenced(kind, held, run);
    if (refusal !== undefined) throw new SwarmError(refusal.code, refusal.message);
  };
  return {
    query: (query, options) => client.query(query, options),
    async execute(command, options) {
      if (!HOST_COMMANDS.has(command.kind)) return client.execute(command, options);
      try {
        return await client.execute<typeof command>({ ...command, hostFence: held }, options);
      } catch (error) {
        // The stale fence may instead be that of the merge queue.
        if (hasCode(error, 'STALE_FENCE')) await checkFence(command, options);
        throw error;
      }
    },
  };
}
