import { present } from '../protocol/present.ts';
import { SwarmClient } from '../swarm/client/client.ts';
import { findSwarmOrJoined } from '../swarm/data-dir/discovery.ts';
import { openProject } from '../swarm/data-dir/state-folder.ts';
import type { Notice, Swarm } from '../swarm/port.ts';
import { parseCommand } from '../tasks/schema.ts';

export interface ConnectOptions {
  /** State folder; default: `.raft-manager` of the current folder's project, or `RAFT_MANAGER_DIR`. */
  readonly dir?: string;
  /** Shows in the logs of the nodes. Letters, digits, dots, underscores, dashes. */
  readonly name?: string;
  /** Called with everything that is applied from now on, in log order. */
  onNotice?(notice: Notice): void;
  /** With `onNotice`: notices may be missing, after a change of link or a snapshot. Query again. */
  onRelinked?(): void;
}

/**
 * Connects a program to the swarm of a project. Commands are checked before they are sent. Each is applied exactly once,
 * even if nodes fail meanwhile.
 *
 * @throws SwarmError NOT_RUNNING when no swarm is up there.
 */
export async function connectSwarm(options: ConnectOptions = {}): Promise<Swarm> {
  const { dir, name = `program-${process.pid}`, onNotice, onRelinked } = options;
  const folder = findSwarmOrJoined(openProject({ dir }));
  const client = new SwarmClient({
    folder,
    name,
    version: 'library',
    ...present({ onNotice, onRelinked }),
  });
  await client.watch();
  return {
    execute: (command, limits) => client.execute(parseCommand(command) as typeof command, limits),
    query: (query, limits) => client.query(query, limits),
    ask: (kind, body, timeoutMs) => client.ask(kind, body, timeoutMs),
    close: () => client.close(),
  };
}
