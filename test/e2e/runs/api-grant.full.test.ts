import { expect, onTestFinished, test, vi } from 'vitest';
import { runPlan } from '#index.ts';
import { writeDeniedClient } from '../../support/executors/agent-cli/denied-client.ts';
import { allGone, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('a program grants a denied command, and the run continues', async () => {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  vi.stubEnv('RAFT_MANAGER_CLAUDE', writeDeniedClient(project.folder, ['npm ci', 'git push']));
  onTestFinished(() => void vi.unstubAllEnvs());
  const options = { cwd: repository.top, dir: project.state, agents: 1, executor: 'claude-code' } as const;
  const run = await runPlan({ workspace: 'worktree', verify: 'true', tasks: [{ id: 'a', prompt: 'p' }] }, options);
  expect((await run.result()).tasks).toMatchObject([{ state: 'parked', deniedCommands: ['npm ci', 'git push'] }]);

  await expect(run.grant('a', ['git push'])).rejects.toThrow('a deny rule');
  await expect(run.grant('a', [])).rejects.toMatchObject({ code: 'BAD_INPUT' });
  await expect(run.grant('a', 'npm ci' as never)).rejects.toThrow('expected an array');
  await expect(run.grant('a', ['npm ci'], { scope: 'all' as never })).rejects.toThrow('options.scope');
  await run.grant('a', ['npm ci']);
  expect(await run.result()).toMatchObject({ succeeded: true, tasks: [{ merged: true, grantedCommands: ['npm ci'] }] });
  await allGone(project);
});
