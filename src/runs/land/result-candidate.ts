/** Builds the commit that would land on a target. Only creates objects. The caller holds the merge queue. */
import type { BaseRefusal } from '#views/landing-outcome.ts';
import { switchCommand } from '#work/git/branches.ts';
import { resultBranch } from '#work/git/place.ts';
import { hasTaskCommits, readLog } from '#work/worktree/record/task-commits.ts';
import { type Division, lackedText } from '#work/worktree/result/base-commits.ts';
import type { ResultUpdate } from '#work/worktree/result/stack.ts';
import { transplant } from '#work/worktree/result/transplant.ts';
import { fateOfBase, hasDiscarded, type NamedCommit } from '../result/landing-base.ts';
import type { HeldResult } from './held-result.ts';

/** Commits that the result builds on and the target lacks. `text` names them. */
interface LackedBase {
  readonly division: Division;
  readonly text: string;
}

/** A commit that could land on the target. At most one of `omitted` and `included` is present. */
export interface LandingCandidate extends Extract<ResultUpdate, { kind: 'updated' }> {
  readonly omitted?: LackedBase;
  readonly included?: LackedBase;
}

/** The outcome of building a candidate. `contained` means that the target already has the work. */
export type BuildOutcome =
  LandingCandidate | Extract<ResultUpdate, { kind: 'conflict' }> | BaseRefusal | typeof CONTAINED;

const CONTAINED = { kind: 'contained' } as const;

/**
 * Builds the commit that would land on `onto`. It contains `onto`, the work of `head`, and the rest of `head` only if
 * the user has approved that.
 */
export async function buildCandidate(result: HeldResult, head: string, onto: NamedCommit): Promise<BuildOutcome> {
  const { place } = result;
  if (await result.port.isMergedInto(place, head, onto.commit)) return CONTAINED;
  const division = await divideAgainst(result, head, onto);
  const built = await (division.base.length === 0
    ? update(result, { head, onto: onto.commit })
    : withLackedBase(result, { head, onto }, { division, text: await baseText(result, division, onto) }));
  if (built.kind !== 'updated' || built.commit === head) return built;
  // The user has squashed or rebased the result onto the target.
  return (await result.port.haveSameFiles(place, [built.commit, onto.commit])) ? CONTAINED : built;
}

/** Divides the commits of `head` that `branch` lacks. Those that it has received are the maintainer's, and count as base. */
export async function divideAgainst(result: HeldResult, head: string, branch: NamedCommit): Promise<Division> {
  const work = await result.work();
  const landed = new Set([...(work.landed ?? []), ...(branch.received ?? [])]);
  return result.port.divideResult(result.place, { head, target: branch.commit }, { ...work, landed });
}

/**
 * Names the commits of the base that the target lacks, and says if the target has the same changes in other commits, as
 * after `git pull --rebase`.
 */
async function baseText({ place }: HeldResult, { base, baseTips }: Division, onto: NamedCommit): Promise<string> {
  const text = lackedText(base, onto.name);
  for (const tip of baseTips) {
    const unmatched = await readLog(place, ['--cherry-pick', '--right-only', `${onto.commit}...${tip}`]);
    if (unmatched.length > 0) return text;
  }
  return `${text} but has in rebased form`;
}

type Move = Parameters<HeldResult['port']['updateResult']>[1];

async function update(result: HeldResult, move: Move): Promise<ResultUpdate> {
  const { head, onto } = move;
  if (await result.port.isMergedInto(result.place, onto, head)) return { kind: 'updated', commit: head, rewritten: [] };
  return result.port.updateResult(result.place, { ...(await result.history()), ...move });
}

async function withLackedBase(
  result: HeldResult,
  { head, onto }: { readonly head: string; readonly onto: NamedCommit },
  base: LackedBase,
): Promise<BuildOutcome> {
  const { place, worktrees } = result;
  const move = { head, onto: onto.commit };
  // A pull request that has received a part has received the approved base with it.
  const fate = await fateOfBase(
    place,
    base.division,
    onto.received?.size ? worktrees.withBase === true : worktrees.withBase,
  );
  if (fate === 'omitted') return withoutBase(result, move, base);
  if (fate === 'included') {
    // A restack would rewrite the user's commits.
    const updated = await update(result, { ...move, history: 'merge' });
    return updated.kind === 'updated' ? { ...updated, included: base } : updated;
  }
  return refuseBase(result, base, { kind: 'history-changed' });
}

async function withoutBase(result: HeldResult, { head, onto }: Move, base: LackedBase): Promise<BuildOutcome> {
  const { baseTips: bases, isEntangled, work } = base.division;
  const isOnlyTasks = !isEntangled && work.every((entry) => entry.tasks.length > 0);
  const tasks = work.flatMap((entry) => entry.tasks);
  if (isOnlyTasks && (await hasTaskCommits(result.place, { bases, head, target: onto }, tasks))) return CONTAINED;
  const copy = await transplant(result.place, base.division, onto);
  if (copy.kind === 'updated') return { ...copy, omitted: base };
  return refuseBase(result, base, copy.kind === 'conflict' ? copy : { kind: 'entangled' });
}

/** The refusal to land the work without its base, with the facts for the user's choices. */
export async function refuseBase(
  { worktrees }: HeldResult,
  { division, text }: LackedBase,
  cause: BaseRefusal['cause'],
): Promise<BaseRefusal> {
  const { branch, into, pullRequest, run } = worktrees;
  const range = [resultBranch(run), '--not', ...division.baseTips.map((id) => id.slice(0, 12)), 'HEAD'].join(' ');
  const prefix = into === undefined || pullRequest !== undefined ? '' : `${await switchCommand(worktrees, into)} && `;
  return {
    kind: 'base-needed',
    commits: text,
    cause,
    isDiscarded: await hasDiscarded(worktrees, division),
    otherBranch: branch === into ? undefined : branch,
    cherryPick: division.isEntangled ? undefined : `${prefix}git cherry-pick --no-merges ${range}`,
  };
}
