import { once } from 'node:events';
import type { Command } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import { type HostRequest, hostDetached } from '../../runs/host/detach.ts';
import { runContext } from '../run-context.ts';
import { hostInTerminal } from '../run-in-terminal.ts';

/** Hosts a detached run. Its output goes to `host.log` in the run's directory. */
export function defineRunHost(command: Command): void {
  command.action(async () => {
    if (process.send === undefined) throw new SwarmError('BAD_INPUT', 'use "raft-manager run --detach" instead');
    // A full disk must not stop the run.
    for (const stream of [process.stdout, process.stderr])
      stream.removeAllListeners('error').on('error', () => undefined);
    const [request] = (await once(process, 'message')) as [HostRequest];
    const context = { ...(await runContext({ dir: request.dir })), cwd: request.cwd };
    await hostInTerminal(request.run, { context, flags: {} }, (host) => hostDetached(request, host, context));
  });
}
