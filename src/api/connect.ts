import { present } from '../protocol/present.ts';
import { ClusterClient } from '../swarm/client/client.ts';
import { findSwarmOrJoined } from '../swarm/data-dir/discovery.ts';
import { openProject } from '../swarm/data-dir/state-folder.ts';
import type { Notice, Swarm } from '../swarm/port.ts';
import { parseCommand } from '../tasks/schema.ts';

export interface ConnectOptions {
  /** State directory. Default: `RAFT_MANAGER_DIR`, or `.raft-manager` in the current project. */
  readonly dir?: string;
  /** Client name, shown in node logs. Letters, digits, dots, underscores and dashes. */
  readonly name?: string;
  /** Called for every entry that is applied after connecting, in log order. */
  onNotice?(notice: Notice): void;
  /** Used with `onNotice`. Called after a reconnection or a snapshot, when notices may have been missed: query the state again. */
  onRelinked?(): void;
}

/**
 * Connects to a project's swarm. Commands are validated before they are sent, and each is applied exactly once, even if
 * nodes fail.
 *
 * @throws SwarmError NOT_RUNNING if the swarm is not running.
 */
export async function connectSwarm(options: ConnectOptions = {}): Promise<Swarm> {
  const { dir, name = `program-${process.pid}`, onNotice, onRelinked } = options;
  const folder = findSwarmOrJoined(openProject({ dir }));
  const client = new ClusterClient({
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
