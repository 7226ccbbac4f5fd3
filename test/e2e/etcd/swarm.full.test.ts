import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { eventually, json, kill, ok, openProject, type Project, ROOT } from '../../support/process/harness.ts';
import { statusOf } from '../../support/process/swarm-view.ts';

let etcd: EtcdMembers;
beforeAll(async () => {
  etcd = await EtcdMembers.start();
});
afterAll(() => etcd.stop());

const tasksOf = (project: Project) => json<readonly TaskJson[]>(project, ['task', 'list']);
const done = (tasks: readonly TaskJson[]): number => tasks.filter(({ state }) => state === 'completed').length;

test('the example of a release is completed, and leaves nothing in etcd', async () => {
  const project = openProject();
  const run = project.start(['run', 'examples/release.yaml', '--engine', etcd.engine], { cwd: ROOT });
  const { exitCode, stdout } = await run.ended;
  expect({ exitCode, stdout }).toEqual({
    exitCode: 0,
    stdout: expect.stringMatching(/^16 completed in /m),
  });
  const everything = { key: Buffer.from('raft-manager/').toString('base64'), range_end: 'AA==', count_only: true };
  expect((await etcd.operate('kv/range', everything)).count).toBeUndefined();
});

test('200 tasks are done once each while the leader of etcd and the coordinator are killed', async () => {
  const project = openProject({ RAFT_MANAGER_ENGINE: etcd.engine });
  await ok(project, ['up']);
  const tasks = Array.from({ length: 200 }, (_, at) => ({ id: `t${at}`, run: `echo ${at}; sleep 0.05` }));
  await ok(project, ['task', 'add', '--file', project.write('tasks.json', JSON.stringify({ tasks }))]);
  await eventually('the first tasks', async () => done(await tasksOf(project)) > 20);
  const leader = await etcd.ready();
  await etcd.kill(leader);
  const { coordinator, nodes } = await statusOf(project);
  const killed = nodes.find(({ id }) => id === coordinator)?.pid ?? 0;
  kill(killed, 'SIGKILL');
  const all = await eventually('all tasks', async () => {
    const found = await tasksOf(project);
    return done(found) === 200 && found;
  });
  etcd.run(leader);
  expect(new Set(all.map(({ id }) => id)).size).toBe(200);
  for (const { id, output } of all) expect(output).toBe(`${id.slice(1)}\n`);
  // Each task has one completion in the log that was accepted, under its last fence.
  const log = (await ok(project, ['log', '--json'])).split('\n').map((line) => JSON.parse(line));
  const completions = log.filter(({ command }) => command?.kind === 'complete');
  const fences = new Map(all.map(({ fence, id }) => [id, fence]));
  const accepted = completions.filter(({ command }) => command.fence === fences.get(command.taskId));
  expect(new Set(accepted.map(({ command }) => command.taskId)).size).toBe(200);
  await statusOf(project, (status) => status.nodes.every(({ pid, role }) => pid !== killed && role !== 'down'));
  expect(await ok(project, ['verify', '--full'])).toContain('3 of 3 members match');
});

test('agents keep their work while etcd is away for a minute, and nothing is decided', async () => {
  const project = openProject({ RAFT_MANAGER_ENGINE: etcd.engine });
  await ok(project, ['up']);
  const [task] = await json<readonly TaskJson[]>(project, ['task', 'add', '--run', 'sleep 65; echo done']).then((one) =>
    [one].flat(),
  );
  await eventually('its start', async () => (await tasksOf(project))[0]?.state === 'running');
  await Promise.all(etcd.members.map(({ name }) => etcd.kill(name)));
  const away = performance.now();
  const refused = await project.run(['task', 'add', '--run', 'echo no']);
  expect(refused.exitCode).toBe(3);
  expect(refused.stderr).toMatch(/^raft-manager: [^\n]+\n$/);
  // Its exit code says that there is no quorum.
  await eventually('the loss of the coordinator', async () => (await project.run(['status'])).exitCode === 3);
  // What is tested is a time.
  await delay(60_000 - (performance.now() - away));
  for (const { name } of etcd.members) etcd.run(name);
  await etcd.ready();
  const ended = await eventually('its end', async () => {
    return (await tasksOf(project)).find(({ id, state }) => id === task?.id && state === 'completed');
  });
  expect(ended).toMatchObject({ attempts: 1, losses: 0, output: 'done\n' });
  await ok(project, ['task', 'add', '--run', 'echo after']);
});

test('a backup of the built-in log continues in etcd', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['task', 'add', '--run', 'echo early']);
  await eventually('the task', async () => done(await tasksOf(project)) === 1);
  await ok(project, ['backup', 'one.backup']);
  await ok(project, ['down']);
  const moved = openProject();
  await ok(moved, ['restore', `${project.folder}/one.backup`, '--engine', etcd.engine]);
  await ok(moved, ['up']);
  await ok(moved, ['task', 'add', '--run', 'echo late']);
  await eventually('both tasks', async () => done(await tasksOf(moved)) === 2);
  const [early, late] = [...(await tasksOf(moved))].sort((a, b) => a.submittedIndex - b.submittedIndex);
  expect([early?.output, late?.output]).toEqual(['early\n', 'late\n']);
  expect(late?.submittedIndex).toBeGreaterThan(early?.finishedIndex ?? Number.POSITIVE_INFINITY);
  expect(await ok(moved, ['status'])).toContain(`log in ${etcd.engine}`);
});
