/** The directory of a run, `runs/KEY`: the lock of its host, what does not belong in the log, and any private swarm. */

import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { mkdirSync, rmSync } from '#base/shell/files.ts';
import { type ProjectPlace, type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { FullId } from '#base/values/ids.ts';
import { abandonedBy, holderOf, holdOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { convertItem, convertTask } from '#domain/old-records/convert.ts';
import type { QueueRecord } from '#domain/queue/queue-record.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { readIfThere, writeWhole } from './files.ts';

interface TaskDefaults extends Pick<WorktreeSpec, 'setup' | 'verify'> {
  readonly retries?: number;
  readonly workspace?: 'shared' | 'worktree';
}

export interface RunWorktrees {
  readonly repository: string;
  /** The parent directory of the worktrees. */
  readonly root: string;
  /** The name of the run in its branch names. */
  readonly run: string;
  /** The branch to merge the result into. */
  readonly into?: string;
  /** Present if the result is delivered as a pull request instead. With `branch`, it is added to the open one of that branch. */
  readonly pullRequest?: {
    /** Default: `github`. */
    readonly forge?: 'github' | 'gitlab';
    readonly remote: string;
    readonly base: string;
    readonly branch?: string;
  };
  /** Present if each item gets a pull request of its own. */
  readonly prPerItem?: true;
  /** False if the user's pre-push hook does not run for the pull request. */
  readonly prePush?: boolean;
  /** The branch that was checked out when the run started. */
  readonly branch?: string;
  /** A branch that existed when the run started. If it is the target and has been deleted, it is not created again. */
  readonly existingTarget?: string | undefined;
  /** Whether, or which, commits land that the run builds on and its target lacks. Default: none. */
  readonly withBase?: boolean | BaseApproval;
}

/** Approves the commits `target..base`, as long as `branch` is not rewritten. */
export interface BaseApproval {
  readonly base: string;
  readonly target: string;
  readonly branch?: string;
}

/** `order.json`: what a host needs to resume an unfinished run, besides the log. */
export interface RunOrder {
  /** The tasks of the plan, with bare ids, for comparison with the task file. */
  readonly tasks: readonly TaskSpec[];
  /** Not in the log, because the URL of a webhook is a secret. */
  readonly notify?: string;
  readonly keep?: boolean;
  /** The absolute path of `--report`. */
  readonly reportFile?: string;
  /** This clone has taken the run over from a lost host, and no user has asked for its result here. */
  readonly isStandIn?: true;
}

/** `run.json`: an unfinished run of a release before log level 6, which has a private swarm and no record in its log. */
export interface ReleasedRun {
  /** Absolute; the first release kept the path as it was typed. */
  readonly taskFile: string;
  /** The value of `--retries`. */
  readonly retries?: number;
  /** Defaults from options and agent files, for rereading the task file. Absent in runs of the first release. */
  readonly besides?: { readonly given: TaskDefaults; readonly otherwise: TaskDefaults };
  readonly key: string;
  readonly tasks: readonly TaskSpec[];
  /** Present if the tasks run in git worktrees. */
  readonly worktrees?: RunWorktrees;
}

/** `history.json`: a run with a private swarm, as its log had it when it last stopped. It outlives that log. */
export interface RunArchive {
  readonly run: RunJson;
  readonly tasks: readonly { readonly detail: TaskDetail<FullId>; readonly spec: TaskSpec<FullId> }[];
  /** Its merge queue, with which it can still land. */
  readonly queue?: QueueRecord;
}

const ORDER = 'order.json';
const RELEASED = 'run.json';
const ARCHIVE = 'history.json';
const HOST = 'host';

/** Runs that one process has started, which may be several in a second. */
let started = 0;

/** Keys sort by start time. */
export function newRunKey(): string {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  started += 1;
  return `${time}-${process.pid}${started === 1 ? '' : `-${started}`}`;
}

/** It may not exist. @throws SwarmError DATA_DAMAGED for a key that is not a directory name. */
export function runFolderOf({ runs }: Pick<ProjectPlace, 'runs'>, key: string): SwarmFolder {
  if (!/^\w[\w.-]*$/.test(key)) throw new SwarmError('DATA_DAMAGED', `invalid run key ${JSON.stringify(key)}`);
  return swarmFolder(join(runs, key));
}

export function keyOfRun({ root }: SwarmFolder): string {
  return basename(root);
}

/** The output of a detached host. */
export function hostLogOf({ root }: SwarmFolder): string {
  return join(root, 'host.log');
}

/** Makes this process the host of the run. Returns the function that ends this. @throws SwarmError DATA_LOCKED */
export function lockRun({ root }: SwarmFolder): () => void {
  mkdirSync(join(root, HOST), { recursive: true, mode: 0o700 });
  return lockFolder(join(root, HOST));
}

/** The pid of the run's host on this machine. */
export function hostOf({ root }: SwarmFolder): number | undefined {
  return holderOf(join(root, HOST));
}

/** The pid of the run's last host on this machine, if that has died without releasing the run. */
export function deadHostOf({ root }: SwarmFolder): number | undefined {
  return abandonedBy(join(root, HOST));
}

/** Whether the run is unfinished and has no host. */
export function isResumable(folder: SwarmFolder): boolean {
  return isUnfinished(folder) && hostOf(folder) === undefined;
}

/** Whether the run is unfinished and its host has died, as in a reboot. This needs neither a swarm nor its log. */
export function hasLostHost(folder: SwarmFolder): boolean {
  return isUnfinished(folder) && holdOf(join(folder.root, HOST)) === 'abandoned';
}

export function saveRunOrder({ root }: SwarmFolder, order: RunOrder): void {
  writeWhole(join(root, ORDER), JSON.stringify(order), 0o600);
}

/** Undefined once the run has ended, and on other machines. */
export function readRunOrder(folder: SwarmFolder): RunOrder | undefined {
  return readStored<RunOrder>(folder, ORDER) ?? readReleasedRun(folder);
}

export function readReleasedRun(folder: SwarmFolder): ReleasedRun | undefined {
  return readStored(folder, RELEASED);
}

/** Call when the log has the run's record. */
export function upgradeReleasedRun(folder: SwarmFolder): void {
  const released = readReleasedRun(folder);
  if (released === undefined) return;
  if (!existsSync(join(folder.root, ORDER))) saveRunOrder(folder, { tasks: released.tasks });
  rmSync(join(folder.root, RELEASED));
}

/** Whether the run is running or can be resumed. */
export function isUnfinished({ root }: SwarmFolder): boolean {
  return [ORDER, RELEASED].some((name) => existsSync(join(root, name)));
}

/** Whether the directory has a private swarm with a run that can be resumed. */
export function hasUnfinishedSwarm(folder: SwarmFolder): boolean {
  return existsSync(folder.roster) && isUnfinished(folder);
}

export function saveArchive({ root }: SwarmFolder, archive: RunArchive): void {
  writeWhole(join(root, ARCHIVE), JSON.stringify(archive), 0o600);
}

export function readArchive(folder: SwarmFolder): RunArchive | undefined {
  const archive = readStored<RunArchive>(folder, ARCHIVE);
  if (archive === undefined) return undefined;
  const { goal } = archive.run;
  const run = goal?.items ? { ...archive.run, goal: { ...goal, items: goal.items.map(convertItem) } } : archive.run;
  return { ...archive, run, tasks: archive.tasks.map((task) => ({ ...task, detail: convertTask(task.detail) })) };
}

/** Whether nothing but the archive is left of a run. */
export function isArchiveOnly({ root, roster }: SwarmFolder): boolean {
  return existsSync(join(root, ARCHIVE)) && !existsSync(roster);
}

/** Marks a run as ended, and keeps its directory. */
export function closeRun({ root }: SwarmFolder): void {
  rmSync(join(root, ORDER), { force: true });
}

/** Removes the directory of a run that has ended, except for its archive. */
export function clearRun(folder: SwarmFolder): void {
  if (!existsSync(join(folder.root, ARCHIVE))) return removeRun(folder);
  closeRun(folder);
  for (const name of readdirSync(folder.root)) {
    if (name !== ARCHIVE) rmSync(join(folder.root, name), { recursive: true, force: true });
  }
}

/** Removes a directory that exists only because `lockRun` was called. */
export function removeIfOnlyLock(folder: SwarmFolder): void {
  const names = existsSync(folder.root) ? readdirSync(folder.root) : [];
  if (names.every((name) => name === HOST) && hostOf(folder) === undefined) removeRun(folder);
}

export function removeRun({ root }: SwarmFolder): void {
  rmSync(root, { recursive: true, force: true });
}

/** @throws SwarmError DATA_DAMAGED; DATA_FOREIGN if a later release wrote it. */
function readStored<T>({ root }: SwarmFolder, name: string): T | undefined {
  const path = join(root, name);
  const text = readIfThere(path);
  if (text === undefined) return undefined;
  const value = parseJson(text, path);
  if (Array.isArray(Object(value).tasks)) return value as T;
  throw new SwarmError('DATA_DAMAGED', `${path} is corrupt; delete it`);
}
