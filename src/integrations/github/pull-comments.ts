/** Reads what maintainers have written on a pull request that no one follows. */

import * as z from 'zod';
import type { Comment } from '../forge.ts';
import type { Authored, Permissions } from '../import/github-access.ts';
import { nodesOf, PAGE_SIZE } from '../import/github-issues.ts';
import { queryRepository, repositoryAt } from '../import/github-repository.ts';
import { pullNumberIn } from '../import/proposal.ts';
import type { Tool } from '../import/tool.ts';
import { commentsOf } from './comments.ts';
import { COMMENTS, REVIEWS, THREAD_COMMENTS } from './queries.ts';

const lastOf = ({ field, selection }: Record<'field' | 'selection', string>): string =>
  `${field}(last: ${PAGE_SIZE}) { pageInfo { hasNextPage endCursor } nodes { ${selection} } }`;

const THREADS = { field: 'reviewThreads', selection: `isResolved ${lastOf(THREAD_COMMENTS)}` };
const threadSchema = z.object({ isResolved: z.boolean(), comments: THREAD_COMMENTS.page });
const pullSchema = z.object({
  comments: COMMENTS.page,
  reviews: REVIEWS.page,
  reviewThreads: z.object({ nodes: z.array(threadSchema.nullable()) }),
});

/**
 * The latest comments and reviews of people with write access, oldest first, without those that are hidden or resolved. Empty
 * if the pull request cannot be found.
 *
 * @throws SwarmError as `queryRepository`
 */
export async function readPullComments(gh: Tool, url: string, permissions: Permissions): Promise<readonly Comment[]> {
  const number = pullNumberIn(url);
  if (number === undefined) return [];
  const lists = [COMMENTS, REVIEWS, THREADS].map(lastOf).join(' ');
  const { found } = await queryRepository(gh, repositoryAt(url), `pullRequest(number: ${number}) { ${lists} }`);
  const { data } = pullSchema.safeParse(found?.pullRequest);
  const threads = nodesOf(data?.reviewThreads).filter(({ isResolved }) => !isResolved);
  const posted = [
    ...nodesOf(data?.comments),
    ...nodesOf(data?.reviews),
    ...threads.flatMap((one) => nodesOf(one.comments)),
  ];
  const shown = commentsOf(posted).filter(
    ({ author, isResolved }) => !isResolved && author.kind !== 'bot' && author.kind !== 'other',
  );
  const authored = ({ author }: Comment): Authored => ({ author, viewerDidAuthor: author.kind === 'viewer' });
  await permissions.load(shown.map(authored));
  return shown.filter((comment) => permissions.canWrite(authored(comment)));
}
