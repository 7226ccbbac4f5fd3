import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { removeLog } from '#compose/log.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { bareId } from '#domain/task/task-id.ts';
import { locateProjectFile } from '#runs/config/project-file.ts';
import { Project } from '#runs/project/project.ts';
import type { NamedRun, Run } from '#runs/project/run.ts';
import { type RunChange, subscribe } from '#runs/read/watch.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { findSwarmOrJoined, isUp } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject, type ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { Notice, Swarm } from '#swarm/port.ts';

export interface ConnectOptions {
  /** State directory. Default: `RAFT_MANAGER_DIR`, or that of the current project. */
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

export interface Connection {
  /** Sends commands and queries to `run`. */
  readonly swarm: Swarm;
  /** See `Project.current`. They are fixed when the connection opens. */
  readonly run: Run;
  readonly candidates: readonly string[];
  /** Whether the swarm's repository had a `raft-manager.yaml` at the first call. */
  hasProjectFile(): boolean;
  /** The project in the swarm's repository. A named `run` stays its current run; otherwise it chooses again. */
  projectOfSwarm(): Project;
  /** Opens another connection with the same view, even if other runs have started since. */
  reopen(listener: (change: RunChange) => void): Promise<Pick<Swarm, 'close'>>;
}

export async function openConnection(
  project: ProjectFolder,
  { name, onNotice, onRelinked, run: runName }: Omit<ConnectOptions, 'dir'> & { readonly name: string },
): Promise<Connection> {
  const identity = { name, version: 'library' };
  const warn = (text: string): void => process.emitWarning(text);
  const context = { cwd: process.cwd(), environment: process.env, identity, project, removeLog, warn };
  const named = runName === undefined ? undefined : await new Project(context).run(runName);
  const folder = named === undefined ? findSwarmOrJoined(project) : runningSwarmOf(named);
  let isScoped = false;
  const forward = (change: RunChange): void => {
    if (change.type === 'resync') onRelinked?.();
    // Until the run is chosen, notices have other runs and full ids.
    else if (isScoped) onNotice?.(change);
  };
  const target = { ...identity, folder };
  const client = onNotice === undefined ? new ClusterClient(target) : subscribe(target, forward);
  const link = { folder, client: client.unscoped, ...(named && { scope: { runId: named.record.id, candidates: [] } }) };
  try {
    await client.watch();
    const { candidates, run } = await new Project(context, link).current();
    if (run.id !== null) client.scopeTo(run.id);
    isScoped = true;
    let hasFile: boolean | undefined;
    return {
      swarm: swarmOf(client, run, candidates),
      run,
      candidates,
      hasProjectFile() {
        hasFile ??= locateProjectFile({ ...context, cwd: loadRoster(folder).workspace }) !== undefined;
        return hasFile;
      },
      projectOfSwarm() {
        const location = { cwd: loadRoster(folder).workspace, project: openProject({ dir: folder.root }) };
        const scope = run.record && { runId: run.record.id, candidates };
        return new Project({ ...context, ...location }, { ...link, ...present({ scope }) });
      },
      async reopen(listener) {
        const other = subscribe({ ...target, runId: run.record?.id }, listener);
        await other.watch();
        return other;
      },
    };
  } catch (error) {
    await client.close();
    throw error;
  }
}

/** A run may have a separate swarm. */
function runningSwarmOf({ folder, kind, record: { id, state } }: NamedRun): SwarmFolder {
  if (kind !== 'archive' && isUp(folder)) return folder;
  throw new SwarmError('NOT_RUNNING', `run ${id} is ${state}, and its swarm is not running; use openRun instead`);
}

function swarmOf(client: Pick<Swarm, 'ask' | 'close'>, run: Run, candidates: readonly string[]): Swarm {
  return {
    execute(command, limits) {
      const parsed = parseCommand(command);
      // Such a task would have no workers.
      if (candidates.length > 0 && parsed.kind === 'submit' && parsed.tasks.some(({ id }) => id === bareId(id))) {
        throw severalRuns(candidates);
      }
      return run.connect((tasks) => tasks.execute(parsed as typeof command, limits));
    },
    query: (query, limits) => run.query(query, limits),
    ask: (kind, body, timeoutMs) => client.ask(kind, body, timeoutMs),
    close: () => client.close(),
  };
}

export function severalRuns(candidates: readonly string[]): SwarmError {
  const message = `several runs are active: ${candidates.join(', ')}; connect with the \`run\` that receives the tasks`;
  return new SwarmError('BAD_INPUT', message, { candidates });
}
