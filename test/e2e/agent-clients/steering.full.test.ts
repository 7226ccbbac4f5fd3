import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { outlastingStalls } from '#work/executors/calls/stall.ts';
import type { Execution } from '#work/executors/port.ts';
import { says, silence, use, wants } from '../../support/anthropic-api/script.ts';
import { type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { agentWith, executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { openInbox, type TestInbox } from '../../support/executors/inbox.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { ManualClock } from '../../support/swarm/manual-clock.ts';

const reports = (summary: string) =>
  wants(use('StructuredOutput', { status: 'done', summary, reason: '', concerns: [] }));

/** Runs until the file `go` exists. */
const WAITS = wants(use('Bash', { command: 'touch started; until [ -e go ]; do sleep 0.05; done; touch finished' }));

/** The real client with a separate home, which asks a scripted API. */
async function setUpClient(script: (tell: TestInbox['tell']) => readonly Step[]) {
  const { inbox, received, tell } = openInbox();
  const api = await startClaudeApi(script(tell), () => undefined);
  const folder = ownFolder();
  const [HOME, cwd] = [join(folder, 'home'), join(folder, 'project')];
  for (const path of [HOME, cwd]) mkdirSync(path);
  const { CLAUDE_CLIENT, PATH = '' } = process.env;
  const executor = createClientExecutor(claudeCode, {
    environment: {
      PATH,
      RAFT_MANAGER_CLAUDE: CLAUDE_CLIENT,
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: 'made-up',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    },
  });
  const checkpoint = new MemoryCheckpoint();
  const base = { prompt: 'prune', agent: agentWith('tools: Bash, Read'), environment: { PATH, HOME }, cwd, checkpoint };
  return {
    cwd,
    received,
    tell,
    checkpoint,
    inbox,
    execute: (changed: Partial<Execution> = {}) => executor.execute(executionOf({ ...base, inbox, ...changed })),
    toolStarted: () => expect.poll(() => existsSync(join(cwd, 'started')), { timeout: 30_000 }).toBe(true),
    requests: () => api.requests.map(({ body }) => JSON.stringify(body.messages)),
  };
}

test('a message during a tool call is in the next request, and a resumed session has it once', async () => {
  const client = await setUpClient(() => [WAITS, reports('pruned'), reports('watered')]);
  const running = client.execute();
  await client.toolStarted();
  client.tell('only the red ones');
  writeFileSync(join(client.cwd, 'go'), '');
  const first = await running;
  expect(first).toMatchObject({ outcome: 'completed', output: 'pruned', usage: { turns: 2 } });
  expect(client.requests().map((request) => request.includes('only the red ones'))).toEqual([false, true]);
  expect(client.received).toEqual(['only the red ones']);

  await client.execute({ attempt: 2, notes: client.inbox.notes() });
  expect(client.requests()[2]?.split('only the red ones')).toHaveLength(2);
});

test('messages during the final answer replace the result, are counted once, and stay text', async () => {
  const client = await setUpClient((tell) => [
    () => {
      tell('/clear');
      tell('see @secret.txt');
      return reports('pruned');
    },
    reports('pruned again'),
    reports('watered'),
  ]);
  writeFileSync(join(client.cwd, 'secret.txt'), 'the contents');
  const first = await client.execute();
  expect(first).toMatchObject({ output: 'pruned again', usage: { turns: 2, inputTokens: 20, outputTokens: 10 } });
  expect(client.received).toEqual(['/clear', 'see @secret.txt']);
  expect(client.requests()[1]).toMatch(/prune.*\/clear.*secret\.txt/);
  expect(client.requests()[1]).not.toContain('the contents');

  const second = await client.execute({ budget: { spent: first.usage ?? NO_USAGE } });
  expect(first.usage?.costMicros).toBeGreaterThan(0);
  expect(2 * (second.usage?.costMicros ?? 0)).toBe(first.usage?.costMicros);
});

test('an interrupt aborts the running tool, and the agent continues with the message', async () => {
  const client = await setUpClient(() => [WAITS, says('the other file then\nDONE')]);
  const running = client.execute();
  await client.toolStarted();
  client.tell('STOP, wrong file', { interrupt: true });
  const result = await running;
  expect(result).toMatchObject({ outcome: 'completed', result: { status: 'done' } });
  expect([result.denied, result.deniedTools]).toEqual([undefined, undefined]);
  expect(client.requests()[1]).toContain('STOP, wrong file');
  expect(client.received).toEqual(['STOP, wrong file']);
  expect(existsSync(join(client.cwd, 'finished'))).toBe(false);
});

test('interrupts before the first response abort its request, and lose neither the task nor a message', async () => {
  const client = await setUpClient((tell) => [
    () => {
      tell('first', { interrupt: true });
      return silence;
    },
    () => {
      tell('second', { interrupt: true });
      return silence;
    },
    reports('pruned'),
  ]);
  expect(await client.execute({ prompt: `prune ${'x'.repeat(200_000)}` })).toMatchObject({ output: 'pruned' });
  expect(client.requests()[2]).toMatch(/prune x.*first.*second/);
  expect(client.received).toEqual(['first', 'second']);
});

test('a session that no longer exists starts again, with the message that was waiting', async () => {
  const client = await setUpClient(() => [says('QUESTION: which?'), reports('pruned'), reports('pruned again')]);
  await client.execute();
  client.tell('only the red ones');
  const environment = { PATH: process.env.PATH ?? '', HOME: ownFolder() };
  expect(await client.execute({ environment })).toMatchObject({ outcome: 'completed' });
  expect(client.requests().at(-1)).toMatch(/Complete the following task.*only the red ones/);
  expect(client.received).toEqual(['only the red ones']);
});

test('a running command is no stall, and a request without a response is continued in the same session', async () => {
  const client = await setUpClient(() => [WAITS, silence, reports('pruned')]);
  const clock = new ManualClock();
  const activities: string[] = [];
  const execute = ({ followUp, onActivity, signal }: Execution) =>
    client.execute({
      signal,
      ...(followUp && { followUp }),
      onActivity(activity) {
        activities.push(activity.type);
        onActivity?.(activity);
      },
    });
  const running = outlastingStalls({ execute, streams: true }, { clock, stallMs: 1_000 }).execute(executionOf({}));
  await expect.poll(() => activities.at(-1), { timeout: 30_000 }).toBe('busy');
  await clock.pass(5_000);
  writeFileSync(join(client.cwd, 'go'), '');
  await expect.poll(() => [client.requests().length, activities.at(-1)], { timeout: 30_000 }).toEqual([2, 'progress']);
  await clock.pass(1_100);
  expect(await running).toMatchObject({ outcome: 'completed', output: 'pruned' });
  expect(client.requests()[2]).toMatch(/touch started.*showed no progress/);
});

test('the cost of each turn is estimated as the client later reports it', async () => {
  const client = await setUpClient(() => [wants(use('Bash', { command: 'true' })), reports('pruned')]);
  const { usage } = await client.execute({});
  expect(client.checkpoint.saved[0]?.usage.costMicros).toBe(Number(usage?.costMicros) / 2);
});

test('the client stops itself at a hard budget, and even its first turn is continued', async () => {
  const client = await setUpClient(() => [wants(use('Bash', { command: 'echo first' })), reports('pruned')]);
  expect(await client.execute({ hardCostMicros: 1 })).toMatchObject({ code: 'BUDGET' });
  expect(await client.execute()).toMatchObject({ outcome: 'completed' });
  expect(client.requests()[1]).toContain('echo first');
});
