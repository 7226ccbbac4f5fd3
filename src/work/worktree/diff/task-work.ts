import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { syncFolder, withFile } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import type { Millis } from '#base/values/ids.ts';
import type { MergedPart } from '#domain/item/division.ts';
import { bareId } from '#domain/task/task-id.ts';
import {
  type AbortOptions,
  commitOf,
  gitAt,
  gitIn,
  isAncestor,
  type RunPlace,
  refName,
  resultTip,
  type Worktree,
} from '../../git/place.ts';
import { type Git, withIndexCopy } from '../../git/temporary-index.ts';
import { readCurrentRecord } from '../checkout/moved.ts';
import { newFiles } from '../commit/stage.ts';
import { betweenSubstitutions, stageOwnFiles } from '../files/substitutes.ts';
import { readRecord, recordFolder } from '../record/record.ts';
import { findChangesOfPart } from '../record/task-commits.ts';
import { findStart } from '../record/task-start.ts';
import { fetchCommits, fetchResult } from '../result/result-branch.ts';

/** A task whose work is looked at. `worktree` is null if it works in the folder that all share. */
export interface LookedAtTask {
  readonly id: string;
  /** The commit of the task's latest ended attempt. */
  readonly commit: string | null;
  /** The commits of a merged task. A diff has those that are in the history, or if none is, the removed ones. */
  readonly parts?: readonly MergedPart[] | undefined;
  /** The machine of the task's latest attempt. */
  readonly machine?: string;
  readonly worktree: { readonly run: string; readonly base?: string; readonly remote?: string } | null;
}

/** `task` limited to `commit` if that is one of its parts, and otherwise whole. */
export function atCommit<T extends Pick<LookedAtTask, 'parts'>>(task: T, commit: string | null): T {
  const part = task.parts?.find((one) => one.commit === commit);
  return part === undefined ? task : { ...task, parts: [part] };
}

/** Where the work of a task in a worktree can be seen. */
export interface ShownWork {
  readonly repository: string;
  /** The task's worktree; null when there is none on this machine. */
  readonly folder: string | null;
  /** The commit at which the work began; null when this repository does not have `commit`. */
  readonly start: string | null;
  readonly commit: string | null;
}

/**
 * Locates the worktree and the commits of a task. Undefined without a repository, and for a task that works in the
 * folder that all share.
 */
export async function findWork(task: LookedAtTask, repository: string | undefined): Promise<ShownWork | undefined> {
  const { commit } = task;
  const place = await placeOf(task, repository);
  if (place === undefined) return undefined;
  const folder = (await currentWorktree(place, task))?.path ?? null;
  const isHere = commit !== null && (await commitOf(place, commit)) !== undefined;
  return { repository: place.repository, folder, commit, start: isHere ? await startOf(place, task, commit) : null };
}

/** The time limit for fetching a task's commit. Looking at a task must not hang on a remote that does not answer. */
const FETCH_TIMEOUT_MS: Millis = 30_000;

/** Fetches the commit of a task that shares its branch, and the result that it is compared with, if this clone lacks them. */
async function placeOf({ commit, worktree }: LookedAtTask, repository?: string): Promise<RunPlace | undefined> {
  if (worktree === null || repository === undefined) return undefined;
  const { remote, run } = worktree;
  const place = { repository, root: '', run };
  if (remote === undefined || commit === null || (await isAncestor(place, commit, (await resultTip(place)) ?? 'HEAD')))
    return place;
  const options = { remote, signal: AbortSignal.timeout(FETCH_TIMEOUT_MS) };
  try {
    await fetchCommits(place, [commit], options);
    return { ...place, head: await fetchResult(place, options) };
  } catch (error) {
    return options.signal.aborted ? place : (ifSwarmError(error) ?? place);
  }
}

/**
 * The worktree of a task on this machine. Undefined if the task has moved to another machine, because a worktree here
 * is then left from an earlier attempt.
 */
function currentWorktree(place: RunPlace, { id, machine, worktree }: LookedAtTask): ReturnType<typeof worktreeOf> {
  const hasMoved = worktree?.remote !== undefined && otherMachine(machine) !== undefined;
  return hasMoved ? Promise.resolve(undefined) : worktreeOf(place, id);
}

async function startOf(place: RunPlace, { id, worktree }: LookedAtTask, commit: string): Promise<string> {
  const taskId = bareId(id);
  const { base = worktree?.base, starts } = (await readRecord(recordFolder(place, refName(taskId)))) ?? {};
  return findStart(place, { taskId, commit, starts, base });
}

/** The worktree of a task, without locking it; undefined if this machine has none. `id` is the bare id. */
export async function worktreeOf(place: RunPlace, id: string): Promise<Pick<Worktree, 'path' | 'record'> | undefined> {
  const record = recordFolder(place, refName(bareId(id)));
  const stored = await readCurrentRecord(place.repository, record);
  if (stored?.isOwn !== true) return undefined;
  // Git cannot read a worktree that it has pruned until an attempt opens it again.
  const gitDir = gitFolderOf(stored.path);
  return gitDir !== undefined && existsSync(gitDir) ? { path: stored.path, record } : undefined;
}

/** The arguments for a `git diff` that runs no program which the repository's own settings name. */
export const DIFF = ['diff', '--no-ext-diff', '--no-textconv'];

const PATCH = [...DIFF, '--no-color', '--find-renames', '--src-prefix=a/', '--dst-prefix=b/'];

/** The git settings for a patch. Files above 1 MiB are treated as binary, as they are not hand-written source code. */
const SETTINGS = ['core.bigFileThreshold=1m', 'core.quotePath=false'];

export interface Patch {
  /** The commit that the work is compared with. */
  readonly base: string;
  /** The changes as `git diff` prints them. */
  readonly text: string;
}

/**
 * What the task has changed so far: in its worktree while there is one, also what is not committed; afterwards in its commit.
 * Undefined if neither is on this machine or in the task's remote.
 */
export function readPatch(
  task: LookedAtTask,
  repository: string | undefined,
  signal?: AbortSignal,
): Promise<Patch | undefined> {
  return diffOf(task, repository, { args: PATCH, signal });
}

/** Writes the changes of `readPatch` durably to `file`, with binary files, for `git apply`. False if there are none here. */
export async function savePatch(task: LookedAtTask, repository: string, file: string): Promise<boolean> {
  if ((await diffOf(task, repository, { args: [...PATCH, '--binary', `--output=${file}`] })) === undefined)
    return false;
  await syncPatch(file);
  return true;
}

/** Like `savePatch`, for the difference between `commit` and the files of a worktree. Returns the file, unless there is none. */
export async function saveEditsSince(
  worktree: Worktree,
  commit: string,
  chooseFile: () => Promise<string>,
): Promise<string | undefined> {
  if ((await patchIn(worktree, commit, { args: [...DIFF, '--name-only'] })).text === '') return undefined;
  const file = await chooseFile();
  await patchIn(worktree, commit, { args: [...PATCH, '--binary', `--output=${file}`] });
  await syncPatch(file);
  return file;
}

async function syncPatch(file: string): Promise<void> {
  await withFile(file, 'r', (written) => written.sync());
  await syncFolder(dirname(file));
}

interface DiffOptions extends AbortOptions {
  readonly args: readonly string[];
}

async function diffOf(
  task: LookedAtTask,
  repository: string | undefined,
  options: DiffOptions,
): Promise<Patch | undefined> {
  const { args, signal } = options;
  const place = await placeOf(task, repository);
  if (place === undefined) return undefined;
  const worktree = task.parts === undefined ? await currentWorktree(place, task) : undefined;
  if (worktree !== undefined) {
    const tip = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
    return patchIn(worktree, await startOf(place, task, tip), options);
  }
  const ranges = await listRanges(place, task);
  let text = '';
  for (const range of ranges) text += (await gitAt(place, [...args, ...range], { settings: SETTINGS, signal })).stdout;
  return ranges[0] && { base: ranges[0][0], text };
}

/** The start and the end of each run of consecutive commits of a task. Empty if this machine lacks one. */
async function listRanges(place: RunPlace, task: LookedAtTask): Promise<readonly (readonly [string, string])[]> {
  const { commit, parts = [] } = task;
  if (task.parts === undefined)
    return commit !== null && (await commitOf(place, commit)) ? [[await startOf(place, task, commit), commit]] : [];
  const kept = parts.filter(({ isRemoved }) => !isRemoved);
  const ranges: (readonly [string, string])[] = [];
  for (const id of new Set((kept.length > 0 ? kept : parts).map((part) => part.commit))) {
    const end = (await commitOf(place, id)) && (await findChangesOfPart(place, id));
    const start = end && (await commitOf(place, `${end}^`));
    if (!end || !start) return [];
    ranges.push([ranges.at(-1)?.[1] === start ? (ranges.pop()?.[0] ?? start) : start, end]);
  }
  return ranges;
}

/** The difference between `base` and the files of a worktree, including new files. */
async function patchIn(
  worktree: Pick<Worktree, 'path' | 'record'>,
  base: string,
  { args, signal }: DiffOptions,
): Promise<Patch> {
  const diff = async (git: Git): Promise<string> => {
    const empty = (await git(['hash-object', '-w', '--stdin'], { input: '' })).stdout.trim();
    const input = (await newFiles(worktree, signal)).map((path) => `100644 ${empty}\t${path}\0`).join('');
    await git(['update-index', '-z', '--index-info'], { input });
    await stageOwnFiles(worktree, git);
    // Looking for changes inside a submodule would run the filters that an agent has configured there.
    return (await git([...args, '--ignore-submodules=dirty', base], { settings: SETTINGS })).stdout;
  };
  return { base, text: await betweenSubstitutions(worktree, () => withIndexCopy(worktree, diff, signal)) };
}

/** The lines of a file in a commit. Undefined if this machine does not have the commit, or the commit does not have the file. */
export async function readLinesAt(
  { repository, signal }: { readonly repository: string | undefined; readonly signal: AbortSignal },
  { commit, path }: { readonly commit: string; readonly path: string },
): Promise<readonly string[] | undefined> {
  if (repository === undefined || path.includes('\0')) return undefined;
  const args = ['cat-file', 'blob', '--', `${commit}:${path}`];
  const { exitCode, stdout } = await gitAt({ repository }, args, { exitCodes: [128], signal });
  return exitCode === 0 ? stdout.split('\n') : undefined;
}
