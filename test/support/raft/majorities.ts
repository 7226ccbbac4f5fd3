import { type Configuration, haveMajority } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';

/** What decides whether a set of nodes is a live majority. */
export interface Membership {
  readonly id: NodeId;
  /** The latest configuration in the node's log. */
  readonly latest: Configuration;
  readonly hasAllCommitted: boolean;
}

/**
 * All sets of nodes that must be able to elect a leader on their own: those with a majority of the committed
 * configuration, and of each uncommitted one that a node of the set may still commit. See docs/internals/consensus.md.
 */
export function liveMajorities(nodes: readonly Membership[], committed: Configuration): (readonly NodeId[])[] {
  const sets = Array.from({ length: 2 ** nodes.length }, (_, bits) => nodes.filter((_node, at) => (bits >> at) & 1));
  return sets
    .filter((set) => {
      const ids = new Set(set.map(({ id }) => id));
      const open = set.filter(({ hasAllCommitted }) => hasAllCommitted).map(({ latest }) => latest);
      return [committed, ...open].every((configuration) => haveMajority(configuration, ids));
    })
    .map((set) => set.map(({ id }) => id));
}
