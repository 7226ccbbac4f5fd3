/** Finds the commit that separates a task's own change from the work that it builds on. */

import { basename } from 'node:path';
import type { BareId } from '#base/values/ids.ts';
import {
  gitAt,
  idOf,
  isAncestor,
  isProposalBranch,
  mergeBase,
  type RunPlace,
  resultTip,
  type Worktree,
} from '../../git/place.ts';
import { readRecord } from './record.ts';
import { findCommitBelow, isCommitOf, isCommitOfRun, isLandingOf, readLog } from './task-commits.ts';

export interface TaskCommit {
  readonly taskId: BareId;
  readonly commit: string;
  /** The starts in the record of the task's worktree, latest first. */
  readonly starts?: readonly string[] | undefined;
  /** The task's `WorktreeSpec.base`. */
  readonly base?: string | undefined;
}

/**
 * The commit whose difference to `commit` is the task's own change. It is `commit` itself if the task has no commits.
 *
 * If the task had to resolve conflicts between the head and its base, no commit contains both, and the difference also
 * has the changes of the base.
 *
 * @throws SwarmError BAD_INPUT if `commit` has no history in common with the result; as `runGit` does.
 */
export async function ownStart({ place, record }: Pick<Worktree, 'place' | 'record'>, commit: string): Promise<string> {
  const { base, starts } = (await readRecord(record)) ?? {};
  return findStart(place, { taskId: taskOf(record), commit, starts, base });
}

/** The id of the task whose worktree has this record. */
export function taskOf(record: string): string {
  return idOf(basename(record));
}

/**
 * Finds a task's start as `ownStart` does, but without a worktree. It also works after the task has landed and the
 * run's branches are deleted.
 */
export async function findStart(place: RunPlace, work: TaskCommit): Promise<string> {
  const { base, commit, starts = [] } = work;
  const result = (await resultTip(place)) ?? (await successorOf(place, commit));
  const fork = await mergeBase(place, [result, commit]);
  if (fork === starts[0]) return fork;
  if (fork === commit) return startOfLanded(place, work, result);
  // The merge base is too early if the result was restacked, or if the task builds on newer commits of the user.
  const isStart = async (start: string): Promise<boolean> =>
    start === fork || ((await isAncestor(place, start, commit)) && (await isAncestor(place, fork, start)));
  for (const start of starts) if (await isStart(start)) return start;
  for (const start of [...(await startsInHistory(place, work, fork)), base]) {
    if (start !== undefined && (await isStart(start))) return start;
  }
  return fork;
}

/** The ref that replaces a deleted result: a branch of the user that contains `commit`, or else the user's HEAD. */
async function successorOf(place: RunPlace, commit: string): Promise<string> {
  const args = ['for-each-ref', '--format=%(refname)', `--contains=${commit}`, 'refs/heads', 'refs/remotes'];
  const names = (await gitAt(place, args)).stdout.split('\n');
  const isOfRun = (name: string): boolean =>
    /^refs\/(?:heads|remotes\/[^/]+)\/raft\//.test(name) || isProposalBranch(name);
  return names.find((name) => name !== '' && !isOfRun(name)) ?? 'HEAD';
}

/**
 * Finds the start of a task whose commit `result` already contains: as the second parent of the task's merge, as the
 * task's last commit, or as its start.
 */
async function startOfLanded(place: RunPlace, { commit, taskId }: TaskCommit, result: string): Promise<string> {
  const merges = await readLog(place, ['--merges', '--ancestry-path', `${commit}..${result}`]);
  const merge = merges.find((entry) => entry.parents[1] === commit && isLandingOf(entry, place.run, taskId));
  if (merge?.parents[0] !== undefined) {
    return findStart({ ...place, head: merge.parents[0] }, { taskId, commit });
  }
  return (await findCommitBelow(place, { commit, taskId })) ?? commit;
}

/** Possible starts after `fork` for a task whose record is missing or outdated, latest first. */
async function startsInHistory(
  place: RunPlace,
  { commit, taskId }: TaskCommit,
  fork: string,
): Promise<readonly (string | undefined)[]> {
  const name = `${place.run}/${taskId}`;
  const log = await readLog(place, ['--topo-order', `${fork}..${commit}`]);
  const marked = log.find(({ parents, starts }) => parents.length > 1 && starts.includes(name));
  // Commits of other tasks are a former result only below the task's first commit. Above it, they were cherry-picked.
  let former: string | undefined;
  for (const entry of log.toReversed()) {
    if (isCommitOfRun(entry, place.run) && !isCommitOf(entry, place.run, taskId)) former = entry.id;
    else if (entry.parents.length < 2) break;
  }
  return [marked?.id, former];
}
