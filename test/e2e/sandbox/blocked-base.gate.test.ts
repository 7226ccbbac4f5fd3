/** A base that fails only because of the file sandbox is told from a broken one, and finding out changes no file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { messageOf } from '#base/errors/errors.ts';
import { sandboxObstacleIn } from '#base/errors/reasons.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { verifyOnce } from '#runs/result/verify-commit.ts';
import { openProject } from '../../support/process/harness.ts';
import { PATH } from '../../support/shell/playground.ts';
import { read, TestRepository, write } from '../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../../unit/work/attempt/worktree-swarm.ts';

/** A repository in a home directory with data and made-up credentials, whose base has `check.sh`. */
function makeShop(check: string) {
  const repository = TestRepository.withFiles({ 'check.sh': check });
  const { folder: home } = repository;
  write(home, {
    '.shop/orders': 'ten years',
    '.aws/config': 'made up',
    '.kube/config': 'made up',
    '.pgpass': 'made up',
    '.npmrc': '//registry.npmjs.org/:_authToken=made-up',
  });
  const base = repository.git('rev-parse', 'HEAD');
  /** The reason of a failure, the message of an error, or `passed`. */
  const verify = (commit = base, keys: object = {}): Promise<string> =>
    verifyOnce(commit, {
      place: { repository: repository.top, root: join(home, 'worktrees'), run: 'r1', head: commit },
      task: { id: 'a', env: {}, worktree: { run: 'r1', base, verify: 'bash -e check.sh', ...keys } } as TaskSpec,
      environment: { PATH, HOME: home },
      stateDir: join(home, 'state'),
      verifyJobs: undefined,
      signal: new AbortController().signal,
      onOutput: () => undefined,
    }).then((outcome) => (outcome.kind === 'failed' ? outcome.failure.reason : 'passed'), messageOf);
  return { home, repository, verify };
}

const SILENT = 'exec >/dev/null 2>&1;';
const RED = /^"bash -e check.sh" failed/;

test.each([
  { why: 'writes a new directory', check: 'mkdir -p ~/.config/shop/a', says: '["~/.config/shop"]' },
  { why: 'silently writes its data', check: `${SILENT} echo more >>~/.shop/orders`, says: '["~/.shop"]' },
  { why: 'silently reads credentials', check: `${SILENT} grep -q made ~/.aws/config`, says: '["~/.aws"]' },
  { why: "needs npm's token", check: `${SILENT} grep -q made ~/.npmrc`, says: '["~/.npmrc"]' },
  { why: 'deletes data in passing', check: 'rm -r ~/.shop || :; mkdir ~/.shopcache', says: '["~/.shopcache"]' },
  {
    why: 'remembers that it has passed',
    check: 'test -e ~/.cache/passed || { echo more >>~/.shop/orders; touch ~/.cache/passed; }',
    says: '["~/.shop"]',
  },
  { why: 'writes the git directory', check: 'touch "$(git rev-parse --git-common-dir)/a"', says: '[".git"]' },
  { why: 'needs sudo', check: `echo 'sudo: The "no new privileges" flag is set'; false`, says: '"sandbox: off"' },
  { why: 'deletes data, and is broken', check: 'rm -r ~/.shop || :; false', says: RED },
  { why: 'is flaky', check: 'test -e ~/.cache/ran || { touch ~/.cache/ran; false; }', says: RED },
])('a base that $why', async ({ check, says }) => {
  const { home, verify } = makeShop(check);
  expect(await verify()).toMatch(says);
  expect(read(home, '.shop/orders')).toBe('ten years');
  expect(['.config/shop', '.shopcache'].filter((name) => existsSync(join(home, name)))).toEqual([]);
});

test('a change that writes to the home directory is told so, and nothing is opened to it', async () => {
  const { home, repository, verify } = makeShop(':');
  repository.commit({ 'check.sh': 'cat ~/.aws/config >>~/.cache/seen || :; touch ~/.new' });
  expect(await verify(repository.git('rev-parse', 'HEAD'))).toMatch(/refuses writes to the home directory/);
  expect(read(home, '.cache/seen')).toBe('');
});

test('nothing is opened to the head of a pull request, so only its output decides', async () => {
  const { home, repository, verify } = makeShop(':');
  repository.git('switch', '-qc', 'raft/r0/result');
  repository.commit({ 'check.sh': 'cat ~/.aws/config 2>/dev/null >>~/.cache/seen || :; mkdir ~/.new' });
  const head = repository.git('rev-parse', 'HEAD');
  expect(await verify(head, { base: head })).toMatch('["~/.new"]');
  expect(read(home, '.cache/seen')).toBe('');
});

test.each(['setup', 'verify'])('a run stops for its %s, and is resumed with the printed key', async (step) => {
  const { home, repository } = makeShop(`${SILENT} mkdir -p ~/.shopcache; touch ~/.shopcache/a`);
  const project = openProject({ HOME: home });
  const cli = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  // The task cannot end before the remedy, so it is not its merge that stops the run.
  const task = '{id: a, run: "until [ -d ~/.shopcache ]; do sleep 0.1; done; echo a >a.txt"}';
  const plan = `workspace: worktree\nretries: 0\n${step}: bash -e check.sh\ntasks: [${task}]\n`;
  const stopped = await cli('run', project.write('plan.yaml', plan), '--agents', '1', '--json');
  expect(stopped.exitCode).toBe(1);
  const [key] = /sandboxPaths: \[.*?\]/.exec(stopped.stderr) ?? [];
  project.write('plan.yaml', `${plan}${key}\n`);
  const resumed = await cli('runs', 'resume', '--json');
  expect(resumed.exitCode).toBe(0);
  expect(JSON.parse(resumed.stdout).tasks).toMatchObject([{ merged: true }]);
});

test('a run that has started during its trial stops with the remedy, and tries again when it is resumed', async () => {
  // The tests end only once the run has started, so it is not the planning that they stop.
  const { home, repository } = makeShop(
    'until git branch | grep -q raft/; do sleep 0.1; done; mkdir -p ~/.shopcache; touch ~/.shopcache/a',
  );
  const project = openProject({ HOME: home });
  const cli = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  const planner = `exec: cat ${project.write('plan.json', '{"tasks": [{"id": "a", "prompt": "Write."}]}')}`;
  const agents = ['--planner', planner, '--executor', 'exec: touch a.txt', '--agents', '1', '--no-review'];
  const stopped = await cli('plan', 'goal', '--run', '--yes', '--verify', 'bash -e check.sh', ...agents);
  const [key] = /stopping the run: .*(sandboxPaths: \[.*?\])/.exec(stopped.stderr)?.slice(1) ?? [];
  expect([stopped.exitCode, key], stopped.stderr).toEqual([1, 'sandboxPaths: ["~/.shopcache"]']);
  write(repository.top, { 'plan.yaml': `${read(repository.top, 'plan.yaml')}${key}\n` });
  const resumed = await cli('runs', 'resume', '--json');
  expect(JSON.parse(resumed.stdout).tasks, resumed.stderr).toMatchObject([{ merged: true }]);
});

test.each([1, 2])('a run that only %i members work for gets the reason, and no failing base', async (agents) => {
  const swarm = new WorktreeSwarm({ agents, isShared: true, machines: 'several', verify: 'mkdir ~/.new' });
  const reported = Promise.withResolvers<string>();
  swarm.beforeCommand = (command) => {
    if (command.kind === 'report-queue' && sandboxObstacleIn(command.waitsFor))
      reported.resolve(command.waitsFor ?? '');
  };
  const edits: Script = ({ cwd, taskId }) => {
    write(cwd, { [taskId]: '' });
    return 'done';
  };
  const ended = swarm.work({ a: edits, b: edits }).then(JSON.stringify);
  expect(await Promise.race([reported.promise, ended])).toContain('sandboxPaths: ["~/.new"]');
  expect(swarm.log.machine.queues.get('r1')?.failure).toBeUndefined();
});

test('nothing lands on a target that has gained a blocked test, and the reason has the key', async () => {
  const { home, repository } = makeShop(':');
  const project = openProject({ HOME: home });
  const cli = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  const plan = 'workspace: worktree\nverify: bash -e check.sh\ntasks: [{id: a, run: "echo a >a.txt"}]\n';
  await cli('run', project.write('plan.yaml', plan), '--agents', '1');
  repository.commit({ 'check.sh': `${SILENT} mkdir ~/.shopcache` });
  const landing = await cli('land');
  expect(landing.stderr).toContain('sandboxPaths: ["~/.shopcache"]');
  expect([landing.exitCode, existsSync(join(repository.top, 'a.txt'))]).toEqual([1, false]);
});
