/** Finds our open pull requests and the issues that they fix. It asks only GitHub, so every clone gets the same answer. */

import type { RetryOptions } from '#base/time/service-retry.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import { loadPastPulls, ownPullsIn } from '../forges.ts';
import { Permissions } from '../import/github-access.ts';
import { repositoryAt } from '../import/github-repository.ts';
import { toolNamed } from '../import/tool.ts';
import type { PullRequestPlan } from '../pull-request/port.ts';

export interface OpenProposal {
  readonly url: string;
  readonly number: number;
  /** The name of its branch in the remote. */
  readonly branch: string;
  /** The numbers of the issues that it fixes. Empty if we do not trust its author. */
  readonly issues: readonly number[];
}

/** The open pull requests of runs, oldest first. Empty unless `pullRequest` is one on GitHub. @throws SwarmError if GitHub fails. */
export async function readOpenProposals(
  { pullRequest, repository: top }: { readonly repository: string; readonly pullRequest?: PullRequestPlan | undefined },
  retry?: RetryOptions,
): Promise<readonly OpenProposal[]> {
  if (pullRequest === undefined || pullRequest.forge === 'gitlab') return [];
  const open = await (await ownPullsIn({ pullRequest, repository: top }, retry)).listOwn();
  const urls = open.map(({ url }) => url);
  if (urls[0] === undefined) return [];
  const [gh, repository] = [toolNamed('gh', top, retry), repositoryAt(urls[0])];
  const { readPastPulls } = await loadPastPulls();
  const pulls = await readPastPulls(urls, { gh, repository, permissions: new Permissions(gh, repository) });
  return open.map(({ headRefName: branch, number, url }) => {
    const fixed = pulls.get(url)?.tries.filter(({ outcome }) => outcome === 'fixed') ?? [];
    return { url, number, branch, issues: fixed.map(({ source }) => Number(parseIssueSource(source)?.number)) };
  });
}
