import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';
import { read, TestRepository, write } from '../../support/worktree/repository.ts';

/** A program that answers like `gh` for one repository with two issues, and writes down how it was called. */
const GH = `#!/usr/bin/env node
const fs = require('node:fs');
const args = process.argv.slice(2);
const state = JSON.parse(fs.readFileSync(process.env.GH_STATE, 'utf8'));
const say = (value) => process.stdout.write(JSON.stringify(value));
state.calls.push(args.slice(0, 2).concat(args.filter((arg) => /^\\d+$/.test(arg))).join(' '));
while (args[1] === 'close' && !fs.existsSync(process.env.GH_STATE + '.go')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
if (args[1] === 'close') state.closed.push(Number(args[3]));
fs.writeFileSync(process.env.GH_STATE, JSON.stringify(state));
if (args[0] === 'repo') say({ url: 'https://github.com/acme/app' });
else if (args[1] === 'list') say([2, 1].filter((number) => !state.closed.includes(number)).map((number) => ({ number })));
else if (args[1].endsWith('/ann/permission')) say({ permission: 'write' });
else if (args[0] === 'api') {
  const { query } = JSON.parse(fs.readFileSync(0, 'utf8'));
  const stateOf = (number) => (state.closed.includes(number) ? 'CLOSED' : 'OPEN');
  const blocker = { number: 1, state: stateOf(1), repository: { nameWithOwner: 'acme/app' } };
  const repository = {};
  for (const [, name, digits] of query.matchAll(/\\b(i\\d*): issue\\(number: (\\d+)/g)) {
    const number = Number(digits);
    repository[name] = {
      number, title: 'Issue ' + number, body: 'Do it', state: stateOf(number), viewerDidAuthor: false,
      author: { login: 'ann' }, subIssues: { nodes: [] },
      blockedBy: { nodes: number === 2 ? [blocker] : [] }, comments: { nodes: [] }, timelineItems: { nodes: [] },
    };
  }
  say({ data: { repository } });
}
`;

function openWithGh(): Project & { calls(): readonly string[] } {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-gh-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin/gh'), GH);
  chmodSync(join(folder, 'bin/gh'), 0o755);
  const state = join(folder, 'state.json');
  writeFileSync(state, JSON.stringify({ calls: [], closed: [] }));
  const project = openProject({ PATH: `${join(folder, 'bin')}:${process.env.PATH}`, GH_STATE: state });
  return { ...project, calls: () => JSON.parse(readFileSync(state, 'utf8')).calls };
}

async function work(project: Project, id: string): Promise<void> {
  const { fence } = await json<{ fence: number }>(project, ['task', 'claim', id, '--as', 'agent']);
  await ok(project, ['task', 'complete', id, '--fence', String(fence), '--output', 'ok']);
}

test('without a swarm, a list becomes a task file, and the refusal says so', async () => {
  const project = openProject();
  const list = project.write('TODO.md', '- [ ] Fix the login\n');
  const refused = await project.run(['task', 'import', 'markdown', list]);
  expect(refused).toMatchObject({ exitCode: 3, stdout: '' });
  expect(refused.stderr).toContain('add --to plan.yaml, then run "raft-manager run plan.yaml --executor claude-code"');
  expect(await ok(project, ['task', 'import', 'markdown', list, '--dry-run'])).toContain('fix-the-login  new');
  expect(await ok(project, ['task', 'import', 'markdown', list, '--to', 'plan.yaml'])).toContain('TODO.md: 1 added');
  expect(project.read('plan.yaml')).toContain('source: TODO.md#fix-the-login');
  const done = project.write('DONE.md', '- [x] Fix the login\n');
  expect(await ok(project, ['task', 'import', 'markdown', done, '--to', 'empty.yaml'])).toBe('DONE.md: 1 already done');
  expect(project.read('empty.yaml')).toBe('');
});

test('issues and items are marked as done when their tasks are completed, also after an interruption', async () => {
  const project = openWithGh();
  const list = project.write('TODO.md', '- [ ] One\n- [ ] Two\n');
  await ok(project, ['up', '--agents', '1']);
  // The next import adds the second issue, whose task shows that this import has made its plan.
  await ok(project, ['task', 'import', 'github', '1']);
  const following = [
    project.start(['task', 'import', 'github', '--write-back', '--json']),
    project.start(['task', 'import', 'markdown', list, '--write-back']),
  ] as const;
  await eventually('the tasks of both imports', async () => {
    const tasks = await json<readonly { readonly id: string }[]>(project, ['task', 'list']);
    return ['two', 'gh-2'].every((wanted) => tasks.some(({ id }) => id === wanted));
  });
  await work(project, 'one');
  await eventually('the first tick', () => project.read('TODO.md') === '- [x] One\n- [ ] Two\n');
  following[1].signal('SIGINT');
  expect(await following[1].ended).toMatchObject({ exitCode: 1 });
  await work(project, 'two');
  await ok(project, ['task', 'import', 'markdown', list, '--write-back']);
  expect(project.read('TODO.md')).toBe('- [x] One\n- [x] Two\n');
  await work(project, 'gh-1');
  await work(project, 'gh-2');
  // The last task has completed while the first issue was being closed.
  writeFileSync(`${project.env.GH_STATE}.go`, '');
  const { exitCode, stdout } = await following[0].ended;
  expect({ exitCode, ...JSON.parse(stdout) }).toMatchObject({
    exitCode: 0,
    source: 'acme/app',
    added: ['gh-2'],
    unchanged: ['gh-1'],
    written: ['gh-1', 'gh-2'],
    unwritten: [],
  });
  await ok(project, ['task', 'import', 'github', '--write-back']);
  const changes = project.calls().filter((call) => /comment|close/.test(call));
  expect(changes).toEqual(['issue comment 1', 'issue close 1', 'issue comment 2', 'issue close 2']);
  await ok(project, ['down']);
});

test('a run with a target is marked once it has landed, also if an agent was allowed to edit the list', async () => {
  const project = openProject();
  const repository = new TestRepository();
  const { git, top } = repository;
  repository.commit({ 'a.txt': 'a\n', 'tasks.md': '- [ ] T001 One\n- [ ] T002 Two\n' });
  const start = (...args: readonly string[]) => project.start(args, { cwd: top });
  const importing = ['task', 'import', 'markdown', 'tasks.md'];
  const plan = join(project.folder, 'plan.yaml');
  await start(...importing, '--to', plan).ended;
  project.write('plan.yaml', project.read('plan.yaml').replaceAll(', and do not edit the checklist', ''));
  const agent = project.write(
    'agent.sh',
    `cd '${project.folder}'; touch started; until [ -e go ]; do sleep 0.05; done; cd "$OLDPWD"
    echo >$TASK_ID.txt; printf '# Work\\n- [x] T001 One\\n- [ ] T002 Two\\n' >tasks.md`,
  );
  const running = start(
    'run',
    plan,
    '--into',
    'main',
    '--agents',
    '1',
    '--executor',
    `exec: bash ${agent} {promptFile}`,
  );
  await eventually('the first task', () => existsSync(join(project.folder, 'started')));
  const following = start(...importing, '--write-back');
  await eventually('the import', () => following.stdout().includes('has landed on main'));
  write(top, { 'T001.txt': 'mine\n' });
  project.write('go', '');
  const [ran, { exitCode, stderr }] = await Promise.all([running.ended, following.ended]);
  expect(ran).toMatchObject({ exitCode: 1 });
  const run = /T001, T002: .* has not landed on main; run "raft-manager land (\S+)"/.exec(stderr)?.[1] ?? stderr;
  expect([exitCode, git('diff', '--name-only')]).toEqual([1, '']);
  git('clean', '--force', 'T001.txt');
  expect(await start('runs', 'land', run).ended).toMatchObject({ exitCode: 0 });
  expect(await start(...importing, '--write-back', '--run', run).ended).toMatchObject({ exitCode: 0 });
  expect(read(top, 'tasks.md')).toBe('# Work\n- [x] T001 One\n- [x] T002 Two\n');
});
