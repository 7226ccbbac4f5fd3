/**
 * Reorders and combines the commits of a linear history, in memory. Two neighbours are exchanged by undoing the earlier one
 * in the files of the later one. The files before and after them stay as they are, and so does the last tree.
 */

import type { Fold } from '#domain/item/folds.ts';
import { type FileVersion, mergeVersions } from '../../git/file-versions.ts';
import { mergeIndependent, mergeRemoval } from '../conflicts/neighbours.ts';

/** A commit to be. It has the changes of `commits`, and the author and the message of the first of them. */
export interface Step {
  readonly commits: readonly string[];
  readonly changes: ReadonlyMap<string, Readonly<Record<'from' | 'to', FileVersion>>>;
}

/** A history, oldest first. */
type Steps = readonly Step[];

/** The rule by which two commits that change one file are exchanged. */
type Merge = typeof mergeRemoval;

/** The history after `fold`, without a commit that it has left empty. Undefined if other commits are in the way. */
export function applyFold(steps: Steps, fold: Fold): Steps | undefined {
  if (fold.kind === 'cancel') return cancel(steps, (step) => fold.commits.includes(step.commits[0] ?? ''));
  const isTarget = ({ commits }: Step): boolean => commits.some((commit) => fold.into.includes(commit));
  const from = steps.findIndex(({ commits }) => commits.includes(fold.commit));
  if (from === -1 || !steps.slice(0, from).some(isTarget)) return steps;
  const { at, moved } = sink(steps, from, isTarget);
  const [target, repair] = [moved[at - 1], moved[at]];
  if (target === undefined || repair === undefined || !isTarget(target)) return undefined;
  return withoutEmpty(moved.toSpliced(at - 1, 2, combine(target, repair)), at - 1);
}

/** The history in which the merge `commit` precedes all commits but `merges`. Undefined if one is in the way. */
export function sinkMerge(steps: Steps, commit: string, merges: ReadonlySet<string>): Steps | undefined {
  const isMerge = ({ commits }: Step): boolean => merges.has(commits[0] ?? '');
  const from = steps.findIndex(({ commits }) => commits[0] === commit);
  const { at, moved } = sink(steps, from, isMerge);
  return moved.slice(0, at).every(isMerge) ? moved : undefined;
}

/**
 * Moves a removal down to the work that it undoes. If it has also edited the lines of a commit that stays, as where two
 * items change one line, that commit takes it in. What it has left over goes to the next commit that changes those files.
 */
function cancel(steps: Steps, isMember: (step: Step) => boolean): Steps | undefined {
  const from = steps.findLastIndex(isMember);
  if (from === -1) return steps;
  if (steps[from]?.changes.size === 0 && steps.findIndex(isMember) === from) return steps.toSpliced(from, 1);
  const { at, moved } = sink(steps, from, isMember, mergeRemoval);
  const [lower, upper] = [moved[at - 1], moved[at]];
  if (lower === undefined || upper === undefined) return raiseRest(steps, from);
  const joined = moved.toSpliced(at - 1, 2, combine(lower, upper));
  return isMember(lower) ? cancel(joined, isMember) : raiseMembers(joined, at - 1, isMember);
}

/** Moves the members below the step at `target` up into it. */
function raiseMembers(steps: Steps, target: number, isMember: (step: Step) => boolean): Steps | undefined {
  const from = steps.slice(0, target).findLastIndex(isMember);
  if (from === -1) return withoutEmpty(steps, target);
  const raised = raiseInto(steps, from, target);
  return raised && raiseMembers(raised, target - 1, isMember);
}

/** Moves the step at `from` into the next one that changes one of its files. */
function raiseRest(steps: Steps, from: number): Steps | undefined {
  const rest = steps[from];
  const target = steps.findIndex((step, at) => at > from && rest !== undefined && sharesPath(step, rest));
  const raised = target === -1 ? undefined : raiseInto(steps, from, target);
  return raised && withoutEmpty(raised, target - 1);
}

/** Moves the step at `from` up into that at `target`, which keeps its message. */
function raiseInto(steps: Steps, from: number, target: number): Steps | undefined {
  const [lower, upper] = [steps[from], steps[from + 1]];
  if (lower === undefined || upper === undefined) return undefined;
  if (from + 1 === target)
    return steps.toSpliced(from, 2, { ...combine(lower, upper), commits: [...upper.commits, ...lower.commits] });
  const swapped = swap(lower, upper, mergeIndependent);
  return swapped && raiseInto(steps.toSpliced(from, 2, ...swapped), from + 1, target);
}

/** Moves the step at `from` down until it is first, or the one before it `isEnd` or is in its way. */
export function sink(
  steps: Steps,
  from: number,
  isEnd: (step: Step) => boolean,
  merge: Merge = mergeIndependent,
): { at: number; moved: Steps } {
  const moved = [...steps];
  for (let at = from; ; at--) {
    const [lower, upper] = [moved[at - 1], moved[at]];
    const swapped = lower && upper && !isEnd(lower) && swap(lower, upper, merge);
    if (!swapped) return { at, moved };
    moved.splice(at - 1, 2, ...swapped);
  }
}

/** Two neighbours in the other order. Undefined if `upper` builds on the lines of `lower`. */
function swap(lower: Step, upper: Step, merge: Merge): readonly [Step, Step] | undefined {
  const [first, second] = [new Map(upper.changes), new Map(lower.changes)];
  for (const [path, { to: ours }] of upper.changes) {
    const earlier = lower.changes.get(path);
    if (earlier === undefined) continue;
    const sides = { base: earlier.to, ours, theirs: earlier.from };
    const between = mergeVersions(sides, (texts) => merge(path, texts));
    if (between === undefined) return undefined;
    first.set(path, { from: earlier.from, to: between });
    second.set(path, { from: between, to: ours });
  }
  return [
    { ...upper, changes: first },
    { ...lower, changes: second },
  ];
}

function combine(lower: Step, upper: Step): Step {
  const changes = new Map(lower.changes);
  for (const [path, { from, to }] of upper.changes) {
    const change = { from: lower.changes.get(path)?.from ?? from, to };
    if (change.from.version === to.version) changes.delete(path);
    else changes.set(path, change);
  }
  return { commits: [...lower.commits, ...upper.commits], changes };
}

function sharesPath(one: Step, other: Step): boolean {
  return [...other.changes.keys()].some((path) => one.changes.has(path));
}

function withoutEmpty(steps: Steps, at: number): Steps {
  return steps[at]?.changes.size === 0 ? steps.toSpliced(at, 1) : steps;
}
