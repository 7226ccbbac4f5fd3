import { expect, test } from 'vitest';
import { openPullRequest, planPullRequest, titleOf } from '../../../../src/integrations/github/pull-request.ts';
import type { Tool } from '../../../../src/integrations/import/tool.ts';
import { TASK } from '../../../support/tasks/ended-task.ts';
import { finish, startedRun, type TestRepository } from '../../../support/workspace/repository.ts';

const MERGED = { ...TASK, merged: true };

interface Open {
  readonly number: number;
  readonly url: string;
  body: string;
  readonly headRefName: string;
  headRefOid: string;
}

/** A stand-in for `gh` and GitHub, whose repository is a bare one on this disk. */
async function withRemote() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  repository.git('init', '--quiet', '--bare', `${repository.folder}/remote.git`);
  repository.git('remote', 'add', 'origin', `${repository.folder}/remote.git`);
  repository.git('push', '--quiet', 'origin', 'main');
  const open: Open[] = [];
  const calls: string[] = [];
  const gh: Tool = async (args, input = '') => {
    calls.push(args.slice(0, 2).join(' '));
    const optionOf = (name: string): string =>
      args.find((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3) ?? '';
    const says = (stdout: string) => ({ exitCode: 0, stdout, stderr: '' });
    const [, verb, number] = args;
    if (verb === 'view') {
      return says(args.includes('--json=defaultBranchRef') ? 'main\n' : '{"url":"https://github.com/acme/app"}');
    }
    if (verb === 'list')
      return says(JSON.stringify(open.map((one) => ({ ...one, headRefOid: tipOf(one.headRefName) }))));
    if (verb === 'create') {
      const url = `https://github.com/acme/app/pull/${open.length + 1}`;
      open.push({ number: open.length + 1, url, body: input, headRefName: optionOf('head'), headRefOid: '' });
      return says(`${url}\n`);
    }
    const edited = open.find((one) => String(one.number) === number);
    if (edited !== undefined) edited.body = input;
    return says('');
  };
  const tipOf = (branch: string): string => repository.in(`${repository.folder}/remote.git`, 'rev-parse', branch);
  return { repository, gh, open, calls, tipOf };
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

test('a second run that begins with the work of the first continues its pull request', async () => {
  const { gh, open, repository, tipOf } = await withRemote();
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
  expect(open.map(({ headRefName }) => headRefName)).toEqual(['raft/r1/result', 'raft/r3/result']);
  expect(tipOf('raft/r1/result')).toBe(repository.git('rev-parse', 'raft/r2/result'));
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

const failing =
  (exitCode: number | undefined, stderr = ''): Tool =>
  async () => ({ exitCode, stdout: '', stderr });

test('before a run begins it is clear that there can be no pull request', async () => {
  const { calls, gh, repository } = await withRemote();
  const plan = (tool: Tool, into?: string) => planPullRequest(tool, repository.top, into);
  await expect(plan(failing(undefined))).rejects.toThrow('--pr: gh was not found; install');
  await expect(plan(failing(4))).rejects.toThrow('--pr: gh is not logged in; run "gh auth login"');
  await expect(plan(failing(1, 'none of the git remotes'))).rejects.toThrow('--pr: no remote of this repository is on');
  await expect(plan(gh, 'next')).rejects.toThrow('git push origin next');
  expect(await plan(gh, 'main')).toEqual({ remote: 'origin', base: 'main' });
  repository.git('remote', 'remove', 'origin');
  calls.length = 0;
  await expect(plan(gh)).rejects.toThrow('--pr requires a GitHub remote');
  expect(calls).toEqual([]);
});

test.each([
  { titles: ['Fix it'], title: 'Fix it' },
  { titles: ['Fix it', 'b'], title: 'Fix it, and 1 more task' },
  { titles: ['x'.repeat(100), 'b', 'c'], title: `${'x'.repeat(53)}…, and 2 more tasks` },
])('the title is $title', ({ title, titles }) => {
  expect(titleOf(titles.map((one) => ({ ...MERGED, title: one })))).toBe(title);
});
