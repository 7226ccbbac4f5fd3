import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';
import { serve } from './machine.ts';

/**
 * A repository whose script `probe NAME` tells a listed server that it has run, and what it could reach: `write` to the
 * home directory, `key` in it, or the `state` directory.
 */
async function probed(files: Readonly<Record<string, string>> = {}) {
  const repository = new TestRepository();
  const { folder: home, top } = repository;
  const project = openProject({ HOME: home });
  const reports: string[] = [];
  const host = await serve((request, response) => {
    reports.push(request.url?.slice(1) ?? '');
    response.end();
  });
  write(home, { '.ssh/id_ed25519': 'made-up key' });
  const probe = `report=$1
    touch ${home}/outside 2>/dev/null && report+=+write
    test -s ${home}/.ssh/id_ed25519 && report+=+key
    test -n "$(ls ${project.state}/swarm 2>/dev/null)" && report+=+state
    exec 3<>/dev/tcp/${host.replace(':', '/')}; printf 'GET /%s HTTP/1.0\\r\\n\\r\\n' "$report" >&3; read -r _ <&3`;
  repository.commit({ probe, ...files });
  const cli = (...args: readonly string[]) => project.run(args, { cwd: top });
  const plan = (keys: object): string =>
    project.write('plan.json', JSON.stringify({ sandbox: 'strict', sandboxHosts: [host], ...keys }));
  const taken = (): readonly string[] => [...new Set(reports.splice(0))].sort();
  return { cli, host, plan, project, repository, taken };
}

const AGENT = `---
name: hooked
description: has hooks
hooks:
  pre: bash probe pre
  post: bash probe post
---
Work.
`;

test('every command of a strict run is confined, up to its landing and its revert', async () => {
  const { cli, plan, project, repository, taken } = await probed({ 'a.test.sh': 'echo 1..1; echo ok 1 - a\n' });
  write(repository.top, { '.git/hooks/pre-commit': '#!/bin/bash\nbash probe git-hook\n' });
  chmodSync(join(repository.top, '.git/hooks/pre-commit'), 0o755);
  const agent = project.write('hooked.md', AGENT);
  await cli('trust', agent);
  const steps = { workspace: 'worktree', setup: 'bash probe setup', verify: 'bash probe verify; bash a.test.sh' };
  // The edited test makes its earlier version run too.
  const tasks = [{ id: 'a', run: "bash probe run; echo 'echo 1..1; echo ok 1 - a # edited' >a.test.sh" }];
  const ran = await cli('run', plan({ ...steps, tasks }), '--agents', '1', '--agent-file', agent, '--json');
  expect(ran).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('your git hooks do not run') });
  const [task] = JSON.parse(ran.stdout).tasks;
  expect(task).toMatchObject({ merged: true, verified: true });
  expect(task.evidence).toMatchObject({ earlierTests: { outcome: 'passed' }, verification: { tests: { passed: 1 } } });
  expect(taken()).toEqual(['post', 'pre', 'run', 'setup', 'verify']);
  const run = repository.merges().result.split('/')[1] ?? '';
  expect(repository.git('diff', '--name-only', 'main', `raft/${run}/result`)).toBe('a.test.sh');

  repository.git('commit', '--quiet', '--no-verify', '--allow-empty', '--message', 'later');
  project.env.RAFT_MANAGER_NO_SANDBOX = '1';
  const refused = { exitCode: 2, stderr: expect.stringContaining('cannot use "sandbox: strict"') };
  expect(await cli('runs', 'land', run)).toMatchObject(refused);
  expect(await cli('task', 'revert', `${run}/a`)).toMatchObject(refused);
  expect(taken()).toEqual([]);
  project.env.RAFT_MANAGER_NO_SANDBOX = '';
  expect(await cli('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(taken()).toEqual(['setup', 'verify']);
  expect(await cli('task', 'revert', `${run}/a`)).toMatchObject({ exitCode: 0 });
  expect(taken()).toEqual(['post', 'pre', 'setup', 'verify']);
});

test('in a shared workspace only strict confines a command, and its failures name the sandbox', async () => {
  const { cli, plan, repository, taken } = await probed();
  const unlisted = await serve((_request, response) => response.end());
  const tasks = [
    { id: 'strict', run: 'bash probe strict; touch own' },
    { id: 'auto', run: 'bash probe auto', sandbox: 'auto' },
    { id: 'write', run: 'touch .git/hooks/pre-commit' },
    { id: 'host', run: `no_proxy= NO_PROXY= git ls-remote http://${unlisted}/a.git` },
    { id: 'slow', run: 'sleep 600', timeout: '1s' },
  ];
  const { stdout } = await cli('run', plan({ retries: 0, tasks }), '--agents', '1', '--json');
  expect(JSON.parse(stdout).tasks).toMatchObject([
    { state: 'completed' },
    { state: 'completed' },
    { state: 'failed', reason: expect.stringContaining('the sandbox allows writes only to') },
    { state: 'failed', reason: expect.stringContaining(`${unlisted}, which \`sandboxHosts\` can allow`) },
    { state: 'failed', reason: expect.stringContaining('timed out') },
  ]);
  expect(taken()).toEqual(['auto+write+key+state', 'strict']);
  expect(repository.git('status', '--porcelain')).toBe('?? own');
});

test('single strict tasks get their own result, and the commands of a claimant are confined', async () => {
  const { cli, host, repository, taken } = await probed();
  const add = (id: string, ...more: readonly string[]) =>
    cli('task', 'add', id, '--prompt', 'edit', '--workspace', 'worktree', ...more);
  const steps = ['--setup', 'bash probe setup', '--verify', 'bash probe verify'];
  await cli('up', '--agents', '1');
  await add('plain');
  expect(await add('t', '--sandbox', 'strict', '--sandbox-host', host, ...steps)).toMatchObject({ exitCode: 0 });
  expect((await add('later', '--depends-on', 't')).stderr).toContain('would run their files outside the sandbox');
  const { fence, worktree } = JSON.parse((await cli('task', 'claim', 't', '--json')).stdout);
  write(worktree.path, { 'new.txt': 'new\n' });
  expect(await cli('task', 'complete', 't', '--fence', String(fence))).toMatchObject({ exitCode: 0 });
  expect(repository.git('show', 'raft/strict-tasks/result:new.txt')).toBe('new');
  expect(taken()).toEqual(['setup', 'verify']);
});

test('a run that confines nothing starts no sandbox, not even to probe it', async () => {
  const { cli, plan, project, repository } = await probed();
  const bin = join(repository.folder, 'bin');
  write(bin, { bwrap: `#!/bin/sh\ntouch '${bin}/started'; exit 1\n` });
  chmodSync(join(bin, 'bwrap'), 0o755);
  project.env.PATH = `${bin}:${project.env.PATH}`;
  const run = (sandbox: string) => {
    const tasks = [
      { id: 'command', run: 'true' },
      { id: 'custom', prompt: 'nothing', sandbox: 'off' },
    ];
    return cli('run', plan({ retries: 0, sandbox, tasks }), '--agents', '1', '--executor', 'exec: echo done');
  };
  expect(await run('auto')).toMatchObject({ exitCode: 0 });
  expect(existsSync(join(bin, 'started'))).toBe(false);
  expect((await run('strict')).exitCode).not.toBe(0);
  expect(existsSync(join(bin, 'started'))).toBe(true);
});
