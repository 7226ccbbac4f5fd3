/**
 * Records the fetched commits from which runs start while the user's checkout is behind them. The ref
 * `refs/raft-fetched/CHECKOUT/TARGET` has the tip of the target, and its name has the commit of the checkout.
 */

import { isAncestor, type RunPlace } from './place.ts';
import { type RefUpdate, readRefs, updateRefs } from './refs.ts';

const PREFIX = 'refs/raft-fetched/';

type Repository = Pick<RunPlace, 'repository'>;

/** The tip of a remote branch such as `origin/main`, and the commit that the user had checked out when it was fetched. */
export type FetchedTarget = Readonly<Record<'checkout' | 'commit' | 'name', string>>;

export async function listFetchedTargets(place: Repository): Promise<readonly FetchedTarget[]> {
  return [...(await readRefs(place, [PREFIX]))].map(([ref, { commit }]) => {
    const [checkout = '', name = ''] = ref.slice(PREFIX.length).split('/');
    return { checkout, commit, name: decodeURIComponent(name) };
  });
}

/** Records `target`, and forgets those that the user has pulled since. @throws SwarmError as `updateRefs` */
export async function recordFetchedTarget(place: Repository, target: FetchedTarget): Promise<void> {
  const refOf = ({ checkout, name }: FetchedTarget): string => `${PREFIX}${checkout}/${encodeURIComponent(name)}`;
  const pulled: RefUpdate[] = [];
  for (const earlier of await listFetchedTargets(place))
    if (await isAncestor(place, earlier.commit, target.checkout)) pulled.push({ ref: refOf(earlier), to: undefined });
  await updateRefs(place, [...pulled, { ref: refOf(target), to: target.commit }]);
}
