import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ifCode, ifMissing, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { runProgram } from '#base/shell/program.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitAt, gitFolder, headRef, idOf, refName, resultBranch, taskBranch } from '../../git/place.ts';
import { checkoutTmpdirPath, removeTemporary } from '../../sandbox/temporary.ts';
import { readCurrentRecord } from '../checkout/moved.ts';
import { removeCheckout } from '../checkout/remove-checkout.ts';
import { savePatch } from '../diff/task-work.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { archiveWork, pruneArchives, supersededPatchPath, type TaskArchive } from '../files/archive.ts';
import { uncommittedWork } from '../files/provenance.ts';
import { isUndeletable } from '../files/remove-all.ts';
import { endAbandonedDaemons, endDaemons } from '../isolation/daemons.ts';
import { discardIsolation } from '../isolation/directory.ts';
import { isMergeCheckout } from '../open/merge-checkout.ts';
import { MERGE_FOLDER, stateOf, type TaskWorktree } from '../open/worktree.ts';
import { readRecord, recordFile, recordsOf } from '../record/record.ts';
import { taskOf } from '../record/task-start.ts';
import { hasLanded, USER_BRANCHES } from '../result/landed.ts';
import { removeSetupStores } from '../setup/store-directory.ts';
import { recycleCheckout, type SpareOptions } from '../spares/create.ts';
import { poolOf, removeSpares, runsWithSpares, STOP_WAIT_MS } from '../spares/pool.ts';
import { deleteRefs, foreignBranches, isPrivate, type Refs, readRunRefs } from './run-refs.ts';
import {
  type CommitState,
  type FolderWork,
  hasUnmerged,
  type InspectedFolder,
  inspectFolder,
  judgeTips,
  type TaskTip,
  UNCOMMITTED,
} from './task-state.ts';

/** Worktree and branch of a task, or of the result of a run. */
export interface WorktreeEntry {
  readonly run: string;
  /** The task's id. Null for the result, whose folder is a merge checkout; the result has one entry per merge checkout. */
  readonly task: string | null;
  readonly branch: string;
  /**
   * - `uncommitted`: the folder has changes that are in no commit, or work in a nested repository.
   * - `unmerged`: the branch has commits that are neither in the result nor in a branch of the user.
   * - `merged`: they are in one of these. For the result itself, only a branch of the user counts.
   * - `unchanged`: there is no work to merge.
   */
  readonly state: 'uncommitted' | 'unmerged' | 'merged' | 'unchanged';
  /** True if the work is in a branch of the user, and not only in the result. */
  readonly landed: boolean;
  /** The worktree's directory; null when there is only the branch. */
  readonly path: string | null;
  /** Process that uses the folder now. */
  readonly usedBy: number | null;
  /** When the last attempt opened the worktree, as wall clock in ms; null when there is no folder. */
  readonly usedAt: number | null;
}

interface Found extends WorktreeEntry {
  readonly record: string;
  /** Why its state is `uncommitted`. */
  readonly risk?: string;
}

/**
 * Lists the worktrees and branches of all runs of a repository, including runs whose worktrees are in another folder.
 * Sorted by run and task.
 */
export async function listWorktrees(repository: string): Promise<readonly WorktreeEntry[]> {
  const entries: WorktreeEntry[] = [];
  for (const leftovers of await readLeftovers(repository, await readRunRefs({ repository }))) {
    entries.push(...(await describeRun(repository, leftovers)).map(({ record: _, risk: _risk, ...entry }) => entry));
  }
  return entries;
}

/** The runs that have a branch or a worktree in a repository, sorted. */
export async function runsWithLeftovers(repository: string): Promise<readonly string[]> {
  return (await readLeftovers(repository, await readRunRefs({ repository }))).map(({ run }) => run);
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
 * Removes the worktree of a task whose merge is recorded, and ends its use. Its ignored files are archived, and the branch
 * stays. With `spare`, its directory may become a spare checkout. Repeatable after a crash.
 *
 * @returns why it stays: work that is not merged or not committed is removed only with `force`.
 */
export async function closeWorktree(
  worktree: TaskWorktree,
  { force = false, spare }: { readonly force?: boolean; readonly spare?: SpareOptions } = {},
): Promise<string | undefined> {
  const { path, place, record } = worktree;
  try {
    const folder = force ? undefined : await inspectFolder(place.repository, worktree);
    if (folder !== undefined && 'risk' in folder) return `${path} was not removed: ${folder.risk}`;
    if (folder !== undefined && (await isUnmerged(worktree, folder.head))) {
      return `${path} was not removed: ${UNMERGED}`;
    }
    const recycle = spare && ((trash: string) => recycleCheckout(worktree, trash, spare));
    const { reason } = await removeFolder(place.repository, record, folder?.ignored, recycle);
    return reason && `${path} was not removed: ${reason}`;
  } finally {
    worktree.release();
  }
}

async function isUnmerged({ branch, place, record }: TaskWorktree, head: string | undefined): Promise<boolean> {
  const names = [`refs/heads/${branch}`, ...resultRefs(place.run)];
  const { stdout } = await gitAt(place, ['for-each-ref', '--format=%(refname) %(objectname)', ...names]);
  const refs = new Map([...stdout.matchAll(/^(\S+) (\S+)$/gm)].map(([, ref = '', commit = '']) => [ref, commit]));
  const results = distinct([place.head, ...resultRefs(place.run).map((ref) => refs.get(ref))]);
  const commits = distinct([refs.get(`refs/heads/${branch}`), head]);
  const tips = commits.map((commit) => ({ taskId: taskOf(record), commit, record }));
  return hasUnmerged({ ...place, results }, tips);
}

/** The refs that may hold a run's result. The pinned head comes first, because the branch may lag behind it. */
function resultRefs(run: string): readonly string[] {
  return [headRef(run), `refs/heads/${resultBranch(run)}`];
}

function distinct(commits: readonly (string | undefined)[]): readonly string[] {
  return [...new Set(commits)].filter((commit) => commit !== undefined);
}

const UNMERGED = 'it has unmerged commits';

/** Whether removing the entry would lose work. */
export function isAtRisk(state: WorktreeEntry['state']): boolean {
  return state === 'uncommitted' || state === 'unmerged';
}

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
  for (const run of runsWithSpares(repository).filter(isSelected)) {
    await removeSpares({ repository, run }, { waitMs: unfinished.has(run) ? STOP_WAIT_MS : undefined });
  }
  await removeSetupStores(repository, isSelected);
  const refsByRun = await readRunRefs({ repository });
  for (const leftovers of await readLeftovers(repository, refsByRun)) {
    const { refs, run } = leftovers;
    if (!isSelected(run)) continue;
    const entries = await describeRun(repository, leftovers, options.landed);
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
  readonly entries: readonly Found[];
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

interface Removal {
  /** Why the folder stays. */
  readonly reason?: string;
  readonly archive?: TaskArchive;
  /** The process that has locked the folder since it was listed. */
  readonly holder?: number | null;
}

/** Removes the folder of one entry. */
async function removeOne(repository: string, found: Found, options: RunToClean): Promise<Removal> {
  const { active, force } = options;
  const { branch, record, risk, state, task, usedBy } = found;
  if (usedBy !== null) return { reason: `it is in use by process ${usedBy}` };
  if (active.has(branch)) return { reason: 'its task is claimed' };
  if ((await readRecord(record))?.claim !== undefined) await endDaemons({ record });
  // The folder for merges has no work of its own.
  const isKept = isAtRisk(state) && task !== null && !force;
  if (isKept && !(await archiveIfSuperseded(repository, found, options))) return { reason: risk ?? UNMERGED };
  if (!existsSync(recordFile(record))) return {};
  const needed = force ? undefined : await whyNeededToResume(found, options);
  if (needed !== undefined) return { reason: needed };
  const release = await lockOneOf([record], { timeoutMs: 0 }).catch(ifCode('DATA_LOCKED'));
  // Its worker may be removing it right now.
  if (release === undefined) return { reason: 'it is in use', holder: holderOf(record) ?? null };
  try {
    return await removeFolder(repository, record);
  } finally {
    release();
  }
}

/** Why a task that may continue needs a folder whose work is safe; undefined if none does. */
async function whyNeededToResume(
  { branch, path, record, run }: Found,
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
  found: Found,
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
  const branches = await deleteRefs({ repository }, distinct(entries.map(({ branch }) => branch)), refs);
  await rm(join(recordsOf(repository), refName(run)), { recursive: true, force: true });
  await rm(poolOf({ repository, run }), { recursive: true, force: true });
  return branches;
}

interface Leftovers {
  readonly run: string;
  /** The sorted names of the run's records, including those of which only a ref is left. */
  readonly names: readonly string[];
  readonly refs: Refs;
}

/** Collects the records and refs that each run has left in the repository. Sorted by run. */
async function readLeftovers(repository: string, refsByRun: ReadonlyMap<string, Refs>): Promise<readonly Leftovers[]> {
  const recorded = (await readdir(recordsOf(repository)).catch(ifMissing)) ?? [];
  const all: Leftovers[] = [];
  for (const folder of [...new Set([...recorded, ...[...refsByRun.keys()].map(refName)])].sort()) {
    const run = idOf(folder);
    const refs = refsByRun.get(run) ?? new Map<string, string>();
    const names = new Set(await readdir(join(recordsOf(repository), folder)).catch(ifMissing));
    for (const ref of refs.keys()) {
      const task = /^refs\/heads\/raft\/[^/]+\/task\/([^/]+)$/.exec(ref)?.[1];
      if (task !== undefined) names.add(task);
      else if (isOfResult(ref, run)) names.add(MERGE_FOLDER);
    }
    if (names.size > 0) all.push({ run, names: [...names].sort(), refs });
  }
  return all;
}

function isOfResult(ref: string, run: string): boolean {
  return isPrivate(ref) || ref === `refs/heads/${resultBranch(run)}`;
}

type Located = Omit<Found, 'state' | 'landed'>;

async function describeRun(repository: string, leftovers: Leftovers, landed?: string): Promise<readonly Found[]> {
  const { refs, run } = leftovers;
  const results = distinct(resultRefs(run).map((ref) => refs.get(ref)));
  let isLanded = true;
  const targets = landed === undefined ? USER_BRANCHES : [landed, ...USER_BRANCHES];
  for (const tip of results) isLanded &&= await hasLanded({ repository }, tip, targets);
  const entries = await locateAll(repository, leftovers);
  const { tips, uncommitted } = await readTips(repository, entries, refs);
  const states = await judgeTips({ repository, root: '', run, results }, tips);
  const byTask = new Map<string | undefined, readonly CommitState[]>();
  for (const [at, state] of states.entries())
    byTask.set(tips[at]?.taskId, [...(byTask.get(tips[at]?.taskId) ?? []), state]);
  // A result to which no task has contributed is still the commit from which the run started.
  const isEmpty = isLanded && !states.some((state) => state === 'in-result' || state === 'landed');
  const ofResult = isEmpty ? 'unchanged' : isLanded ? 'merged' : 'unmerged';
  return entries.map((entry) => {
    if (entry.task === null) return { ...entry, state: ofResult, landed: ofResult === 'merged' };
    const risk = uncommitted.get(entry.task);
    if (risk !== undefined) return { ...entry, state: 'uncommitted', landed: false, risk };
    return { ...entry, ...summarize(byTask.get(entry.task) ?? [], { isLanded }) };
  });
}

/**
 * Reads the commits at the branch and HEAD of each task. A task with uncommitted work gets a description of that work
 * instead.
 */
async function readTips(repository: string, entries: readonly Located[], refs: Refs) {
  const uncommitted = new Map<string, string>();
  const tips: TaskTip[] = [];
  for (const { branch, path, record, task, usedBy } of entries) {
    if (task === null) continue;
    const folder = path === null ? { head: undefined } : await tryInspect(repository, { path, record, usedBy });
    if ('risk' in folder) uncommitted.set(task, folder.risk);
    const commits = 'risk' in folder ? [] : distinct([refs.get(`refs/heads/${branch}`), folder.head]);
    tips.push(...commits.map((commit) => ({ taskId: task, commit, record })));
  }
  return { tips, uncommitted };
}

/**
 * Calls `inspectFolder`, and reports an unreadable worktree as a risk. Such a worktree, or one that its worker removes
 * meanwhile, must not fail the listing of the others.
 */
async function tryInspect(repository: string, folder: InspectedFolder): Promise<FolderWork> {
  try {
    return await inspectFolder(repository, folder);
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    return existsSync(folder.path) ? { risk: `it cannot be read: ${error.message}` } : { head: undefined, ignored: [] };
  }
}

/** Combines the states of a task's branch and HEAD. `isLanded` refers to the result. */
function summarize(
  states: readonly CommitState[],
  { isLanded }: { readonly isLanded: boolean },
): Pick<WorktreeEntry, 'state' | 'landed'> {
  if (states.includes('unmerged')) return { state: 'unmerged', landed: false };
  if (states.includes('in-result')) return { state: 'merged', landed: isLanded };
  return states.includes('landed') ? { state: 'merged', landed: true } : { state: 'unchanged', landed: false };
}

/**
 * Locates the worktrees and branches of a run. The result has an entry for each merge checkout that has a record, or
 * else one for its refs.
 */
async function locateAll(repository: string, { names, refs, run }: Leftovers): Promise<readonly Located[]> {
  const all: Located[] = [];
  for (const name of names) all.push(await locate(repository, run, name));
  const hasCheckout = all.some(({ task, usedAt }) => task === null && usedAt !== null);
  const hasResult = [...refs.keys()].some((ref) => isOfResult(ref, run));
  return all.filter(({ branch, task, usedAt }, at) => {
    if (usedAt !== null) return true;
    return task === null ? hasResult && !hasCheckout && names[at] === MERGE_FOLDER : refs.has(`refs/heads/${branch}`);
  });
}

async function locate(repository: string, run: string, name: string): Promise<Located> {
  const record = join(recordsOf(repository), refName(run), name);
  const task = isMergeCheckout(name) ? null : idOf(name);
  const branch = task === null ? resultBranch(run) : taskBranch(run, task);
  const known = await readCurrentRecord(repository, record);
  const path = known?.isOwn && existsSync(known.path) ? known.path : null;
  const usedBy = (path === null ? undefined : holderOf(record)) ?? null;
  return { run, task, branch, path, usedBy, usedAt: known?.openedAt ?? null, record };
}

/**
 * Archives the agent's files, then removes the folder of a worktree, what git knows of it, and its record: after a crash the
 * same call continues. It stays if archiving fails, or something else is in its place.
 */
async function removeFolder(
  repository: string,
  record: string,
  ignored?: readonly string[],
  recycle?: (trash: string) => Promise<void>,
): Promise<Removal> {
  const known = await readCurrentRecord(repository, record);
  if (known === undefined) return {};
  await endDaemons({ record });
  const { isOwn } = known;
  const state = stateOf(known.path, gitFolder(repository), isOwn);
  if (state === 'foreign' && isOwn)
    return { reason: 'it is no longer a worktree of this repository; delete it manually' };
  const hasWork = state === 'linked' && known.isReady && !isMergeCheckout(basename(record));
  const removal = hasWork ? await tryArchive({ path: known.path, record }, ignored) : {};
  if (removal.reason !== undefined) return removal;
  await discardIsolation(known);
  await removeTemporary(checkoutTmpdirPath(record));
  try {
    if (state !== 'foreign') await removeCheckout(repository, { path: known.path, record }, recycle);
  } catch (error) {
    if (!isUndeletable(error)) throw error;
    return { ...removal, reason: `${error.message}; delete it as the user who owns its files` };
  }
  // The lock stays: another process may wait for it.
  const files = (await readdir(record)).filter((name) => !name.startsWith('lock')).map((name) => join(record, name));
  for (const file of [...files.filter((one) => one !== recordFile(record)), recordFile(record)]) {
    await rm(file, { recursive: true, force: true });
  }
  return removal;
}

async function tryArchive(
  worktree: Pick<TaskWorktree, 'path' | 'record'>,
  paths?: readonly string[],
): Promise<Removal> {
  try {
    if (paths === undefined) await grantWorktreeAccess(worktree);
    const files = await archiveWork(worktree, paths);
    return files === undefined ? {} : { archive: { task: taskOf(worktree.record), ...files } };
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    return { reason: `its ignored files could not be archived (${error.message}); fix that, or delete it manually` };
  }
}
