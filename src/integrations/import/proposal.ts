/** Asks GitHub what has become of a pull request in which a run has fixed an issue. */

import { z } from 'zod';
import { fetchIssues, isReopenedAfter } from './github-issues.ts';
import { queryRepository, repositoryAt } from './github-repository.ts';
import type { Tool } from './tool.ts';

/** The pull request of a run, and the wall clock in ms at which that run ended. */
export interface Proposal {
  readonly url: string;
  readonly endedAt: number;
}

const answerSchema = z.object({
  pullRequest: z.object({ state: z.enum(['OPEN', 'CLOSED', 'MERGED']), baseRefName: z.string(), body: z.string() }),
  defaultBranchRef: z.object({ name: z.string() }).nullable(),
});

type PullRequest = z.infer<typeof answerSchema>['pullRequest'] & { readonly isForDefaultBranch: boolean };

/** The number of the pull request with this URL, if it is one. */
export function pullNumberIn(url: string): string | undefined {
  return /\/pull\/(\d+)$/.exec(url)?.[1];
}

/** Reads a pull request. Undefined if it does not exist. @throws SwarmError as `queryRepository` */
async function readPullRequest(gh: Tool, url: string): Promise<PullRequest | undefined> {
  const number = pullNumberIn(url);
  if (number === undefined) return undefined;
  const fields = `defaultBranchRef { name } pullRequest(number: ${number}) { state baseRefName body }`;
  const { error, found } = await queryRepository(gh, repositoryAt(url), fields);
  if (found === undefined) throw error;
  const { data } = answerSchema.safeParse(found);
  return (
    data && { ...data.pullRequest, isForDefaultBranch: data.pullRequest.baseRefName === data.defaultBranchRef?.name }
  );
}

/** The state of a pull request, as it concerns one issue. */
export interface ProposalState {
  readonly pullRequest: PullRequest['state'];
  /** Whether a merge closes the issue. GitHub does that only for the default branch. */
  readonly closesIssue: boolean;
  /** Whether the issue was reopened after the run. */
  readonly isReopened: boolean;
}

/** Undefined if the pull request or the issue is not in the repository of the URL. @throws SwarmError as `queryRepository` */
export async function readProposal(
  gh: Tool,
  { endedAt, issue, url }: Proposal & { readonly issue: number },
): Promise<ProposalState | undefined> {
  const pull = await readPullRequest(gh, url);
  if (pull === undefined) return undefined;
  const [found] = await fetchIssues(gh, repositoryAt(url), { numbers: [issue], fields: ['reopened'] });
  const closesIssue = pull.isForDefaultBranch && new RegExp(`Closes #${issue}\\b`).test(pull.body);
  return found && { pullRequest: pull.state, closesIssue, isReopened: isReopenedAfter(found, endedAt) };
}
