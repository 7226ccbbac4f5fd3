/** Collects what has been said about issues: on GitHub, on our pull requests, and by earlier runs. */

import { listText } from '#base/values/text.ts';
import type { Comment } from '#integrations/forge.ts';
import { readTrustedComments } from '#integrations/forges.ts';
import type { GithubSource } from '#integrations/import/github.ts';
import { type Issue, nodesOf, PAGE_SIZE } from '#integrations/import/github-issues.ts';
import { listShownComments, listTrustedComments, type TrustRules } from '#integrations/import/github-trust.ts';
import type { Tool } from '#integrations/import/tool.ts';
import { visibleText } from '#integrations/import/visible-text.ts';
import { listNamedItems } from '#integrations/issues/references.ts';
import type { IssueRemark } from '#prompts/issue-text.ts';
import type { IssueRecords } from '../read/issue-records.ts';

/** The most pull requests of earlier runs whose comments are read. */
const MAX_PULL_REQUESTS = 10;

interface Sources
  extends Pick<GithubSource, 'origin' | 'permissions' | 'repository'>,
    Pick<TrustRules, 'trustedLabels'> {
  readonly gh: Tool;
  readonly records: IssueRecords;
}

/** A remark with its wall clock time in ms. */
type TimedRemark = IssueRemark & { readonly at: number };

/** The trusted remarks about issues. The other methods know only the issues that `load` was called for. */
export class IssueThreads {
  readonly #sources: Sources;
  /** The comments of each pull request that was read, with the ids of the items that they name. */
  readonly #pulls = new Map<string, readonly (Comment & { readonly items: readonly string[] })[]>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Reads the permissions of the commenters, and the pull requests that name the issues. @throws SwarmError if GitHub fails. */
  async load(issues: readonly Issue[]): Promise<void> {
    const { gh, permissions, repository } = this.#sources;
    await permissions.load(issues.flatMap(listShownComments));
    const histories = issues.flatMap((issue) => this.#historyOf(issue) ?? []);
    const newestFirst = histories.sort((one, other) => other.startedAt - one.startedAt);
    for (const url of newestFirst.flatMap(({ pullRequests }) => pullRequests)) {
      if (this.#pulls.has(url) || this.#pulls.size === MAX_PULL_REQUESTS) continue;
      const comments = await readTrustedComments(gh, url, permissions);
      this.#pulls.set(
        url,
        comments.map((one) => ({ ...one, items: listNamedItems(one.body, repository) })),
      );
    }
  }

  /** The remarks about an issue, oldest first. */
  remarksOn(issue: Issue): readonly TimedRemark[] {
    const { question, startedAt: at = 0 } = this.#historyOf(issue) ?? {};
    const asked = question === undefined ? [] : [{ kind: 'question', text: question, at } as const];
    const onPulls = this.#pullCommentsOn(issue).map(
      ({ author: { login: author }, body, id: commentId, revision }) =>
        ({
          kind: 'pull-request',
          author,
          commentId,
          text: visibleText(body, 'writer'),
          at: Date.parse(revision),
        }) as const,
    );
    const onIssue = listTrustedComments(issue, this.#sources).map((comment): TimedRemark => {
      const kind = this.#sources.permissions.canWrite(comment) ? 'comment' : 'reporter';
      const text = visibleText(comment.body, kind === 'comment' ? 'writer' : 'stranger');
      return { kind, author: comment.author?.login ?? '', text, at: comment.createdAt };
    });
    return [...asked, ...onIssue, ...onPulls].sort((one, other) => one.at - other.at);
  }

  /** Whether a maintainer has commented since the latest run with the issue began, and no follower has replied. */
  hasNewerComment(issue: Issue): boolean {
    const { startedAt = Number.NaN } = this.#historyOf(issue) ?? {};
    const onIssue = listShownComments(issue).filter((comment) => this.#sources.permissions.canWrite(comment));
    const onPulls = this.#pullCommentsOn(issue).filter(({ reply }) => reply === undefined);
    const times = [
      ...onIssue.map(({ createdAt }) => createdAt),
      ...onPulls.map(({ revision }) => Date.parse(revision)),
    ];
    return times.some((at) => at > startedAt);
  }

  /** One warning that names the issues of which a reader sees more comments than the agents. Empty if there are none. */
  describeOmissions(issues: readonly Issue[]): readonly string[] {
    const isCut = (issue: Issue): boolean =>
      nodesOf(issue.comments).length === PAGE_SIZE ||
      listTrustedComments(issue, this.#sources).length < listShownComments(issue).length;
    const numbers = issues.filter(isCut).map(({ number }) => `#${number}`);
    const reporter = this.#sources.trustedLabels.length === 0 ? '' : ", and the reporter's from before the label";
    const rule = `of the last ${PAGE_SIZE}, agents get only those of people with write access${reporter}`;
    return numbers.length === 0 ? [] : [`${listText(numbers, PAGE_SIZE)}: comments were left out; ${rule}`];
  }

  #pullCommentsOn(issue: Issue): readonly Comment[] {
    const comments = this.#historyOf(issue)?.pullRequests.flatMap((url) => this.#pulls.get(url) ?? []) ?? [];
    return comments.filter(({ items }) => items.includes(`item-${issue.number}`));
  }

  /** The latest attempt at an issue, with the pull requests of all attempts, newest first. */
  #historyOf({ number }: Issue) {
    const attempts = this.#sources.records.get(number)?.history.toReversed() ?? [];
    const pullRequests = [...new Set(attempts.flatMap(({ pullRequest }) => pullRequest ?? []))];
    return attempts[0] && { ...attempts[0], pullRequests };
  }
}
