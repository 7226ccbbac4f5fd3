import { ifCode } from '#base/errors/errors.ts';
import type { AbortOptions, RunPlace, Worktree } from '../../git/place.ts';
import { findKeptCheckout, readRecord } from '../record/record.ts';
import { openFolder } from './worktree.ts';

/** True for the record name of a checkout for verifying or reviewing. No id of a task ends with `+`. */
export function isMergeCheckout(name: string): boolean {
  return /^(?:merge|review)\d*\+$/.test(name);
}

interface CheckoutOptions extends AbortOptions {
  /** What the checkout is for. Reviewers are agents, so `verify` never runs in their checkouts. Default: `merge`. */
  readonly purpose?: 'merge' | 'review';
  /** The task or planner whose kept checkout is opened, if it has one; see `WorktreeRecord.keptFor`. */
  readonly owner?: string | undefined;
}

/**
 * Opens the first checkout for the purpose that no running or paused process holds and that is not kept for another
 * owner, and creates it if needed. Its HEAD is detached, and its files are arbitrary until `makeClean`. The caller must
 * `release` it.
 *
 * @throws SwarmError as `openWorktree` does, except for DATA_LOCKED.
 */
export async function openCheckout(
  place: RunPlace,
  { owner, purpose = 'merge', signal }: CheckoutOptions = {},
): Promise<Worktree> {
  const name = owner && (await findKeptCheckout(place, owner));
  // This waits for the interrupted attempt, which may still be stopping.
  const kept = name && (await openFolder(place, { name, branch: undefined, signal }).catch(ifCode('DATA_LOCKED')));
  if (kept) return kept;
  for (let number = 1; ; number += 1) {
    const target = { name: `${purpose}${number === 1 ? '' : number}+`, branch: undefined, signal, timeoutMs: 0 };
    const checkout = await openFolder(place, target).catch(ifCode('DATA_LOCKED'));
    if (checkout !== undefined && (await readRecord(checkout.record))?.keptFor === undefined) return checkout;
    checkout?.release();
  }
}
