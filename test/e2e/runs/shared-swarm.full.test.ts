import { cpSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { allGone, eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';
import { bringUp } from '../../support/process/submissions.ts';
import { ask, standingFolder, statusOf } from '../../support/process/swarm-view.ts';

/** Its task records its run and its agent, and waits for a file with the name of the run. */
const PLAN = `tasks:
  - { id: work, run: 'echo "$RAFT_MANAGER_RUN $AGENT_ID" >>started; until [ -e "$RAFT_MANAGER_RUN" ]; do sleep 0.05; done' }
`;

/** Starts a run of `PLAN`, and resolves when its task is running. */
async function startWaiting(project: Project, ...flags: readonly string[]) {
  const lines = () => project.read('started').split('\n').slice(0, -1);
  const before = lines().length;
  const command = project.start(['run', project.write('plan.yaml', PLAN), '--agents', '1', '--json', ...flags]);
  const [id = '', agent = ''] = (await eventually('the task to start', () => lines()[before])).split(' ');
  return { agent, command, id, finish: () => project.write(id, '') };
}

const statesOf = async (project: Project) =>
  Object.fromEntries((await json<RunJson[]>(project, ['runs', 'list'])).map(({ id, state }) => [id, state]));

test.each(['finishes', 'is killed'])('a second run of a file keeps its attempt when the first run %s', async (end) => {
  const project = openProject();
  const first = await startWaiting(project);
  const second = await startWaiting(project);
  expect(second.id).not.toBe(first.id);
  expect((await statusOf(project)).nodes).toMatchObject([
    { id: first.agent, voter: true },
    { id: second.agent, voter: false },
  ]);

  if (end === 'finishes') first.finish();
  else first.command.signal('SIGKILL');
  await first.command.ended;
  expect(await statesOf(project)).toEqual({
    [first.id]: end === 'finishes' ? 'finished' : 'interrupted',
    [second.id]: 'running',
  });
  second.finish();
  const { exitCode, stdout } = await second.command.ended;
  expect([exitCode, JSON.parse(stdout).tasks]).toMatchObject([0, [{ id: 'work', state: 'completed', attempts: 1 }]]);
  await allGone(project);
  expect(project.read('started').trim().split('\n')).toHaveLength(2);
  expect(readdirSync(standingFolder(project).crews)).toEqual([]);
});

test('a run wakes no other tasks, and the history survives a change of the swarm', async () => {
  const project = openProject();
  const failing = project.write('failing.yaml', "tasks: [{ id: a, run: 'echo x >>tried; false', retries: 0 }]");
  const other = project.write('other.yaml', "tasks: [{ id: a, run: 'true' }]");
  expect(await project.run(['run', failing, '--agents', '1'])).toMatchObject({ exitCode: 1 });
  await ok(project, ['run', other, '--agents', '2']);
  expect(loadRoster(standingFolder(project)).nodes).toHaveLength(2);
  expect(Object.values(await statesOf(project))).toEqual(['finished', 'needs-review']);
  expect(project.read('tried')).toBe('x\n');
  expect(readdirSync(project.state).filter((name) => name.startsWith('before-recovery'))).toEqual([]);
});

test('a run uses the stopped swarm of up without starting its tasks', async () => {
  const project = openProject();
  const folder = await bringUp(project, 1);
  await ok(project, ['swarm', 'pause']);
  await ok(project, ['task', 'add', 'later', '--run', 'touch later']);
  await ok(project, ['down']);
  const roster = loadRoster(folder);
  const run = await startWaiting(project);
  await ok(project, ['reserve', 'src/**', '--as', 'someone']);
  expect(await ask(folder, { kind: 'reservations' })).toMatchObject([{ holder: 'someone' }]);
  run.finish();
  expect(await run.command.ended).toMatchObject({ exitCode: 0, stderr: '' });
  expect([project.processes(), existsSync(join(project.folder, 'later'))]).toEqual([[], false]);
  expect(loadRoster(folder)).toEqual(roster);
});

test('a run whose flags conflict with the swarm gets its own, says so, and is still listed', async () => {
  const project = openProject();
  await bringUp(project, 1);
  const run = await startWaiting(project, '--verify-every', '5m');
  expect(await statesOf(project)).toEqual({ [run.id]: 'running' });
  expect(await ask(standingFolder(project), { kind: 'runs' })).toEqual([]);
  run.finish();
  const { exitCode, stderr, stdout } = await run.command.ended;
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining('separate swarm, because --verify-every conflicts')]);
  const directory = join(project.state, 'runs', JSON.parse(stdout).swarm);
  expect(readdirSync(directory)).toEqual(['history.json']);
  expect(await json(project, ['task', 'show', `${run.id}/work`])).toMatchObject({ state: 'completed' });

  // Its tasks have commands that landing would run, so an unmarked copy is not trusted.
  const copy = join(project.folder, 'unpacked');
  cpSync(join(project.state, 'runs'), join(copy, 'runs'), { recursive: true });
  expect(await project.run(['runs', 'list', '--dir', copy])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('DATA_FOREIGN'),
  });
  await ok(project, ['runs', 'delete', run.id]);
  expect([await statesOf(project), existsSync(directory)]).toEqual([{}, false]);
});
