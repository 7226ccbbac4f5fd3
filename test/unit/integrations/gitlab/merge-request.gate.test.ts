import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { defaultForge, planPullRequest } from '#integrations/forges.ts';
import { gitLabOpener } from '#integrations/gitlab/merge-request.ts';
import type { PullRequestWork } from '#integrations/pull-request/port.ts';
import { addressesOf } from '#integrations/pull-request/remotes.ts';
import { pushRefs } from '#work/git/remote-refs.ts';
import { pushResult } from '#work/worktree/result/remote.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { taskSaying } from '../../../support/domain/evidence.ts';
import { GitLab, PROJECT_PAGE } from '../../../support/gitlab.ts';
import { commitOn } from '../../../support/worktree/queue.ts';
import { read, startedRun, write } from '../../../support/worktree/repository.ts';

const PLAN = { forge: 'gitlab', remote: 'origin', base: 'main' } as const;
const BRANCH = 'raft/r1/to/main';
const request = (number: number, change: string) => ({ change, url: `${PROJECT_PAGE}/-/merge_requests/${number}` });

async function withGitLab() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const gitlab = new GitLab(repository);
  const baseTip = repository.git('rev-parse', 'main');
  let head = baseTip;
  const merge = (id: string): string => {
    head = commitOn(repository, head, { [id]: id }, id);
    return head;
  };
  merge('one');
  const open = (work: Partial<PullRequestWork> = {}, run = 'r1') =>
    gitLabOpener(repository.top).open({
      ...{ baseTip, place: { ...repository.place, head, run }, plan: PLAN },
      ...{ tasks: [{ ...TASK, merged: true }], verify: [], ...work },
    });
  const tipOf = (branch: string): string => repository.in(gitlab.path, 'rev-parse', branch);
  return { git: repository.git, gitlab, merge, open, repository, tipOf };
}

test("later work updates the same request, and keeps the user's edits despite their configured options", async () => {
  const { git, gitlab, merge, open, tipOf } = await withGitLab();
  git('config', 'push.pushOption', 'merge_request.title=Configured');
  expect(await open()).toEqual(request(1, 'opened'));
  const description = expect.stringContaining('\n### Tasks\n- Pack it');
  expect(gitlab.state.requests).toMatchObject([{ branch: BRANCH, description, target: 'main', title: 'Pack it' }]);
  const edits = { description: 'Mine', target: 'release', title: 'Draft: mine' };
  gitlab.edit(edits);
  merge('two');
  expect(await open()).toEqual(request(1, 'updated'));
  const head = merge('three');
  expect(await open({}, 'continuation')).toEqual(request(1, 'updated'));
  expect(gitlab.state.requests).toMatchObject([edits]);
  expect(tipOf(BRANCH)).toBe(head);
});

test('`branchPrefix` names the source branch, and a run keeps its request when that changes', async () => {
  const { gitlab, merge, open } = await withGitLab();
  const run = 'plan-0102-2200-148207';
  expect(await open({ plan: { ...PLAN, branchPrefix: 'feature/' } }, run)).toEqual(request(1, 'opened'));
  merge('two');
  expect(await open({}, run)).toEqual(request(1, 'updated'));
  expect(gitlab.state.requests).toMatchObject([{ branch: `feature/${run}/to/main` }]);
});

test("no push sends the user's options for a merge request, and each sends their others", async () => {
  const { git, gitlab, merge, open, repository } = await withGitLab();
  for (const option of ['cleared', '', 'merge_request.create', 'ci.skip', 'mr.auto_merge']) {
    git('config', '--add', 'push.pushOption', option);
  }
  await pushRefs(repository.place, [{ ref: 'refs/heads/raft/r1/task/a', to: merge('two') }], { remote: 'origin' });
  expect(gitlab.state.lastOptions).toEqual(['ci.skip']);
  await pushResult(repository.place, 'origin', { commit: merge('three') });
  expect(gitlab.state).toMatchObject({ lastOptions: ['ci.skip'], requests: [] });
  await open();
  expect(gitlab.state.lastOptions?.slice(0, 2)).toEqual(['ci.skip', 'merge_request.target=main']);
});

test('the address of a request that is found has the host for which an SSH alias stands', async () => {
  const { git, open, repository } = await withGitLab();
  await open();
  git('config', '--add', `url.${repository.folder}/.insteadOf`, 'work:');
  git('remote', 'set-url', 'origin', 'work:acme/tools/app.git');
  write(repository.folder, { 'bin/ssh': '#!/bin/sh\n[ "$*" = "-G work" ] && echo hostname git.example.test' });
  chmodSync(join(repository.folder, 'bin/ssh'), 0o755);
  vi.stubEnv('PATH', `${repository.folder}/bin:${process.env.PATH}`);
  expect(await open()).toEqual(request(1, 'found'));
});

test('a result that is already in the remote, as that of a shared run, gets a request of the longest description', async () => {
  const { git, gitlab, merge, open } = await withGitLab();
  git('push', '--quiet', 'origin', `${merge('two')}:refs/heads/raft/r1/result`);
  const tasks = Array.from({ length: 200 }, (_, at) => taskSaying('語'.repeat(400), `t${at}`));
  expect(await open({ tasks })).toEqual(request(1, 'opened'));
  expect(gitlab.state.requests[0]?.description).toMatch(/語.*-->$/s);
});

test.each([
  { why: 'its ref, after a crash before the record', hidesRefs: false, work: {} },
  { why: 'the record, if its ref is not visible', hidesRefs: true, work: { recordedUrl: request(1, '').url } },
])('a retry finds the request by $why', async ({ hidesRefs, work }) => {
  const { gitlab, open } = await withGitLab();
  gitlab.set({ hidesRefs });
  await open();
  expect(await open(work)).toEqual(request(1, 'found'));
  expect(gitlab.state.requests).toHaveLength(1);
});

test('a warning is a failure that names the branch and the form, and the retry uses a new branch', async () => {
  const { gitlab, open, tipOf } = await withGitLab();
  gitlab.set({ refusal: 'User access was denied' });
  await expect(open()).rejects.toHaveProperty(
    'message',
    `failed to open a merge request: pushed ${BRANCH} to origin, but GitLab named no merge request
to create one by hand: ${PROJECT_PAGE}/-/merge_requests/new?merge_request%5Bsource_branch%5D=raft%2Fr1%2Fto%2Fmain
GitLab warned: User access was denied`,
  );
  gitlab.set({ refusal: undefined });
  expect(await open()).toEqual(request(1, 'opened'));
  expect(tipOf('raft/r1/to-2/main')).toBe(tipOf(BRANCH));
});

test('the request for another target does not pass for one that was refused', async () => {
  const { gitlab, open } = await withGitLab();
  await open({ plan: { ...PLAN, base: 'release' } });
  gitlab.set({ refusal: 'User access was denied' });
  await expect(open()).rejects.toThrow('User access was denied');
  gitlab.set({ refusal: undefined });
  expect(await open()).toEqual(request(2, 'opened'));
  expect(await open()).toEqual(request(2, 'found'));
});

test('a project that prints no links fails once, and gets no second request', async () => {
  const { gitlab, merge, open } = await withGitLab();
  gitlab.set({ hidesLinks: true });
  for (const id of ['two', 'three']) {
    merge(id);
    await expect(open()).rejects.toThrow('one may exist nevertheless');
    expect(await open()).toEqual(request(1, 'found'));
  }
});

test('later work replaces a closed request, also if the first try stops halfway', async () => {
  const { gitlab, merge, open } = await withGitLab();
  const { url: recordedUrl } = await open();
  gitlab.edit({ isOpen: false });
  gitlab.set({ refusal: 'An unknown error occurred' });
  merge('two');
  await expect(open({ recordedUrl })).rejects.toThrow('An unknown error occurred');
  gitlab.set({ refusal: undefined });
  expect(await open({ recordedUrl })).toEqual(request(2, 'opened'));
  merge('three');
  expect(await open()).toEqual(request(2, 'updated'));
});

test('a merged request is neither continued by another run nor repeated, and another target gets its own', async () => {
  const { git, gitlab, merge, open, tipOf } = await withGitLab();
  await open();
  const baseTip = tipOf(BRANCH);
  await expect(open({ baseTip }, 'r2')).rejects.toThrow('main already has the result');
  merge('two');
  await open({ baseTip }, 'r2');
  git('push', '--quiet', 'origin', 'main:release/1');
  await open({ plan: { ...PLAN, base: 'release/1' } }, 'r2');
  expect(gitlab.state.requests.map(({ branch }) => branch)).toEqual([
    BRANCH,
    'raft/r2/to/main',
    'raft/r2/to/release/1',
  ]);
});

test("a reviewer's commits stay", async () => {
  const { git, merge, open, repository, tipOf } = await withGitLab();
  await open();
  const theirs = commitOn(repository, tipOf(BRANCH), { theirs: '' }, 'Apply a suggestion');
  git('push', '--quiet', 'origin', `${theirs}:refs/heads/${BRANCH}`);
  expect(await open()).toEqual(request(1, 'found'));
  merge('two');
  await expect(open()).rejects.toThrow(`git switch raft/r1/result && git pull --no-rebase origin ${BRANCH}`);
  expect(tipOf(BRANCH)).toBe(theirs);
});

test('the pre-push hook sees the branch, and can refuse it', async () => {
  const { gitlab, open, repository } = await withGitLab();
  write(repository.top, { '.git/hooks/pre-push': '#!/bin/sh\ncat >pushed; exit 1' });
  chmodSync(join(repository.top, '.git/hooks/pre-push'), 0o755);
  await expect(open()).rejects.toThrow('your pre-push hook refused');
  expect([read(repository.top, 'pushed'), gitlab.state.requests]).toEqual([expect.stringContaining(BRANCH), []]);
  expect(await open({ prePush: false })).toEqual(request(1, 'opened'));
});

test('the plan has the base of the parent of a fork, and requires the base and push options', async () => {
  const { git, gitlab, repository } = await withGitLab();
  const plan = (into?: string) => planPullRequest({ forge: 'gitlab', into, repository: repository.top });
  expect(await plan()).toEqual(PLAN);
  await expect(plan('next')).rejects.toThrow('git push origin next');
  git('init', '--quiet', '--bare', '--initial-branch=trunk', join(repository.folder, 'parent.git'));
  git('remote', 'add', 'upstream', 'git@git.example.test:parent.git');
  git('push', '--quiet', 'upstream', 'main:trunk');
  expect(await plan()).toEqual({ ...PLAN, base: 'trunk' });
  expect(git('ls-remote', 'origin', 'raft/*')).toBe('');
  repository.in(gitlab.path, 'config', 'receive.advertisePushOptions', 'false');
  await expect(plan()).rejects.toThrow('origin does not accept push options');
});

test('another forge is refused with both supported ones, and the command for a push by hand', async () => {
  const { repository } = await withGitLab();
  write(repository.folder, { 'bin/gh': '#!/bin/sh\nexit 4' });
  chmodSync(join(repository.folder, 'bin/gh'), 0o755);
  vi.stubEnv('PATH', `${repository.folder}/bin:${process.env.PATH}`);
  const target = { forge: undefined, into: undefined, repository: repository.top };
  await expect(planPullRequest(target)).rejects.toThrow(
    /^--pr supports GitHub and GitLab, and origin \(git.example.test\).*`forge: gitlab`.*--no-into.*git push origin raft\/RUN\/result/s,
  );
  await expect(planPullRequest({ ...target, forge: 'github' })).rejects.toThrow('--pr: gh is not logged in');
});

test('the default forge and the web page follow from the address of the remote', async () => {
  const { git, repository } = await withGitLab();
  git('config', 'url.https://gitlab.test/.insteadOf', 'lab:');
  for (const { forge, isLoggedIn, page, url, why } of [
    { why: 'scp, subgroups', url: 'git@gitlab.test:a/b/c.git', forge: 'gitlab', page: 'https://gitlab.test/a/b/c' },
    { why: 'a port of SSH', url: 'ssh://git@x.GitLab.test:22/a/b', forge: 'gitlab', page: 'https://x.GitLab.test/a/b' },
    { why: 'a token', url: 'http://ann:pw@gitlab:8080/a/b.git/', forge: 'gitlab', page: 'http://gitlab:8080/a/b' },
    { why: 'insteadOf', url: 'lab:a/b', forge: 'gitlab', page: 'https://gitlab.test/a/b' },
    {
      why: 'a login of gh',
      url: 'gitlab.test:a/b',
      isLoggedIn: true,
      forge: 'github',
      page: 'https://gitlab.test/a/b',
    },
    { why: 'part of a label', url: 'https://notgitlab.test/a/b', forge: 'github', page: 'https://notgitlab.test/a/b' },
    { why: 'a user and a path', url: 'gitlab@hub.test:gitlab/b', forge: 'github', page: 'https://hub.test/gitlab/b' },
    { why: 'a directory', url: '/srv/gitlab/b.git', forge: 'github' },
  ]) {
    git('remote', 'set-url', 'origin', url);
    const addresses = await addressesOf(repository.place, 'origin');
    const gh = async () => ({ exitCode: isLoggedIn ? 0 : 1, stdout: '', stderr: '' });
    const hosts = addresses.map(({ host }) => host);
    expect([await defaultForge(hosts, gh), addresses[0]?.page], why).toEqual([forge, page]);
  }
});
