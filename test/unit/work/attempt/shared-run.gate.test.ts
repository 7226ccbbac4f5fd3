import { join } from 'node:path';
import { expect, test } from 'vitest';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const SHARED = { agents: 2, machines: 'several', isShared: true } as const;

const writesFile: Script = ({ cwd, taskId }) => {
  write(cwd, { [`${taskId}.txt`]: taskId });
  return 'done';
};

const inRemote = ({ repository }: WorktreeSwarm, ...args: readonly string[]): string =>
  repository.in(join(repository.folder, 'origin.git'), ...args);

test('a helper without the remote leaves the run to the others, at no cost to the task', async () => {
  const swarm = new WorktreeSwarm(SHARED);
  const { folder } = swarm.repository;
  swarm.repository.in(join(folder, 'clone-2'), 'remote', 'rename', 'origin', 'upstream');
  const tasks = await swarm.work({ one: writesFile, two: writesFile, three: writesFile });
  const done = { state: 'completed', failures: 0, losses: 0, machine: 'host-agent-1' };
  expect(tasks).toMatchObject({ one: done, two: done, three: done });
  expect(swarm.calls).toHaveLength(3);
  const reason = expect.stringContaining('remote "origin" is not');
  expect(swarm.log.machine.holds).toMatchObject([{ code: 'UNFIT', reason, runId: 'r1' }]);
});

test('submitted work that only a lost machine had is done again, and does not block the queue', async () => {
  const swarm = new WorktreeSwarm({ ...SHARED, verify: 'true' });
  let lost: Promise<void> | undefined;
  swarm.beforeCommand = (command) => {
    if (command.kind !== 'enqueue' || lost !== undefined) return;
    inRemote(swarm, 'update-ref', '-d', 'refs/heads/raft/r1/task/one');
    inRemote(swarm, 'gc', '--quiet', '--prune=now');
    lost = Promise.resolve().then(() => swarm.stop('agent-1'));
  };
  const tasks = await swarm.work({ one: writesFile, two: writesFile }, { two: { dependsOn: ['r1/one'] } });
  await lost;
  const done = { state: 'completed', merged: true, failures: 0, machine: 'host-agent-2' };
  expect(tasks).toMatchObject({ one: done, two: done });
  expect(swarm.calls).toEqual(['one', 'one', 'two']);
  expect(inRemote(swarm, 'ls-tree', '--name-only', 'raft/r1/result')).toBe('a.txt\none.txt\ntwo.txt');
});

test('a helper releases its task when the run stops', async () => {
  const swarm = new WorktreeSwarm({ ...SHARED, agents: 1 });
  const { fence } = swarm.log.machine.runs.get('r1') ?? { fence: 0 };
  const stopsRun: Script = async ({ signal }) => {
    await swarm.execute({ kind: 'stop-run', runId: 'r1', fence });
    await whenAborted(signal);
    return { outcome: 'cancelled' };
  };
  void swarm.work({ one: stopsRun });
  await expect.poll(() => swarm.calls.length > 0 && swarm.log.state('r1/one')).toBe('queued');
  expect(swarm.log.task('r1/one')).toMatchObject({ failures: 0, losses: 0 });
  await swarm.stop('agent-1');
});

test('work whose earlier tests cannot run on its machine is checked on another, without its agent', async () => {
  const verify = 'test "$AGENT_ID" != agent-1';
  const swarm = new WorktreeSwarm({ ...SHARED, files: { 'a.test.js': 'a\n' }, verify });
  const rewritesTest: Script = ({ cwd }) => {
    // The focused test is a hold, so the earlier tests run before a user decides.
    write(cwd, { 'a.test.js': "const { test } = require('node:test');\ntest.only('b', () => {});\n" });
    return 'done';
  };
  const { one } = await swarm.work({ one: rewritesTest }, { one: { retries: 0 } });
  expect(one).toMatchObject({
    code: 'NEEDS_APPROVAL',
    // The hold counts, and the move does not.
    failures: 1,
    machine: 'host-agent-2',
    evidence: { earlierTests: { outcome: 'passed' } },
  });
  expect(swarm.told.get('one')).toEqual([undefined]);
  expect(swarm.log.machine.queues.get('r1')?.notices[0]).toMatch(/^on host-agent-1, the base fails: /);
});
