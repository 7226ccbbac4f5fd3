/** Adds the work of a task to a result as one commit for each of its parts. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { ItemDivision, MergedPart, PlannedPart } from '#domain/item/division.ts';
import type { Commit } from '../../git/commits.ts';
import type { AbortOptions, Worktree } from '../../git/place.ts';
import type { Tip, TreeMerger } from '../../git/tree-merger.ts';
import { finalMessage } from '../commit/commit-message.ts';
import { joinDocuments } from '../conflicts/neighbours.ts';
import { readFileDiffs, withWholeFiles, writePartTree } from '../parts/change.ts';
import { assignLines, numberLines, parseRanges } from '../parts/lines.ts';
import { partTrailers } from '../record/task-commits.ts';

/** Work with a division, and the `tree` that merging all of it gives. */
export interface DividedWork extends AbortOptions {
  readonly commit: Commit;
  readonly start: string;
  readonly division: ItemDivision;
  readonly tree: string;
  /** The line that names the task. */
  readonly trailer: string;
}

/**
 * Writes the parts of `work` onto `parent`, except those whose changes it has already. The last commit has exactly `work.tree`,
 * whatever the division says. Only creates objects.
 *
 * @throws SwarmError BAD_INPUT if the division cannot be applied; as `runGit` does.
 */
export async function stackParts(
  { checkout, merger }: { readonly checkout: Worktree; readonly merger: TreeMerger },
  parent: Tip,
  work: DividedWork,
): Promise<StackedParts> {
  const { commit, division } = work;
  const trees: string[] = [];
  for (const [at, tree] of (await writePartTrees(checkout, work)).slice(0, -1).entries()) {
    const merged = await joinDocuments(
      merger,
      await merger.apply(parent, work.start, { ...commit, id: tree, tree, parents: [] }),
    );
    if ('conflicts' in merged) throw refusal(`commit ${at + 1} alone conflicts with the result`);
    trees.push(merged.tree);
  }
  const parts = division.parts.map((part, at) => ({ ...part, tree: trees[at] ?? work.tree }));
  const written = await writeParts(merger, parts, { ...work, parent });
  if (written.parts.length === 0) throw refusal('the result has all of its changes already');
  return written;
}

/** A part, and the files of the result after it. */
export type PartWithTree = Omit<PlannedPart, 'lines'> & { readonly tree: string };

/** The commits of a task on a result. */
export interface StackedParts {
  readonly tip: Tip;
  readonly parts: readonly MergedPart[];
}

/** Writes a commit with the author of `commit` for each of the `planned` parts that changes a file. */
export async function writeParts(
  merger: TreeMerger,
  planned: readonly PartWithTree[],
  { commit, parent, trailer }: Pick<DividedWork, 'commit' | 'trailer'> & { readonly parent: Tip },
): Promise<StackedParts> {
  const changing = planned.filter(({ tree }, at) => tree !== (planned[at - 1] ?? parent).tree);
  let tip = parent;
  const parts: MergedPart[] = [];
  for (const [at, { amended, items, message, neededBy, tree }] of changing.entries()) {
    const marks = `${partTrailers(changing, at)}\n${trailer}`;
    tip = await merger.write({ author: commit.author, tree, parents: [tip.id], message: finalMessage(message, marks) });
    parts.push({ commit: tip.id, items, ...present({ amended, neededBy }) });
  }
  return { tip, parts };
}

/** The tree of `start` after each part. */
async function writePartTrees(
  checkout: Worktree,
  { commit, division, signal, start }: DividedWork,
): Promise<readonly string[]> {
  const diffs = await readFileDiffs(checkout, { start, commit: commit.id, signal });
  const change = numberLines(withWholeFiles(diffs, parseRanges(division.wholeFiles, diffs.length) ?? []));
  if (change.digest !== division.digest) throw refusal('git finds other changed lines than those that were assigned');
  const assignment = assignLines(division.parts, change);
  if (typeof assignment === 'string') throw refusal(assignment);
  const trees: string[] = [];
  for (const upTo of division.parts.keys())
    trees.push(await writePartTree(checkout, change, { assignment, start, upTo }));
  if (trees.at(-1) !== commit.tree) throw refusal('the parts do not add up to the change');
  return trees;
}

function refusal(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', reason);
}
