import { join } from 'node:path';
import { expect, test } from 'vitest';
import { json, openProject, ROOT } from '../../../support/process/harness.ts';

const refusals = [
  { why: 'nothing is up', args: ['task', 'list'], exitCode: 3, says: 'raft-manager up' },
  { why: 'nothing to stop', args: ['down'], exitCode: 3, says: 'no swarm is running' },
  { why: 'no such command', args: ['frobnicate'], exitCode: 2, says: 'unknown command' },
  { why: 'a typo in an unlisted command', args: ['quorom'], exitCode: 2, says: 'Did you mean quorum?' },
  { why: 'a goal as the command', args: ['Add a box'], exitCode: 2, says: "raft-manager plan 'Add a box' --run\n" },
  { why: 'a goal as the file', args: ['run', 'Add a box'], exitCode: 2, says: "raft-manager plan 'Add a box' --run\n" },
  { why: 'no default plan', args: ['run'], exitCode: 2, says: 'there is no plan.yaml in this directory' },
  { why: 'nothing to resume', args: ['run', '--resume'], exitCode: 2, says: 'no unfinished run in' },
  { why: 'nothing to land', args: ['land'], exitCode: 2, says: 'this project has no runs' },
  { why: 'a deletion without a name', args: ['runs', 'delete'], exitCode: 2, says: 'missing required argument' },
  { why: 'one run and all', args: ['stop', 'a', '--all'], exitCode: 2, says: 'either a run or --all' },
  { why: 'no such option', args: ['status', '--frob'], exitCode: 2, says: "unknown option '--frob'" },
  { why: 'a time that is none', args: ['status', '--timeout', 'soon'], exitCode: 2, says: '500ms, 30s' },
  { why: 'no fence', args: ['task', 'complete', 'a'], exitCode: 2, says: '--fence' },
  { why: 'a task without work', args: ['task', 'add', 'a'], exitCode: 2, says: '--run' },
  {
    why: 'a variable without a name',
    args: ['task', 'add', '--run', 'x', '--env', '=1'],
    exitCode: 2,
    says: 'NAME=VALUE',
  },
  { why: 'a bad id', args: ['task', 'add', 'a b', '--run', 'x'], exitCode: 2, says: 'tasks' },
  { why: 'no file there', args: ['agents', 'lint', 'nowhere.md'], exitCode: 2, says: 'nowhere.md' },
  {
    why: 'neither pre nor post',
    args: ['hooks', 'run', join(ROOT, 'agents/raft-manager.md'), 'mid'],
    exitCode: 2,
    says: '"pre" or "post"',
  },
  { why: 'nothing to reserve', args: ['reserve'], exitCode: 2, says: 'at least one path' },
];
test.each(refusals)('refuses with $exitCode: $why', async ({ args, exitCode, says }) => {
  const project = openProject();
  const ended = await project.call(args);
  expect(ended).toMatchObject({ exitCode, stdout: '' });
  expect(ended.stderr).toContain(says);
});

test('status names the next command in a new project, and keeps its exit code', async () => {
  const project = openProject();
  const shown = (next: string) => ({ exitCode: 3, stdout: `no runs\n\nnext: raft-manager ${next}\n`, stderr: '' });
  expect(await project.call(['status'])).toMatchObject(shown('plan "GOAL"'));
  project.write('plan.yaml', '');
  expect(await project.call(['status'])).toMatchObject(shown('run'));
  expect(await project.call(['status', '--json'])).toMatchObject({ exitCode: 3, stdout: '' });
  expect(await project.call(['stop', '--all'])).toMatchObject({ exitCode: 0, stdout: 'nothing is running\n' });
});

test('explains every command, with an example', async () => {
  const project = openProject();
  const { stdout } = await project.call(['help', '--all']);
  const commands = [...stdout.matchAll(/^ {2}([a-z]+) /gm)].map(([, name]) => name ?? '');
  expect(commands).toContain('quorum');
  expect(await project.call(['help'])).toMatchObject({ stdout: (await project.call(['--help'])).stdout });
  const helps = await Promise.all(
    commands
      .filter((name) => name !== 'help')
      .map(async (name) => ({ name, ...(await project.call([name, '--help'])) })),
  );
  for (const help of helps) expect(help, help.name).toMatchObject({ exitCode: 0, stderr: '' });
});

test('lints agent files with file, line and column, and exits 1 for errors', async () => {
  const project = openProject();
  const path = project.write('broken.md', '---\ndescription: has no name\n---\nbody\n');
  const ended = await project.call(['agents', 'lint', path]);
  expect(ended.exitCode).toBe(1);
  expect(ended.stdout).toContain(`${path}:2:1: error missing-name`);
});

test('runs hooks only of files that were allowed, and asks again after an edit', async () => {
  const project = openProject();
  const text = '---\nname: a\ndescription: b\nhooks:\n  pre: echo "pre of $TASK"\n---\n';
  const path = project.write('agent.md', text);
  expect(await project.call(['hooks', 'run', path, 'pre'])).toMatchObject({ exitCode: 2, stdout: '' });
  expect((await project.call(['trust', path])).stdout).toContain('pre of $TASK');
  const ran = await project.call(['hooks', 'run', path, 'pre', '--task', 'it']);
  expect(ran).toMatchObject({ exitCode: 0, stdout: 'pre of it\n' });
  expect((await project.call(['hooks', 'list'])).stdout).toContain(path);
  project.write('agent.md', text.replace('pre of', 'other'));
  const changed = await project.call(['hooks', 'run', path, 'pre']);
  expect(changed.exitCode).toBe(2);
  expect(changed.stderr).toContain('has changed since');
  expect(await json({ run: project.call }, ['trust', path])).toMatchObject([
    { path, decision: 'allowed', hooks: { post: [] } },
  ]);
  expect(await json({ run: project.call }, ['hooks', 'run', path, 'pre'])).toMatchObject({
    outcome: 'succeeded',
    stdout: expect.stringMatching(/^other/),
  });
  expect(await json({ run: project.call }, ['hooks', 'deny', path])).toMatchObject([{ path, decision: 'denied' }]);
  expect((await project.call(['hooks', 'run', path, 'pre'])).stderr).toContain('were denied');
});
