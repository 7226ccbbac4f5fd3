import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json as readJson } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { Message } from '#integrations/notifications/message.ts';
import type { RunHistory } from '#views/history.ts';
import { startBoard } from '../../support/board/client.ts';
import { allGone, eventually, json, MAIN, ok, openProject } from '../../support/process/harness.ts';
import { installGh } from '../../support/runs/install-gh.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

const idsOf = (items: readonly { readonly id: string }[]): readonly string[] => items.map(({ id }) => id);

test('two stopped runs with the same task id are told apart, with no swarm running', async () => {
  const project = openProject();
  for (const name of ['one', 'two']) {
    const tasks = [{ id: 'fix', run: `echo ${name} >> ledger; test -e fixed`, retries: 0 }];
    project.write(`${name}.json`, JSON.stringify({ tasks }));
  }
  expect(await json(project, ['run', 'one.json', '--dry-run'])).toMatchObject({ stages: [['fix']] });
  expect(existsSync(project.state)).toBe(false);

  const first = await project.run(['run', 'one.json', '--agents', '1']);
  const second = await project.run(['run', 'two.json', '--agents', '1']);
  const status = await project.run(['status', '--json']);
  const { runs } = JSON.parse(status.stdout) as { runs: RunJson[] };
  const [two = '', one = ''] = idsOf(runs);
  expect([status.exitCode, ...runs.map(({ state }) => state)]).toEqual([3, 'needs-review', 'needs-review']);
  expect(first.stdout).toContain(`then resume: raft-manager runs resume ${one}\n`);
  expect(second.stdout).toContain(`then resume: raft-manager runs resume ${two}\n`);

  expect(idsOf(await json(project, ['task', 'list']))).toEqual([`${one}/fix`, `${two}/fix`]);
  expect(idsOf(await json(project, ['review']))).toEqual([`${two}/fix`, `${one}/fix`]);
  expect(await json(project, ['task', 'show', 'fix', '--run', 'one'])).toMatchObject({ id: 'fix', runId: one });
  for (const command of ['task retry fix', 'review retry fix']) {
    expect(await project.run(command.split(' '))).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining(`fix is ambiguous; specify one of ${two}/fix, ${one}/fix`),
    });
  }

  project.write('fixed', '');
  expect(await json(project, ['run', 'one.json', '--resume'])).toMatchObject({ run: one, state: 'finished' });
  expect(project.read('ledger')).toBe('one\ntwo\none\n');

  // The bare id now means the task of the only unfinished run.
  await ok(project, ['task', 'retry', 'fix']);
  expect(await ok(project, ['task', 'watch', '--run', two])).toMatch(new RegExp(`^run ${two}: finished$`, 'm'));
  expect(project.read('ledger')).toBe('one\ntwo\none\ntwo\n');
  await ok(project, ['runs', 'delete', one]);
  expect(idsOf(await json(project, ['runs']))).toEqual([two]);
  await allGone(project);
});

test('"task watch --run" names a task that failed before the watch started, and the next command', async () => {
  const project = openProject();
  const tasks = [
    { id: 'early', run: 'exit 3', retries: 0, priority: 'high' },
    { id: 'late', run: 'touch started; until test -e go; do sleep 0.05; done; exit 4', retries: 0 },
  ];
  project.write('plan.json', JSON.stringify({ tasks }));
  const { id } = await json<RunJson>(project, ['run', 'plan.json', '--agents', '1', '--detach']);
  await eventually('the second task to start', () => existsSync(join(project.folder, 'started')));
  const watch = project.start(['task', 'watch', '--run', id]);
  await eventually('the watch to connect', () => watch.stdout().includes('watching run'));
  project.write('go', '');

  const { exitCode, stderr, stdout } = await watch.ended;
  expect(stdout).toMatch(/^needs you\n {2}early \(failed\): exit code 3\n {2}late \(failed\): exit code 4\n/m);
  expect(stdout).toContain(`next: fix the cause, then resume: raft-manager runs resume ${id}\n`);
  expect([exitCode, stderr]).toEqual([1, '']);
});

/** A webhook on the loopback interface. */
async function openWebhook(): Promise<{ readonly url: string; readonly events: Message['events'][number][] }> {
  const events: Message['events'][number][] = [];
  const server = createServer(async (request, response) => {
    events.push(...((await readJson(request)) as Message).events);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, events };
}

test('a detached run outlives its terminal, notifies, and opens a pull request when it is resumed', async () => {
  const repository = new TestRepository();
  repository.commit({ 'a.txt': 'a\n' });
  const origin = join(repository.folder, 'origin.git');
  repository.git('clone', '--quiet', '--bare', '.', origin);
  repository.git('remote', 'add', 'origin', origin);
  const opened = openProject();
  const project = { ...opened, run: (args: readonly string[]) => opened.run(args, { cwd: repository.top }) };
  const { env, folder, read, write } = project;
  installGh(project);
  const { events, url } = await openWebhook();
  const work = `echo b > b.txt; echo x > ${folder}/begun; until [ -s ${folder}/code ]; do sleep 0.05; done; exit $(cat ${folder}/code)`;
  const plan = write(
    'plan.json',
    JSON.stringify({ workspace: 'worktree', tasks: [{ id: 'b', run: work, retries: 0 }] }),
  );

  // The shell leads its own process group, and hangs up on it as a closing terminal does.
  const line = [process.execPath, MAIN, 'run', plan, '--agents', '1', '--detach', '--notify', url];
  const options = { cwd: repository.top, env, detached: true, stdio: 'ignore' } as const;
  const shell = spawn('bash', ['-c', '"$@" && kill -HUP -- -$$', 'bash', ...line], options);
  expect(await once(shell, 'exit')).toEqual([null, 'SIGHUP']);
  await eventually('the task to start', () => read('begun') !== '');

  await ok(project, ['swarm', 'budget', '--run', 'plan', '--budget-usd', '2']);
  const status = await json<{ run: string; runs: RunJson[]; swarm: string }>(project, ['status']);
  const { run: id, runs, swarm } = status;
  expect(status).toMatchObject({ tasks: { running: 1 }, budget: { maxCostUsd: 2 } });
  expect(runs).toMatchObject([{ id, key: swarm, state: 'running' }]);
  const tasks = await json<TaskJson[]>(project, ['task', 'list']);
  expect(tasks).toMatchObject([{ id: 'b', runId: id }]);
  await ok(project, ['reserve', 'b.txt', '--task', `${id}/b`, '--fence', String(tasks[0]?.fence)]);
  expect(await json(project, ['reserve', '--list'])).toMatchObject([{ taskId: 'b', paths: ['b.txt'] }]);

  write('code', '1');
  await allGone(project);
  expect(events).toMatchObject([
    { type: 'task-waits', task: 'b' },
    { type: 'run-ended', state: 'needs-review' },
  ]);

  write('code', '0');
  await ok(project, ['runs', 'resume', id, '--detach', '--pr']);
  await allGone(project);
  expect(events.slice(2)).toMatchObject([{ type: 'run-ended', summary: expect.stringContaining('1 completed') }]);
  expect((await json<RunHistory>(project, ['runs', 'show'])).run).toMatchObject({
    state: 'finished',
    budget: { maxCostUsd: 2 },
    result: { pullRequest: 'https://example.com/acme/app/pull/1' },
  });
  expect(JSON.parse(read('pull-request')).variables.input.body).toContain('### Tasks\n- b\n');
  expect(repository.in(origin, 'show', `raft/${id}/result:b.txt`)).toBe('b');

  // "Land run" on the board merges, although the run was asked for a pull request.
  const board = await startBoard(opened, [], { cwd: repository.top });
  expect(await (await board.send(`/api/runs/${id}/land`, { pr: false })).json()).toMatchObject({ into: 'main' });
  expect(repository.git('show', 'main:b.txt')).toBe('b');
});

test('the top level of a task file supplies the options of its run, unless flags replace them', async () => {
  const repository = new TestRepository();
  repository.commit({ 'a.txt': 'a\n' });
  const opened = openProject();
  const project = { ...opened, run: (args: readonly string[]) => opened.run(args, { cwd: repository.top }) };
  const { events, url } = await openWebhook();
  Object.assign(project.env, { HOOK: url, DATABASE: 'test' });
  const keys = { workspace: 'worktree', agents: 1, budgetUsd: 2, budgetTokens: 5, pr: true, notify: '$HOOK' };
  const checks = { envFrom: ['DATABASE'], verify: 'test "$DATABASE" = test' };
  const tasks = [{ id: 'b', run: 'echo b > b.txt' }];
  const plan = project.write('plan.json', JSON.stringify({ ...keys, ...checks, tasks }));

  // The repository has no remote for a pull request.
  expect(await project.run(['run', plan])).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--pr') });
  await ok(project, ['run', plan, '--no-pr', '--budget-tokens', '7']);
  expect(await json(project, ['runs', 'list'])).toMatchObject([{ budget: { maxCostUsd: 2, maxTokens: 7 } }]);
  expect(events).toMatchObject([{ type: 'run-ended', state: 'finished' }]);
});
