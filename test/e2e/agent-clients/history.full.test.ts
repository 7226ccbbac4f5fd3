import { execFileSync } from 'node:child_process';
import { mkdirSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { ExecutionResult, Executor } from '#work/executors/port.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { agentWith, executionOf, MemoryHistory } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { startModelApi } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

const PATH = process.env.PATH ?? '';

/** A real client whose model runs `pwd` and answers, once for each of two tasks. */
interface Scripted {
  readonly executor: Executor;
  lastRequest(): string;
}

async function scriptClaude(): Promise<Scripted> {
  const pwd = wants(use('Bash', { command: 'pwd' }));
  const api = await startClaudeApi([pwd, says('pruned'), pwd, says('watered')], () => undefined);
  const environment = {
    PATH,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  };
  const lastRequest = () => JSON.stringify(api.requests.at(-1)?.body);
  return { executor: createClientExecutor(claudeCode, { environment }), lastRequest };
}

function script({ client, configure, format, run }: typeof OPENCODE) {
  return async (home: string): Promise<Scripted> => {
    const api = await startModelApi(format, [run('pwd'), { says: 'pruned' }, run('pwd'), { says: 'watered' }]);
    const executor = createClientExecutor(client, { environment: { PATH, ...configure(api, home) } });
    return { executor, lastRequest: () => api.requests.at(-1) ?? '' };
  };
}

test.each([
  { title: 'Claude Code', open: scriptClaude, next: 'hedge' },
  { title: 'Codex', open: script(CODEX), next: 'hedge' },
  // These two cannot move a session to another directory.
  { title: 'OpenCode', open: script(OPENCODE), next: 'roses' },
  { title: 'Gemini CLI', open: script(GEMINI), next: 'roses' },
])('$title records tool results, and a follow-up continues its session in $next', async ({ open, next }) => {
  const home = realpathSync(ownFolder());
  const { executor, lastRequest } = await open(home);
  const execute = async (directory: string, prompt: string, history: MemoryHistory): Promise<ExecutionResult> => {
    const cwd = join(home, directory);
    mkdirSync(cwd);
    execFileSync('git', ['init', '--quiet', cwd]);
    const task = { prompt, cwd, history, agent: agentWith('tools: Bash'), worktree: { verify: 'pwd' } };
    const result = await executor.execute(executionOf({ ...task, environment: { PATH, HOME: home } }));
    rmSync(cwd, { recursive: true });
    return result;
  };
  const workIn = (directory: string, text: string) => [
    { type: 'tool-call', input: { command: 'pwd' } },
    { type: 'tool-result', text: expect.stringContaining(join(home, directory)), isError: false },
    { type: 'text', text },
  ];

  const first = new MemoryHistory();
  const before = await execute('roses', 'prune the roses', first);
  expect(first.work.slice(0, 3)).toMatchObject(workIn('roses', 'pruned'));

  const second = new MemoryHistory(first);
  const after = await execute(next, 'water them', second);
  expect(second.work.slice(0, 3)).toMatchObject(workIn(next, 'watered'));
  expect(lastRequest()).toMatch(/prune the roses.*pruned.*water them/s);
  // Both tasks made the same requests, so the second one is not charged for the first.
  expect(after.usage).toEqual(before.usage);
});
