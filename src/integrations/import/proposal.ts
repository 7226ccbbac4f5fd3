/** Asks GitHub what has become of a pull request in which a run has fixed an issue. */

import { z } from 'zod';
import { queryRepository, type Repository, repositoryAt } from './github-repository.ts';
import type { Tool } from './tool.ts';

/** The pull request of a run, and the wall clock in ms at which that run ended. */
export interface Proposal {
  readonly url: string;
  readonly endedAt: number;
}

/** Selects the last time at which an issue was reopened. */
export const REOPENED_FIELD =
  'timelineItems(last: 1, itemTypes: [REOPENED_EVENT]) { nodes { ... on ReopenedEvent { createdAt } } }';

export const reopenedSchema = z.object({
  timelineItems: z.object({ nodes: z.array(z.object({ createdAt: z.string() }).nullable()) }),
});

/** Whether a user has reopened an issue after the wall clock time `at`. */
export function isReopenedAfter({ timelineItems }: z.infer<typeof reopenedSchema>, at: number): boolean {
  return Date.parse(timelineItems.nodes[0]?.createdAt ?? '') > at;
}

/** Whether a user has reopened an issue after `at`. @throws SwarmError as `queryRepository` */
export async function wasReopened(
  gh: Tool,
  { at, issue, repository }: { readonly at: number; readonly issue: number; readonly repository: Repository },
): Promise<boolean> {
  const { error, found } = await queryRepository(gh, repository, `i: issue(number: ${issue}) { ${REOPENED_FIELD} }`);
  if (found === undefined) throw error;
  const { data } = reopenedSchema.safeParse(found.i);
  return data !== undefined && isReopenedAfter(data, at);
}

const answerSchema = z.object({
  pullRequest: z.object({ state: z.enum(['OPEN', 'CLOSED', 'MERGED']), baseRefName: z.string(), body: z.string() }),
  defaultBranchRef: z.object({ name: z.string() }).nullable(),
  i: reopenedSchema,
});

/** The state of a pull request, as it concerns one issue. */
export interface ProposalState {
  readonly pullRequest: z.infer<typeof answerSchema>['pullRequest']['state'];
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
  const [, number] = /\/pull\/(\d+)$/.exec(url) ?? [];
  if (number === undefined) return undefined;
  const fields = `defaultBranchRef { name } pullRequest(number: ${number}) { state baseRefName body } i: issue(number: ${issue}) { ${REOPENED_FIELD} }`;
  const { error, found } = await queryRepository(gh, repositoryAt(url), fields);
  if (found === undefined) throw error;
  const { data } = answerSchema.safeParse(found);
  if (data === undefined) return undefined;
  const { baseRefName, body, state } = data.pullRequest;
  const closesIssue = baseRefName === data.defaultBranchRef?.name && new RegExp(`Closes #${issue}\\b`).test(body);
  return { pullRequest: state, closesIssue, isReopened: isReopenedAfter(data.i, endedAt) };
}
