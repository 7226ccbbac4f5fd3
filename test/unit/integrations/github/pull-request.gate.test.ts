import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { openPullRequest, planPullRequest } from '#integrations/github/pull-request.ts';
import type { Tool } from '#integrations/import/tool.ts';
import { titleOf } from '#integrations/pull-request/description.ts';
import { baseRemoteFor, baseRemoteOf, pushRemoteOf } from '#integrations/pull-request/remotes.ts';
import { checkWriteAccess, tryPush } from '#integrations/pull-request/trial-push.ts';
import { fetchBase } from '#runs/result/landing-base.ts';
import { isProposalBranch } from '#work/git/place.ts';
import { hasLanded } from '#work/worktree/result/landed.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { BAD_GATEWAY, GitHub, rejected } from '../../../support/github.ts';
import { finish, read, startedRun, type TestRepository } from '../../../support/worktree/repository.ts';
import { withoutDelays } from '../import/github-answers.ts';

const MERGED = { ...TASK, merged: true };

/** A stand-in for `gh` and GitHub, whose repository is a bare one on this disk. */
async function withRemote() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  repository.git('init', '--quiet', '--bare', `${repository.folder}/remote.git`);
  repository.git('remote', 'add', 'origin', `${repository.folder}/remote.git`);
  repository.git('push', '--quiet', 'origin', 'main');
  const tipOf = (branch: string): string => repository.in(`${repository.folder}/remote.git`, 'rev-parse', branch);
  const github = new GitHub('github.com', tipOf);
  const work = { place: repository.place, plan: { remote: 'origin', base: 'main' }, tasks: [MERGED], verify: [] };
  return { repository, github, gh: withoutDelays(github.gh), open: github.pulls, tipOf, work };
}

async function merge(repository: TestRepository, id: string): Promise<void> {
  const worktree = await finish(repository.place, id, { [`${id}.txt`]: id });
  worktree.release();
}

test('the result is pushed and proposed, and later work updates the same pull request', async () => {
  const { gh, open, repository, tipOf } = await withRemote();
  const plan = await planPullRequest(gh, repository.top);
  expect(plan).toEqual({ remote: 'origin', base: 'main' });
  await merge(repository, 'one');
  const work = { place: repository.place, plan, tasks: [MERGED], verify: ['npm test'] };
  const url = 'https://github.com/acme/app/pull/1';
  expect(await openPullRequest(gh, work)).toEqual({ url, change: 'opened' });
  expect(tipOf('raft/r1/result')).toBe(repository.git('rev-parse', 'raft/r1/result'));
  const [first] = open;
  if (first !== undefined) first.body = `Please look at the parser.\n${first.body}`;
  await merge(repository, 'two');
  const tasks = [MERGED, { ...MERGED, id: 'two' }];
  expect(await openPullRequest(gh, { ...work, tasks })).toEqual({ url, change: 'updated' });
  expect(tipOf('raft/r1/result')).toBe(repository.git('rev-parse', 'raft/r1/result'));
  expect(open).toHaveLength(1);
  expect(open[0]?.body).toMatch(/^Please look at the parser\.\n<!-- raft-manager -->\n(.*\n)*- Pack it \(`two`\)\n/);
});

test('a second run that begins with the work of the first continues its pull request, among 250 others', async () => {
  const { gh, github, open, repository, tipOf } = await withRemote();
  for (let count = 0; count < 250; count += 1) github.add({});
  const plan = await planPullRequest(gh, repository.top);
  await merge(repository, 'one');
  await openPullRequest(gh, { place: repository.place, plan, tasks: [MERGED], verify: [] });
  repository.git('branch', 'raft/r2/result', 'raft/r1/result');
  const second = { ...repository.place, run: 'r2' };
  expect(await openPullRequest(gh, { place: second, plan, tasks: [MERGED], verify: [] })).toMatchObject({
    change: 'updated',
  });
  repository.git('branch', 'raft/r3/result', 'main');
  const other = { ...repository.place, run: 'r3' };
  expect(await openPullRequest(gh, { place: other, plan, tasks: [MERGED], verify: [] })).toMatchObject({
    change: 'opened',
  });
  expect(open.slice(250).map(({ headRefName }) => headRefName)).toEqual(['raft/r1/result', 'raft/r3/result']);
  expect(tipOf('raft/r1/result')).toBe(repository.git('rev-parse', 'raft/r2/result'));
});

test('the result goes to the remote that git would push to, and the base stays in the project', async () => {
  const { repository } = await withRemote();
  for (const name of ['origin', 'upstream', 'tracked', 'default', 'own'])
    repository.git('config', `remote.${name}.url`, `git@example.test:${name}/app.git`);
  for (const { key, remote, value, why } of [
    { why: 'a local upstream is no remote', key: 'branch.main.remote', value: '.', remote: 'origin' },
    { why: 'a fork only pulls from upstream', key: 'branch.main.remote', value: 'upstream', remote: 'origin' },
    { why: 'the tracked remote precedes origin', key: 'branch.main.remote', value: 'tracked', remote: 'tracked' },
    { why: 'the default precedes that', key: 'remote.pushDefault', value: 'default', remote: 'default' },
    { why: 'another branch does not count', key: 'branch.other.pushRemote', value: 'own', remote: 'default' },
    { why: 'the branch precedes the default', key: 'branch.main.pushRemote', value: 'own', remote: 'own' },
  ]) {
    repository.git('config', key, value);
    expect(await pushRemoteOf(repository.top), why).toBe(remote);
  }
  repository.git('remote', 'remove', 'upstream');
  for (const forge of ['github', 'gitlab'] as const)
    expect((await baseRemoteFor(repository.place, { forge, remote: 'own' })).name, forge).toBe('origin');
  repository.git('config', 'remote.pushDefault', 'typo');
  await expect(pushRemoteOf(repository.top)).rejects.toThrow('remote.pushDefault is the name of a remote');
});

test('`branchPrefix` names the branch, and a run keeps its pull request when that changes', async () => {
  const { gh, open, repository, work } = await withRemote();
  await merge(repository, 'one');
  const head = repository.git('rev-parse', 'raft/r1/result');
  const place = { ...repository.place, run: 'plan-0102-2200-148207', head };
  for (const branchPrefix of ['feature/bot-', undefined])
    await openPullRequest(gh, { ...work, place, plan: { ...work.plan, branchPrefix } });
  expect(open.map(({ headRefName }) => headRefName)).toEqual(['feature/bot-plan-0102-2200-148207/result']);
  repository.git('fetch', '--quiet', 'origin');
  expect(await hasLanded(place, head), 'a result that was only pushed').toBe(false);
  const ours = ['raft/r1/result', 'a/b/plan-0102-2200-148207-2/item/item-7', 'x-plan-0102-2200-148207/result'];
  const theirs = ['feature/search/result', 'feature/cart/item/price', 'a/plan-0102-2200-148207/task/result'];
  expect([...ours, ...theirs].filter(isProposalBranch)).toEqual(ours);
});

test('a refusal says whether it would meet other work too', async () => {
  const { gh, github, repository, work } = await withRemote();
  await merge(repository, 'one');
  const hook = (script: string): void =>
    writeFileSync(`${repository.folder}/remote.git/hooks/update`, `#!/bin/sh\n${script}`, { mode: 0o755 });
  mkdirSync(`${repository.folder}/remote.git/hooks`, { recursive: true });
  for (const { refusal, said } of [
    { refusal: 'push', said: 'GH013: Cannot create ref due to creations being restricted.' },
    { refusal: 'push', said: 'GH013: Commits must have verified signatures.' },
    { refusal: 'work', said: 'GH013: Push cannot contain secrets' },
    { refusal: 'work', said: 'GH001: Large files detected.' },
    { refusal: 'work', said: 'refusing to allow an OAuth App to create or update workflow `.github/workflows/a.yml`' },
  ]) {
    hook(`echo '${said}'; exit 1`);
    await expect(openPullRequest(gh, work), said).rejects.toMatchObject({ details: { refusal } });
  }
  hook('');
  github.intercept = (query, execute) => (query.startsWith('mutation') ? rejected('Not permitted') : execute());
  await expect(openPullRequest(gh, work)).rejects.toMatchObject({ details: { refusal: 'request' } });
});

test('a trial push leaves no branch, and a dry run finds a login that may not write', async () => {
  const { repository } = await withRemote();
  const { folder, place } = repository;
  mkdirSync(`${folder}/remote.git/hooks`, { recursive: true });
  const rule = '#!/bin/sh\n! git diff --name-only main $3 | grep workflows';
  writeFileSync(`${folder}/remote.git/hooks/update`, rule, { mode: 0o755 });
  const parent = repository.git('rev-parse', 'main');
  const trial = { parent, prePush: true, remote: 'origin', signal: undefined, warn: expect.fail };
  expect(await tryPush(place, { ...trial, change: 'nothing' })).toBeUndefined();
  expect((await tryPush(place, { ...trial, change: 'workflow' }))?.message).toContain('.github/workflows/');
  mkdirSync(`${repository.top}/.git/hooks`, { recursive: true });
  writeFileSync(`${repository.top}/.git/hooks/pre-push`, '#!/bin/sh\nexit 1', { mode: 0o755 });
  expect((await tryPush(place, { ...trial, change: 'nothing' }))?.message).toContain('--no-pre-push');
  expect(await tryPush(place, { ...trial, change: 'nothing', prePush: false })).toBeUndefined();
  writeFileSync(`${folder}/remote.git/hooks/update`, '#!/bin/sh\necho fatal error in commit_refs; exit 1');
  const outage = tryPush(place, { ...trial, change: 'nothing', prePush: false });
  await expect(outage, 'an outage is no refusal').rejects.toMatchObject({ code: 'UNAVAILABLE' });
  await checkWriteAccess(place, 'origin');
  expect(repository.in(`${folder}/remote.git`, 'for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  repository.git('config', 'remote.origin.receivepack', 'echo Permission to acme/app.git denied to me. >&2; false');
  await expect(checkWriteAccess(place, 'origin')).rejects.toThrow(/cannot push to origin: Permission.*pushDefault/s);
});

test('the head is pushed, and not the foreign commits of the result branch', async () => {
  const { gh, repository, tipOf } = await withRemote();
  const plan = await planPullRequest(gh, repository.top);
  await merge(repository, 'one');
  const head = repository.git('rev-parse', 'raft/r1/result');
  repository.git('update-ref', 'refs/raft-manager/r1/head', head);
  repository.git('checkout', '--quiet', 'raft/r1/result');
  repository.commit({ 'foreign.txt': '' });
  await openPullRequest(gh, { place: repository.place, plan, tasks: [MERGED], verify: [] });
  expect(tipOf('raft/r1/result')).toBe(head);
});

test("a fork's branch of the same name is not ours, unless the remote is that fork", async () => {
  const { gh, github, open, repository, work } = await withRemote();
  repository.git('push', '--quiet', 'origin', 'raft/r1/result');
  const foreign = github.add({ owner: 'eve', headRefName: 'raft/r1/result', body: 'Theirs' });
  repository.git('config', 'remote.origin.pushurl', `${repository.folder}/remote.git`);
  for (const [url, change, number] of [
    ['git@work:Ann/app.git', 'opened', 2],
    ['https://github.com/old-acme/app/', 'opened', 3],
    ['ssh://git@github.com:22/ann/app.git', 'updated', 2],
    ['https://github.com/ACME/app.git', 'updated', 3],
  ] as const) {
    repository.git('config', 'remote.origin.url', url);
    expect(await openPullRequest(gh, work)).toEqual({ change, url: `https://github.com/acme/app/pull/${number}` });
  }
  expect(open.map(({ owner }) => owner)).toEqual(['eve', 'ann', 'acme']);
  expect(foreign.body).toBe('Theirs');
});

test('a request to create a pull request that fails, or whose response is lost, opens exactly one', async () => {
  const { gh, github, open, work } = await withRemote();
  for (const { executes, requests } of [
    { executes: 'never', requests: 2 },
    { executes: 'immediately', requests: 1 },
    { executes: 'after the search', requests: 2 },
  ]) {
    open.length = 0;
    const sent: (() => unknown)[] = [];
    github.intercept = (query, execute) => {
      if (!query.startsWith('mutation')) return execute();
      sent.push(execute);
      if (executes === (sent.length === 1 ? 'immediately' : 'after the search')) sent[0]?.();
      return sent.length === 1 ? BAD_GATEWAY : execute();
    };
    expect(await openPullRequest(gh, work)).toEqual({ change: 'opened', url: 'https://github.com/acme/app/pull/1' });
    expect([executes, open.length, sent.length]).toEqual([executes, 1, requests]);
  }
});

test('a failure names the step and its cause, and a list that cannot be read is not taken as empty', async () => {
  const { gh, github, open, work } = await withRemote();
  for (const { error, reply, to } of [
    { to: 'pullRequests(', reply: { status: 200, body: {} }, error: 'unexpected response from GitHub: {}' },
    { to: 'pullRequests(', reply: BAD_GATEWAY, error: 'gh: HTTP 502 (gave up after' },
    { to: 'mutation', reply: rejected('No commits between'), error: 'gh: No commits between' },
  ]) {
    github.intercept = (query, execute) => (query.includes(to) ? reply : execute());
    await expect(openPullRequest(gh, work)).rejects.toThrow(`failed to open a pull request: ${error}`);
  }
  expect(open).toEqual([]);
});

test("a description starts with the repository's template as it is, also after an update", async () => {
  const { gh, github, open, repository, work } = await withRemote();
  const form = '## Checklist\n- [ ] Tests pass';
  const rule = `\n\n<!-- raft-manager describes ${repository.git('rev-parse', 'raft/r1/result')} -->\n\n---\n\n`;
  for (const { start, templates } of [
    { templates: { 'bug.md': 'Bug', 'PULL_REQUEST_TEMPLATE.md': `${form}\n` }, start: `${form}${rule}` },
    { templates: { 'bug.md': 'Bug' }, start: `Bug${rule}` },
    { templates: { 'bug.md': 'Bug', 'feature.md': 'Feature' }, start: '' },
  ]) {
    open.length = 0;
    Object.assign(github, { templates });
    await openPullRequest(gh, work);
    await openPullRequest(gh, work);
    expect(open[0]?.body.split('<!-- raft-manager -->')).toEqual([start, expect.stringContaining('### Tasks'), '']);
  }
});

test('the base repository is the one that gh uses', async () => {
  const { repository } = await withRemote();
  const { git } = repository;
  const base = async () => (await baseRemoteOf(repository.place, 'origin')).source;
  git('remote', 'set-url', 'origin', 'git@github.com-work:ann/app.git');
  git('remote', 'add', 'upstream', 'https://gitlab.example/acme/app.git');
  git('remote', 'add', 'team', 'https://github.com/team/app');
  expect(await base()).toBe('origin');
  git('remote', 'set-url', 'upstream', 'https://github.com/acme/app.git');
  expect(await base()).toBe('upstream');
  git('config', 'remote.origin.gh-resolved', 'base');
  expect(await base()).toBe('origin');
  git('config', 'remote.origin.gh-resolved', 'parent/app');
  expect(await base()).toBe('git@github.com-work:parent/app.git');
  vi.stubEnv('GH_REPO', 'github.com/Team/app');
  expect(await base()).toBe('team');
});

test('from a fork, the base is a branch of the parent, which need not have been fetched', async () => {
  const { gh, repository } = await withRemote();
  const { folder, git, place, top } = repository;
  for (const owner of ['acme', 'ann']) git('init', '--quiet', '--bare', `${folder}/${owner}/app.git`);
  git('config', `url.${folder}/.insteadOf`, 'git@hub:');
  git('remote', 'set-url', 'origin', 'git@hub:ann/app.git');
  git('remote', 'add', 'upstream', 'git@hub:acme/app.git');
  git('push', '--quiet', 'origin', 'main:mine');
  git('push', '--quiet', `${folder}/acme/app.git`, 'main:release');
  await expect(planPullRequest(gh, top, 'mine')).rejects.toThrow(
    'mine on upstream; gh opens pull requests in acme/app',
  );
  const base = async () => fetchBase(place, await planPullRequest(gh, top, 'release'), new AbortController().signal);
  expect(await base()).toEqual({ name: 'upstream/release', commit: git('rev-parse', 'main') });
  git('remote', 'remove', 'upstream');
  git('config', 'remote.origin.gh-resolved', 'acme/app');
  expect(await base()).toEqual({ name: 'acme/app/release', commit: git('rev-parse', 'main') });
});

const failing =
  (exitCode: number | undefined, stderr = ''): Tool =>
  async () => ({ exitCode, stdout: '', stderr });

test('before a run begins it is clear that there can be no pull request', async () => {
  const { gh, repository } = await withRemote();
  const plan = (tool: Tool, into?: string) => planPullRequest(tool, repository.top, into);
  await expect(plan(failing(undefined))).rejects.toThrow('--pr: gh was not found; install');
  await expect(plan(failing(4))).rejects.toThrow('--pr: gh is not logged in; run "gh auth login"');
  await expect(plan(failing(1, 'none of the git remotes'))).rejects.toThrow('--pr: no remote of this repository is on');
  await expect(plan(gh, 'next')).rejects.toThrow('git push origin next');
  expect(await plan(gh, 'main')).toEqual({ remote: 'origin', base: 'main' });
  repository.git('remote', 'remove', 'origin');
  await expect(plan(failing(4))).rejects.toThrow('--pr requires a remote on GitHub or GitLab');
});

test.each([
  { titles: ['Fix it'], title: 'Fix it' },
  { titles: ['Fix it', 'b'], title: 'Fix it, and 1 more task' },
  { titles: ['Fixes #1\nfor @ann'], title: 'Fixes #\u200B1 for @\u200Bann' },
  { titles: ['\u200B'], title: 'pack' },
  { titles: ['😀'.repeat(40)], title: `${'😀'.repeat(35)}…` },
  { titles: ['x'.repeat(100), 'b', 'c'], title: `${'x'.repeat(53)}…, and 2 more tasks` },
])('the title is $title', ({ title, titles }) => {
  expect(titleOf(titles.map((one) => ({ ...MERGED, title: one })))).toBe(title);
});

test("the pre-push hook runs once, in the user's checkout and with their variables, unless it is skipped", async () => {
  const { gh, open, repository, tipOf, work } = await withRemote();
  const hook = '#!/bin/sh\ncat >>hook.log; echo "policy $POLICY"; test "$POLICY" = open\n';
  mkdirSync(`${repository.top}/.hooks`);
  writeFileSync(`${repository.top}/.hooks/pre-push`, hook, { mode: 0o755 });
  repository.git('config', 'core.hooksPath', '.hooks');
  vi.stubEnv('POLICY', 'closed');
  await expect(openPullRequest(gh, work)).rejects.toThrow(/pre-push hook refused.*--no-pre-push.*policy closed/s);
  expect([open, repository.git('ls-remote', 'origin', 'raft/*')]).toEqual([[], '']);
  expect(await openPullRequest(gh, { ...work, prePush: false })).toMatchObject({ change: 'opened' });

  vi.stubEnv('POLICY', 'open');
  await merge(repository, 'one');
  await openPullRequest(gh, work);
  const pushed = read(repository.top, 'hook.log').trim().split('\n');
  expect(pushed.map((line) => line.split(' ')[1])).toEqual([tipOf('main'), tipOf('raft/r1/result')]);
  repository.git('branch', '--force', 'raft/r1/result', 'main');
  await expect(openPullRequest(gh, work)).rejects.toThrow(/git push was rejected.*non-fast-forward/s);
});
