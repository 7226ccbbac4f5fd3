/** Chooses the issues of one night from a backlog of any size. */

import { MAX_BACKLOG_BYTES } from '#base/limits/tasks.ts';

interface Candidate {
  readonly id: string;
  /** The ids of the candidates that must be done first. */
  readonly needs: readonly string[];
  /** The size of its text in the goal. */
  readonly bytes: number;
}

/**
 * The first `candidates` that fit `limit` and `MAX_BACKLOG_BYTES`, in their order. Each brings those that it needs, and is
 * passed over if they do not all fit.
 */
export function selectIssues<Issue extends Candidate>(candidates: readonly Issue[], limit: number): readonly Issue[] {
  const byId = new Map(candidates.map((issue) => [issue.id, issue]));
  const taken = new Set<Issue>();
  let bytes = 0;
  for (const issue of candidates) {
    if (taken.size === limit) break;
    const group = withNeeded(issue, byId).filter((one) => !taken.has(one));
    const size = group.reduce((sum, one) => sum + one.bytes, 0);
    if (taken.size + group.length <= limit && bytes + size <= MAX_BACKLOG_BYTES) {
      for (const one of group) taken.add(one);
      bytes += size;
    } else if (group.length === 1) break;
  }
  return candidates.filter((issue) => taken.has(issue));
}

/** An issue with all that it needs, directly or not. */
function withNeeded<Issue extends Candidate>(issue: Issue, byId: ReadonlyMap<string, Issue>): readonly Issue[] {
  const group = new Set([issue]);
  // The iteration also visits the issues that it adds.
  for (const { needs } of group) for (const needed of needs.flatMap((id) => byId.get(id) ?? [])) group.add(needed);
  return [...group];
}
