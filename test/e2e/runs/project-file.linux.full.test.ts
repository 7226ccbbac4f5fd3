import { spawn } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SwarmClient } from '#surfaces/api/swarm-client.ts';
import { startBoard } from '../../support/board/client.ts';
import { watchProcess } from '../../support/process/command.ts';
import { eventually, json, MAIN, ok, openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

const NAME = 'raft-manager.yaml';
const VERIFY = 'test "$DATABASE" = test';

function configuredProject() {
  const repository = new TestRepository();
  repository.commit({ [NAME]: `verify: ${VERIFY}\nenvFrom: [DATABASE]\ninto: main\nagents: 1\nretries: 0\n` });
  const opened = openProject();
  Object.assign(opened.env, { DATABASE: 'test', RAFT_MANAGER_DIR: opened.state });
  const project = { ...opened, run: (args: readonly string[]) => opened.run(args, { cwd: repository.top }) };
  return { project, repository };
}

test('a terminal asks about the file, and a run keeps what it read at its start', async () => {
  const { project, repository } = configuredProject();
  const cli = `'${process.execPath}' '${MAIN}'`;
  const plan = project.write('plan.json', JSON.stringify({ tasks: [{ id: 'a', run: 'false' }] }));
  expect(await project.run(['run', plan])).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(' trust ') });

  const options = { cwd: repository.top, env: project.env };
  const terminal = spawn('script', ['-qfec', `${cli} run '${plan}' --dry-run`, '/dev/null'], options);
  const dialogue = watchProcess(terminal);
  await eventually('the question', () => /verify: test.*Allow these settings/s.test(dialogue.stdout()));
  terminal.stdin.write('y\r');
  expect(await dialogue.ended).toMatchObject({ exitCode: 0 });
  expect(await json(project, ['run', plan, '--dry-run', '--no-into'])).toMatchObject({ into: null });
  expect(await project.run(['run', plan])).toMatchObject({ exitCode: 1 });

  write(repository.top, { [NAME]: 'verify: "broken' });
  const run = `${cli} run '${plan}' --dry-run --json > nested.json; ${cli} task add b --run 'echo "$DATABASE" > b.txt'`;
  project.write('plan.json', JSON.stringify({ tasks: [{ id: 'a', run }] }));
  await ok(project, ['run', '--resume']);
  expect(repository.git('show', 'main:b.txt')).toBe('test');
  expect(JSON.parse(repository.git('show', 'main:nested.json'))).toMatchObject({
    into: null,
    tasks: [{ worktree: { verify: VERIFY } }],
  });
});

test('every surface gives the tasks of the default run the same settings', async () => {
  const { project, repository } = configuredProject();
  symlinkSync(NAME, join(repository.top, '.npmrc'));
  expect((await project.run(['trust', '.npmrc'])).stderr).toContain('is a symbolic link');
  await ok(project, ['trust', NAME]);
  await ok(project, ['up']);
  const board = await startBoard(project, [], { cwd: repository.top });
  await board.send('/api/tasks', { title: 'board', prompt: 'x' });
  await ok(project, ['task', 'add', 'cli', '--prompt', 'x']);
  const list = join(repository.top, 'todo.md');
  write(repository.top, { 'todo.md': '- [ ] Import it\n' });
  await ok(project, ['task', 'import', 'markdown', list]);
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', project.env.RAFT_MANAGER_TRUST_DIR);
  const client = await SwarmClient.connect({ dir: project.state });
  onTestFinished(() => client.close());
  await client.submit([{ id: 'api', prompt: 'x' }]);

  const tasks = await json<{ id: string }[]>(project, ['task', 'list']);
  expect(tasks).toHaveLength(4);
  for (const { id } of tasks) {
    expect(await json(project, ['task', 'show', id])).toMatchObject({
      worktree: { verify: VERIFY },
    });
  }
  const printed = await project.run(['task', 'import', 'markdown', list, '--print', '--setup', 'make']);
  expect(printed.stdout.match(/^\w+/gm)).toEqual(['setup', 'tasks']);
});
