import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { customClient } from '#work/executors/agent-cli/custom/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import type { PolicyRequest } from '#work/sandbox/policy.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { hearing } from '../../support/shell/playground.ts';
import { makeMachine, serve } from './machine.ts';

const CLI = join(import.meta.dirname, '../../../bin/raft-manager');

function setUp(script: string, args = '') {
  const machine = makeMachine();
  const { environment, policy, root, top, write } = machine;
  write('agent.sh', script);
  const executor = createClientExecutor(customClient(`exec: sh ${join(top, 'agent.sh')} ${args}`), { environment });
  const execute = (request: Partial<PolicyRequest> = {}, changed: Partial<Execution> = {}) =>
    executor.execute(executionOf({ prompt: 'prune', cwd: root, environment, sandbox: policy(request), ...changed }));
  return { ...machine, execute };
}

test('under strict a custom agent reads its prompt, and writes only its worktree', async () => {
  const { checkout, execute, root, write } = setUp(
    `grep -c prune "$1"; echo pruned > roses; touch ../checkout/outside "$1.new"
    cat ~/.ssh/id_ed25519 ~/.codex/sessions/one ../checkout/.git/.raft-manager/swarm/token; true`,
    '{promptFile}',
  );
  write('home/.codex/sessions/one', 'made-up session');
  expect(await execute()).toMatchObject({ outcome: 'completed', output: '1' });
  expect(readFileSync(join(root, 'roses'), 'utf8')).toBe('pruned\n');
  expect(existsSync(join(checkout, 'outside'))).toBe(false);
});

test('under auto a custom agent is not confined', async () => {
  const { checkout, execute } = setUp('touch ../checkout/outside');
  expect(await execute({ mode: 'auto' })).toMatchObject({ outcome: 'completed' });
  expect(existsSync(join(checkout, 'outside'))).toBe(true);
});

test('it reaches listed hosts, and a failure names the refused ones and keeps the exit code', async () => {
  const [listed, other] = [
    await serve((_r, response) => response.end('listed')),
    await serve((_r, r) => r.end('other')),
  ];
  const get = (host: string): string => `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | socat -t 30 - TCP:${host},shut-none`;
  const viaProxy = `git -c http.proxy="$HTTP_PROXY" ls-remote http://${other}/`;
  const { execute } = setUp(`grep -c prune; ${get(listed)}; NO_PROXY= no_proxy= ${viaProxy}; exit 7`);
  const result = await execute({ hosts: [listed] });
  expect(result).toMatchObject({ outcome: 'failed', exitCode: 7, output: expect.stringMatching(/^1\n.*listed/s) });
  expect(result.reason).toContain(`the sandbox refused connections to ${other}; allow hosts with sandboxHosts`);
});

test('a cancelled agent gets SIGTERM and time to clean up', async () => {
  const { execute, root } = setUp(`trap 'echo stopped > trapped; exit' TERM; echo ready; sleep 100 & wait`);
  const [stop, { heard, onOutput }] = [new AbortController(), hearing('ready')];
  const result = execute({}, { signal: stop.signal, onOutput });
  await heard;
  stop.abort();
  expect(await result).toMatchObject({ outcome: 'cancelled' });
  expect(readFileSync(join(root, 'trapped'), 'utf8')).toBe('stopped\n');
});

test('raft-manager says that the swarm cannot be reached from the sandbox', async () => {
  const { checkout, environment, execute } = setUp(`${CLI} task list 2>&1; echo "exit $?"`);
  const named = { ...environment, RAFT_MANAGER_DIR: join(checkout, '.git/.raft-manager/swarm') };
  const { output } = await execute({}, { environment: named });
  expect(output).toMatch(/the swarm cannot be reached from inside a sandbox.*\nexit 3$/);
});
