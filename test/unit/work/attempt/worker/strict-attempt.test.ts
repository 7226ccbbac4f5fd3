import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { AttemptOptions } from '#work/attempt/worker/attempt-options.ts';
import { whyNotConfined } from '#work/attempt/worker/strict-attempt.ts';
import { Build } from '#work/merge-queue/build.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { MergeLog } from '../../../../support/domain/merge-log.ts';
import { agentOf } from '../../../../support/executors/execution.ts';
import { TestRepository } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

const environment = { [NO_SANDBOX]: '1' };

test('a worker without a sandbox starts nothing of a strict task', async () => {
  const swarm = new WorktreeSwarm({ environment, setup: 'true', verify: 'true' });
  const { t } = await swarm.work({ t: () => 'done' }, { t: { sandbox: 'strict', retries: 0 } });
  expect(t).toMatchObject({ state: 'failed', reason: expect.stringContaining('cannot use "sandbox: strict"') });
  expect(swarm.calls).toEqual([]);
  expect(existsSync(swarm.repository.place.root)).toBe(false);
});

test('a queue holder without a sandbox neither verifies nor blames strict work', async () => {
  const { place } = new TestRepository();
  const log = new MergeLog();
  log.add('a', {}, { sandbox: 'strict' });
  log.enqueue('a');
  const { head: parent, requests } = log.view;
  const workspace = new GitWorkspace({ place: async () => place, environment, swarmRoot: '/s', variables: () => ({}) });
  const [build] = requests.map(
    (task) => new Build({ batch: { task, requests }, parent, workspace, signal: new AbortController().signal }),
  );
  await build?.stack();
  expect(build?.end).toMatchObject({ kind: 'error', error: { code: 'SANDBOX_UNAVAILABLE' } });
});

test('a strict agent rejects a task in a worktree that is not strict', async () => {
  const definition = agentOf('---\nname: careful\ndescription: d\nsandbox: strict\n---\nWork.\n');
  const { spec } = new MergeLog('a').task('r/a');
  const options = { definition, environment, swarmRoot: '/s', workspace: '/' } as unknown as AttemptOptions;
  expect(await whyNotConfined(spec, options)).toContain('submit it with --sandbox strict');
});
