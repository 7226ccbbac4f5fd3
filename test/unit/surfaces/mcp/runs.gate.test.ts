import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { optionsOf, sourceOf, withPromptExecutor } from '#runs/delegate/delegated-plan.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster, updateRoster } from '#swarm/data-dir/roster.ts';
import { openPlayground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type Taken, type TestClient } from '../../../support/mcp/client.ts';

async function errorOf(mcp: TestClient, tool: string, input: Record<string, unknown>): Promise<string> {
  const { content, isError } = await mcp.ask(tool, input);
  expect(isError).toBe(true);
  return content[0]?.type === 'text' ? content[0].text : '';
}

test('invalid requests start nothing, and say what is wrong', async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play);
  const outside = openPlayground().write('plan.yaml', 'tasks: [{ id: a, run: "true" }]');
  symlinkSync(outside, join(play.folder, 'link.yaml'));
  play.write('.env', 'KEY: value');
  const tasks = [{ run: 'true' }];
  const redirected = [{ prompt: 'p', env: { ANTHROPIC_BASE_URL: 'http://127.0.0.1:1' } }];
  const rows = [
    ['run_start', {}, 'specify either tasks or file'],
    ['run_start', { tasks, file: 'plan.yaml' }, 'specify either tasks or file'],
    ['run_start', { tasks, executor: 'exec: true' }, 'Unrecognized key'],
    ['run_start', { tasks: [{ run: 'true', gate: 'ci' }] }, 'tasks.0: Unrecognized key'],
    ['run_start', { tasks: [{ id: 'a b', run: 'true' }] }, 'tasks[0]: invalid id'],
    ['run_start', { file: 'missing.yaml' }, 'does not exist'],
    ...['-', '.env', outside, 'link.yaml'].map((file) => ['run_start', { file }, 'file inside'] as const),
    ['run_status', { after: 1 }, 'after requires run'],
    ['run_status', { run: 'plan' }, 'this project has no runs'],
    ['task_review', { taskId: 'a', action: 'answer' }, 'text: required'],
    ['task_submit', { tasks: redirected }, "ANTHROPIC_BASE_URL would configure the agent's program"],
  ] as const;
  for (const [tool, input, message] of rows) expect(await errorOf(mcp, tool, input)).toContain(message);
  await client.execute({ kind: 'pause', reason: 'lunch' });
  expect(await errorOf(mcp, 'run_start', { tasks })).toContain('PAUSED: "the swarm is paused (lunch)"');
  expect(await mcp.call('run_status')).toMatchObject({ runs: [], next: expect.stringContaining('run_start') });
});

test('task_submit takes the keys of the task file, and returns its warnings as data', async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play);
  const task = { id: 'a', prompt: 'p', timeout: 90, maxTurns: 3, env: { NODE_ENV: 'test' } };
  expect(await mcp.call('task_submit', { tasks: [task] })).toMatchObject({
    warnings: [expect.stringContaining('a will stay queued')],
  });
  expect(await client.query({ kind: 'spec', id: 'a' })).toMatchObject({
    timeoutMs: 90_000,
    maxTurns: 3,
    env: task.env,
  });
  const worker = await connectClient(play, { environment: { RAFT_MANAGER_WORK: 'mark' } });
  expect(await errorOf(worker, 'task_submit', { tasks: [task], run: 'other' })).toContain('only to its own run');
});

test("a session neither approves its own work nor renews a task's budget", async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play, { sessionId: 'author' });
  const tasks = ['tool', 'shell', 'costly'].map((id) => ({ id, prompt: 'p', maxTokens: 10 }));
  await mcp.call('task_submit', { tasks });
  const { task } = await mcp.call<Taken>('task_next', { taskId: 'tool' });
  await mcp.call('task_update', { taskId: 'tool', fence: task?.fence, action: 'fail', next: 'park', text: 'why?' });
  const claim = (taskId: string, id: string) =>
    client.execute({ kind: 'claim', requestId: taskId, taskId, claimant: { id, capabilities: [] } });
  await claim('shell', 'claude-author');
  for (const taskId of ['tool', 'shell']) {
    expect(await mcp.refusal('task_review', { taskId, action: 'approve' })).toBe('OWN_WORK');
  }
  expect(await mcp.call('task_review', { taskId: 'tool', action: 'retry' })).toMatchObject({ state: 'queued' });

  const { fence } = await claim('costly', 'other');
  await client.execute({
    kind: 'save-turn',
    taskId: 'costly',
    fence,
    turn: 1,
    usage: { ...NO_USAGE, inputTokens: 10 },
  });
  expect(await mcp.refusal('task_review', { taskId: 'costly', action: 'retry' })).toBe('BUDGET_EXHAUSTED');
  expect(await mcp.call('task_review', { taskId: 'costly', action: 'drop' })).toMatchObject({ state: 'cancelled' });
});

test('a session grants exactly a denied command, unless it has worked on that task', async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play, { sessionId: 'author' });
  await mcp.call('task_submit', { tasks: ['own', 'other'].map((id) => ({ id, prompt: 'p' })) });
  for (const [taskId, id] of Object.entries({ own: 'claude-author', other: 'coder' })) {
    const { fence } = await client.execute({
      kind: 'claim',
      requestId: id,
      taskId,
      claimant: { id, capabilities: [] },
    });
    const end = { reason: 'denied', next: 'park', output: '', hooks: [], denied: ['npm ci'] } as const;
    await client.execute({ kind: 'fail', taskId, fence, ...end });
  }
  const grant = { taskId: 'other', action: 'grant', text: 'npm ci' };
  expect(await mcp.refusal('task_review', { ...grant, taskId: 'own' })).toBe('OWN_WORK');
  expect(await errorOf(mcp, 'task_review', { ...grant, text: 'npm *' })).toContain('not denied exactly');
  expect(await errorOf(mcp, 'task_review', { ...grant, action: 'grant-run' })).toContain('belongs to no run');
  expect(await mcp.call('task_review', grant)).toMatchObject({ state: 'queued' });
  expect(await client.query({ kind: 'task', id: 'other' })).toMatchObject({ grantedCommands: ['npm ci'] });
});

describe('the workers of a run', () => {
  test.each([
    { why: 'prompts', plan: { tasks: [{ prompt: 'p' }] }, executor: 'claude-code', isInWorktree: true },
    { why: 'commands', plan: { tasks: [{ run: 'true' }] }, executor: undefined, isInWorktree: false },
    { why: 'verified commands', plan: { tasks: [{ run: 'x' }], verify: 'y' }, executor: undefined, isInWorktree: true },
  ])('by default, for $why', async ({ executor, isInWorktree, plan }) => {
    const { folder, project } = openPlayground();
    const source = sourceOf(plan, folder);
    expect('plan' in source && 'workspace' in source.plan && source.plan.workspace === 'worktree').toBe(isInWorktree);
    expect((await withPromptExecutor(optionsOf(plan, project, {}), source)).executor).toBe(executor);
  });

  test("have the agent files, hooks and executor of the user's swarm, unless the server has options", async () => {
    const play = openPlayground();
    await startSwarm(play);
    expect(optionsOf({}, play.project, {})).not.toHaveProperty('agentFile');
    const folder = standingSwarm(play.project);
    const roster = loadRoster(folder);
    const agentFile = play.write('guarded.md', '---\nname: guarded\n---\n');
    const nodes = roster.nodes.map((node) => ({ ...node, agentFile }));
    updateRoster(folder, { ...roster, nodes, executor: 'codex', requireHooks: true });
    const inherited = { agentFile: [agentFile], executor: 'codex', requireHooks: true };
    expect(optionsOf({}, play.project, {})).toMatchObject(inherited);
    expect(optionsOf({}, play.project, { executor: 'gemini' })).toMatchObject({ ...inherited, executor: 'gemini' });
  });
});

test('an answer with the version of an earlier question is rejected', async () => {
  const play = openPlayground();
  await startSwarm(play);
  const [worker, mcp] = [await connectClient(play, { sessionId: 'author' }), await connectClient(play)];
  await mcp.call('task_submit', { tasks: [{ id: 'a', prompt: 'p' }] });
  const park = async (): Promise<void> => {
    const { task } = await worker.call<Taken>('task_next', { taskId: 'a' });
    await worker.call('task_update', { taskId: 'a', fence: task?.fence, action: 'fail', next: 'park', text: 'why?' });
  };
  await park();
  const { tasks } = await mcp.call<{ tasks: { version: number }[] }>('task_list', { taskId: 'a' });
  const answer = { taskId: 'a', action: 'answer', text: 'Yes.', version: tasks[0]?.version };
  await mcp.call('task_review', answer);
  await park();
  expect(await mcp.refusal('task_review', answer)).toBe('STALE_VERSION');
});
