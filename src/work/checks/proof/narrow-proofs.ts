/**
 * Narrows the runs of a backlog's tests down to the items that are still undecided.
 *
 * The first run has the tests of all items on the source of the base. It decides nothing about items that have changed the same
 * test, and a test that hangs or does not compile hides the others. The undecided items are then halved, as in a bisection. Each
 * half runs with the source before its first commit and the tests after its last, so that no edits of tests have to be merged.
 */

import type { TestProof } from '#domain/item/item.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import type { BacklogTests } from './item-tests.ts';

/** The commits after `base` up to `head`, and the items that have one of them. */
export interface ProofRange {
  readonly base: string;
  readonly head: string;
  readonly backlog: BacklogTests;
}

interface Narrowing extends ProofRange {
  /** Runs the tests of a range on the source of its base, and judges its items. */
  judge(range: ProofRange): Promise<ReadonlyMap<string, TestProof>>;
  /** Whether another run may start. */
  mayContinue(): boolean;
}

/** The proof of each item. There is one run if it decides all items, and otherwise fewer than two more for each undecided one. */
export async function narrowProofs(
  checkout: Worktree,
  { judge, mayContinue, ...whole }: Narrowing,
): Promise<ReadonlyMap<string, TestProof>> {
  const proofs = new Map(await judge(whole));
  const isUndecided = (id: string): boolean => proofs.get(id)?.outcome === 'inconclusive';
  if (!proofs.keys().some(isUndecided)) return proofs;
  const { stdout } = await gitIn(checkout, ['rev-list', '--first-parent', '--reverse', `${whole.base}..${whole.head}`]);
  const line = stdout.split('\n');
  const placesOf = (id: string): number[] => whole.backlog.get(id)?.commits.map((one) => line.indexOf(one)) ?? [];
  const ids = [...proofs.keys()].filter((id) => isUndecided(id) && !placesOf(id).includes(-1));
  const groups = halve(ids.sort((a, b) => Math.max(...placesOf(a)) - Math.max(...placesOf(b))));
  for (const group of groups) {
    if (!mayContinue()) break;
    const [first, last] = [Math.min(...group.flatMap(placesOf)), Math.max(...group.flatMap(placesOf))];
    const within = [...whole.backlog].filter(([id]) => placesOf(id).some((at) => at >= first && at <= last));
    const found = await judge({ base: `${line[first]}^`, head: line[last] ?? whole.head, backlog: new Map(within) });
    for (const [id, proof] of found) if (group.includes(id)) proofs.set(id, proof);
    if (group.length > 1) groups.push(...halve(group.filter(isUndecided)));
  }
  return proofs;
}

/** The halves of `ids`, without an empty one. */
function halve(ids: readonly string[]): (readonly string[])[] {
  const middle = Math.ceil(ids.length / 2);
  return [ids.slice(0, middle), ids.slice(middle)].filter((half) => half.length > 0);
}
