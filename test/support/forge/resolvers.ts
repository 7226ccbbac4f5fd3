/** Maps the model to GitHub's GraphQL types. A mutation that is missing here, such as a merge or an approval, is an error. */

import { type GitHubModel, type Posted, type Pull, progress, type Thread, type WorkflowRun } from './github-model.ts';
import { actor, issueResolvers } from './issue-resolvers.ts';

type Input = { readonly input: Record<string, string> };
type Paging = { readonly first?: number; readonly last?: number; readonly after?: string | null };

export const FORBIDDEN = 'Resource not accessible by personal access token';

function connection<T>(all: readonly T[]) {
  return ({ after, first, last }: Paging) => {
    const size = first ?? last;
    const start = last === undefined ? Number(after ?? 0) : Math.max(0, all.length - last);
    const end = start + (size ?? 0);
    return {
      totalCount: all.length,
      pageInfo: { hasNextPage: end < all.length, endCursor: String(end) },
      nodes() {
        if (size === undefined || size > 100) throw new Error('`first` or `last` must be between 1 and 100');
        return all.slice(start, end);
      },
    };
  };
}

export function rootOf(model: GitHubModel): object {
  const repositoryUrl = `https://${model.host}/acme/${model.name}`;
  const posted = (one: Posted) => ({
    ...one,
    url: `${repositoryUrl}/pull/1#${one.id}`,
    isMinimized: false,
    viewerDidAuthor: one.author === model.viewer,
    authorCanPushToRepository: model.permissions[one.author] === 'write',
    diffHunk: '@@ -0,0 +1 @@\n+code',
    author: actor(one.author),
  });
  const thread = (one: Thread) => ({
    ...one,
    __typename: 'PullRequestReviewThread',
    diffSide: 'RIGHT',
    ...one.fields,
    comments: connection(one.comments.map(posted)),
  });
  const suite = (run: WorkflowRun) => ({
    __typename: 'CheckSuite',
    id: `S_${run.id}`,
    ...model.progressOf(run),
    app: { slug: 'github-actions' },
    workflowRun: {
      databaseId: run.id,
      event: run.event,
      url: `${repositoryUrl}/actions/runs/${run.id}`,
      workflow: { name: run.workflow },
    },
  });
  const jobsOf = (run: WorkflowRun) =>
    run.jobs.map(({ annotations = [], id, name, state }) => ({
      __typename: 'CheckRun',
      ...{ id: `J_${id}`, databaseId: id, name, state, ...progress(state) },
      detailsUrl: `${repositoryUrl}/actions/runs/${run.id}/job/${id}`,
      checkSuite: suite(run),
      annotations: connection(
        annotations.map(({ line, ...one }) => ({ ...one, annotationLevel: 'FAILURE', location: { start: { line } } })),
      ),
    }));
  const statuses = model.statuses.map((one, at) => ({
    ...one,
    __typename: 'StatusContext',
    id: `X_${at}`,
    description: `${one.context} says no`,
  }));
  const counts = (all: readonly { readonly state: string }[]) =>
    [...new Set(all.map(({ state }) => state))].map((state) => ({
      state,
      count: all.filter((one) => one.state === state).length,
    }));
  const rollup = (oid: string) => {
    const [jobs, own] = [model.runsOf(oid).flatMap(jobsOf), statuses.filter((one) => one.commit === oid)];
    const byState = { checkRunCountsByState: counts(jobs), statusContextCountsByState: counts(own) };
    // The order is not specified.
    const nodes = [
      ...own,
      ...jobs.map((job) => (model.isFineGrained || !model.allows('checks', 'read') ? new Error(FORBIDDEN) : job)),
    ].toReversed();
    const contexts = (paging: Paging) => ({ ...connection(nodes)(paging), ...byState });
    return jobs.length + own.length === 0 ? null : { __typename: 'StatusCheckRollup', id: `R_${oid}`, contexts };
  };
  // Every installed app gets a suite.
  const idleSuite = { id: 'S_0', ...progress('QUEUED'), workflowRun: null };
  const commit = (oid: string) => ({
    __typename: 'Commit',
    ...{ id: `O_${oid}`, oid, statusCheckRollup: () => rollup(oid) },
    checkSuites: (paging: Paging) => connection([idleSuite, ...model.runsOf(oid).map(suite)])(paging),
  });
  const pull = (one: Pull) => {
    const [head, base] = [model.headOf(one), model.tip(one.base)];
    return {
      __typename: 'PullRequest',
      ...{ id: `PR_${one.number}`, number: one.number, url: `${repositoryUrl}/pull/${one.number}`, body: one.body },
      ...{
        state: one.state,
        isDraft: false,
        updatedAt: model.now,
        mergeStateStatus: 'CLEAN',
        isCrossRepository: false,
      },
      ...{ createdAt: model.now, viewerDidAuthor: one.author === model.viewer, author: actor(one.author) },
      ...{ headRefName: one.branch, headRefOid: head, baseRefName: one.base, headRepository: repository },
      baseRef: base === undefined ? null : { target: commit(base) },
      mergeable: () => (model.mergedTree(one) === undefined ? 'CONFLICTING' : 'MERGEABLE'),
      commits: connection([{ commit: commit(head) }]),
      timelineItems: ({ itemTypes, ...paging }: Paging & { readonly itemTypes: readonly string[] }) =>
        connection<object>(
          itemTypes.includes('REVIEW_DISMISSED_EVENT')
            ? one.reviews.flatMap(dismissalOf)
            : [{ __typename: 'PullRequestCommit' }],
        )(paging),
      comments: connection(one.comments.map(posted)),
      reviews: connection(one.reviews.map(posted)),
      reviewThreads: connection(one.threads.map(thread)),
      ...one.fields,
    };
  };
  const issues = issueResolvers(model, model.viewer);
  const repository = {
    ...issues.repository,
    ...{
      id: 'REPOSITORY',
      name: model.name,
      url: repositoryUrl,
      owner: { __typename: 'Organization', id: 'O', login: 'acme' },
    },
    defaultBranchRef: { name: 'main' },
    pullRequestTemplates: () =>
      model.template ? [{ filename: 'pull_request_template.md', body: model.template }] : [],
    pullRequest: ({ number }: { number: number }) => node({ id: `PR_${number}` }),
    pullRequests({ baseRefName, headRefName, orderBy, states, ...paging }: Paging & Record<string, unknown>) {
      const found = model.pulls.filter(
        ({ base, branch, state }) =>
          (states === undefined || state === 'OPEN') &&
          (baseRefName ?? base) === base &&
          (headRefName ?? branch) === branch,
      );
      return connection((orderBy ? found.toReversed() : found).map(pull))(paging);
    },
  };
  const threads = model.pulls.flatMap((one) => one.threads);
  const node = ({ id }: { id: string }): object => {
    const [kind = '', key = ''] = id.split('_');
    const all: Record<string, () => readonly ({ readonly id: string } | null)[]> = {
      PR: () => model.pulls.filter(({ number }) => String(number) === key).map(pull),
      T: () => threads.filter((one) => one.id === id).map(thread),
      C: () => model.posted.map((one) => ({ __typename: 'IssueComment', ...posted(one) })),
      R: () => [rollup(key)],
      O: () => [commit(key)],
      S: () => model.runs.map(suite),
      J: () => model.runs.flatMap(jobsOf),
      X: () => statuses,
    };
    return all[kind]?.().find((one) => one?.id === id) ?? missing(id);
  };
  const add = (list: Posted[] | undefined, { input }: Input) =>
    list === undefined ? missing('') : model.post(list, model.viewer, input.body ?? '');
  const update = ({ input }: Input) => {
    const found = model.posted.find(({ id }) => id === (input.id ?? input.pullRequestReviewCommentId));
    return found === undefined ? missing('') : { edited: model.edit(found, input.body ?? '') };
  };
  const pullWithId = (id = '') => model.pulls[Number(id.slice(3)) - 1];
  const known = {
    ...issues.root,
    node,
    nodes: ({ ids }: { ids: readonly string[] }) => ids.map((id) => node({ id })),
    repository: ({ name }: { name: string }) => (name === 'app' || name === model.name ? repository : missing(name)),
    rateLimit: model.quota,
    createPullRequest: ({ input: { baseRefName: base = '', body = '', headRefName = '', title = '' } }: Input) => ({
      pullRequest: pull(model.open(headRefName, { base, body, title })),
    }),
    updatePullRequest: ({ input }: Input) => Object.assign(pullWithId(input.pullRequestId) ?? {}, { body: input.body }),
    closePullRequest: ({ input }: Input) => ({ closed: model.close(pullWithId(input.pullRequestId)) }),
    addComment: (args: Input) =>
      issues.write(args.input.subjectId, args.input.body) ?? add(pullWithId(args.input.subjectId)?.comments, args),
    addPullRequestReviewThreadReply: (args: Input) =>
      add(threads.find(({ id }) => id === args.input.pullRequestReviewThreadId)?.comments, args),
    updateIssueComment: (args: Input) => issues.write(args.input.id, args.input.body) ?? update(args),
    updatePullRequestReviewComment: update,
  };
  return new Proxy(known, {
    get: (target, name) =>
      name in target || name === 'then' ? Reflect.get(target, name) : new Error(`unexpected field ${String(name)}`),
  });
}

function dismissalOf({ dismissal, id }: Posted): readonly object[] {
  const event = { __typename: 'ReviewDismissedEvent', review: { id }, previousReviewState: 'APPROVED' };
  return dismissal === undefined ? [] : [{ ...event, ...dismissal }];
}

function missing(id: string): Error {
  return new Error(`Could not resolve to a node with the global id of '${id}'`);
}
