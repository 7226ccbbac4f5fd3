/** What a later `land` means for the comments and the records of a night. */
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { runPlan } from '#index.ts';
import { startBoard } from '../../support/board/client.ts';
import { nights } from '../../support/forge/item-nights.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';

test('`land` writes a comment that the run has failed to write, except with --no-comment', async () => {
  const { it, model, night, project } = await nights(['', 'Ask']);
  for (const issue of model.issues) issue.by = 'me';
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  await night();
  model.jobPermissions = undefined;
  const [{ id }] = await it.runs();
  await project.run(['land', id, '--no-comment']);
  expect(model.issues[1].comments).toBeUndefined();
  expect((await project.run(['land', id])).stderr).toContain('commented on #102');
});

test('`runs resume` writes a missing comment, until it is given --no-comment', async () => {
  const { it, model, night, project } = await nights(['', 'Ask', 'Block']);
  for (const issue of model.issues) issue.by = 'me';
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  await night();
  model.jobPermissions = undefined;
  const [{ id }] = await it.runs();
  expect((await project.run(['runs', 'resume', id])).stderr).toContain('commented on #102');
  model.issues[1].comments = undefined;
  for (const flags of [['--no-comment'], []]) await project.run(['runs', 'resume', id, ...flags]);
  expect(model.issues[1].comments).toBeUndefined();
});

test('the API, the board and MCP can turn comments off', async () => {
  const { it, listOpen, model, plan, project } = await nights(['', 'Ask']);
  const cwd = it.repository.top;
  await project.run(plan().slice(0, plan().indexOf('--run')));
  for (const [name, value] of Object.entries(project.env)) vi.stubEnv(name, value);
  const options = { cwd, dir: project.state, agents: 1, pr: true, comment: false };
  const run = await runPlan(join(cwd, 'plan.yaml'), options);
  await run.result();
  const board = await startBoard(project, [], { cwd });
  expect(await board.ask(`/api/runs/${run.id}/land`, {})).toHaveProperty('pullRequest');
  expect([listOpen().length, model.issues[1].comments]).toEqual([1, undefined]);

  // This run wants comments, and only the permission keeps it from writing one.
  model.close(model.pull);
  for (const issue of model.issues) issue.by = 'me';
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  const second = await runPlan(join(cwd, 'plan.yaml'), { ...options, comment: true });
  await second.result();
  model.jobPermissions = undefined;
  const mcp = await connectMcp(project, { cwd, environment: { ...it.github.environment, HOME: it.repository.folder } });
  await second.land({ comment: false });
  expect(await board.ask(`/api/runs/${second.id}/land`, { comment: false })).toHaveProperty('pullRequest');
  await mcp.call('run_land', { run: second.id, comment: false });
  expect(model.issues[1].comments).toBeUndefined();
  await mcp.call('run_land', { run: second.id });
  expect(model.issues[1].comments).toHaveLength(1);

  model.close(model.pull);
  model.issues[1].comments = undefined;
  const { id } = await board.ask<{ id: string }>('/api/runs', { file: 'plan.yaml', pr: true, comment: false });
  await project.run(['runs', 'watch', id]);
  expect([listOpen().length, model.issues[1].comments]).toEqual([1, undefined]);
});

test('a pull request that follows a refusal lets a fresh clone plan again', async () => {
  const { it, listOpen, model, night, project } = await nights([''], '--pr');
  const message = 'GitHub Actions is not permitted to create or approve pull requests';
  const refusal = { status: 200, body: { errors: [{ type: 'FORBIDDEN', message }] } };
  it.github.intercept = async ({ name }, execute) => (name === 'createPullRequest' ? refusal : execute());
  await night();
  expect(JSON.stringify(model.issues[0].comments)).toContain('refused to open its pull request');
  const [{ id }] = await it.runs();
  it.github.intercept = async (_, execute) => execute();
  await project.run(['land', id]);
  model.issues.push({ number: 102, body: 'Ask' });
  const { stderr } = await night('--dir', `${project.folder}/fresh`);
  expect([listOpen().length, stderr]).toEqual([1, expect.stringContaining('commented on #102')]);
});
