import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { checkClean } from '#work/merge-queue/clean-check.ts';
import type { WaitListener } from '#work/merge-queue/port.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { guardSharedState } from '#work/worktree/shared-state/guard.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { preparedTask } from '../../../support/worktree/prepared.ts';
import { write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../attempt/worktree-swarm.ts';

const listen = (port: string, then: string): string =>
  `require('net').createServer().listen(${port}, '127.0.0.1', function () { ${then} })`;
/** Binds the port in the file `port`, if there is one. Once that is released, any process may get it. */
const BIND = `test ! -e port || test -e "$RELEASED" || node -e "${listen('$(cat port)', 'this.close()')}"`;

async function startServer(cwd: string, shared: string) {
  const server = spawn(process.execPath, ['-e', listen('0', 'console.log(String(this.address().port))')], { cwd });
  onTestFinished(() => void server.kill());
  const port = String(await once(server.stdout, 'data')).trim();
  const release = (): void => {
    write(shared, { released: '' });
    server.kill();
  };
  return { port, release };
}

const openTask = preparedTask({ a: '' });

async function setUp(holder: 'task' | 'user') {
  const { repository, worktree } = await openTask();
  const server = await startServer(holder === 'task' ? worktree.path : repository.top, repository.folder);
  const commit = repository.commit({ port: server.port });
  const check = async (verify: string, onWait: WaitListener = (reason) => expect.fail(reason)) => {
    const checkout = await openCheckout({ ...worktree.place, head: commit });
    const environment = { PATH, RELEASED: `${repository.folder}/released` };
    const { signal } = new AbortController();
    const step = { confinement: undefined, environment, onOutput: () => undefined, onWait, signal };
    return checkClean(checkout, { ...step, commit, jobs: 1, setup: undefined, verify }).finally(checkout.release);
  };
  return { ...server, check, duringTurn: <T>(work: () => Promise<T>) => guardSharedState(worktree, 'client', work) };
}

test.each([
  { why: 'fails silently', verify: `${BIND} 2>/dev/null`, kind: 'passed' },
  { why: 'only prints the error', verify: 'echo "EADDRINUSE :$(cat port)"; false', kind: 'failed' },
])('a check that $why is judged once the port of a working task is free', async ({ kind, verify }) => {
  const { check, duringTurn, port, release } = await setUp('task');
  const reasons: unknown[] = [];
  const onWait: WaitListener = (reason) => {
    reasons.push(reason);
    release();
  };
  expect(await duringTurn(() => check(verify, onWait))).toMatchObject({ kind });
  expect(reasons[0]).toContain(`port ${port} is held by task t`);
  expect(reasons.at(-1)).toBeUndefined();
});

test('tests that collide with themselves fail without a wait', async () => {
  const { check, duringTurn } = await setUp('task');
  const outcome = await duringTurn(() => check(`node -e "${listen('0', listen('this.address().port', ''))}"`));
  expect(outcome).toMatchObject({ failure: { reason: expect.stringMatching(/exit code 1$/) } });
});

test.each([
  { holder: 'user', named: 'a process outside the run' },
  { holder: 'task', named: 'task t' },
] as const)('a server that the $holder has left running is named, and not waited for', async ({ holder, named }) => {
  const { check, duringTurn, port } = await setUp(holder);
  await duringTurn(async () => undefined);
  expect(await check(BIND)).toMatchObject({
    failure: { reason: expect.stringContaining(`port ${port} is held by ${named};`), hasHeldPort: true },
  });
});

test("the queue shows that it waits for another agent's port, and then merges the work as it is", async () => {
  const swarm = new WorktreeSwarm({ verify: `RELEASED=~/released; ${BIND}`, agents: 2 });
  let port = '';
  let reason: string | undefined;
  const { docs } = await swarm.work({
    api: async ({ cwd }) => {
      const server = await startServer(cwd, swarm.repository.folder);
      port = server.port;
      await expect.poll(() => (reason = swarm.log.machine.queues.get('r1')?.waitsFor)).toBeDefined();
      server.release();
      write(cwd, { api: '' });
      return 'done';
    },
    docs: async ({ cwd }) => {
      await expect.poll(() => port).toMatch(/\d/);
      write(cwd, { port });
      return 'done';
    },
  });
  expect(reason).toMatch(/held by task api; .*RAFT_SLOT/);
  expect(docs).toMatchObject({ state: 'completed', notes: [] });
  expect(swarm.calls.toSorted()).toEqual(['api', 'docs']);
});
