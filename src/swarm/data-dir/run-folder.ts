import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { ifMissing, orElse, SwarmError } from '../../protocol/errors.ts';
import { parseStored } from '../../protocol/stored-format.ts';
import { rmSync } from '../../shell/files.ts';
import type { TaskSpec, WorktreeSpec } from '../../tasks/command.ts';
import type { Spending } from '../../tasks/spending.ts';
import { soundJson } from './checked-json.ts';
import { hasLiveNode, listRuns } from './discovery.ts';
import { readIfThere, writeWhole } from './files.ts';
import { type ProjectPlace, type SwarmFolder, swarmFolder } from './layout.ts';
import type { ProjectFolder } from './state-folder.ts';

interface TaskDefaults extends Pick<WorktreeSpec, 'setup' | 'verify'> {
  readonly retries?: number;
  readonly workspace?: 'shared' | 'worktree';
}

/** The tasks and options of a run, stored beside its swarm so that `--resume` can continue it after a crash. */
export interface RunOrder {
  /** Absolute; the first release kept the path as it was typed. */
  readonly taskFile: string;
  /** As `--retries` gave it. */
  readonly retries?: number;
  /** Defaults from options and agent files, as the task file is read again. Absent in runs of the first release. */
  readonly besides?: { readonly given: TaskDefaults; readonly otherwise: TaskDefaults };
  /** Idempotency key of the submission. */
  readonly key: string;
  readonly tasks: readonly TaskSpec[];
  /** Where its tasks work, if they do so in git worktrees. */
  readonly worktrees?: {
    readonly repository: string;
    /** Folder of the worktrees. */
    readonly root: string;
    /** Names the branches. */
    readonly run: string;
    /** The branch that takes the result. */
    readonly into?: string;
    /** The pull request that takes the result instead of a local branch. */
    readonly pullRequest?: { readonly remote: string; readonly base: string };
  };
}

/** Interrupted runs that are kept for `--resume`. */
const MAX_KEPT_RUNS = 5;

/** A folder for a new run; its name sorts by time. */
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
export function findUnfinishedRun(project: ProjectFolder) {
  const folder = listRuns(project).find(isUnfinished);
  if (folder === undefined) {
    throw new SwarmError('BAD_INPUT', `no unfinished run in ${project.runs}; start one with "raft-manager run FILE"`);
  }
  if (hasLiveNode(folder)) {
    const message = `the run in ${folder.root} is at work; watch it with "raft-manager status"`;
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

/** Marks a run as finished, and keeps its folder for the user. */
export function closeRun(folder: SwarmFolder): void {
  rmSync(join(folder.root, 'run.json'), { force: true });
}

/** Removes the oldest unfinished runs. Finished runs that the user kept stay. */
export function pruneRuns(project: ProjectFolder): void {
  for (const folder of listRuns(project).filter(isUnfinished).slice(MAX_KEPT_RUNS)) {
    if (!hasLiveNode(folder)) removeRun(folder);
  }
}

// The costs of a run have a file of their own, because the folder of the run is removed when all of its tasks are done.

export interface RunCosts {
  readonly run: string;
  readonly spending: readonly Spending[];
}

/** Some years of daily runs. The oldest files are removed first. */
const MAX_COST_FILES = 2_000;

export function saveRunCosts({ root }: SwarmFolder, spending: readonly Spending[]): void {
  if (spending.length === 0) return;
  const folder = join(dirname(dirname(root)), 'costs');
  writeWhole(join(folder, `${basename(root)}.json`), JSON.stringify({ format: 1, spending }), 0o600);
  for (const name of costFiles(folder).slice(0, -MAX_COST_FILES)) rmSync(join(folder, name), { force: true });
}

/** The costs of runs whose folders are removed, the oldest first. @throws SwarmError DATA_FOREIGN, DATA_DAMAGED */
export function removedRunCosts({ costs, runs }: Pick<ProjectPlace, 'costs' | 'runs'>): readonly RunCosts[] {
  const removed = costFiles(costs).filter((name) => !existsSync(join(runs, basename(name, '.json'))));
  return removed.map((name) => ({ run: basename(name, '.json'), spending: readCosts(join(costs, name)) }));
}

/** By age, as the names begin with the time of the run. */
function costFiles(folder: string): readonly string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.endsWith('.json')).sort();
}

const costsSchema = z.object({
  spending: z.array(
    z.object({
      task: z.nullable(z.string()),
      agent: z.nullable(z.string()),
      model: z.nullable(z.string()),
      at: z.nullable(z.number()),
      usage: z.object({
        turns: z.number(),
        inputTokens: z.number(),
        outputTokens: z.number(),
        cacheReadTokens: z.number(),
        cacheWriteTokens: z.number(),
        costMicros: z.number(),
        unpricedTokens: z.exactOptional(z.number()),
        model: z.exactOptional(z.string()),
      }),
    }),
  ),
});

export function readCosts(path: string): readonly Spending[] {
  const found = soundJson(readIfThere(path) ?? '', costsSchema, path);
  if (found === undefined) throw new SwarmError('DATA_DAMAGED', `${path} cannot be read; delete it`);
  return found.spending;
}
