/** The items of a followed pull request, and the comments that answer their questions. */

import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import type { Comment } from '#integrations/forge.ts';
import { repositoryAt } from '#integrations/import/github-repository.ts';
import { listNamedItems } from '#integrations/issues/references.ts';
import type { NamedRun } from '../project/run.ts';
import type { RoundWork } from './policy.ts';
import { MAX_TASK_COMMENTS } from './prompt.ts';

/** The comments that name an open item, and so may answer its question. */
export interface ItemAnswer {
  readonly item: ItemJson;
  readonly comments: readonly Comment[];
}

/** The first of the runs of a pull request that has items. They have their latest outcomes. */
export function findBacklogRun(runs: readonly NamedRun[]): NamedRun | undefined {
  return runs.find(({ record }) => record.goal?.items !== undefined);
}

/**
 * Chooses the work of the next round. Answers get a round of their own, because its tester judges nothing but their items.
 * `url` is that of the pull request.
 */
export function chooseRound(
  work: RoundWork,
  { items, url }: { readonly items: readonly ItemJson[]; readonly url: string },
): { readonly work: RoundWork; readonly answers: readonly ItemAnswer[] } {
  const open = items.filter((item) => hasState(item, 'open'));
  const named = work.comments
    .filter(({ author }) => open.length > 0 && author.kind !== 'bot')
    .map((comment) => ({ comment, ids: listNamedItems(comment.body, repositoryAt(url)) }))
    .filter(({ ids }) => open.some(({ id }) => ids.includes(id)))
    .slice(0, MAX_TASK_COMMENTS);
  if (named.length === 0) return { work, answers: [] };
  const answers = open
    .map((item) => ({ item, comments: named.flatMap(({ comment, ids }) => (ids.includes(item.id) ? comment : [])) }))
    .filter(({ comments }) => comments.length > 0);
  return { work: { checks: [], hasConflict: false, comments: named.map(({ comment }) => comment) }, answers };
}
