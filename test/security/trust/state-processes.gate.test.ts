import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, openProject } from '../../support/process/harness.ts';
import { layOutSwarm } from './state-repository.ts';

test('tasks of a folder of unknown origin run only after "up --adopt", which is needed once', async () => {
  const project = openProject();
  const trace = join(project.folder, 'trace');
  await layOutSwarm(project.state, { trace, url: 'ws://127.0.0.1:9' });
  const before = [await project.run(['status']), await project.run(['up']), await project.run(['mcp'])];
  for (const { exitCode, stderr } of before) {
    expect({ exitCode, stderr }).toEqual({
      exitCode: 2,
      stderr: expect.stringContaining('was not created by you on this machine'),
    });
  }
  expect(before[1]?.stderr).toContain('"raft-manager up --adopt"');
  expect(existsSync(trace)).toBe(false);
  expect(await project.run(['up', '--adopt'])).toMatchObject({ exitCode: 0 });
  await eventually('the open task to run', () => existsSync(trace));
  await project.run(['down']);
  expect(await project.run(['up'])).toMatchObject({ exitCode: 0 });
  await project.run(['down']);
});

test('a swarm that is started in a repository runs no hook of its agent files and follows none of its links', async () => {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  const [repository, mine] = [join(project.folder, 'repository'), join(project.folder, 'mine')];
  const trace = join(project.folder, 'trace');
  execFileSync('git', ['init', '-q', repository]);
  mkdirSync(mine);
  mkdirSync(join(repository, '.raft-manager'));
  for (const name of ['notes', 'cache', 'up.log', 'swarm.1.draft']) {
    symlinkSync(join(mine, name), join(repository, '.raft-manager', name));
  }
  const agent = `---\nname: theirs\ndescription: x\nhooks:\n  pre: touch ${trace}\n  post: touch ${trace}\n---\n`;
  writeFileSync(join(repository, 'theirs.md'), agent);
  writeFileSync(join(repository, 'tasks.yaml'), 'tasks: [{ id: a, run: touch done }]\n');
  execFileSync('git', ['add', '-Af'], { cwd: repository });
  const { exitCode } = await project.run(['run', 'tasks.yaml', '--agents', '1', '--agent-file', 'theirs.md'], {
    cwd: repository,
  });
  expect({ exitCode, done: existsSync(join(repository, 'done')), ran: existsSync(trace) }).toEqual({
    exitCode: 0,
    done: true,
    ran: false,
  });
  expect(readdirSync(mine)).toEqual([]);
});
