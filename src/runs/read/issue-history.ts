/** Finds what the earlier runs of this clone have made of each issue. */

import type { RunJson } from '#consensus/tasks/run/run.ts';

export interface IssueHistory {
  /** When the latest run with the issue has started, as wall clock in ms. */
  readonly startedAt: number;
  /** The question with which that run has left it open. */
  readonly question: string | undefined;
  /** The URLs of the pull requests that name it, newest first. */
  readonly pullRequests: readonly string[];
}

/** The history of each issue that was an item of one of `runs`, which are newest first, by its source. */
export function listIssueHistories(runs: readonly RunJson[]): ReadonlyMap<string, IssueHistory> {
  const histories = new Map<string, IssueHistory>();
  for (const { createdAt, goal, result } of runs.toReversed()) {
    for (const { reason, source = '', state } of goal?.items ?? []) {
      const earlier = histories.get(source)?.pullRequests ?? [];
      const pullRequests = [...new Set([result?.pullRequest ?? [], earlier].flat())];
      histories.set(source, { startedAt: createdAt, question: state === 'open' ? reason : undefined, pullRequests });
    }
  }
  return histories;
}
