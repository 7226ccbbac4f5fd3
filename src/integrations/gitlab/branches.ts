/**
 * The source branches of merge requests: `raft/RUN/to/TARGET`, then `raft/RUN/to-2/TARGET` and so on. Git sends options only
 * with a push that changes a branch, so each new merge request needs a new branch. The result branch would not do,
 * because a shared run has already pushed it.
 */

import { BRANCH_PREFIX, isAncestor, RUN_IN_BRANCH, refName } from '#work/git/place.ts';
import { listRemote } from '#work/git/remote-refs.ts';
import type { PullRequestWork } from '../pull-request/port.ts';

export interface SourceBranch {
  /** The start of its name: `raft/RUN`, or what `branchPrefix` has made of that. */
  readonly stem: string;
  /** The position among the run's branches for this target, from 1. */
  readonly number: number;
  readonly target: string;
}

export interface PushedBranch extends SourceBranch {
  readonly tip: string;
  /** The number of other targets for which the same commit was pushed. Their requests have the same head. */
  readonly otherTargets: number;
}

const SOURCE_REF = new RegExp(String.raw`^refs/heads/(${RUN_IN_BRANCH})/to(?:-([1-9]\d{0,8}))?/(.+)$`);

export function nameOf({ number, stem, target }: SourceBranch): string {
  return `${stem}/to${number === 1 ? '' : `-${number}`}/${target}`;
}

/** The branch for a new merge request. It follows `last`, so that a result and its continuations have one series. */
export function nextBranch({ place, plan }: PullRequestWork, last: SourceBranch | undefined): SourceBranch {
  const prefix = plan.branchPrefix ?? BRANCH_PREFIX;
  const stem = last?.stem.startsWith(prefix) ? last.stem : `${prefix}${refName(place.run)}`;
  return { stem, number: (last?.number ?? 0) + 1, target: plan.base };
}

/** The latest source branch of the run, or else of a run whose unmerged work `commit` contains. */
export async function findBranch(work: PullRequestWork, commit: string): Promise<PushedBranch | undefined> {
  const { baseTip, place, plan, signal } = work;
  const listed = await listRemote(place, 'refs/heads/*/to*', { remote: plan.remote, signal });
  const all = [...listed].flatMap(([ref, tip]) => {
    const [, stem = '', digits = '1', target] = SOURCE_REF.exec(ref) ?? [];
    return target === undefined ? [] : { stem, number: Number(digits), target, tip };
  });
  const latest = new Map<string, PushedBranch>();
  for (const branch of all.filter(({ target }) => target === plan.base).sort((a, b) => a.number - b.number)) {
    const targets = new Set(all.filter(({ tip }) => tip === branch.tip).map(({ target }) => target));
    latest.set(branch.stem, { ...branch, otherTargets: targets.size - 1 });
  }
  const own = [...latest.values()].findLast(({ stem }) => stem.endsWith(refName(place.run)));
  if (own !== undefined) return own;
  for (const branch of latest.values()) {
    if (!(await isAncestor(place, branch.tip, commit))) continue;
    if (baseTip === undefined || !(await isAncestor(place, branch.tip, baseTip))) return branch;
  }
  return undefined;
}
