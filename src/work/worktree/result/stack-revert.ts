/** Adds a revert to a result as one commit for each that it undoes, because release tools pair a revert with only one. */

import { ifBadInput } from '#base/errors/errors.ts';
import { MAX_PARTS } from '#domain/item/division.ts';
import type { Worktree } from '../../git/place.ts';
import type { Tip, TreeMerger } from '../../git/tree-merger.ts';
import { partMessage } from '../commit/commit-message.ts';
import { type LoggedCommit, listRevertedIds, withRewrittenIds } from '../record/task-commits.ts';
import { findCurrentCopy, revertMessage, undoInTurn } from './revert.ts';
import { type DividedWork, type PartWithTree, type StackedParts, writeParts } from './stack-parts.ts';

/**
 * Writes the revert `work` onto `parent` in parts, of which the last has exactly `work.tree`. Returns instead the message for
 * a single commit if it undoes only one, a part alone conflicts, or a hook of the user has a say in the message. Either names
 * the commits as `parent` has them.
 */
export async function stackRevert(
  { checkout, merger }: { readonly checkout: Worktree; readonly merger: TreeMerger },
  parent: Tip,
  work: Omit<DividedWork, 'division' | 'start'>,
): Promise<StackedParts | { readonly message: string }> {
  const { place } = checkout;
  const whole = work.commit.message;
  const found: { readonly from: string; readonly copy: LoggedCommit }[] = [];
  for (const from of listRevertedIds(whole)) {
    const copy = await findCurrentCopy(place, from, parent.id).catch(ifBadInput);
    if (copy === undefined) return { message: whole };
    found.push({ from, copy });
  }
  const rewritten = found.map(({ copy, from }) => ({ from, to: copy.id }));
  const single = { message: withRewrittenIds(whole, rewritten) };
  const isPlain = whole.startsWith('Revert "') && !/^Change-Id: /m.test(whole);
  if (found.length < 2 || found.length > MAX_PARTS || !isPlain) return single;
  // The merges below use the same directory.
  await merger.close();
  const changes = found.slice(0, -1).map(({ copy }) => ({ id: copy.id, parent: copy.parents[0] }));
  const trees = await undoInTurn(checkout, changes, { signal: work.signal, start: parent.id });
  if (trees === undefined) return single;
  const parts: PartWithTree[] = [];
  for (const [at, { copy }] of found.entries()) {
    const message = partMessage(await revertMessage(place, [copy]), { whole });
    parts.push({ items: [], message, tree: trees[at] ?? work.tree });
  }
  const written = await writeParts(merger, parts, { ...work, parent });
  return written.parts.length === 0 ? single : written;
}
