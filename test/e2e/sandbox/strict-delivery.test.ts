import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mayWrite } from '#work/sandbox/policy.ts';
import { eventually } from '../../support/process/harness.ts';
import { PATH } from '../../support/shell/playground.ts';
import { read, write } from '../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../../unit/work/attempt/worktree-swarm.ts';

const STRICT = { sandbox: 'strict', retries: 0 };

test('verify is confined on every machine of a shared result, and its failure names the sandbox', async () => {
  const swarm = new WorktreeSwarm({
    machines: 'several',
    agents: 2,
    verify: 'for f in *.sh; do bash $f; done',
    files: { 'a.sh': ':' },
  });
  const outside = join(swarm.repository.folder, 'outside');
  const adding =
    (name: string, text: string): Script =>
    ({ cwd }) => {
      write(cwd, { [name]: text });
      return 'done';
    };
  const scripts = { good: adding('good.sh', 'touch own'), bad: adding('bad.sh', `touch ${outside}`) };
  const { bad, good } = await swarm.work(scripts, {
    good: STRICT,
    bad: { ...STRICT, prompt: undefined, run: 'scripted' },
  });
  expect(good).toMatchObject({ merged: true, verified: true });
  expect(bad).toMatchObject({ state: 'parked', reason: expect.stringContaining('the sandbox allows writes only to') });
  expect(existsSync(outside)).toBe(false);
});

test('setup can configure git, as the installers of hooks do', async () => {
  const swarm = new WorktreeSwarm({
    setup: 'git config core.hooksPath own; test "$(git config core.hooksPath)" = own',
  });
  await swarm.work({ t: () => ({ outcome: 'failed', reason: 'stopped' }) }, { t: STRICT });
  expect(swarm.calls).toEqual(['t']);
  expect(read(swarm.repository.top, '.git/config')).not.toContain('own');
});

test("setup can install into the worktree's Python environment", async () => {
  const swarm = new WorktreeSwarm({
    files: { 'pyproject.toml': '' },
    setup: `git config a.b c; touch "$(python3 -c 'import site; print(site.getsitepackages()[0])')/installed.py"`,
    verify: 'python3 -c "import installed"',
  });
  const script: Script = ({ cwd }) => {
    write(cwd, { 'b.txt': 'b' });
    return 'done';
  };
  expect((await swarm.work({ t: script }, { t: STRICT })).t).toMatchObject({ merged: true, verified: true });
});

test('the tool that regenerates a lock file is confined', async () => {
  const files = { 'package.json': '{}', 'yarn.lock': 'base\n' };
  const tools = join(new WorktreeSwarm().repository.folder, 'bin');
  const outside = join(tools, 'outside');
  // Yarn 1 gets a directory to install into as its last argument.
  const script = `touch ${outside}; [ $1 = --version ] && exec echo 1.22.0; [ $2 = cache ] && exit; touch "\${!#}/a" && echo regenerated >yarn.lock`;
  write(tools, { yarn: `#!/bin/bash\n${script}\n` });
  chmodSync(join(tools, 'yarn'), 0o755);
  const swarm = new WorktreeSwarm({ agents: 2, files, environment: { PATH: `${tools}:${PATH}` } });
  const change: Script = async ({ cwd, taskId }) => {
    await eventually('both agents to start from the same commit', () => swarm.calls.length >= 2);
    write(cwd, { 'yarn.lock': `${taskId}\n` });
    return 'done';
  };
  await swarm.work({ a: change, b: change }, { a: STRICT, b: STRICT });
  expect(swarm.repository.git('show', 'raft/r1/result:yarn.lock')).toBe('regenerated');
  expect(existsSync(outside)).toBe(false);
});

test('the reviewer gets a sandbox for its own checkout', async () => {
  const swarm = new WorktreeSwarm({ review: {} });
  const writable: boolean[] = [];
  let worktree = '';
  const script: Script = ({ cwd, environment, sandbox }) => {
    if (environment.RAFT_REVIEW_ID === undefined) {
      worktree = cwd;
      write(cwd, { 'b.txt': read(cwd, 'a.txt') });
      return 'done';
    }
    if (sandbox?.mode === 'strict') writable.push(mayWrite(sandbox, cwd), mayWrite(sandbox, worktree));
    return `VERDICT ${environment.RAFT_REVIEW_ID}: {"verdict": "approve", "summary": "Fine.", "comments": []}`;
  };
  expect((await swarm.work({ t: script }, { t: STRICT })).t).toMatchObject({ merged: true });
  expect(writable).toEqual([true, false]);
});

test('git does not enter a repository that the agent has created for a submodule', async () => {
  const files = { '.gitmodules': '[submodule "lib"]\npath = lib\nurl = ./lib\n' };
  const swarm = new WorktreeSwarm({ files });
  let created = '';
  const script: Script = ({ cwd }) => {
    swarm.repository.in(cwd, 'init', '--quiet', 'lib');
    created = join(cwd, 'lib/.git');
    return { outcome: 'failed', reason: 'stopped' };
  };
  await swarm.work({ t: script }, { t: STRICT });
  expect([join(created, '..'), created].map(existsSync)).toEqual([true, false]);
});

test('a merge driver that could run files of the task prevents the start', async () => {
  const swarm = new WorktreeSwarm();
  swarm.repository.git('config', 'merge.own.driver', './merge.sh %A %B');
  const { t } = await swarm.work({ t: () => 'done' }, { t: STRICT });
  expect(t).toMatchObject({ state: 'failed', reason: expect.stringContaining('git would run merge.own.driver') });
  expect(swarm.calls).toEqual([]);
});
