import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifCode, ifMissing, SwarmError } from '../protocol/errors.ts';
import { rename, rm, rmdir } from '../shell/files.ts';
import { runProgram } from '../shell/program.ts';
import { holderOf } from '../storage/folder-lock.ts';
import { onlyCopiesIn } from './ignored-files.ts';
import { lockOneOf } from './locks.ts';
import {
  commitOf,
  excludeFile,
  gitAt,
  gitFolder,
  gitIn,
  idOf,
  isMergedInto,
  refName,
  resultBranch,
  taskBranch,
} from './place.ts';
import { isRegistered, readRecord, recordFile, recordsOf } from './record.ts';
import { MERGE_FOLDER, stateOf, type TaskWorktree } from './worktree.ts';

/** Worktree and branch of a task, or of the result of a run. */
export interface WorktreeEntry {
  readonly run: string;
  /** Null for the result, whose folder is that in which tasks are merged. */
  readonly task: string | null;
  readonly branch: string;
  /**
   * `uncommitted`: the folder has changes that are in no commit. `unmerged`: the branch has commits that are not in the
   * result; for the result, that are in no other branch. `merged`: nothing would be lost.
   */
  readonly state: 'uncommitted' | 'unmerged' | 'merged';
  /** Null when there is only the branch. */
  readonly path: string | null;
  /** Process that uses the folder now. */
  readonly usedBy: number | null;
  /** Wall clock in ms of its last attempt; null when there is no folder. */
  readonly usedAt: number | null;
}

interface Found extends WorktreeEntry {
  readonly record: string;
}

/** All runs of a repository, also those whose worktrees are in another folder. Sorted by run and task. */
export async function listWorktrees(repository: string): Promise<readonly WorktreeEntry[]> {
  return (await findAll(repository)).map(({ record: _, ...entry }) => entry);
}

/** Bytes on disk of worktrees with all that is installed in them. A file with several names counts once. */
export async function sizesOf(paths: readonly string[]): Promise<ReadonlyMap<string, number>> {
  if (paths.length === 0) return new Map();
  const run = { environment: { PATH: process.env.PATH ?? '' }, cwd: '/', timeoutMs: 60_000 };
  const signal = new AbortController().signal;
  const { stdout } = await runProgram({ ...run, program: 'du', args: ['-sk', ...paths], signal });
  return new Map([...stdout.matchAll(/^(\d+)\s+(.+)$/gm)].map(([, size, path = '']) => [path, Number(size) * 1024]));
}

/**
 * Removes the worktree of a task whose merge is recorded, and ends its use. The branch stays. Repeatable after a crash.
 *
 * @returns why it stays: work that is not merged or not committed is removed only with `force`.
 */
export async function closeWorktree(
  worktree: TaskWorktree,
  { force = false }: { readonly force?: boolean } = {},
): Promise<string | undefined> {
  const { branch, path, place, record } = worktree;
  try {
    const state = await stateOfWork({ ...place, branch, path, record, onto: `refs/heads/${resultBranch(place.run)}` });
    if (state !== 'merged' && !force) return `${path} was not removed: ${REASONS[state]}`;
    return await removeFolder(place.repository, record);
  } finally {
    worktree.release();
  }
}

const REMOVAL_TIMEOUT_MS = 10 * 60_000;

const REASONS = {
  uncommitted: 'it has uncommitted changes; run "git status --ignored" there to list them',
  unmerged: 'it has unmerged commits',
} as const;

export interface CleanOptions {
  /** Only this run, which has ended: its branches are removed, too, once another branch has the result. */
  readonly run?: string | undefined;
  /** Also removes work of `run` that is not merged or not committed. */
  readonly force?: boolean;
  /** `run` is unfinished, and still needs its branches. */
  readonly keepBranches?: boolean;
}

export interface Cleaned {
  /** Those whose folders are gone now. */
  readonly removed: readonly WorktreeEntry[];
  readonly kept: readonly (WorktreeEntry & { readonly reason: string })[];
  /** Deleted branches. */
  readonly branches: readonly string[];
}

/**
 * Removes all worktrees that hold nothing which would be lost, and that no process uses.
 *
 * @throws SwarmError BAD_INPUT for `force` without `run`.
 */
export async function cleanWorktrees(repository: string, options: CleanOptions = {}): Promise<Cleaned> {
  const { force = false, run } = options;
  if (force && run === undefined) {
    throw new SwarmError('BAD_INPUT', '--force discards unmerged work and requires a run: --run RUN --force');
  }
  const all = (await findAll(repository)).filter((entry) => run === undefined || entry.run === run);
  const removed: WorktreeEntry[] = [];
  const kept: Cleaned['kept'][number][] = [];
  for (const { record, ...entry } of all) {
    const reason = await removeOne(repository, { record, entry, force });
    if (reason !== undefined) kept.push({ ...entry, reason });
    else if (entry.usedAt !== null) removed.push(entry);
  }
  const isTaken = all.some(({ state, task }) => task === null && state === 'merged');
  const isOver = run !== undefined && (force || isTaken) && kept.length === 0 && options.keepBranches !== true;
  return { removed, kept, branches: isOver ? await removeRun(repository, run, all) : [] };
}

/** Removes the folder of one entry. Returns why it stays. */
async function removeOne(
  repository: string,
  { entry, force, record }: { readonly entry: WorktreeEntry; readonly force: boolean; readonly record: string },
): Promise<string | undefined> {
  const { state, task, usedBy } = entry;
  if (usedBy !== null) return `it is in use by process ${usedBy}`;
  // The folder for merges has no work of its own.
  if (state !== 'merged' && task !== null && !force) return REASONS[state];
  if (!existsSync(record)) return undefined;
  const release = await lockOneOf([record], { timeoutMs: 0 });
  try {
    return await removeFolder(repository, record);
  } finally {
    release();
  }
}

/** Removes the branches and records of a run whose folders are gone. Returns the branches. */
async function removeRun(
  repository: string,
  run: string,
  entries: readonly WorktreeEntry[],
): Promise<readonly string[]> {
  const branches: string[] = [];
  for (const { branch } of entries) {
    // Exit code 1: it does not exist, or a person has checked it out.
    const { exitCode } = await gitAt({ repository }, ['branch', '--quiet', '-D', branch], { exitCodes: [1] });
    if (exitCode === 0) branches.push(branch);
  }
  await rm(join(recordsOf(repository), refName(run)), { recursive: true, force: true });
  return branches;
}

async function findAll(repository: string): Promise<readonly Found[]> {
  const names = new Map<string, { readonly run: string; readonly name: string }>();
  const add = (run: string, name: string): void => void names.set(`${run}/${name}`, { run, name });
  for (const run of (await readdir(recordsOf(repository)).catch(ifMissing)) ?? []) {
    for (const name of await readdir(join(recordsOf(repository), run))) add(run, name);
  }
  const { stdout } = await gitAt({ repository }, ['for-each-ref', '--format=%(refname)', 'refs/heads/raft']);
  for (const [, run = '', task] of stdout.matchAll(/^refs\/heads\/raft\/([^/\n]+)\/(?:result|task\/([^/\n]+))$/gm)) {
    add(run, task ?? MERGE_FOLDER);
  }
  const sorted = [...names.entries()].sort(([a], [b]) => (a < b ? -1 : 1));
  const found: Found[] = [];
  for (const [key, { run, name }] of sorted) {
    const entry = await describe(repository, { run: idOf(run), name, record: join(recordsOf(repository), key) });
    if (entry !== undefined) found.push(entry);
  }
  return found;
}

async function describe(
  repository: string,
  { run, name, record }: { readonly run: string; readonly name: string; readonly record: string },
): Promise<Found | undefined> {
  const task = name === MERGE_FOLDER ? null : idOf(name);
  const branch = task === null ? resultBranch(run) : taskBranch(run, task);
  const known = await readRecord(record);
  if (known === undefined && (await commitOf({ repository }, `refs/heads/${branch}`)) === undefined) return undefined;
  const isOwn = known !== undefined && (await isRegistered(record, known));
  const isThere = isOwn
    ? existsSync(known.path)
    : known && stateOf(known.path, gitFolder(repository), false) === 'linked';
  const path = isThere && known !== undefined ? known.path : null;
  const onto = task === null ? await otherBranchWith(repository, branch) : `refs/heads/${resultBranch(run)}`;
  const state = await stateOfWork({ repository, branch, path: task === null ? null : path, record, onto });
  const usedBy = (path === null ? undefined : holderOf(record)) ?? null;
  return { run, task, branch, state, path, usedBy, usedAt: known?.openedAt ?? null, record };
}

/** A branch outside of runs that contains the result. */
async function otherBranchWith(repository: string, branch: string): Promise<string | undefined> {
  const asked = [
    'for-each-ref',
    `--contains=refs/heads/${branch}`,
    '--format=%(refname)',
    'refs/heads',
    'refs/remotes',
  ];
  const { stdout } = await gitAt({ repository }, asked, { exitCodes: [128, 129] });
  return stdout.split('\n').find((name) => name !== '' && !name.startsWith('refs/heads/raft/'));
}

interface Work {
  readonly repository: string;
  readonly branch: string;
  readonly path: string | null;
  readonly record: string;
  /** What the branch should be merged into. */
  readonly onto: string | undefined;
}

async function stateOfWork({ branch, onto, path, record, repository }: Work): Promise<WorktreeEntry['state']> {
  const isLinked = path !== null && stateOf(path, gitFolder(repository), true) === 'linked';
  // Git cannot compare a folder that it has forgotten.
  if (path !== null && existsSync(path) && !isLinked) return 'uncommitted';
  const tips = [await commitOf({ repository }, `refs/heads/${branch}`)];
  if (isLinked) {
    const { stdout } = await gitIn({ path, record }, ['status', '--porcelain', '--untracked-files=normal']);
    if (stdout !== '' || (await onlyCopiesIn({ path, record })).length > 0) return 'uncommitted';
    // The agent may have left the branch.
    tips.push((await gitIn({ path, record }, ['rev-parse', 'HEAD'])).stdout.trim());
  }
  for (const tip of tips) {
    if (tip === undefined) continue;
    const isThere = onto !== undefined && (await commitOf({ repository }, onto)) !== undefined;
    if (!isThere || !(await isMergedInto({ repository }, tip, onto))) return 'unmerged';
  }
  return 'merged';
}

/**
 * Removes the folder of a worktree, what git knows of it, and its record, in this order: after a crash the same call
 * continues. The folder is renamed first, so that half of one is never taken for a whole one.
 *
 * @returns why it stays: something else is in its place.
 */
async function removeFolder(repository: string, record: string): Promise<string | undefined> {
  const known = await readRecord(record);
  if (known === undefined) return undefined;
  const isOwn = await isRegistered(record, known);
  const state = stateOf(known.path, gitFolder(repository), isOwn);
  if (state === 'foreign' && isOwn) return 'it is no longer a worktree of this repository; delete it manually';
  if (state !== 'foreign') {
    const doomed = `${known.path}=removed`;
    await removeAll([doomed]);
    await rename(known.path, doomed).catch(ifMissing);
    await gitAt({ repository }, ['worktree', 'remove', '--force', known.path], { exitCodes: [128] });
    await removeAll([doomed]);
    for (const around of [dirname(known.path), dirname(dirname(known.path))]) {
      await rmdir(around).catch(ifCode('ENOENT', 'ENOTEMPTY', 'EEXIST'));
    }
  }
  // The lock stays: another process may wait for it.
  for (const file of [excludeFile(record), recordFile(record)]) await rm(file, { force: true });
  return undefined;
}

/** By another process: a folder with all installed packages would keep the event loop of a node busy. */
export async function removeAll(paths: readonly string[]): Promise<void> {
  const run = { environment: { PATH: process.env.PATH ?? '' }, cwd: '/', timeoutMs: REMOVAL_TIMEOUT_MS };
  const signal = new AbortController().signal;
  const removal = { ...run, program: 'rm', args: ['-rf', '--', ...paths], signal };
  await runProgram(removal);
  const left = paths.filter(existsSync);
  if (left.length === 0) return;
  // Folders that may not be written to, such as those of downloaded Go modules.
  await runProgram({ ...run, program: 'chmod', args: ['-R', 'u+w', ...left], signal });
  const { output } = await runProgram(removal);
  const path = left.find(existsSync);
  if (path !== undefined) throw new SwarmError('BAD_INPUT', `cannot remove ${path}: ${output.trim()}`);
}
