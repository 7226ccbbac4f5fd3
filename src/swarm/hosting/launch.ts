import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { watchDirectory } from '#base/shell/file-identity.ts';
import { mkdirSync, rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { type Hold, holderOf, holdOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import { loadRoster } from '../data-dir/roster.ts';
import { recordRunning, replacedError, wasReplaced } from '../data-dir/running-record.ts';
import { type Assignment, saveAssignment } from './assignment.ts';
import { Supervisor, type SupervisorEvent, type SupervisorOptions } from './supervisor.ts';

export interface LaunchOptions extends Pick<SupervisorOptions, 'environment' | 'onNeeded'> {
  readonly folder: SwarmFolder;
  /** Default: the instances work as their roster says, on the tasks without a run. */
  readonly assignment?: Assignment;
  /** Program and arguments that precede `--swarm FOLDER --id ID`. */
  readonly nodeCommand: readonly string[];
  onEvent(event: SupervisorEvent): void;
  /** `folder` was deleted or replaced, so the instances are halted. */
  onReplaced?(error: SwarmError): void;
}

/** The instances of one data directory, wherever they run. */
export type Instances = Pick<Supervisor, 'drain' | 'halt' | 'start' | 'stop' | 'withdraw'>;

/** What a program needs to run the instances of a host in its own process. */
export type EmbeddedLaunch = Required<Pick<LaunchOptions, 'assignment' | 'folder' | 'onEvent'>>;

export interface LaunchedSwarm<T extends Instances = Supervisor> {
  readonly supervisor: T;
  /** Stops all instances gracefully and releases the supervisor lock. */
  stop(): Promise<void>;
}

/**
 * Starts the processes of the swarm in `folder` and supervises them.
 *
 * @throws SwarmError ALREADY_RUNNING with the pid of the current supervisor, or the startup error of an instance.
 */
export async function launchSwarm(options: LaunchOptions): Promise<LaunchedSwarm> {
  const { assignment, environment, folder, nodeCommand, onEvent, onNeeded } = options;
  const supervise = (isInPlace: () => boolean): Supervisor =>
    new Supervisor({
      isInPlace,
      folder,
      ids: loadRoster(folder).nodes.map(({ id }) => id as NodeId),
      command: (id) => [
        ...nodeCommand,
        '--swarm',
        folder.root,
        '--id',
        id,
        ...(assignment === undefined ? [] : ['--assigned']),
      ],
      onEvent,
      ...present({ environment, onNeeded }),
    });
  return launchInstances(options, supervise);
}

/** Takes the supervisor lock, and starts the instances that `create` returns. See `launchSwarm` for the errors. */
export async function launchInstances<T extends Instances>(
  { assignment, folder, onReplaced }: Pick<LaunchOptions, 'assignment' | 'folder' | 'onReplaced'>,
  create: (isInPlace: () => boolean) => T,
): Promise<LaunchedSwarm<T>> {
  const { isInPlace, unlock } = superviseDirectory(folder, async () => {
    onReplaced?.(replacedError(folder));
    await supervisor.halt();
  });
  const supervisor = create(isInPlace);
  try {
    if (assignment !== undefined) saveAssignment(folder, assignment);
    await supervisor.start();
  } catch (error) {
    unlock();
    throw error;
  }
  return {
    supervisor,
    async stop() {
      await (isInPlace() ? supervisor.stop() : supervisor.halt());
      unlock();
    },
  };
}

/**
 * Takes the supervisor lock, and watches the directory until `unlock`. If it is deleted or replaced, `halt` must end the
 * instances, and the lock is released after that.
 */
export function superviseDirectory(
  folder: SwarmFolder,
  halt: () => Promise<unknown>,
): { isInPlace(): boolean; unlock(): void } {
  const release = takeSupervision(folder);
  let [isReplaced, isLocked] = [false, true];
  const watch = watchDirectory(folder.supervisor, () => {
    isReplaced = true;
    halt().then(unlock, unlock);
  });
  const isInPlace = (): boolean => !isReplaced && watch.check() === null;
  // Commands look only for the record of the project's swarm, not for that of a crew or of a run's own swarm.
  const recordEnd = basename(folder.root) === 'swarm' ? recordRunning(folder) : undefined;
  const endRecord = (): void => recordEnd?.(isInPlace() ? 'stopped' : 'replaced');
  process.on('exit', endRecord);
  const unlock = (): void => {
    if (!isLocked) return;
    isLocked = false;
    process.off('exit', endRecord);
    if (isInPlace()) rmSync(folder.hostRun, { force: true });
    endRecord();
    release();
    watch.close();
  };
  return { isInPlace, unlock };
}

/** Whether a process supervises the swarm in `folder`, and otherwise how the last supervisor exited. */
export function supervisionOf(folder: SwarmFolder): Hold {
  return holdOf(folder.supervisor);
}

/** The pid of the supervisor or, if there is none, the pids of orphaned instances that still hold their locks. */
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
 * Acquires the supervisor lock of the swarm in `folder`, and returns the function that releases it.
 *
 * @throws SwarmError ALREADY_RUNNING with the pid of the current supervisor; NOT_RUNNING if its directory was replaced.
 */
export function takeSupervision(folder: SwarmFolder): () => void {
  if (wasReplaced(folder)) throw replacedError(folder);
  mkdirSync(folder.supervisor, { recursive: true, mode: 0o700 });
  try {
    const unlock = lockFolder(folder.supervisor);
    // Left by a host that was killed.
    rmSync(folder.hostRun, { force: true });
    return unlock;
  } catch (error) {
    if (!hasCode(error, 'DATA_LOCKED')) throw error;
    const pid = supervisorOf(folder);
    const message = `the swarm in ${folder.root} is already running (pid ${pid}); stop it with "raft-manager down"`;
    throw new SwarmError('ALREADY_RUNNING', message, { pid });
  }
}
