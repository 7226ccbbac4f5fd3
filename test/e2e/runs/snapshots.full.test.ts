import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ok, openProject } from '../../support/process/harness.ts';
import { addRemote } from '../../support/worktree/queue.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

/** A run whose agent adds a line to a file in each call, and then gives this answer. */
function sharedRun(answer: string) {
  const repository = TestRepository.withFiles({ 'agent.sh': `echo line >>work; echo '${answer}'` });
  const remote = addRemote(repository);
  const project = openProject({ HOME: repository.folder });
  const inside = { run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  const plan = { workspace: 'worktree', remote: 'origin', into: 'main', tasks: [{ id: 't', prompt: 'Write.' }] };
  const writePlan = (keys = {}) => project.write('plan.json', JSON.stringify({ ...plan, ...keys }));
  const start = (keys = {}) =>
    inside.run(['run', writePlan(keys), '--agents', '1', '--executor', 'exec: bash agent.sh']);
  const snapshots = () => repository.in(remote, 'for-each-ref', 'refs/raft-manager');
  return { inside, repository, snapshots, start, writePlan };
}

test('a shared run announces its snapshots, and removes them when it lands', async () => {
  const { snapshots, start } = sharedRun('DONE');
  const { stderr, stdout } = await start();
  expect(stderr).toContain('uncommitted changes are pushed to origin');
  expect(stdout + stderr).toContain('into main');
  expect(snapshots()).toBe('');
});

test.each([
  { why: '`pushUnfinished: false`', keys: { pushUnfinished: false }, hook: 'post-merge' },
  { why: 'a pre-commit hook', keys: {}, hook: 'pre-commit' },
])('$why turns them off', async ({ hook, keys }) => {
  const { repository, snapshots, start } = sharedRun('BLOCKED: no key');
  writeFileSync(join(repository.top, '.git/hooks', hook), '#!/bin/sh\n', { mode: 0o755 });
  const { stderr, stdout } = await start(keys);
  expect(stderr.includes('your pre-commit hook has not seen it')).toBe(hook === 'pre-commit');
  expect(stdout).toContain('no key');
  expect(stderr).not.toContain('uncommitted changes are pushed');
  expect(snapshots()).toBe('');
});

test('an edit turns them off for a resumed run, whose snapshot stays until its branch is removed', async () => {
  const { inside, snapshots, start, writePlan } = sharedRun('BLOCKED: no key');
  await start();
  const first = snapshots();
  const [, run = ''] = /refs\/raft-manager\/(.+)\/snapshot\/t$/.exec(first) ?? [];
  expect(run).not.toBe('');
  writePlan({ pushUnfinished: false });
  await ok(inside, ['task', 'retry', `${run}/t`]);
  await inside.run(['runs', 'resume', run]);
  expect((await inside.run(['task', 'diff', `${run}/t`])).stdout).toContain('+line\n+line');
  await ok(inside, ['runs', 'cancel', run]);
  await ok(inside, ['worktrees', 'clean']);
  expect(snapshots()).toBe(first);
  await ok(inside, ['worktrees', 'clean', '--run', run, '--force']);
  expect(snapshots()).toBe('');
});
