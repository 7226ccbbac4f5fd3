import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifCode, ifMissing, SwarmError } from '../protocol/errors.ts';
import { rename, rm, rmdir } from '../shell/files.ts';
import { runProgram } from '../shell/program.ts';
import { holderOf } from '../storage/folder-lock.ts';
import { onlyCopiesIn } from './ignored-files.ts';
import { hasLanded, isStartingPoint } from './landed.ts';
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
   * - `uncommitted`: the folder has changes that are in no commit.
   * - `unmerged`: the branch has commits that are neither in the result nor in a branch of the user.
   * - `merged`: they are in one of these. For the result itself, only a branch of the user counts.
   * - `unchanged`: there is no work to merge.
   */
  readonly state: 'uncommitted' | 'unmerged' | 'merged' | 'unchanged';
  /** Its work is in a branch of the user, and not only in the result. */
  readonly landed: boolean;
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
  const entries: WorktreeEntry[] = [];
  for (const [run, names] of await namesByRun(repository)) {
    entries.push(...(await describeRun(repository, run, names)).map(({ record: _, ...entry }) => entry));
  }
  return entries;
}

/** The runs that have a branch or a worktree in a repository, sorted. */
export async function runsWithLeftovers(repository: string): Promise<readonly string[]> {
  return [...(await namesByRun(repository)).keys()];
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
    const { state } = await judgeTask({ ...place, branch, path, record });
    if (isAtRisk(state) && !force) return `${path} was not removed: ${REASONS[state]}`;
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

function isAtRisk(state: WorktreeEntry['state']): state is keyof typeof REASONS {
  return state in REASONS;
}

export interface CleanOptions {
  /** Default: all runs. */
  readonly run?: string | undefined;
  /** Also removes work of `run` that is not merged or not committed. */
  readonly force?: boolean;
  /** Runs that may continue. They keep their branches. */
  readonly unfinished?: ReadonlySet<string>;
  /** Branches of tasks that are being worked on. A claimant works in its worktree without holding a lock. */
  readonly active?: ReadonlySet<string>;
}

export interface Cleaned {
  /** Those whose folders are gone now. */
  readonly removed: readonly WorktreeEntry[];
  readonly kept: readonly (WorktreeEntry & { readonly reason: string })[];
  /** Deleted branches. */
  readonly branches: readonly string[];
  /** Runs whose branches stay. */
  readonly keptRuns: readonly KeptRun[];
}

export interface KeptRun {
  readonly run: string;
  /** `has-work`: some of its entries were kept. */
  readonly reason: 'unfinished' | 'not-landed' | 'has-work';
}

/**
 * Removes the worktrees that hold nothing which would be lost and that no process uses, and the branches of runs whose
 * work has all landed.
 *
 * @throws SwarmError BAD_INPUT for `force` without `run`; WRONG_STATE for `force` with an unfinished run.
 */
export async function cleanWorktrees(repository: string, options: CleanOptions = {}): Promise<Cleaned> {
  const { active = new Set(), force = false, run: only, unfinished = new Set() } = options;
  if (force && only === undefined) {
    throw new SwarmError('BAD_INPUT', '--force discards unmerged work and requires a run: --run RUN --force');
  }
  if (force && only !== undefined && unfinished.has(only)) {
    const remedy = 'cancel them first with "raft-manager task cancel", or their run with "raft-manager runs cancel"';
    throw new SwarmError('WRONG_STATE', `unfinished tasks still need the branches of ${only}; ${remedy}`);
  }
  const all: Cleaned[] = [];
  for (const [run, names] of await namesByRun(repository)) {
    if (only !== undefined && run !== only) continue;
    const entries = await describeRun(repository, run, names);
    all.push(await cleanRun(repository, { active, entries, force, run, isUnfinished: unfinished.has(run) }));
  }
  return {
    removed: all.flatMap(({ removed }) => removed),
    kept: all.flatMap(({ kept }) => kept),
    branches: all.flatMap(({ branches }) => branches),
    keptRuns: all.flatMap(({ keptRuns }) => keptRuns),
  };
}

interface RunToClean {
  readonly run: string;
  readonly entries: readonly Found[];
  readonly force: boolean;
  readonly isUnfinished: boolean;
  readonly active: ReadonlySet<string>;
}

async function cleanRun(repository: string, options: RunToClean): Promise<Cleaned> {
  const { active, entries, force, isUnfinished, run } = options;
  const removed: WorktreeEntry[] = [];
  const kept: Cleaned['kept'][number][] = [];
  for (const { record, ...entry } of entries) {
    const isClaimed = entry.usedBy === null && active.has(entry.branch);
    const reason = isClaimed ? 'its task is claimed' : await removeOne(repository, { record, entry, force });
    if (reason !== undefined) kept.push({ ...entry, reason });
    else if (entry.usedAt !== null) removed.push(entry);
  }
  const keep = (reason: KeptRun['reason']): Cleaned => ({ removed, kept, branches: [], keptRuns: [{ run, reason }] });
  if (isUnfinished) return keep('unfinished');
  if (!force && entries.some(({ state, task }) => task === null && isAtRisk(state))) return keep('not-landed');
  if (kept.length > 0) return keep('has-work');
  return { removed, kept, branches: await removeRun(repository, run, entries), keptRuns: [] };
}

/** Removes the folder of one entry. Returns why it stays. */
async function removeOne(
  repository: string,
  { entry, force, record }: { readonly entry: WorktreeEntry; readonly force: boolean; readonly record: string },
): Promise<string | undefined> {
  const { state, task, usedBy } = entry;
  if (usedBy !== null) return `it is in use by process ${usedBy}`;
  // The folder for merges has no work of its own.
  if (isAtRisk(state) && task !== null && !force) return REASONS[state];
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

/** The names of the worktree folders of each run, sorted. Includes those of which only a branch is left. */
async function namesByRun(repository: string): Promise<ReadonlyMap<string, readonly string[]>> {
  const keys = new Set<string>();
  for (const run of (await readdir(recordsOf(repository)).catch(ifMissing)) ?? []) {
    for (const name of (await readdir(join(recordsOf(repository), run)).catch(ifMissing)) ?? []) {
      keys.add(`${run}/${name}`);
    }
  }
  const { stdout } = await gitAt({ repository }, ['for-each-ref', '--format=%(refname)', 'refs/heads/raft']);
  for (const [, run = '', task] of stdout.matchAll(/^refs\/heads\/raft\/([^/\n]+)\/(?:result|task\/([^/\n]+))$/gm)) {
    keys.add(`${run}/${task ?? MERGE_FOLDER}`);
  }
  const names = new Map<string, readonly string[]>();
  for (const [run = '', name = ''] of [...keys].sort().map((key) => key.split('/'))) {
    names.set(idOf(run), [...(names.get(idOf(run)) ?? []), name]);
  }
  return names;
}

async function describeRun(repository: string, run: string, names: readonly string[]): Promise<readonly Found[]> {
  const tip = await commitOf({ repository }, `refs/heads/${resultBranch(run)}`);
  const isLanded = tip === undefined || (await hasLanded({ repository }, tip));
  const found: Found[] = [];
  for (const name of names) {
    const entry = await locate(repository, run, name);
    if (entry === undefined) continue;
    if (entry.task === null) {
      found.push({ ...entry, state: isLanded ? 'merged' : 'unmerged', landed: isLanded });
      continue;
    }
    const { state, isOnlyInResult } = await judgeTask({ ...entry, repository });
    found.push({ ...entry, state, landed: state === 'merged' && (isLanded || !isOnlyInResult) });
  }
  // A result to which no task has contributed is still the commit from which the run started.
  const isEmpty = isLanded && !found.some(({ state, task }) => task !== null && state === 'merged');
  return found.map((entry) =>
    isEmpty && entry.task === null ? { ...entry, state: 'unchanged', landed: false } : entry,
  );
}

async function locate(
  repository: string,
  run: string,
  name: string,
): Promise<Omit<Found, 'state' | 'landed'> | undefined> {
  const record = join(recordsOf(repository), refName(run), name);
  const task = name === MERGE_FOLDER ? null : idOf(name);
  const branch = task === null ? resultBranch(run) : taskBranch(run, task);
  const known = await readRecord(record);
  if (known === undefined && (await commitOf({ repository }, `refs/heads/${branch}`)) === undefined) return undefined;
  const isOwn = known !== undefined && (await isRegistered(record, known));
  const isThere = isOwn
    ? existsSync(known.path)
    : known && stateOf(known.path, gitFolder(repository), false) === 'linked';
  const path = isThere && known !== undefined ? known.path : null;
  const usedBy = (path === null ? undefined : holderOf(record)) ?? null;
  return { run, task, branch, path, usedBy, usedAt: known?.openedAt ?? null, record };
}

interface Work extends Pick<Found, 'run' | 'branch' | 'path' | 'record'> {
  readonly repository: string;
}

interface Verdict {
  readonly state: WorktreeEntry['state'];
  /** Whether it has landed then depends on the result. */
  readonly isOnlyInResult?: boolean;
}

async function judgeTask({ branch, path, record, repository, run }: Work): Promise<Verdict> {
  const place = { repository };
  const isLinked = path !== null && stateOf(path, gitFolder(repository), true) === 'linked';
  // Git cannot compare a folder that it has forgotten.
  if (path !== null && existsSync(path) && !isLinked) return { state: 'uncommitted' };
  const tips = new Set([await commitOf(place, `refs/heads/${branch}`)]);
  if (isLinked) {
    const { stdout } = await gitIn({ path, record }, ['status', '--porcelain', '--untracked-files=normal']);
    if (stdout !== '' || (await onlyCopiesIn({ path, record })).length > 0) return { state: 'uncommitted' };
    // The agent may have left the branch.
    tips.add((await gitIn({ path, record }, ['rev-parse', 'HEAD'])).stdout.trim());
  }
  return judgeCommits({ repository, run }, tips);
}

async function judgeCommits(
  place: Pick<Work, 'repository' | 'run'>,
  tips: ReadonlySet<string | undefined>,
): Promise<Verdict> {
  const result = await commitOf(place, `refs/heads/${resultBranch(place.run)}`);
  let verdict: Verdict = { state: 'unchanged' };
  for (const tip of tips) {
    if (tip === undefined) continue;
    if (result !== undefined && (await isMergedInto(place, tip, result))) {
      if (!(await isStartingPoint(place, tip, result))) verdict = { state: 'merged', isOnlyInResult: true };
    } else if (await hasLanded(place, tip)) verdict = { ...verdict, state: 'merged' };
    else return { state: 'unmerged' };
  }
  return verdict;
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
