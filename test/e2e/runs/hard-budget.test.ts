import { expect, test } from 'vitest';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { ok, openProject } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

test('a budget stops a conversation, which continues each time that the budget is raised', async () => {
  // Each response has 15 tokens.
  const reads = () => wants(use('Read', { file_path: 'plan.yaml' }));
  const api = await startClaudeApi([reads(), reads(), reads(), says('DONE')]);
  const project = openProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  project.write('plan.yaml', 'executor: claude\nretries: 0\ntasks:\n- {id: a, prompt: work}\n');
  const start = ['run', 'plan.yaml', '--agents', '1'];
  expect((await project.run([...start, '--hard-budget'])).stderr).toContain('a hard budget requires a limit');

  expect((await project.run([...start, '--budget-tokens', '30'])).stdout).toContain('30 of 30 tokens');
  expect((await project.run(['runs', 'resume', '--budget-tokens', '40'])).stdout).toContain('45 of 40 tokens');
  expect(JSON.parse(await ok(project, ['runs', 'list', '--json']))).toMatchObject([
    { state: 'interrupted', budget: { hard: true }, counts: { queued: 1 } },
  ]);
  expect(await project.run(['runs', 'resume', '--budget-tokens', '50'])).toMatchObject({ exitCode: 0 });
  expect(api.requests.map(({ body }) => body.messages.length)).toEqual([1, 3, 5, 7]);
});

test('a budget stops the planner, which continues with a higher one, and its run counts all of that', async () => {
  const reads = () => wants(use('Read', { file_path: 'base.txt' }));
  const plan = says(JSON.stringify({ tasks: [{ id: 'price', title: 'Set a price', prompt: 'Set it.' }] }));
  const api = await startClaudeApi([reads(), reads(), plan]);
  const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  const night = ['plan', 'Sell roses', '--run', '--yes', '--agents', '1', '--executor', 'claude', '--verify', 'true'];
  const within = (tokens: string) => project.run([...night, '--sandbox', 'off', '--budget-tokens', tokens]);

  const stopped = { exitCode: 1, stderr: expect.stringMatching(/30 of 30 tokens.*continues where the planner/s) };
  for (const _night of [1, 2]) expect(await within('30')).toMatchObject(stopped);
  const { stdout } = await within('45');
  expect(stdout).toMatch(/45 of 45 tokens.*runs resume \S+ --budget-tokens N/s);
  expect(api.requests.map(({ body }) => body.messages.length)).toEqual([1, 3, 5]);
});
