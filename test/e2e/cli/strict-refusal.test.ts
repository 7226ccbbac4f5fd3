import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

const UNAVAILABLE = 'cannot use "sandbox: strict"';
const task = (id: string, more: object = {}) => ({ id, run: 'touch begun', ...more });

test.each([
  { why: 'a strict file', plan: { sandbox: 'strict', tasks: [task('a')] }, says: UNAVAILABLE },
  {
    why: 'a strict agent file',
    plan: { workspace: 'worktree', tasks: [task('a')] },
    isAgentStrict: true,
    says: UNAVAILABLE,
  },
  {
    why: 'a result with strict and other tasks',
    plan: { workspace: 'worktree', tasks: [task('a'), task('b', { sandbox: 'strict' })] },
    says: 'a would run the files of b outside the sandbox',
  },
])('without a sandbox, nothing starts for $why', async ({ isAgentStrict, plan, says }) => {
  const repository = new TestRepository();
  repository.commit({ a: 'a' });
  const project = openProject({ [NO_SANDBOX]: '1' });
  const agent = project.write('careful.md', '---\nname: careful\ndescription: d\nsandbox: strict\n---\nWork.\n');
  const args = [
    'run',
    project.write('plan.json', JSON.stringify(plan)),
    ...(isAgentStrict ? ['--agent-file', agent] : []),
  ];
  const { exitCode, stderr } = await project.run(args, { cwd: repository.top });
  expect(stderr).toContain(says);
  expect(exitCode).toBe(2);
  expect([project.state, repository.place.root, join(repository.top, 'begun')].filter(existsSync)).toEqual([]);
});

test('without a sandbox, a strict task is not added', async () => {
  const project = openProject({ [NO_SANDBOX]: '1' });
  await project.run(['up', '--agents', '1']);
  const added = await project.run(['task', 'add', 'a', '--run', 'true', '--sandbox', 'strict']);
  expect(added).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(UNAVAILABLE) });
  expect((await project.run(['task', 'show', 'a'])).exitCode).not.toBe(0);
});
