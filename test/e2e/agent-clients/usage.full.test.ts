/** What each real client reports of a call that is interrupted, and of the call that continues it. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { acpClient } from '#work/executors/agent-cli/acp/client.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { CLAUDE_ACP, CODEX_ACP, COPILOT, installAgent } from './acp-agents.ts';
import { startModelApi, type Turn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE, type ScriptedClient } from './scripted-clients.ts';

type Client = Pick<ScriptedClient, 'client' | 'configure' | 'format' | 'run'>;

const CLAUDE: Client = {
  ...CLAUDE_ACP,
  client: claudeCode,
  configure: (api, home) => ({
    ...CLAUDE_ACP.configure(api, home),
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_MODEL: 'sonnet',
  }),
};

const DONE = { says: 'DONE' };
const TASK = { description: 'dig', prompt: 'dig' };

/** Starts a model that takes its turns from `turns`, and never answers when there is none. */
async function setUp({ client, configure, format }: Client, turns: Turn[]) {
  const home = ownFolder();
  const api = await startModelApi(format, async () => turns.shift() ?? new Promise<Turn>(() => undefined));
  const environment = { PATH: `${join(home, 'bin')}:${process.env.PATH}`, HOME: home };
  const variables = { ...environment, ...configure(api, home), RAFT_MANAGER_STRUCTURED_OUTPUT: 'off' };
  const executor = createClientExecutor(client, { environment: variables });
  const task = {
    prompt: 'prune',
    cwd: ownFolder(),
    checkpoint: new MemoryCheckpoint(),
    environment,
    timeoutMs: 240_000,
  };
  return {
    api,
    home,
    execute: (changed: Partial<Execution>) => executor.execute(executionOf({ ...task, ...changed })),
  };
}

test.each([
  {
    ...CLAUDE,
    delegation: [{ calls: { Agent: { ...TASK, subagent_type: 'general-purpose' } } }, CLAUDE.run('ls'), DONE],
    interrupted: { inputTokens: 40, outputTokens: 20, costMicros: 280 },
    resumed: { inputTokens: 10, costMicros: 70 },
  },
  {
    ...CODEX,
    // The subagent runs beside its parent, and each gets one command.
    delegation: [
      { calls: { 'multi_agent_v1/spawn_agent': { message: 'dig' } } },
      CODEX.run('sleep 200'),
      CODEX.run('sleep 200'),
    ],
    interrupted: { inputTokens: 400 },
  },
  {
    ...GEMINI,
    // Outside a worktree it has no shell.
    run: () => ({ calls: { list_directory: { dir_path: '.' } } }),
    delegation: [
      { calls: { invoke_agent: { agent_name: 'generalist', prompt: 'dig' } } },
      { calls: { glob: { pattern: '*' } } },
    ],
    interrupted: { inputTokens: 300 },
  },
  // It does not print the request of its subagent.
  {
    ...OPENCODE,
    delegation: [{ calls: { task: { ...TASK, subagent_type: 'general' } } }, DONE],
    interrupted: { inputTokens: 200 },
  },
])('$client.title reports usage while it runs, and a resumed call counts only its own', async (one) => {
  const { delegation, interrupted, resumed = { inputTokens: 100 } } = one;
  const turns = [one.run('ls'), ...delegation];
  const { execute } = await setUp(one, turns);
  const stop = new AbortController();
  const onUsage = async ({ inputTokens }: Usage): Promise<void> => {
    if (inputTokens >= interrupted.inputTokens) stop.abort();
  };
  const first = await execute({ onUsage, signal: stop.signal });
  expect(first).toMatchObject({ outcome: 'cancelled', usage: { ...interrupted, partialCalls: 1 } });
  turns.push(DONE);
  const second = await execute({ attempt: 2, budget: { spent: first.usage ?? NO_USAGE } });
  expect(second).toMatchObject({ outcome: 'completed', usage: resumed });
  expect(second.usage).not.toHaveProperty('partialCalls');
});

test.each([COPILOT, CODEX_ACP])('$command reports all requests of a call that times out', async (agent) => {
  const client = acpClient(`acp:${agent.command}`);
  // A request for the title of the session may take one of the turns.
  const turns = [agent.run('ls'), agent.run('ls'), agent.run('ls')];
  const { api, execute, home } = await setUp({ ...agent, client }, turns);
  installAgent(agent, api, home);
  const { outcome, usage } = await execute({ timeoutMs: 45_000, worktree: { verify: 'ls' } });
  expect({ outcome, usage }).toMatchObject({ outcome: 'timed-out', usage: { partialCalls: 1 } });
  expect(usage?.inputTokens).toBeGreaterThanOrEqual(200);
});

test.each([
  { why: 'an author before a second pass', isBeforePass: true, ttl: undefined },
  { why: 'a coder that waits for the merge queue', isBeforePass: false, ttl: '1h' },
])(
  'on a subscription, $why has the cache lifetime $ttl, and only the skills of the project',
  async ({ isBeforePass, ttl }) => {
    const configure: Client['configure'] = (...place) => ({
      ...CLAUDE.configure(...place),
      ANTHROPIC_API_KEY: '',
      CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    });
    const { api, execute } = await setUp({ ...CLAUDE, configure }, [DONE]);
    const cwd = ownFolder();
    writeFiles(cwd, { '.claude/skills/deploy/SKILL.md': '---\ndescription: Deploys the shop\n---\nDeploy.' });

    await execute({ cwd, isBeforePass, worktree: { verify: 'true' } });

    const [request = ''] = api.requests;
    expect(request).toContain('"cache_control"');
    expect(/"ttl":"(\w+)"/.exec(request)?.[1]).toBe(ttl);
    expect(request).toContain('- deploy: Deploys the shop');
    expect(request).not.toContain('- simplify:');
  },
);
