import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { acpClient } from '#work/executors/agent-cli/acp/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution } from '#work/executors/port.ts';
import { executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import {
  type AcpAgent,
  CLAUDE_ACP,
  CLINE,
  CODEX_ACP,
  COPILOT,
  GEMINI_ACP,
  installAgent,
  KIMI,
  OPENCODE_ACP,
  QWEN,
} from './acp-agents.ts';
import { expectGoalToLand } from './acp-goal.ts';
import { startModelApi, type Turn } from './model-api.ts';

/** `script` chooses the model's turn by the body of a request. */
async function setUpAgent(agent: AcpAgent, script: (body: string) => Turn) {
  const home = ownFolder();
  const cwd = join(home, 'tree');
  mkdirSync(cwd);
  const api = await startModelApi(agent.format, async (body) => script(body));
  installAgent(agent, api, home);
  const environment = { PATH: `${join(home, 'bin')}:${process.env.PATH}`, HOME: home };
  const executor = createClientExecutor(acpClient(`acp: ${agent.command}`), { environment });
  const task = { prompt: 'prune', cwd, environment, worktree: { verify: 'true' }, checkpoint: new MemoryCheckpoint() };
  return {
    api,
    cwd,
    execute: (changed: Partial<Execution> = {}) => executor.execute(executionOf({ ...task, ...changed })),
  };
}

test.each([QWEN, CLINE, GEMINI_ACP, KIMI, CODEX_ACP, CLAUDE_ACP])(
  '$command plans, codes, reviews and checks a goal',
  (agent) => expectGoalToLand(agent, 'auto'),
);

test('Copilot CLI does so in a strict sandbox, with a temporary home directory', () =>
  expectGoalToLand(COPILOT, 'strict'));

describe.each([COPILOT, OPENCODE_ACP, QWEN, CLINE, GEMINI_ACP, KIMI, CODEX_ACP, CLAUDE_ACP])('$command', (agent) => {
  test('continues its session in a new process', async () => {
    const { api, execute } = await setUpAgent(agent, (body) => ({
      says: body.includes('The roses are dry.') ? 'Watered them.\nDONE' : 'Cut three stems.\nDONE',
    }));
    await execute();
    const { output } = await execute({ followUp: 'The roses are dry.' });
    // codex-acp warns that it does not know the scripted model.
    expect(output.replace(/^Warning: .*\n+/, '')).toBe('Watered them.\nDONE');
    expect(api.requests.find((body) => body.includes('The roses are dry.'))).toContain('Cut three stems.');
  });

  test('pauses its account when its key is rejected', async () => {
    const { execute } = await setUpAgent(agent, () => ({
      status: 401,
      error: { message: 'Incorrect API key provided' },
    }));
    expect(await execute()).toMatchObject({ outcome: 'failed', hold: { code: 'LOGIN' } });
  });
});

// Qwen Code repeats the request in silence.
test.each([COPILOT, OPENCODE_ACP, CLINE])('$command pauses its account at a usage limit', async (agent) => {
  const error = { type: 'usage_limit_reached', message: 'The usage limit has been reached' };
  const { execute } = await setUpAgent(agent, () => ({ status: 429, error }));
  expect(await execute()).toMatchObject({ outcome: 'failed', hold: { code: 'USAGE_LIMIT' } });
});

// OpenCode and codex-acp do not ask inside their worktree.
test.each([COPILOT, QWEN, CLINE, GEMINI_ACP, KIMI, CLAUDE_ACP])(
  '$command reports its result after two denials',
  async (agent) => {
    const turns = [agent.run('touch first'), agent.run('touch second')];
    const { cwd, execute } = await setUpAgent(agent, () => turns.shift() ?? { says: 'BLOCKED: I may not.' });
    expect(await execute()).toMatchObject({ result: { status: 'blocked' } });
    expect(['first', 'second'].filter((name) => existsSync(join(cwd, name)))).toEqual([]);
  },
);
