import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { type ClientIdentity, ClusterClient } from '../swarm/client/client.ts';
import { applyDefaultScope, type Scope } from '../swarm/client/run-scope.ts';
import type { TaskClient } from '../swarm/client/run-view.ts';
import { findSwarmOrJoined, isUp } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { openProject, type ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import type { Notice, Swarm } from '../swarm/port.ts';
import { parseCommand } from '../tasks/schema.ts';
import { bareId } from '../tasks/task-id.ts';

export interface ConnectOptions {
  /** State directory. Default: `RAFT_MANAGER_DIR`, or `.raft-manager` in the current project. */
  readonly dir?: string;
  /** Client name, shown in node logs. Letters, digits, dots, underscores and dashes. */
  readonly name?: string;
  /**
   * The id of a run, or a unique prefix. The client then sees only that run, with the task ids of its plan, and submits tasks
   * to it. Default: the run of the calling task; else, in a swarm that a run has started, the only active run; else none, and
   * tasks of runs are `RUN/TASK`.
   */
  readonly run?: string;
  /** Called for every entry that is applied after connecting, in log order. */
  onNotice?(notice: Notice): void;
  /** Used with `onNotice`. Called after a reconnection or a snapshot, when notices may have been missed: query the state again. */
  onRelinked?(): void;
}

/**
 * Connects to a project's swarm. Commands are validated before they are sent, and each is applied exactly once, even if
 * nodes fail.
 *
 * @throws SwarmError NOT_RUNNING if the swarm is not running; UNKNOWN_RUN.
 */
export async function connectSwarm(options: ConnectOptions = {}): Promise<Swarm> {
  const { dir, name = `program-${process.pid}`, ...rest } = options;
  return (await openConnection(openProject({ dir }), { ...rest, name })).swarm;
}

type Handlers = Pick<ConnectOptions, 'onNotice' | 'onRelinked'>;

export interface Connection {
  readonly swarm: Swarm;
  /** The same connection, not scoped to a run. */
  readonly client: TaskClient;
  readonly identity: ClientIdentity;
  readonly project: ProjectFolder;
  readonly folder: SwarmFolder;
  readonly scope: Scope;
  /** Opens another connection with the same view, even if other runs have started since. */
  reopen(handlers: Handlers): Promise<Swarm>;
}

export async function openConnection(
  project: ProjectFolder,
  { name, run, ...handlers }: Omit<ConnectOptions, 'dir'> & { readonly name: string },
): Promise<Connection> {
  const identity = { name, version: 'library' };
  const folder = run === undefined ? findSwarmOrJoined(project) : await swarmOfRun(project, run, identity);
  const { onNotice, onRelinked } = handlers;
  let scope: Scope | undefined;
  const client = new ClusterClient({
    ...identity,
    folder,
    // Until the run is chosen, notices have other runs and full ids.
    ...present({ onNotice: onNotice && ((notice: Notice) => scope && onNotice(notice)), onRelinked }),
  });
  try {
    await client.watch();
    scope = await applyDefaultScope(client, { environment: process.env, folder, run });
  } catch (error) {
    await client.close();
    throw error;
  }
  const chosen = scope;
  const reopen: Connection['reopen'] = async (others) => {
    const other = new ClusterClient({ ...identity, folder, ...present(others) });
    if (chosen.runId !== undefined) other.scopeTo(chosen.runId);
    await other.watch();
    return validating(other, chosen);
  };
  return {
    swarm: validating(client, chosen),
    client: client.unscoped,
    identity,
    project,
    folder,
    scope: chosen,
    reopen,
  };
}

/** A run may have a separate swarm. */
async function swarmOfRun(project: ProjectFolder, name: string, identity: ClientIdentity): Promise<SwarmFolder> {
  const { withCatalog } = await import('../runs/catalog.ts');
  const context = { identity, project, warn: (text: string) => process.emitWarning(text) };
  const { folder, kind, run } = await withCatalog(context, (catalog) => catalog.run(name));
  if (kind !== 'archive' && isUp(folder)) return folder;
  throw new SwarmError(
    'NOT_RUNNING',
    `run ${run.id} is ${run.state}, and its swarm is not running; use openRun instead`,
  );
}

function validating(client: ClusterClient, { candidates }: Scope): Swarm {
  return {
    execute(command, limits) {
      const parsed = parseCommand(command);
      // Such a task would have no workers.
      if (candidates.length > 0 && parsed.kind === 'submit' && parsed.tasks.some(({ id }) => id === bareId(id))) {
        throw severalRuns(candidates);
      }
      return client.execute(parsed as typeof command, limits);
    },
    query: (query, limits) => client.query(query, limits),
    ask: (kind, body, timeoutMs) => client.ask(kind, body, timeoutMs),
    close: () => client.close(),
  };
}

export function severalRuns(candidates: readonly string[]): SwarmError {
  const message = `several runs are active: ${candidates.join(', ')}; connect with the \`run\` that receives the tasks`;
  return new SwarmError('BAD_INPUT', message, { candidates });
}
