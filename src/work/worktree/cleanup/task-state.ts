/** Decides whether the worktree and the branch of a task hold work that exists nowhere else. */

import { existsSync } from 'node:fs';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { BareId } from '#base/values/ids.ts';
import { asLines, asPath } from '#base/values/text.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitAt, gitFolder, gitIn, type RunPlace, type Worktree } from '../../git/place.ts';
import { newFiles } from '../commit/stage.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { nestedWork } from '../files/nested-repositories.ts';
import { uncommittedWork } from '../files/provenance.ts';
import { listSubstituted, restoreOwnFiles } from '../files/substitutes.ts';
import { stateOf } from '../open/worktree.ts';
import { readRecord } from '../record/record.ts';
import { isCommitOf, isLandingOf, type LogEntry, listCommitsOf, readLog } from '../record/task-commits.ts';
import { findStart } from '../record/task-start.ts';
import { addsNothing, hasLanded } from '../result/landed.ts';

/** A run, and all commits that count as its result: the head, and the result branch where that differs. */
export interface RunResults extends RunPlace {
  readonly results: readonly string[];
}

export interface TaskTip {
  readonly taskId: BareId;
  readonly commit: string;
  /** Directory of the worktree's record. */
  readonly record: string;
}

/**
 * Where the work of a task's commit is.
 * - `unchanged`: the task has no commits, or they leave every file as it was, as after a withdrawn change.
 * - `in-result`: the result has its work.
 * - `landed`: only a branch of the user has it.
 * - `unmerged`: neither has it.
 */
export type CommitState = 'unchanged' | 'in-result' | 'landed' | 'unmerged';

/**
 * What the directory of a worktree holds.
 * - `risk`: describes the uncommitted work that prevents its removal.
 * - `head`: its HEAD, which the agent may have moved off the branch; undefined if the directory is gone.
 * - `ignored`: the agent's files that no commit would contain.
 */
export type FolderWork =
  { readonly risk: string } | { readonly head: string | undefined; readonly ignored: readonly string[] };

export const UNCOMMITTED = { risk: 'it has uncommitted changes; run "git status" there to list them' };
/** The risk of a directory that is no longer a linked worktree. `git status` fails there. */
const FORGOTTEN = { risk: 'git has forgotten it, so it may have files that are in no commit' } as const;
/** Matches a change in `git status --porcelain=v2`, except a submodule whose HEAD is merely not the recorded one. */
const CHANGE = /^(?!1 \.M S)[^#\n]/m;

/** A worktree to inspect. `usedBy` is the id of another process that holds it, and may be running commands there. */
export interface InspectedFolder extends Pick<Worktree, 'path' | 'record'> {
  readonly usedBy?: number | null;
}

export async function inspectFolder(
  repository: string,
  { path, record, usedBy = null }: InspectedFolder,
): Promise<FolderWork> {
  if (!existsSync(path)) return { head: undefined, ignored: [] };
  if (stateOf(path, gitFolder(repository), true) !== 'linked') return FORGOTTEN;
  const folder = { path, record, place: { repository } };
  if (usedBy === null) await grantWorktreeAccess(folder);
  if (usedBy === null && listSubstituted(folder).size > 0) {
    // A crash has left substitutes, which are not the task's work.
    const release = await lockOneOf([record], { timeoutMs: 0 });
    await restoreOwnFiles(folder).finally(release);
  }
  const [nested] = await nestedWork(folder);
  if (nested !== undefined) return { risk: `the nested repository ${asPath(nested.path)} has ${nested.summary}` };
  const args = ['status', '--porcelain=v2', '--branch', '--untracked-files=no', '--ignore-submodules=dirty'];
  const [{ stdout }, ignored] = await Promise.all([gitIn(folder, args), uncommittedWork(folder)]);
  if (CHANGE.test(stdout) || (ignored.length > 0 && (await newFiles(folder, undefined)).length > 0)) return UNCOMMITTED;
  return { head: /^# branch\.oid ([0-9a-f]+)$/m.exec(stdout)?.[1], ignored };
}

/** The state of each tip, in the same order. All tips that a result contains share a few git processes. */
export async function judgeTips(place: RunResults, tips: readonly TaskTip[]): Promise<readonly CommitState[]> {
  const outside = await commitsOutside(place, tips);
  const inside = tips.filter(({ commit }) => !outside.has(commit));
  const own = await ownCommits(place, inside);
  const states: CommitState[] = [];
  for (const tip of tips) {
    if (outside.has(tip.commit)) states.push(await judgeOutside(place, tip));
    else states.push(own.has(tip) ? 'in-result' : 'unchanged');
  }
  return states;
}

/** Whether one of the tips has work that is neither in the result nor in a branch of the user. */
export async function hasUnmerged(place: RunResults, tips: readonly TaskTip[]): Promise<boolean> {
  const outside = await commitsOutside(place, tips);
  for (const tip of tips) if (outside.has(tip.commit) && (await judgeOutside(place, tip)) === 'unmerged') return true;
  return false;
}

/** A set of commits that includes a tip exactly if no result contains that tip. */
async function commitsOutside(place: RunResults, tips: readonly TaskTip[]): Promise<ReadonlySet<string>> {
  const commits = tips.map(({ commit }) => commit);
  if (commits.length === 0 || place.results.length === 0) return new Set(commits);
  const input = asLines([...commits, ...place.results.map((result) => `^${result}`)]);
  return new Set((await gitAt(place, ['rev-list', '--stdin'], { input })).stdout.split('\n'));
}

/** Selects the tips that are the work of their task and not merely its start. A result must contain all `tips`. */
async function ownCommits(place: RunResults, tips: readonly TaskTip[]): Promise<ReadonlySet<TaskTip>> {
  if (tips.length === 0) return new Set();
  const log = await readLog(place, ['--no-walk', '--stdin'], asLines(tips.map(({ commit }) => commit)));
  const entries = new Map(log.map((entry) => [entry.id, entry]));
  const isOwn = ({ commit, taskId }: TaskTip): boolean => {
    const entry = entries.get(commit);
    return entry !== undefined && isCommitOf(entry, place.run, taskId);
  };
  const own = new Set(tips.filter(isOwn));
  const others = tips.filter((tip) => !own.has(tip));
  if (others.length === 0) return own;
  // The merge of a tip is newer than the common ancestor of all of them.
  const commits = new Set(others.map(({ commit }) => commit));
  const oldest = (await gitAt(place, ['merge-base', '--octopus', ...commits], { exitCodes: [1] })).stdout.trim();
  const merges = await readLog(place, ['--merges', ...place.results, ...(oldest === '' ? [] : [`^${oldest}`])]);
  const byMerged = new Map<string | undefined, LogEntry[]>();
  for (const merge of merges) byMerged.set(merge.parents[1], [...(byMerged.get(merge.parents[1]) ?? []), merge]);
  for (const tip of others) {
    if (byMerged.get(tip.commit)?.some((merge) => isLandingOf(merge, place.run, tip.taskId))) own.add(tip);
  }
  return own;
}

async function judgeOutside(place: RunResults, { commit, record, taskId }: TaskTip): Promise<CommitState> {
  const [head] = place.results;
  if (head !== undefined) {
    // The task may have started from the user's newer commits, or from a result that was restacked since.
    const { base, starts } = (await readRecord(record)) ?? {};
    const start = await findStart({ ...place, head }, { taskId, commit, starts, base }).catch(ifSwarmError);
    if (start === commit) return 'unchanged';
    // The branch has not followed when its commits were squashed or restacked.
    const [copy] = await listCommitsOf(place, `${place.run}/${taskId}`, [...place.results, `^${commit}`]);
    if (copy !== undefined && (await addsNothing(place, { commit: copy.id, tip: commit }))) return 'in-result';
    if (start !== undefined && (await addsNothing(place, { commit: start, tip: commit }))) return 'unchanged';
  }
  return (await hasLanded(place, commit)) ? 'landed' : 'unmerged';
}
