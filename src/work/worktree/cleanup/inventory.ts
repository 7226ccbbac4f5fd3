/** Lists the worktrees and branches that runs have in a repository, and tells whether their work is safe. */

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { runProgram } from '#base/shell/program.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { idOf, refName, resultBranch, taskBranch } from '../../git/place.ts';
import { readCurrentRecord } from '../checkout/moved.ts';
import { isMergeCheckout } from '../open/merge-checkout.ts';
import { MERGE_FOLDER } from '../open/worktree.ts';
import { recordsOf } from '../record/record.ts';
import { hasLanded, USER_BRANCHES } from '../result/landed.ts';
import { distinctNames, isPrivate, type Refs, readRunRefs, resultRefs } from './run-refs.ts';
import {
  type CommitState,
  type FolderWork,
  type InspectedFolder,
  inspectFolder,
  judgeTips,
  type TaskTip,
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

/** An entry with what its removal needs. */
export interface InspectedEntry extends WorktreeEntry {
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
    entries.push(
      ...(await inspectLeftovers(repository, leftovers)).map(({ record: _, risk: _risk, ...entry }) => entry),
    );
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

/** Whether removing the entry would lose work. */
export function isAtRisk(state: WorktreeEntry['state']): boolean {
  return state === 'uncommitted' || state === 'unmerged';
}

interface Leftovers {
  readonly run: string;
  /** The sorted names of the run's records, including those of which only a ref is left. */
  readonly names: readonly string[];
  readonly refs: Refs;
}

/** Collects the records and refs that each run has left in the repository. Sorted by run. */
export async function readLeftovers(
  repository: string,
  refsByRun: ReadonlyMap<string, Refs>,
): Promise<readonly Leftovers[]> {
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

type Located = Omit<InspectedEntry, 'state' | 'landed'>;

/** The entries of one run with their states. `landed` is a commit that is known to have landed. */
export async function inspectLeftovers(
  repository: string,
  leftovers: Leftovers,
  landed?: string,
): Promise<readonly InspectedEntry[]> {
  const { refs, run } = leftovers;
  const results = distinctNames(resultRefs(run).map((ref) => refs.get(ref)));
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
    const commits = 'risk' in folder ? [] : distinctNames([refs.get(`refs/heads/${branch}`), folder.head]);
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
