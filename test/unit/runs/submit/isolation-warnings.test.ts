import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { checkTasksIn } from '#runs/submit/task-checks.ts';
import { isolationWarnings } from '#work/worktree/isolation/commands.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

test.each([
  { setup: 'docker compose up --wait', platform: 'linux', warnings: 1 },
  { setup: 'redis-server --daemonize yes', platform: 'linux', warnings: 1 },
  { setup: 'docker build . && cp nginx.conf out', platform: 'linux', warnings: 0 },
  { setup: 'pm2 start app.js', platform: 'linux', warnings: 0 },
  { setup: 'pm2 start app.js', platform: 'darwin', warnings: 1 },
  { setup: 'npm ci', platform: 'darwin', warnings: 0 },
] as const)('$setup has $warnings warnings on $platform', ({ platform, setup, warnings }) => {
  expect(isolationWarnings({ setup, verify: 'npm test', environment: {} }, [], platform)).toHaveLength(warnings);
});

test("new tasks get one warning about the packages of the checkout's active environment", async () => {
  const repository = new TestRepository();
  const { top } = repository;
  const base = repository.commit({ 'a.py': '' });
  write(top, { '.venv/pyvenv.cfg': '', '.venv/bin/python': '' });
  chmodSync(`${top}/.venv/bin/python`, 0o755);
  const tasks = ['a', 'b'].map((id) => ({
    id,
    dependsOn: [],
    env: {},
    worktree: { run: 'r1', base, verify: `python ${id}.py` },
  }));
  const warning = expect.stringContaining(`third-party packages of ${top}/.venv`);
  expect(await checkTasksIn(top, tasks, { PATH: `${top}/.venv/bin` })).toEqual([warning]);
  expect(await checkTasksIn(top, tasks, { PATH: '' })).toEqual([]);
});
