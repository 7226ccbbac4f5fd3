/** Reads the earlier versions of descriptions. GitHub keeps them, so a record survives although someone replaces the whole text. */

import * as z from 'zod';
import { nodesOf, PAGE_SIZE, queryNumbered } from '../import/github-issues.ts';
import { type Repository, repositoryAt } from '../import/github-repository.ts';
import { pullNumberIn } from '../import/proposal.ts';
import type { Tool } from '../import/tool.ts';

/** The most pull requests in one query. Each can have 100 versions of 65,536 characters. */
const PULLS_PER_REQUEST = 10;

/** Despite its name, `diff` is the whole text of a version. It is null if someone has deleted that from the history. */
const EDITS = `userContentEdits(first: ${PAGE_SIZE}) { nodes { editedAt diff } }`;
const editsSchema = z.object({
  userContentEdits: z.object({
    nodes: z.array(z.object({ editedAt: z.string(), diff: z.string().nullable() }).nullable()),
  }),
});

/** The history of the descriptions of those pull requests that are in the repository, by URL and newest first. @throws SwarmError */
export async function readEarlierVersions(
  urls: readonly string[],
  { gh, repository }: { readonly gh: Tool; readonly repository: Repository },
): Promise<ReadonlyMap<string, readonly string[]>> {
  const versions = new Map<string, readonly string[]>();
  const own = urls.filter((url) => repositoryAt(url).path === repository.path);
  const byNumber = new Map(own.map((url) => [Number(pullNumberIn(url)), url]));
  const request = { field: 'pullRequest', numbers: [...byNumber.keys()], size: PULLS_PER_REQUEST } as const;
  for await (const { batch, error, found } of queryNumbered(gh, repository, EDITS, request)) {
    if (found === undefined) throw error;
    for (const number of batch) {
      const edits = nodesOf(editsSchema.safeParse(found[`i${number}`]).data?.userContentEdits);
      const sorted = edits.toSorted((one, other) => Date.parse(other.editedAt) - Date.parse(one.editedAt));
      versions.set(
        byNumber.get(number) ?? '',
        sorted.flatMap(({ diff }) => diff ?? []),
      );
    }
  }
  return versions;
}
