import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { starterOf } from '#base/shell/processes.ts';
import type { NodeId } from '#base/values/ids.ts';
import { startInstance } from '#compose/instance.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { clientKey, publishHost, type SessionFolder, sessionFolder } from '#swarm/data-dir/claude-session.ts';
import { memberIdOf } from '#swarm/data-dir/identity.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { prepareLearner, removeNode, SubagentHost, startOptions } from '#swarm/hosting/subagent-host.ts';
import { joinedFolder } from '#swarm/members/joined-folder.ts';
import { sessionName } from './session.ts';

export interface SessionNodeOptions {
  readonly project: ProjectFolder;
  /** The client's session id; undefined: this process is a session of its own. */
  readonly sessionId: string | undefined;
  readonly capabilities: readonly string[];
  readonly version: string;
  onTrouble(error: unknown): void;
}

export interface SessionNode {
  /** Member id that the swarm assigned: the session claims and reserves under it. */
  readonly holder: string;
  /** Removes the node from the swarm, and releases what it holds. */
  end(): Promise<void>;
}

/** The session's folder, locked by this process. It outlives a change of the swarm. */
export interface LockedSessionFolder {
  readonly folder: SessionFolder;
  readonly name: NodeId;
  /** Stops the subagents' nodes, and removes files that a resumed session does not need. */
  close(): Promise<void>;
}

/**
 * Locks the session's folder and starts to host its subagents. Of two servers in one session the second works under a
 * name of its own, and hosts none. The state folder must exist.
 */
export function lockSessionFolder({ project, sessionId, version, onTrouble }: SessionNodeOptions): LockedSessionFolder {
  const own = randomUUID();
  for (const id of [sessionId ?? own, own]) {
    const host = new SubagentHost({
      project,
      sessionId: id,
      version,
      holders: [],
      start: startInstance,
      onTrouble,
    });
    if (!host.open()) continue;
    const folder = sessionFolder(project.state, id);
    return {
      folder,
      name: sessionName(id),
      async close() {
        await host.close();
        if (id === own) rmSync(folder.root, { recursive: true, force: true });
      },
    };
  }
  throw new SwarmError('DATA_LOCKED', `the directory of session ${own} is locked by another process`);
}

/**
 * Starts the session's node. It is a learner without capacity: it follows the log, and gets no tasks. It renews the
 * session's leases as long as this process lives.
 *
 * @throws SwarmError NOT_RUNNING, NO_QUORUM if the swarm cannot add it
 */
export async function startSessionNode(
  { folder: session, name }: LockedSessionFolder,
  {
    clusterId,
    onStopped,
    ...options
  }: SessionNodeOptions & { readonly clusterId: string; onStopped(error: Error): void },
): Promise<SessionNode> {
  const { capabilities, project, version } = options;
  mkdirSync(session.nodes, { recursive: true, mode: 0o700 });
  removeOtherSwarm(session, name, clusterId);
  const definition = await loadAgentFile(writeDefinition(session, name, capabilities));
  const folder = await prepareLearner({ project, session }, name, definition);
  const onTrouble = (error: unknown): void => {
    // A session that ends before its node has registered has nothing to unregister.
    if (!hasCode(error, 'UNKNOWN_INSTANCE')) options.onTrouble(error);
  };
  const running = await startInstance({ ...startOptions(folder, name, { version, onTrouble }), onStopped });
  const holder = memberIdOf(folder, name);
  const isHost = name === sessionName(options.sessionId ?? '');
  // The session may edit files that its node reserved.
  publishHost(session, {
    pid: process.pid,
    holders: [holder],
    ...(isHost && { client: clientKey(starterOf(process.env)) }),
  });
  return {
    holder,
    async end() {
      await running.instance.drain();
      await running.stop('at-once');
      await removeNode({ project, session, version }, name);
    },
  };
}

/** Removes the node's files if they belong to an earlier swarm. */
function removeOtherSwarm(session: SessionFolder, name: NodeId, clusterId: string): void {
  const folder = joinedFolder({ joined: session.nodes }, name);
  try {
    if (loadRoster(folder).clusterId === clusterId) return;
  } catch (error) {
    // There are none, or they are unreadable and are replaced.
    if (!(error instanceof SwarmError)) throw error;
  }
  rmSync(folder.root, { recursive: true, force: true });
}

function writeDefinition(session: SessionFolder, name: string, capabilities: readonly string[]): string {
  const path = join(session.nodes, `${name}.md`);
  const fields = [
    'name: mcp-session',
    'description: A session that works through the MCP server.',
    `capabilities: ${JSON.stringify(capabilities)}`,
  ];
  writeFileSync(path, `---\n${fields.join('\n')}\n---\n`, { mode: 0o600 });
  return path;
}
