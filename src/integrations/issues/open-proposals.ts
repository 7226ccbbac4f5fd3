/** Finds the issues that our open and our rejected pull requests fix. It asks only GitHub, so every clone gets the same answer. */

import type { RetryOptions } from '#base/time/service-retry.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import { loadPastPulls, ownPullsIn, type PastPull } from '../forges.ts';
import { Permissions } from '../import/github-access.ts';
import { repositoryAt } from '../import/github-repository.ts';
import { type Tool, toolNamed } from '../import/tool.ts';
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
  const pulls = await readPullsAt(toolNamed('gh', top, retry), urls);
  return open.map(({ headRefName: branch, number, url }) => ({
    url,
    number,
    branch,
    issues: listFixed(pulls.get(url)),
  }));
}

/** The numbers of the issues that a pull request fixes, if it is closed unmerged; else undefined. @throws SwarmError if GitHub fails. */
export async function readRejectedIssues(gh: Tool, url: string): Promise<readonly number[] | undefined> {
  const pull = (await readPullsAt(gh, [url])).get(url);
  return pull?.state === 'CLOSED' ? listFixed(pull) : undefined;
}

/** The pull requests with these URLs, which are in one repository. Others than GitHub's are left out. @throws SwarmError if GitHub fails. */
export async function readPullsAt(gh: Tool, urls: readonly string[]): Promise<ReadonlyMap<string, PastPull>> {
  if (urls[0] === undefined) return new Map();
  const repository = repositoryAt(urls[0]);
  const { readPastPulls } = await loadPastPulls();
  return readPastPulls(urls, { gh, repository, permissions: new Permissions(gh, repository) });
}

function listFixed(pull: PastPull | undefined): readonly number[] {
  const fixed = pull?.tries.filter(({ outcome }) => outcome === 'fixed') ?? [];
  return fixed.map(({ source }) => Number(parseIssueSource(source)?.number));
}
