import { existsSync } from 'node:fs';
import { hasCode, SwarmError } from '../../protocol/errors.ts';
import type { NodeId } from '../../protocol/ids.ts';
import { present } from '../../protocol/present.ts';
import { mkdirSync } from '../../shell/files.ts';
import { type Hold, holderOf, holdOf, lockFolder } from '../../storage/folder-lock.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import { loadRoster } from '../data-dir/roster.ts';
import { Supervisor, type SupervisorEvent, type SupervisorOptions } from './supervisor.ts';

export interface LaunchOptions extends Pick<SupervisorOptions, 'onNeeded'> {
  readonly folder: SwarmFolder;
  /** Program and arguments in front of `--swarm FOLDER --id ID`. */
  readonly nodeCommand: readonly string[];
  onEvent(event: SupervisorEvent): void;
}

export interface LaunchedSwarm {
  readonly supervisor: Supervisor;
  /** Stops every instance in order and gives the folder back. */
  stop(): Promise<void>;
}

/**
 * Starts the processes of the swarm in `folder` and keeps them up.
 *
 * @throws SwarmError ALREADY_RUNNING naming the process that does so already; what an instance fails with.
 */
export async function launchSwarm(options: LaunchOptions): Promise<LaunchedSwarm> {
  const { folder, nodeCommand, onEvent, onNeeded } = options;
  const unlock = takeSupervision(folder);
  const supervisor = new Supervisor({
    folder,
    ids: loadRoster(folder).nodes.map(({ id }) => id as NodeId),
    command: (id) => [...nodeCommand, '--swarm', folder.root, '--id', id],
    onEvent,
    ...present({ onNeeded }),
  });
  try {
    await supervisor.start();
  } catch (error) {
    unlock();
    throw error;
  }
  return {
    supervisor,
    async stop() {
      await supervisor.stop();
      unlock();
    },
  };
}

/** Whether a process supervises the swarm in `folder`, and otherwise how the last supervisor ended. */
export function supervisionOf(folder: SwarmFolder): Hold {
  return holdOf(folder.supervisor);
}

/** Pids of all processes that hold the folder: the supervisor's alone, else those of instances that it has left behind. */
export function holdersOf(folder: SwarmFolder): readonly number[] {
  const supervisor = supervisorOf(folder);
  if (supervisor !== undefined) return [supervisor];
  if (!existsSync(folder.roster)) return [];
  return loadRoster(folder).nodes.flatMap(({ id }) => holderOf(folder.wal(id as NodeId)) ?? []);
}

/** Pid of the process that supervises the swarm in `folder`. */
export function supervisorOf(folder: SwarmFolder): number | undefined {
  return holderOf(folder.supervisor);
}

/**
 * Makes this process the one that runs the swarm in `folder`, until the function it returns is called.
 *
 * @throws SwarmError ALREADY_RUNNING naming the process that does so already.
 */
export function takeSupervision(folder: SwarmFolder): () => void {
  mkdirSync(folder.supervisor, { recursive: true, mode: 0o700 });
  try {
    return lockFolder(folder.supervisor);
  } catch (error) {
    if (!hasCode(error, 'DATA_LOCKED')) throw error;
    const pid = supervisorOf(folder);
    const message = `the swarm in ${folder.root} is already running (pid ${pid}); stop it with "raft-manager down"`;
    throw new SwarmError('ALREADY_RUNNING', message, { pid });
  }
}
