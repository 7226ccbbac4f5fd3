#!/usr/bin/env node
// Stands in for gh, with the issues of acme/app, its one pull request and those of single items in the file github.json beside it.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const file = join(dirname(process.argv[1]), 'github.json');
const state = JSON.parse(readFileSync(file, 'utf8'));
const args = process.argv.slice(2);
const SITE = 'https://github.com/acme/app';

function issueNode({ comments = [], login = 'me', reopenedAt, ...issue }) {
  const authored = (name) => ({ viewerDidAuthor: name === 'me', author: { __typename: 'User', login: name } });
  return {
    ...{ body: '', state: 'OPEN', ...authored(login), ...issue },
    comments: { nodes: comments.map(([name, body]) => ({ body, ...authored(name) })) },
    timelineItems: { nodes: reopenedAt ? [{ createdAt: reopenedAt }] : [] },
  };
}

function listPulls() {
  return [state.pull ?? [], state.itemPulls ?? []].flat().map((pull, at) => {
    const headRefOid = execFileSync('git', ['ls-remote', 'origin', pull.headRefName], { encoding: 'utf8' }).slice(
      0,
      40,
    );
    return { ...pull, id: 'PR', number: at + 1, url: `${SITE}/pull/${at + 1}`, headRefOid, isCrossRepository: false };
  });
}

function graphql({ query, variables: { head, input } }) {
  if (input?.headRefName?.includes('/item/'))
    state.itemPulls = [...(state.itemPulls ?? []), { state: 'OPEN', ...input }];
  else if (query.includes('createPullRequest') && state.pull) return { errors: [{ message: 'a second pull request' }] };
  else if (query.startsWith('mutation')) state.pull = { state: 'OPEN', ...state.pull, ...input };
  const issues = [...query.matchAll(/(\w+): issue\(number: (\d+)/g)].map(([, alias, number]) => {
    const { comments, ...node } = issueNode(state.issues.find((one) => one.number === Number(number)));
    return [alias, query.includes('comments(') ? { ...node, comments } : node];
  });
  const all = listPulls();
  const [pullRequest] = all;
  const pulls = [...query.matchAll(/(\w+): pullRequest\(/g)].map(([, alias]) => [alias, pullRequest ?? null]);
  const nodes = all
    .filter((pull) => pull.state === 'OPEN' && (head ?? pull.headRefName) === pull.headRefName)
    .map((pull) => ({ ...pull, headRepositoryOwner: { login: 'acme' } }));
  const repository = {
    id: 'R',
    defaultBranchRef: { name: 'main' },
    pullRequest,
    pullRequests: { nodes, pageInfo: {} },
  };
  const changes = { createPullRequest: { pullRequest: all.at(-1) }, updatePullRequest: { clientMutationId: null } };
  return { data: { repository: { ...repository, ...Object.fromEntries([...issues, ...pulls]) }, ...changes } };
}

function answer() {
  if (args.includes('--json=defaultBranchRef')) return 'main';
  if (args[0] === 'repo') return { url: SITE };
  if (args[1] === 'list') return state.issues.filter((one) => one.state !== 'CLOSED').map(({ number }) => ({ number }));
  if (args[1] === 'graphql') return graphql(JSON.parse(readFileSync(0, 'utf8')));
  if (args[0] === 'api') return { permission: args[1].includes('/maintainer/') ? 'write' : 'read' };
  const issue = state.issues.find(({ number }) => args.includes(String(number)));
  if (args[1] === 'close') issue.state = 'CLOSED';
  else issue.comments = [['me', args.at(-1)]];
  return '';
}

const before = JSON.stringify(state);
const output = answer();
if (JSON.stringify(state) !== before) writeFileSync(file, JSON.stringify(state));
console.log(typeof output === 'string' ? output : JSON.stringify(output));
