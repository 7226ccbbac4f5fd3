/** The pull requests of a run with `prPerItem`. The log has each before it is pushed, so that none is opened twice. */

import type { Rewrite } from '../commands/queue-command.ts';
import type { ItemJson } from './item.ts';

/** The pull request of one item, or of several that need each other. */
export interface ItemPull {
  readonly branch: string;
  /** The ids of its items. Empty for work that serves none. */
  readonly items: readonly string[];
  /** The commits of the result that it has, each with its copy on the branch. Oldest first. */
  readonly commits: readonly Rewrite[];
  /** Its address. Absent until it is known to be open. */
  readonly url?: string;
  /** Why its items share it. */
  readonly reason?: string;
  /** Present if we have closed it, because its items were reverted or taken out. */
  readonly isWithdrawn?: true;
}

/** The latest pull request that was opened for the item `id`. */
export function findItemPull(pulls: readonly ItemPull[] | undefined, id: string): ItemPull | undefined {
  return pulls?.findLast(({ items, url }) => url !== undefined && items.includes(id));
}

/** `items` with the addresses of their pull requests. */
export function withPullRequests(items: readonly ItemJson[], pulls: readonly ItemPull[]): readonly ItemJson[] {
  return items.map((item) => {
    const pullRequest = findItemPull(pulls, item.id)?.url;
    return pullRequest === undefined ? item : { ...item, pullRequest };
  });
}

/** The id that the commit `id` of the result has in its pull request, or else `id`. */
export function findProposedCommit(pulls: readonly ItemPull[] | undefined, id: string): string {
  return pulls?.flatMap(({ commits }) => commits).findLast(({ from }) => from === id)?.to ?? id;
}
