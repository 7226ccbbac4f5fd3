/** What the user must know before merging a result that belongs to no run, which `git merge` takes as it is. */

import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { commitOf, type RunPlace, resultBranch } from '#work/git/place.ts';
import { locateWorktrees } from '#work/worktree/checkout/check.ts';
import { type LogEntry, readLog } from '#work/worktree/record/task-commits.ts';
import { divideResult, lackedText } from '#work/worktree/result/base-commits.ts';
import { type Origin, readCheckout, readResultTips } from '#work/worktree/result/later-base.ts';
import { updateLocalResult } from '#work/worktree/result/local-result.ts';

type Result = Pick<WorktreeSpec, 'base' | 'remote' | 'run'>;

interface Comparison {
  /** The HEAD of the user. */
  readonly checkout: Origin;
  /** The base commit of a task. The result may not contain it yet. */
  readonly base: string;
  /** The tip of the result branch, if that exists. */
  readonly tip: string | undefined;
}

/** Names the commits, other than those of its tasks, that a merge of the result would add to the user's HEAD. */
export async function baseWarnings(place: RunPlace, { base, checkout, tip }: Comparison): Promise<readonly string[]> {
  const { branch = 'HEAD', commit: target } = checkout;
  // The caller is a task, or is inspecting one.
  if (branch.startsWith('raft/')) return [];
  const result = resultBranch(place.run);
  if (base !== target && (await commitOf(place, base)) === undefined) {
    return [
      `${result} builds on commit ${base.slice(0, 12)}, which this clone lacks; merging the result also adds that commit and its history`,
    ];
  }
  const authorship = { runs: [place.run], taskCommits: new Set<string>(), bases: new Set([base]) };
  const commits = new Map<string, LogEntry>();
  for (const head of new Set([base, tip ?? base].filter((commit) => commit !== target))) {
    const division = await divideResult(place, { head, target }, authorship);
    // Without work, the result is at the commit from which some clone has started it.
    const entries = division.work.length > 0 ? division.base : await readLog(place, [head, `^${target}`]);
    for (const entry of entries) commits.set(entry.id, entry);
  }
  if (commits.size === 0) return [];
  const remedy = "To take only the tasks' commits, use git cherry-pick";
  return [
    `${result} builds on ${lackedText([...commits.values()], branch)}, which git merge would also add. ${remedy}`,
  ];
}

/** Updates the result branch in the repository around `cwd` from its remote, and returns warnings; none outside a repository. */
export async function checkResult(cwd: string, { base, remote, run }: Result): Promise<readonly string[]> {
  const clone = await locateWorktrees(cwd, {}).catch(ifBadInput);
  const checkout = clone && (await readCheckout(clone));
  if (clone === undefined || checkout === undefined) return [];
  const place = { ...clone, run };
  try {
    const lag = remote === undefined ? undefined : await updateLocalResult(place, { remote });
    const { local, pushed: tip = local } = await readResultTips(place, remote);
    return [...(lag === undefined ? [] : [lag]), ...(await baseWarnings(place, { base, checkout, tip }))];
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return [`cannot check that ${resultBranch(run)} is up to date: ${error.message}`];
  }
}

/** Runs `checkResult` for a task that is merged into a result which no run lands. Returns no warnings for other tasks. */
export async function checkResultOf(cwd: string, { merged, runId, worktree }: TaskDetail): Promise<readonly string[]> {
  return merged && worktree != null && worktree.run !== runId ? checkResult(cwd, worktree) : [];
}
