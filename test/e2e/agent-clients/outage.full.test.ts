import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { outlastingOutages } from '#work/executors/calls/model-outage.ts';
import { fails, says } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { agentWith, executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';

const PATH = process.env.PATH ?? '';

test('Claude Code continues its conversation after an outage, without the errors or a prompt for each try', async () => {
  const home = realpathSync(ownFolder());
  const cwd = join(home, 'roses');
  execFileSync('git', ['init', '--quiet', cwd]);
  const outage = Array(3).fill(fails(503, 'api_error', { message: 'frost' }));
  const api = await startClaudeApi([says('pruned'), ...outage, says('watered'), says('fed')], () => undefined);
  const client = createClientExecutor(claudeCode, {
    environment: {
      PATH,
      RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
      RAFT_MANAGER_STRUCTURED_OUTPUT: 'off',
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: 'made-up',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    },
  });
  const shown: unknown[] = [];
  const { execute } = outlastingOutages(client, { show: (reason) => shown.push(reason) });
  const environment = { PATH, HOME: home, CLAUDE_CODE_MAX_RETRIES: '0' };
  const task = { prompt: 'prune', agent: agentWith('tools: Bash'), worktree: { verify: 'pwd' } };
  const execution = executionOf({ ...task, cwd, environment });

  await execute(execution);
  expect(await execute({ ...execution, followUp: 'too dry' })).toMatchObject({ output: 'watered' });
  expect(shown).toEqual([expect.stringContaining('frost'), undefined]);
  await execute({ ...execution, followUp: 'feed them' });
  const conversation = JSON.stringify(api.requests.at(-1)?.body);
  expect(conversation.match(/pruned|too dry|frost|watered/g)).toEqual(['pruned', 'too dry', 'too dry', 'watered']);
});
