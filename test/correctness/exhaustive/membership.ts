import { type Configuration, configuration, isJoint, members } from '#base/protocol/state.ts';
import { type NodeId, nodeId } from '#base/values/ids.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';

/** The voters at the start. */
export const VOTERS: readonly NodeId[] = ['a', 'b', 'c'].map(nodeId);

/** The voters, and the learner that a search with membership changes has in addition. */
export const IDS: readonly NodeId[] = [...VOTERS, nodeId('x')];

/** The configuration at the start of a search with at most `changes` membership changes in a log. */
export function bootstrapFor(changes: number): Configuration {
  return configuration(VOTERS, changes > 0 ? IDS.slice(VOTERS.length) : []);
}

/** The configurations in a log, with the indexes of their entries. */
export type Configurations = readonly { readonly index: number; readonly configuration: Configuration }[];

/** The configuration in force at `index`. A log lists the one that it starts with at index 0. */
export function configurationAt(all: Configurations, index = Number.POSITIVE_INFINITY): Configuration {
  return (all.findLast((one) => one.index <= index) as Configurations[number]).configuration;
}

/** The changes that were requested; the entries that enter and leave a joint phase are one change. */
export function countChanges(all: Configurations): number {
  return all.slice(0, -1).filter((one) => !isJoint(one.configuration)).length;
}

/** Each promotion, demotion and removal of one node, and each replacement of a voter, which takes a joint phase. */
export function possibleChanges(current: Configuration): readonly (readonly MembershipChange[])[] {
  const promotions = IDS.filter((id) => !current.voters.includes(id)).map((id) => ({ type: 'add-voter', id }) as const);
  const demotions = current.voters.map((id) => ({ type: 'add-learner', id }) as const);
  const removals = members(current).map((id) => ({ type: 'remove', id }) as const);
  const replacements = promotions.flatMap((promotion) => demotions.map((demotion) => [promotion, demotion]));
  return [...[...promotions, ...demotions, ...removals].map((change) => [change]), ...replacements];
}
