import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { allGone, eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';

/** A project whose commands run in a repository with one commit. */
function openRepository(): Project & { git(...args: string[]): string } {
  const project = openProject();
  const cwd = join(project.folder, 'app');
  mkdirSync(cwd);
  const git = (...args: string[]): string => execFileSync('git', args, { cwd, env: project.env, encoding: 'utf8' });
  git('init', '--quiet', '--initial-branch=main');
  git('config', 'user.name', 'Ann');
  git('config', 'user.email', 'ann@example.invalid');
  git('commit', '--quiet', '--allow-empty', '--message=base');
  return { ...project, git, run: (args) => project.run(args, { cwd }), start: (args) => project.start(args, { cwd }) };
}

/** The arguments of the command that a warning offers after `purpose`. */
function offered(warning: string, purpose: string): string[] {
  const line = warning.split('\n').find((one) => one.includes(purpose));
  expect(line, warning).toContain('run: raft-manager ');
  return line?.split('run: raft-manager ')[1]?.split(' ') ?? [];
}

test('a task that no worker can take says why, and the offered commands get it started', async () => {
  const project = openProject();
  chmodSync(project.write('claude', `#!/bin/sh\necho "$TASK_ID" >>${project.folder}/called\n`), 0o755);
  project.env.PATH = `${project.folder}:${project.env.PATH}`;
  await ok(project, ['up', '--agents', '1']);
  expect(await project.run(['task', 'add', 'shell', '--run', 'true'])).toEqual({
    exitCode: 0,
    stdout: 'shell\n',
    stderr: '',
  });

  const file = project.write(
    'more.yaml',
    'criteria: [It learns]\ntasks: [{id: train, run: "true", requires: [gpu], dependsOn: [shell]}]',
  );
  const train = await project.run(['task', 'add', '--file', file]);
  expect(train.stderr).toContain('the `criteria` of this file will not be checked');
  expect(train.stderr).toContain('train will stay queued: no worker has the capability "gpu".');
  await ok(project, ['task', 'watch', 'shell']);
  expect(await ok(project, offered(train.stderr, 'yourself'))).toContain('train claimed');

  const write = await project.run(['task', 'add', 'write', '--prompt', 'Write', '--retries', '0']);
  expect(write).toMatchObject({ exitCode: 0, stdout: 'write\n' });
  expect(write.stderr).toContain('write will stay queued: no worker executes prompts.');
  await ok(project, offered(write.stderr, 'an executor'));
  await eventually('the agent to be called', () => project.read('called').includes('write'));
  expect(await project.run(['task', 'add', 'again', '--prompt', 'Write'])).toMatchObject({ exitCode: 0, stderr: '' });
  await ok(project, ['down']);
});

test('a task joins the chosen run with its branches and defaults, unless that run has ended', async () => {
  const project = openRepository();
  const wait = `until [ -e ${project.folder}/go ]; do sleep 0.05; done`;
  const plan = project.write(
    'plan.yaml',
    `workspace: worktree\nverify: test ! -e bad\ntasks: [{id: a, run: '${wait}; touch a'}]`,
  );
  const other = project.write('other.yaml', `tasks: [{id: a, run: '${wait}; false', retries: 0}]`);
  const { id } = await json<RunJson>(project, ['run', plan, '--agents', '1', '--detach']);
  expect(await json(project, ['task', 'add', 'b', '--run', 'cp a b', '--depends-on', 'a'])).toMatchObject({
    ...{ id: 'b', runId: id, dependsOn: ['a'] },
    worktree: { run: id, base: project.git('rev-parse', 'HEAD').trim(), verify: 'test ! -e bad' },
  });

  const { id: otherId } = await json<RunJson>(project, ['run', other, '--agents', '1', '--detach']);
  const unsure = await project.run(['task', 'add', 'c', '--run', 'true']);
  expect(unsure).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(`several runs are active: ${otherId}, ${id};`),
  });
  const own = await json<TaskDetail>(project, ['task', 'add', `${id}/c`, '--run', 'touch c', '--verify', 'test -e c']);
  expect(own).toMatchObject({ id: `${id}/c`, worktree: { run: id, verify: 'test -e c' } });
  const prompt = await project.run(['task', 'add', 'p', '--in', 'plan', '--prompt', 'Write']);
  expect(prompt.stderr).toContain(`${id}/p will stay queued: no worker executes prompts in this run.`);
  await ok(project, offered(prompt.stderr, 'end without'));
  project.write('go', '');
  await allGone(project);
  expect(project.git('ls-tree', '--name-only', `raft/${id}/result`)).toBe('a\nb\nc\n');

  const late = await project.run(['task', 'add', 'd', '--in', id, '--run', 'true']);
  expect(late).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining(`run ${id} has finished; start a new run`),
  });
  const stopped = await project.run(['task', 'add', 'd', '--in', otherId, '--run', `echo d >${project.folder}/d`]);
  expect(stopped).toMatchObject({ exitCode: 0, stdout: `${otherId}/d\n` });
  expect(stopped.stderr).not.toContain('will stay queued');
  await project.run(offered(stopped.stderr, 'To resume'));
  await allGone(project);
  expect(project.read('d')).toBe('d\n');
});

const SCRIPT = 'case $TASK_ID in *.part) echo QUESTION: which one? ;; *) echo done >$TASK_ID ;; esac';
const AGENT = ['--agents', '1', '--executor', `exec: sh -c '${SCRIPT}' {promptFile}`];

test('an import says that agents share the checkout, and moves its tasks into worktrees on request', async () => {
  const project = openRepository();
  const list = ['task', 'import', 'markdown', project.write('app/TODO.md', '- [ ] One\n')];
  await ok(project, ['up', ...AGENT]);
  await ok(project, ['swarm', 'pause']);
  expect((await project.run(list)).stderr).toContain('share one checkout');
  expect(await project.run([...list, '--verify', 'true'])).toMatchObject({ exitCode: 2 });
  const moved = await json(project, [...list, '--workspace', 'worktree', '--verify', 'test -e $TASK_ID']);
  expect(moved).toMatchObject({ changed: ['one'], branch: 'raft/tasks/result', runId: null });

  // A new item follows the earlier ones of its source.
  project.write('app/TODO.md', '- [ ] One\n- [ ] Two\n');
  await ok(project, ['swarm', 'resume']);
  expect(await project.run([...list, '--write-back'])).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await json(project, ['task', 'show', 'two'])).toMatchObject({ merged: true, verified: true });
  expect(project.git('ls-tree', '--name-only', 'raft/tasks/result')).toBe('one\ntwo\n');
  expect([project.read('app/one'), project.read('app/TODO.md')]).toEqual(['', '- [x] One\n- [x] Two\n']);

  // An item that has changed since its task completed stays open, and a task that needs review ends the wait.
  project.write('app/TODO.md', '- [ ] One\n  And more\n- [ ] Three\n  - [ ] Part\n');
  const stalled = await project.run([...list, '--write-back']);
  expect(stalled.exitCode).toBe(1);
  expect(stalled.stderr).toMatch(/one: completed, but not marked.*three\.part is parked.*three: still queued/s);
  expect(project.read('app/TODO.md')).not.toContain('[x]');
  await ok(project, ['down']);
});

test('an import adds to the active run, and marks items also after the run has ended', async () => {
  const project = openRepository();
  const wait = `until [ -e ${project.folder}/go ]; do sleep 0.05; done`;
  const plan = project.write('plan.yaml', `workspace: worktree\ntasks: [{id: a, run: '${wait}'}]`);
  const { id } = await json<RunJson>(project, ['run', plan, ...AGENT, '--detach']);
  const later = ['task', 'import', 'markdown', project.write('app/LATER.md', '- [ ] Two\n')];
  expect(await json(project, later)).toMatchObject({ added: ['two'], runId: id, branch: `raft/${id}/result` });
  const following = project.start([
    'task',
    'import',
    'markdown',
    project.write('app/TODO.md', '- [ ] One\n'),
    '--write-back',
  ]);
  await eventually('the import', () => following.stdout().includes(`TODO.md in run ${id}: 1 added`));
  project.write('go', '');
  expect(await following.ended).toMatchObject({
    exitCode: 0,
    stderr: expect.stringMatching(/^raft-manager: these tasks have no "verify" command.*\n$/),
  });
  await allGone(project);
  expect((await project.run([...later, '--to', 'later.yaml'])).stderr).toContain(
    `run ${id} has already completed two;`,
  );
  project.write('app/LATER.md', '- [ ] Two\n  And more\n');
  expect(await project.run([...later, '--run', id, '--write-back'])).toMatchObject({ exitCode: 1 });
  project.write('app/LATER.md', '- [ ] Two\n');
  await ok(project, [...later, '--run', id, '--write-back']);
  expect([project.read('app/TODO.md'), project.read('app/LATER.md')]).toEqual(['- [x] One\n', '- [x] Two\n']);
  expect(project.git('ls-tree', '--name-only', `raft/${id}/result`)).toBe('one\ntwo\n');
  await allGone(project);
});

test('a temporary swarm stops although it holds a task that no worker can take', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['task', 'add', 'write', '--prompt', 'Write']);
  await ok(project, ['down']);
  expect(await ok(project, ['up', '--foreground', '--temporary', '100ms'])).toContain('idle timeout reached');
  await allGone(project);
});
