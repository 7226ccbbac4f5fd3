import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { runPlan, type Work } from '#index.ts';
import { startBoard } from '../../support/board/client.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { BAD_GATEWAY } from '../../support/forge/github-server.ts';
import { allGone, eventually, json, ok } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';

const ONE_TASK = { plan: { tasks: [{ id: 'a', prompt: 'Write a' }] } };

test('a program follows with its own function as the agent', async () => {
  const it = await FollowedProject.open();
  const { github, model, project, repository } = it;
  for (const [name, value] of Object.entries({ ...github.environment, RAFT_MANAGER_POLL_INTERVAL: '150ms' }))
    vi.stubEnv(name, value);
  const executor: Work = ({ taskId, worktree }) => {
    writeFileSync(join(worktree?.path ?? '/nonexistent', `${taskId}.txt`), 'text\n');
    return '[1] changed: Written.';
  };
  const options = { cwd: repository.top, dir: project.state, agents: 1, executor, follow: true };
  const plan = { workspace: 'worktree', ...ONE_TASK.plan } as const;
  await expect(runPlan(plan, options)).rejects.toThrow('`follow` requires a pull request');
  const run = await runPlan(plan, { ...options, pr: true });
  expect(await run.result()).toMatchObject({ succeeded: true, follow: { state: 'following' } });
  const ending = run.follow();
  expect(await it.reply(model.comment('ann', 'More'))).toContain('Written.');
  await it.status('the reply', ({ comments }) => comments.counts.addressed);
  model.squash();
  expect(await ending).toMatchObject({ state: 'merged', comments: { counts: { addressed: 1 } } });
  expect(await run.status()).toMatchObject({ follow: await ending });
});

test('the board and MCP start detached followers, which share one poll and outlast an outage', async () => {
  const it = await FollowedProject.open(ONE_TASK);
  const { github, model, project, repository } = it;
  const board = await startBoard(project, [], { cwd: repository.top });
  const post = async (path: string, body: object = {}) =>
    (await (await board.send(`/api/runs${path}`, body)).json()) as RunJson;
  const first = await post('', { file: it.planFile, agents: 1, executor: it.executor, pr: true, follow: true });
  expect(await it.status('the first follower', ({ state }) => state === 'following')).toMatchObject({
    checks: { counts: {} },
  });
  expect(await post(`/${first.id}/stop`)).toMatchObject({ follow: { state: 'stopped' } });
  expect(await post(`/${first.id}/follow`)).toMatchObject({ follow: { state: 'following' } });

  const environment = { ...github.environment, RAFT_MANAGER_POLL_INTERVAL: '150ms', HOME: repository.folder };
  const mcp = await connectMcp(project, { args: ['--executor', it.executor], cwd: repository.top, environment });
  writeFileSync(
    join(repository.top, 'bots.json'),
    JSON.stringify({ workspace: 'worktree', followBots: ['any'], ...ONE_TASK.plan }),
  );
  expect(await mcp.text('run_start', { file: 'bots.json' })).toContain('only the user may');
  const tasks = [{ id: 'c', prompt: 'Write c' }];
  const { run } = await mcp.call<{ run: string }>('run_start', { tasks, agents: 1, pr: true, follow: true });
  const followOf = async () =>
    (await mcp.call<{ follow?: { state: string; reason: string } }>('run_status', { run })).follow;
  await eventually('the second follower', async () => (await followOf())?.state === 'following');
  await ok(project, ['stop', run]);
  expect(await mcp.call('run_update', { run, action: 'follow' })).toMatchObject({
    follow: { summary: 'followed; checks: none yet' },
  });
  await eventually('a poll for both', () =>
    github.requests.some(({ variables }) => String(variables.ids).includes(',')),
  );

  github.intercept = async () => ({ ...BAD_GATEWAY, headers: { 'retry-after': '3600' } });
  await eventually('the reason', async () => /^waiting: .*502/.test((await followOf())?.reason ?? ''));
  github.intercept = (_, execute) => execute();
  for (const pull of model.pulls) model.squash(pull);
  await eventually('both merges', async () => (await it.runs()).every(({ follow }) => follow?.state === 'merged'));
  expect(it.refs).toEqual([]);
});

test('a run with its own swarm is followed through its archive, once it has finished', async () => {
  const tasks = [...ONE_TASK.plan.tasks, { id: 'b', run: 'test -e "$ALLOWED"', retries: 0 }];
  const it = await FollowedProject.open({ plan: { tasks, envFrom: ['ALLOWED'] } });
  const { model, project } = it;
  project.env.ALLOWED = join(project.folder, 'allowed');
  await ok(project, ['up', '--agents', '1', '--port', '0']);
  const { stderr } = await project.run(it.runArguments('--follow', '--verify-every', '1h'));
  expect(stderr).toMatch(/separate swarm.*followed once the run has finished/s);
  expect((await project.run(['runs', 'follow'])).stderr).toContain('has unfinished tasks');

  project.write('allowed', '');
  const { id } = await json<RunJson>(project, ['runs', 'resume', '--detach']);
  await it.reply(model.comment('ann', 'do: echo more > more.txt'), /addressed/);
  await it.status('the reply', ({ comments }) => comments.counts.addressed);
  await ok(project, ['stop', '--all']);
  await allGone(project);
  await ok(project, ['land', id, '--pr']);
  expect(it.subjects).toEqual(['Write a', 'Address 1 comment']);

  model.squash();
  await ok(project, ['runs', 'follow', id]);
  expect(it.refs).toEqual([]);
});
