/** Converts between commits and the steps that `fold-steps.ts` reorders in memory. */

import { readFileVersions, storeVersion } from '../../git/file-versions.ts';
import type { RunPlace, Worktree } from '../../git/place.ts';
import { TreeMerger } from '../../git/tree-merger.ts';
import { type Change, changesBetween, editTree, type Version } from '../../git/versions.ts';
import { openCheckout } from '../open/merge-checkout.ts';
import type { LogEntry } from '../record/task-commits.ts';
import type { Step } from './fold-steps.ts';

export interface MergeTools {
  readonly checkout: Worktree;
  readonly merger: TreeMerger;
}

/** Calls `use` with a merger in a temporary checkout. */
export async function withMerger<T>(place: RunPlace, use: (tools: MergeTools) => Promise<T>): Promise<T> {
  const checkout = await openCheckout(place);
  const merger = new TreeMerger(checkout, undefined);
  try {
    return await use({ checkout, merger });
  } finally {
    await merger.close().finally(() => checkout.release());
  }
}

/** Reads the changes of each commit, with the texts of the files that several of them change. */
export async function readSteps(
  { checkout, merger }: MergeTools,
  chain: readonly LogEntry[],
): Promise<readonly Step[]> {
  const diffs: { readonly id: string; readonly changes: ReadonlyMap<string, Change> }[] = [];
  for (const { id, parents } of chain)
    diffs.push({ id, changes: await changesBetween(checkout, parents[0] ?? '', id) });
  const all = diffs.flatMap(({ changes }) => [...changes]);
  const counts = new Map<string, number>();
  for (const [path] of all) counts.set(path, (counts.get(path) ?? 0) + 1);
  const shared = all.flatMap(([path, { from, to }]) => (counts.get(path) === 1 ? [] : [from, to]));
  const read = await readFileVersions((args, run) => merger.git(args, run), shared);
  const texts = new Map([...new Set(shared)].map((version) => [version, read(version)]));
  const fileOf = (version: Version) => texts.get(version) ?? { version };
  return diffs.map(({ changes, id }) => ({
    commits: [id],
    changes: new Map([...changes].map(([path, { from, to }]) => [path, { from: fileOf(from), to: fileOf(to) }])),
  }));
}

/** Writes the tree that `step` makes of `tree`. */
export async function applyStep({ checkout, merger }: MergeTools, tree: string, { changes }: Step): Promise<string> {
  const entries = new Map<string, Version>();
  for (const [path, { to }] of changes) entries.set(path, await storeVersion((args, run) => merger.git(args, run), to));
  return editTree(checkout, tree, entries);
}
