/** Copies the work of a result onto another commit, without the commits that it builds on. */

import { MAX_REWRITES } from '#base/limits/tasks.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';
import { FALLBACK_IDENTITY } from '../../git/signing.ts';
import type { Merged, Tip, TreeMerger } from '../../git/tree-merger.ts';
import { isTaskMerge, withRewrittenIds } from '../record/task-commits.ts';
import type { Division } from './base-commits.ts';
import { withMerger } from './commit-steps.ts';
import type { ResultUpdate } from './stack.ts';

/**
 * The outcome of `transplant`. It is `inseparable` if the work and its base are merged into each other, or the work has
 * too many commits.
 */
export type Transplanted = ResultUpdate | { readonly kind: 'inseparable' };

const SUPERSEDING_SUBJECT = 'Merge the delivered work into the commits that replace it';

const INSEPARABLE = { kind: 'inseparable' } as const;

/**
 * Copies the work of a result onto `onto`, as `git rebase --onto` does, but only creates objects. `division` must
 * divide the result against `onto`. With `history: merge`, each task keeps its merge commit, and its own commits become
 * one.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function transplant(place: RunPlace, division: Division, onto: string): Promise<Transplanted> {
  if (division.isEntangled || division.work.length > MAX_REWRITES) return INSEPARABLE;
  return withMerger(place, ({ merger }) => copyWork(merger, division, onto));
}

/**
 * A commit with the files of `onto` that also descends from the base of `division`. Merging it into the result replaces
 * that base with what the maintainer has made of it, where merging `onto` would keep both. `transplant` leaves it out again.
 */
export async function supersede(place: RunPlace, { baseTips }: Division, onto: string): Promise<string> {
  const [first, ...others] = baseTips;
  if (first === undefined) return onto;
  // With a task's commit as its second parent, it would be taken for the merge of that task.
  const parents = [first, onto, ...others].flatMap((id) => ['-p', id]);
  const args = ['commit-tree', '--no-gpg-sign', '-m', SUPERSEDING_SUBJECT, ...parents, `${onto}^{tree}`];
  return (await gitAt(place, args, { environment: FALLBACK_IDENTITY })).stdout.trim();
}

async function copyWork(merger: TreeMerger, { baseTips, work }: Division, onto: string): Promise<Transplanted> {
  const commitOf = await merger.read([onto, ...work.flatMap(({ id, parents }) => [id, ...parents.slice(1)])]);
  // All work up to a commit is its difference to the latest commit of the user that it contains. Its difference to its
  // parent would not do: that of a merge has the user's changes.
  const applyWorkUpTo = async (id: string): Promise<Merged | undefined> => {
    const { stdout } = await merger.git(['merge-base', '--all', id, onto, ...baseTips], { exitCodes: [1] });
    const base = await mergeBases(merger, stdout.match(/\w+/g) ?? []);
    return base === undefined ? undefined : merger.apply(commitOf(onto), base, commitOf(id));
  };
  const last = work.at(-1);
  const final = last && (await applyWorkUpTo(last.id));
  if (final === undefined) return INSEPARABLE;
  if ('conflicts' in final) return { kind: 'conflict', files: final.conflicts };

  let tip: Tip = commitOf(onto);
  const rewritten: Rewrite[] = [];
  for (const entry of work) {
    const merged = entry === last ? final : await applyWorkUpTo(entry.id);
    if (merged === undefined) return INSEPARABLE;
    const tree = 'tree' in merged ? merged.tree : await merger.resolve(merged.conflicts, final.tree);
    const from = (isTaskMerge(entry) ? entry.parents[1] : undefined) ?? entry.id;
    const message = withRewrittenIds(commitOf(from).message, rewritten);
    const copy = await merger.write({ ...commitOf(from), message, tree, parents: [tip.id] });
    rewritten.push({ from, to: copy.id });
    tip = from === entry.id ? copy : await merger.write({ ...commitOf(entry.id), tree, parents: [tip.id, copy.id] });
  }
  return { kind: 'updated', commit: tip.id, rewritten };
}

/**
 * A commit that has all of `bases`; undefined if they conflict. There are several if a task that has waited brings back a base
 * that an earlier landing has left out.
 */
async function mergeBases(merger: TreeMerger, [first, ...others]: readonly string[]): Promise<string | undefined> {
  if (first === undefined || others.length === 0) return first;
  const commitOf = await merger.read([first, ...others]);
  let tip: Tip = commitOf(first);
  for (const other of others) {
    const merged = await merger.merge(tip, commitOf(other));
    if (merged === undefined || 'conflicts' in merged) return undefined;
    tip = await merger.write({ tree: merged.tree, parents: [tip.id, other], message: 'Merge bases\n' });
  }
  return tip.id;
}
