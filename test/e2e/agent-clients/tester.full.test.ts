import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { openProject } from '../../support/process/harness.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('Claude Code: met counts only after the tester has run the result, which it does in the sandbox', async () => {
  const repository = TestRepository.withFiles({ 'price.js': '' });
  const [project, outside] = [openProject(), ownFolder()];
  const criteria = [{ id: 'price', status: 'met', evidence: 'node price.js' }];
  let conversation = '';
  const answer = ({ body }: ApiRequest) => {
    conversation = JSON.stringify(body.messages);
    return wants(use('StructuredOutput', { criteria }));
  };
  const command = `touch ${outside}/file 2>/dev/null; node price.js >seen && cat seen`;
  const api = await startClaudeApi([answer, wants(use('Bash', { command })), answer], () => undefined);
  Object.assign(project.env, {
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  });
  const plan = {
    workspace: 'worktree',
    criteria: [{ id: 'price', text: 'It prints the price.' }],
    tester: { executor: 'claude-code' },
    tasks: [{ id: 'price', run: `echo "console.log('costs', 3 * 4)" >price.js` }],
  };
  const args = ['run', project.write('plan.json', JSON.stringify(plan)), '--agents', '1', '--json'];
  const { exitCode, stderr, stdout } = await project.run(args, { cwd: repository.top });
  const { tasks } = JSON.parse(stdout) as { tasks: TaskJson[] };
  expect(tasks.at(-1), stderr).toMatchObject({ role: 'tester', state: 'completed', result: { check: { criteria } } });
  expect(exitCode).toBe(0);
  expect(conversation).toMatch(/StructuredOutput.*no command was executed.*costs 12/);
  expect(conversation).not.toContain('VERDICT');
  expect(readdirSync(outside)).toEqual([]);
});
