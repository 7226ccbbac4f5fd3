import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, kill, openProject } from '../../support/process/harness.ts';
import { coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

/** Stands in for a coding agent. Two tasks change the same line, and conflicts are resolved by keeping both sides. */
const AGENT = `import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
const { TASK_ID: task } = process.env;
const file = task === 'left' || task === 'right' ? 'shared.txt' : task + '.txt';
const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
const told = readFileSync(process.argv[2], 'utf8').includes('contain conflict markers');
if (told) writeFileSync(file, text.replaceAll(/^[<|=>]{7}.*\\n/gm, ''));
else if (!text.includes(task)) writeFileSync(file, text + task + '\\n');
writeFileSync(import.meta.dirname + '/begun-' + task, '');
while (!existsSync(import.meta.dirname + '/go')) await delay(20);
`;

test('tasks in worktrees are merged once each, although the coordinator is killed', async () => {
  const repository = new TestRepository();
  repository.commit({ 'shared.txt': 'both:\n' });
  const before = repository.state();
  const project = openProject();
  const agent = project.write('agent.mjs', AGENT);
  const ids = ['left', 'right', 'held', 'late'];
  const tasks = ids.map((id) => ({ id, prompt: `Add ${id}.` }));
  const steps = { workspace: 'worktree', verify: 'test -s shared.txt' };
  const plan = project.write('plan.json', JSON.stringify({ ...steps, tasks }));
  const options = ['--executor', `exec: node ${agent} {promptFile}`, '--agents', '3', '--json'];
  const run = project.start(['run', plan, ...options], { cwd: repository.top });
  await eventually('three agents to be at work', () =>
    ids.slice(0, 3).every((id) => existsSync(join(project.folder, `begun-${id}`))),
  );
  kill((await coordinatorOf(await runFolder(project))).pid, 'SIGKILL');
  project.write('go', '');
  const { exitCode, stderr, stdout } = await run.ended;
  expect({ exitCode, stderr }, stdout).toEqual({ exitCode: 0, stderr: expect.stringContaining('SIGKILL') });
  const { result, tasks: merged } = repository.merges();
  expect(merged.toSorted()).toEqual(ids.toSorted());
  expect(repository.git('show', `${result}:shared.txt`).split('\n').sort()).toEqual(['both:', 'left', 'right']);
  expect(repository.state()).toEqual(before);
});

test('a resumed run keeps what its options said about worktrees', async () => {
  const repository = new TestRepository();
  repository.commit({ 'a.txt': 'a\n' });
  const before = repository.state();
  const project = openProject();
  const mended = join(project.folder, 'mended');
  const tasks = [{ id: 'fix', run: `echo fixed > b.txt; test -e '${mended}'`, retries: 0 }];
  const plan = project.write('plan.json', JSON.stringify({ tasks }));
  const steps = ['--workspace', 'worktree', '--verify', 'test -s b.txt'];
  const first = await project.start(['run', plan, '--agents', '1', ...steps, '--json'], { cwd: repository.top }).ended;
  expect(first.exitCode).toBe(1);
  project.write('mended', '');
  const again = ['run', '--resume', '--json', '--report', join(project.folder, 'run.html')];
  const { exitCode, stdout } = await project.start(again, { cwd: repository.top }).ended;
  expect(exitCode).toBe(0);
  expect(project.read('run.html')).toMatch(/<title>plan\.json: 1 completed in .*\+\+\+ b\/b\.txt/s);
  expect(JSON.parse(stdout).tasks).toMatchObject([{ id: 'fix', merged: true, verified: true }]);
  expect(repository.state()).toEqual(before);
});

const STAND_IN = ['--executor', 'exec: touch begun'];

test.each([
  { why: 'no repository', prepare: () => undefined, at: '..', options: STAND_IN, says: /is not in a git repository/ },
  { why: 'no commit yet', prepare: () => undefined, options: STAND_IN, says: /has no commits yet/ },
  {
    why: 'a branch in the way',
    prepare: (repository: TestRepository) => repository.git('branch', 'raft', repository.commit({ a: 'a' })),
    options: STAND_IN,
    says: /git branch -m raft/,
  },
  {
    why: 'a name that no branch can have',
    prepare: (repository: TestRepository) => repository.commit({ a: 'a' }),
    options: [...STAND_IN, '--into', 'my branch..x'],
    says: /"my branch\.\.x" is not a valid branch name/,
  },
  {
    why: 'a client that is not installed',
    prepare: (repository: TestRepository) => repository.commit({ a: 'a' }),
    options: ['--executor', 'claude-code'],
    says: /requires Claude Code, but \/nowhere/,
  },
])('$why is told before an agent begins', async ({ at = '.', options, prepare, says }) => {
  const repository = new TestRepository();
  prepare(repository);
  const project = openProject({ RAFT_MANAGER_CLAUDE: '/nowhere/claude' });
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', tasks: [{ id: 'a', prompt: 'a' }] }));
  const end = await project.run(['run', plan, ...options], { cwd: join(repository.top, at) });
  expect(end).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringMatching(says) });
  expect(existsSync(repository.place.root)).toBe(false);
});
