import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ifMissing, orElse, SwarmError } from '../../protocol/errors.ts';
import { parseStored } from '../../protocol/stored-format.ts';
import { rmSync } from '../../shell/files.ts';
import type { TaskSpec, WorktreeSpec } from '../../tasks/command.ts';
import { hasLiveNode, listRuns } from './discovery.ts';
import { writeWhole } from './files.ts';
import { type SwarmFolder, swarmFolder } from './layout.ts';
import type { ProjectFolder } from './state-folder.ts';

interface TaskDefaults extends Pick<WorktreeSpec, 'setup' | 'verify'> {
  readonly retries?: number;
  readonly workspace?: 'shared' | 'worktree';
}

/** The tasks and options of a run, stored beside its swarm so that `--resume` can continue it after a crash. */
export interface RunOrder {
  /** Absolute; the first release kept the path as it was typed. */
  readonly taskFile: string;
  /** The value of `--retries`. */
  readonly retries?: number;
  /** Defaults from options and agent files, for rereading the task file. Absent in runs of the first release. */
  readonly besides?: { readonly given: TaskDefaults; readonly otherwise: TaskDefaults };
  /** Idempotency key of the submission. */
  readonly key: string;
  readonly tasks: readonly TaskSpec[];
  /** Present if the tasks run in git worktrees. */
  readonly worktrees?: RunWorktrees;
}

export interface RunWorktrees {
  readonly repository: string;
  /** The parent directory of the worktrees. */
  readonly root: string;
  /** The name of the run in its branch names. */
  readonly run: string;
  /** The branch to merge the result into. */
  readonly into?: string;
  /** Present if the result is delivered as a pull request instead. */
  readonly pullRequest?: { readonly remote: string; readonly base: string };
}

/** Interrupted runs that are kept for `--resume`. */
const MAX_KEPT_RUNS = 5;

/** The directory of a new run. Names sort by start time. */
export function newRunFolder(project: ProjectFolder): SwarmFolder {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  return swarmFolder(join(project.runs, `${time}-${process.pid}`));
}

export function saveRunOrder(folder: SwarmFolder, order: RunOrder): void {
  writeWhole(join(folder.root, 'run.json'), JSON.stringify(order), 0o600);
}

/**
 * The latest unfinished run.
 *
 * @throws SwarmError BAD_INPUT when there is none; ALREADY_RUNNING while its processes are up.
 */
export function findUnfinishedRun(project: ProjectFolder): { readonly folder: SwarmFolder; readonly order: RunOrder } {
  const folder = listRuns(project).find(isUnfinished);
  if (folder === undefined) {
    throw new SwarmError('BAD_INPUT', `no unfinished run in ${project.runs}; start one with "raft-manager run FILE"`);
  }
  if (hasLiveNode(folder)) {
    const message = `the run in ${folder.root} is still running; monitor it with "raft-manager status"`;
    throw new SwarmError('ALREADY_RUNNING', message);
  }
  return { folder, order: orderIn(folder) };
}

function orderIn({ root }: SwarmFolder): RunOrder {
  const path = join(root, 'run.json');
  return parseStored(path, readFileSync(path, 'utf8')) as RunOrder;
}

/** Undefined once the run is finished. */
export function readRunOrder(folder: SwarmFolder): RunOrder | undefined {
  return orElse(() => orderIn(folder), ifMissing);
}

function isUnfinished({ root }: SwarmFolder): boolean {
  return existsSync(join(root, 'run.json'));
}

export function removeRun(folder: SwarmFolder): void {
  rmSync(folder.root, { recursive: true, force: true });
}

/** Marks a run as finished, and keeps its directory. */
export function closeRun(folder: SwarmFolder): void {
  rmSync(join(folder.root, 'run.json'), { force: true });
}

/** Removes the oldest unfinished runs. Finished runs that the user kept stay. */
export function pruneRuns(project: ProjectFolder): void {
  for (const folder of listRuns(project).filter(isUnfinished).slice(MAX_KEPT_RUNS)) {
    if (!hasLiveNode(folder)) removeRun(folder);
  }
}
