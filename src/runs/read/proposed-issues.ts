/** Finds the issues that this clone's runs have fixed in a pull request. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import type { Proposal } from '#integrations/import/proposal.ts';
import { listFixedIssues } from '#views/fixed-issues.ts';
import type { CatalogEntry } from './catalog.ts';

/** The latest pull request in which a run has fixed each issue, by its source. `entries` are newest first. */
export async function readProposedIssues(entries: readonly CatalogEntry[]): Promise<ReadonlyMap<string, Proposal>> {
  const proposed = new Map<string, Proposal>();
  for (const { log, run } of entries.toReversed()) {
    const url = run.result?.pullRequest;
    if (url == null) continue;
    const tasks = markReverted((await log.tasks(run.id).catch(ifSwarmError)) ?? [], run.reverted?.tasks);
    for (const source of listFixedIssues(run, tasks))
      proposed.set(source, { url, endedAt: run.endedAt ?? run.createdAt });
  }
  return proposed;
}
