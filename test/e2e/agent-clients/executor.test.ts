import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { fails, says, use, wants } from '../../support/anthropic-api/script.ts';
import { type ClaudeApi, type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { addWorktree, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { MCP_SERVER } from './scripted-clients.ts';

interface Setup {
  readonly api: ClaudeApi;
  readonly folder: string;
  execute(changed?: Partial<Execution>): Promise<ExecutionResult>;
}

/** The real client with a home of its own, which asks a scripted API. */
async function setUpClient(steps: readonly Step[], more: Readonly<Record<string, string>> = {}): Promise<Setup> {
  const api = await startClaudeApi(steps, () => undefined);
  const folder = ownFolder();
  const [home, cwd] = [join(folder, 'home'), join(folder, 'project')];
  for (const path of [home, cwd]) mkdirSync(path);
  const ours = {
    PATH: process.env.PATH,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    CLAUDE_CODE_MAX_RETRIES: '0',
    DISABLE_TELEMETRY: '1',
    ...more,
  };
  const executor = createClientExecutor(claudeCode, { environment: ours });
  const environment = { PATH: process.env.PATH ?? '', HOME: home };
  return {
    api,
    folder: cwd,
    execute: (changed = {}) => executor.execute(executionOf({ prompt: 'prune', environment, cwd, ...changed })),
  };
}

test('a resumed session reads its new fence, and its cost is counted once', async () => {
  const { api, execute } = await setUpClient([
    wants(use('Read', { file_path: '/dev/null' })),
    says('half done'),
    says('done'),
  ]);
  const checkpoint = new MemoryCheckpoint();
  const first = await execute({ checkpoint, fence: 17 });
  const spent = first.usage ?? NO_USAGE;
  const second = await execute({ checkpoint, fence: 29, attempt: 2, budget: { spent } });
  const [asked] = api.requests.slice(-1);
  expect(JSON.stringify(asked?.body.messages[0])).toContain('fence 17');
  expect(JSON.stringify(asked?.body.messages.at(-1))).toContain('fence 29');
  expect(2 * (second.usage?.costMicros ?? 0)).toBe(spent.costMicros);
});

test.each([
  {
    why: 'parked where no one allows it',
    more: {},
    end: { outcome: 'failed', code: 'PERMISSION_DENIED', next: 'park' },
  },
  {
    why: 'completed where the reason has been followed',
    more: { RAFT_MANAGER_CLAUDE_PERMISSION_MODE: 'acceptEdits' },
    end: { outcome: 'completed', output: 'written' },
  },
])('a task that writes a file is $why', async ({ more, end }) => {
  const write = use('Write', { file_path: 'roses', content: 'pruned' });
  const { execute } = await setUpClient([wants(write), says('written')], more);
  expect(await execute()).toMatchObject(end);
});

test.each([
  { why: 'a spend limit', message: 'You have reached your specified API usage limits.', code: 'BILLING' },
  { why: 'a full context', message: 'prompt is too long: 250000 tokens > 200000 maximum', code: 'CONTEXT_FULL' },
  { why: 'an invalid request', message: 'messages.1: something is odd', code: 'BAD_REQUEST' },
])('$why has the code $code', async ({ message, code }) => {
  const reply = fails(400, 'invalid_request_error', { message });
  // The client repeats such requests in other forms, and with other models.
  const { execute } = await setUpClient(Array.from({ length: 20 }, () => reply));
  expect(await execute()).toMatchObject({
    outcome: 'failed',
    code,
    reason: expect.stringMatching(/specified|long|odd/),
  });
});

test('edits its worktree, runs the check, changes nothing outside, and continues its session', async () => {
  const verify = 'test -f roses && echo passed';
  const write = (file_path: string) => use('Write', { file_path, content: 'pruned' });
  const { api, execute, folder } = await setUpClient([
    // The second one is denied. The client may ask again for what comes after it.
    wants(write('roses'), write('/var/raft-manager-test')),
    wants(use('Bash', { command: `${verify} 2>&1 | tail -3`, description: 'check' })),
    says('pruned'),
    says('watered, too'),
  ]);
  const [checkpoint, worktree] = [new MemoryCheckpoint(), { verify }];
  expect(await execute({ checkpoint, worktree })).toMatchObject({ outcome: 'completed' });
  expect(existsSync(join(folder, 'roses'))).toBe(true);
  expect(existsSync('/var/raft-manager-test')).toBe(false);
  expect(JSON.stringify(api.requests[2]?.body.messages.at(-1))).toContain('passed');
  const followUp = 'the roses are dry';
  expect(await execute({ checkpoint, worktree, followUp })).toMatchObject({ output: 'watered, too' });
  expect(JSON.stringify(api.requests.at(-1)?.body.messages)).toMatch(/pruned.*the roses are dry/);
});

test('nothing moves to the background, and a command may take as long as the task', async () => {
  const slow = use('Bash', { command: 'tail -f /dev/null', timeout: 100 });
  const { api, execute, folder } = await setUpClient([wants(slow), says('over')]);
  writeFiles(join(folder, '../home'), { '.claude/settings.json': { permissions: { allow: ['Bash'] } } });
  await execute({ agent: agentWith('disallowedTools: WebFetch'), timeoutMs: 3_600_000 });
  const { messages, tools = [] } = api.requests[1]?.body ?? {};
  expect(JSON.stringify(messages)).toContain('Command timed out');
  expect(tools.find(({ name }) => name === 'Bash')?.description).toContain('max 3600000');
  expect(tools.filter(({ name }) => /^(Monitor|ScheduleWakeup|WebFetch)$/.test(name))).toEqual([]);
});

test('says when a usage limit ends', async () => {
  const reset = Math.ceil(Date.now() / 1_000) + 3_600;
  const headers = {
    'anthropic-ratelimit-unified-status': 'rejected',
    'anthropic-ratelimit-unified-representative-claim': 'five_hour',
    'anthropic-ratelimit-unified-reset': String(reset),
  };
  const limit = fails(429, 'rate_limit_error', { headers });
  const { execute } = await setUpClient([limit], { ANTHROPIC_API_KEY: '', CLAUDE_CODE_OAUTH_TOKEN: 'made-up' });
  expect(await execute()).toMatchObject({ code: 'USAGE_LIMIT', hold: { code: 'USAGE_LIMIT', until: reset * 1_000 } });
});

const TOUCH = use('Bash', { command: 'touch by-command', description: 'touch' });
const WRITE = use('Write', { file_path: 'by-edit', content: 'x' });

test.each([
  { why: 'nothing is restricted', lines: ['tools: Write, Bash'], made: ['by-command', 'by-edit'] },
  { why: 'deny rules of the user', lines: ['tools: Write, Bash'], permissions: { deny: ['Bash(touch *)', 'Write'] } },
  { why: 'ask rules of the user', lines: ['tools: Write, Bash'], permissions: { ask: ['Bash(touch *)', 'Write'] } },
  { why: 'the plan mode of the user', lines: ['tools: Write, Bash'], permissions: { defaultMode: 'plan' } },
  { why: 'dontAsk of the user', lines: ['tools: Write, Bash'], permissions: { defaultMode: 'dontAsk' } },
  { why: 'the plan mode of the agent', lines: ['tools: Write, Bash', 'permissionMode: plan'] },
  { why: 'an agent that may not edit', lines: ['disallowedTools: Write, Edit'] },
  { why: 'a denied list', lines: ['tools: Bash', 'disallowedTools: Bash(rm:*, touch:*)'] },
])('files made in a worktree: $why', async ({ lines, made = [], permissions = {} }) => {
  const { api, execute, folder } = await setUpClient([wants(TOUCH, WRITE), says('over')]);
  writeFiles(join(folder, '../home'), { '.claude/settings.json': { permissions } });
  await execute({ agent: agentWith(...lines), worktree: { verify: undefined } });
  expect(api.requests).toHaveLength(2);
  expect(readdirSync(folder).filter((name) => name.startsWith('by-'))).toEqual(made);
});

test.each([
  { name: 'settings.local.json', tracked: {} },
  { name: 'settings.json', tracked: {} },
  { name: 'settings.json', tracked: { '.claude/settings.json': { permissions: { deny: ['WebFetch'] } } } },
])('uncommitted rules in $name of the main checkout apply in a worktree: $tracked', async ({ name, tracked }) => {
  const writes = ['by-anchored', 'by-relative'].map((file_path) => use('Write', { file_path, content: 'x' }));
  const { execute, folder } = await setUpClient([wants(TOUCH, WRITE, ...writes), says('over')]);
  const cwd = join(folder, '../tree (1) [a]');
  writeFiles(folder, tracked);
  addWorktree({ checkout: folder, tree: cwd });
  const permissions = { ask: ['Bash(touch *)'], deny: ['Edit(/by-anchored)', 'Edit(./by-relative)'] };
  writeFiles(folder, { [`.claude/${name}`]: { permissions } });
  await execute({ agent: agentWith('tools: Write, Bash'), cwd, worktree: { verify: undefined } });
  expect(readdirSync(cwd).filter((file) => file.startsWith('by-'))).toEqual(['by-edit']);
});

test.each([
  { why: 'no list', lines: [], offered: true },
  { why: 'a list without it', lines: ['tools: Read'], offered: false },
])('an MCP tool that the user allows, for an agent with $why', async ({ lines, offered }) => {
  const { api, execute, folder } = await setUpClient([says('over')]);
  writeFiles(join(folder, '../home'), {
    '.claude/settings.json': { permissions: { allow: ['mcp__shed'] } },
    '.claude.json': { mcpServers: { shed: MCP_SERVER } },
  });
  await execute({ agent: agentWith(...lines) });
  expect(JSON.stringify(api.requests[0]?.body).includes('mcp__shed__dig')).toBe(offered);
});
