/** Removes the worktrees and branches of runs whose work is safe. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { lockOneOf } from '../../git/locks.ts';
import { refName, taskBranch } from '../../git/place.ts';
import { savePatch } from '../diff/task-work.ts';
import { pruneArchives, supersededPatchPath, type TaskArchive } from '../files/archive.ts';
import { uncommittedWork } from '../files/provenance.ts';
import { endAbandonedDaemons, endDaemons } from '../isolation/daemons.ts';
import { readRecord, recordFile, recordsOf } from '../record/record.ts';
import { removeSetupStores, storeUserOf, TRIALS } from '../setup/store-directory.ts';
import { poolOf, removeSpares, runsWithSpares, STOP_WAIT_MS } from '../spares/pool.ts';
import { type InspectedEntry, inspectLeftovers, isAtRisk, readLeftovers, type WorktreeEntry } from './inventory.ts';
import { type FolderRemoval, removeWorktreeFolder, UNMERGED_REASON } from './remove-worktree.ts';
import { deleteRefs, distinctNames, foreignBranches, type Refs, readRunRefs } from './run-refs.ts';
import { UNCOMMITTED } from './task-state.ts';

export interface CleanOptions {
  /** The only run to clean. Default: all runs. */
  readonly run?: string | undefined;
  /** Also removes work of `run` that is not merged or not committed. */
  readonly force?: boolean;
  /** A commit that is known to have landed. A result that it contains counts as landed too. */
  readonly landed?: string;
  /** Runs that may continue. They keep their branches. */
  readonly unfinished?: ReadonlySet<string>;
  /** Branches of tasks that are being worked on. A claimant works in its worktree without holding a lock. */
  readonly active?: ReadonlySet<string>;
  /** Branches of tasks that may continue. Their agents' ignored files stay in place for the next attempt. */
  readonly resumable?: ReadonlySet<string>;
  /** Branches of tasks that another machine may have completed. What an earlier attempt has left is archived as a patch. */
  readonly superseded?: ReadonlySet<string>;
}

export interface Cleaned {
  /** The entries whose folders were removed. */
  readonly removed: readonly WorktreeEntry[];
  readonly kept: readonly (WorktreeEntry & { readonly reason: string })[];
  /** The ignored files of the removed worktrees. */
  readonly archived: readonly (TaskArchive & { readonly run: string })[];
  /** Deleted branches. */
  readonly branches: readonly string[];
  /** Runs whose branches stay. */
  readonly keptRuns: readonly KeptRun[];
  /** Branches with commits that someone else made on a result branch. They stay, also with `force`. */
  readonly foreignBranches: readonly string[];
}

type CleanedRun = Omit<Cleaned, 'foreignBranches'>;

export interface KeptRun {
  readonly run: string;
  /** Why the branches stay. `has-work` means that some of the run's entries were kept. */
  readonly reason: 'unfinished' | 'not-landed' | 'has-work';
}

/**
 * Removes the worktrees that hold nothing which would be lost and that no process uses, and the branches of runs whose
 * work has all landed. Archives their ignored files first, and removes the expired archives of all runs.
 *
 * @throws SwarmError BAD_INPUT for `force` without `run`; WRONG_STATE for `force` with an unfinished run.
 */
export async function cleanWorktrees(repository: string, options: CleanOptions = {}): Promise<Cleaned> {
  const { active = new Set(), force = false, resumable = new Set(), run: only, unfinished = new Set() } = options;
  const { superseded = new Set() } = options;
  if (force && only === undefined) {
    throw new SwarmError('BAD_INPUT', '--force discards unmerged work and requires a run: --run RUN --force');
  }
  if (force && only !== undefined && unfinished.has(only)) {
    const remedy = 'cancel them first with "raft-manager task cancel", or their run with "raft-manager runs cancel"';
    throw new SwarmError('WRONG_STATE', `unfinished tasks still need the branches of ${only}; ${remedy}`);
  }
  await endAbandonedDaemons(repository);
  const all: CleanedRun[] = [];
  const isSelected = (run: string): boolean => only === undefined || run === only;
  // What a trial has left goes with any run, but not with the place of a planner or of another trial.
  const isReleased = (run: string): boolean =>
    isSelected(run) || (run === TRIALS && storeUserOf({ run: only ?? '' }) !== TRIALS);
  for (const run of runsWithSpares(repository).filter(isReleased)) {
    await removeSpares({ repository, run }, { waitMs: unfinished.has(run) ? STOP_WAIT_MS : undefined });
  }
  await removeSetupStores(repository, isReleased);
  const refsByRun = await readRunRefs({ repository });
  for (const leftovers of await readLeftovers(repository, refsByRun)) {
    const { refs, run } = leftovers;
    if (!isSelected(run)) continue;
    const entries = await inspectLeftovers(repository, leftovers, options.landed);
    const isUnfinished = unfinished.has(run);
    all.push(await cleanRun(repository, { active, entries, force, refs, resumable, run, isUnfinished, superseded }));
  }
  await pruneArchives(repository);
  return {
    archived: all.flatMap(({ archived }) => archived),
    removed: all.flatMap(({ removed }) => removed),
    kept: all.flatMap(({ kept }) => kept),
    branches: all.flatMap(({ branches }) => branches),
    keptRuns: all.flatMap(({ keptRuns }) => keptRuns),
    foreignBranches: [...refsByRun].flatMap(([run, refs]) => (isSelected(run) ? foreignBranches(refs) : [])),
  };
}

interface RunToClean {
  readonly run: string;
  readonly entries: readonly InspectedEntry[];
  readonly refs: Refs;
  readonly force: boolean;
  readonly isUnfinished: boolean;
  readonly active: ReadonlySet<string>;
  readonly resumable: ReadonlySet<string>;
  readonly superseded: ReadonlySet<string>;
}

async function cleanRun(repository: string, options: RunToClean): Promise<CleanedRun> {
  const { entries, force, isUnfinished, run } = options;
  const removed: WorktreeEntry[] = [];
  const kept: Cleaned['kept'][number][] = [];
  const archived: Cleaned['archived'][number][] = [];
  const isUnlanded = !force && entries.some(({ state, task }) => task === null && isAtRisk(state));
  for (const found of entries) {
    const { record: _, risk: _risk, ...entry } = found;
    // A branch that stays needs no archive.
    const superseded = found.path === null && (isUnfinished || isUnlanded) ? new Set<string>() : options.superseded;
    const { archive, holder = entry.usedBy, reason } = await removeOne(repository, found, { ...options, superseded });
    if (archive !== undefined) archived.push({ run, ...archive });
    if (reason !== undefined) kept.push({ ...entry, usedBy: holder, reason });
    else if (entry.usedAt !== null) removed.push(entry);
  }
  const keep = (reason: KeptRun['reason']): CleanedRun => ({
    removed,
    kept,
    archived,
    branches: [],
    keptRuns: [{ run, reason }],
  });
  if (isUnfinished) return keep('unfinished');
  if (isUnlanded) return keep('not-landed');
  if (kept.length > 0) return keep('has-work');
  return { removed, kept, archived, branches: await removeRun(repository, options), keptRuns: [] };
}

/** Removes the folder of one entry. */
async function removeOne(repository: string, found: InspectedEntry, options: RunToClean): Promise<FolderRemoval> {
  const { active, force } = options;
  const { branch, record, risk, state, task, usedBy } = found;
  if (usedBy !== null) return { reason: `it is in use by process ${usedBy}` };
  if (active.has(branch)) return { reason: 'its task is claimed' };
  if ((await readRecord(record))?.claim !== undefined) await endDaemons({ record });
  // The folder for merges has no work of its own.
  const isKept = isAtRisk(state) && task !== null && !force;
  if (isKept && !(await archiveIfSuperseded(repository, found, options))) return { reason: risk ?? UNMERGED_REASON };
  if (!existsSync(recordFile(record))) return {};
  const needed = force ? undefined : await whyNeededToResume(found, options);
  if (needed !== undefined) return { reason: needed };
  const release = await lockOneOf([record], { timeoutMs: 0 }).catch(ifCode('DATA_LOCKED'));
  // Its worker may be removing it right now.
  if (release === undefined) return { reason: 'it is in use', holder: holderOf(record) ?? null };
  try {
    return await removeWorktreeFolder(repository, record);
  } finally {
    release();
  }
}

/** Why a task that may continue needs a folder whose work is safe; undefined if none does. */
async function whyNeededToResume(
  { branch, path, record, run }: InspectedEntry,
  { resumable }: RunToClean,
): Promise<string | undefined> {
  if (path === null) return undefined;
  const owner = (await readRecord(record))?.keptFor;
  if (owner !== undefined && resumable.has(taskBranch(run, owner)))
    return `task ${owner} has an interrupted call in it`;
  const hasFiles = resumable.has(branch) && (await uncommittedWork({ path, record })).length > 0;
  return hasFiles ? 'its task is unfinished and has ignored files' : undefined;
}

/**
 * Saves the work of a superseded attempt as a patch in the archive. Returns false if the work must stay: it is not
 * superseded, a patch cannot hold it, or the patch cannot be written.
 */
async function archiveIfSuperseded(
  repository: string,
  found: InspectedEntry,
  { refs, superseded }: RunToClean,
): Promise<boolean> {
  const { branch, record, risk, run, task } = found;
  if (task === null || !superseded.has(branch) || (risk !== undefined && risk !== UNCOMMITTED.risk)) return false;
  const attempt = { id: task, commit: refs.get(`refs/heads/${branch}`) ?? null, worktree: { run } };
  try {
    return await savePatch(attempt, repository, await supersededPatchPath(record));
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    return false;
  }
}

/** Removes the refs and records of a run whose folders are gone. Returns the branches. */
async function removeRun(repository: string, { entries, refs, run }: RunToClean): Promise<readonly string[]> {
  const branches = await deleteRefs({ repository }, distinctNames(entries.map(({ branch }) => branch)), refs);
  await rm(join(recordsOf(repository), refName(run)), { recursive: true, force: true });
  await rm(poolOf({ repository, run }), { recursive: true, force: true });
  return branches;
}
