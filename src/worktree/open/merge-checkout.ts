import type { AbortOptions, RunPlace, Worktree } from '../../git/place.ts';
import { ifCode } from '../../protocol/errors.ts';
import { openFolder } from '../worktree.ts';

/** True for the record name of a checkout of the merge queue. No task has such a name, as no id ends with `+`. */
export function isMergeCheckout(name: string): boolean {
  return /^merge\d*\+$/.test(name);
}

/**
 * Opens the first checkout of the merge queue that no running or paused process holds, and creates it if needed. Its HEAD
 * is detached, and its files are arbitrary until `makeClean`. The caller must `release` it.
 *
 * @throws SwarmError as `openWorktree` does, except for DATA_LOCKED.
 */
export async function openCheckout(place: RunPlace, { signal }: AbortOptions = {}): Promise<Worktree> {
  for (let number = 1; ; number += 1) {
    const target = { name: `merge${number === 1 ? '' : number}+`, branch: undefined, signal, timeoutMs: 0 };
    const checkout = await openFolder(place, target).catch(ifCode('DATA_LOCKED'));
    if (checkout !== undefined) return checkout;
  }
}
