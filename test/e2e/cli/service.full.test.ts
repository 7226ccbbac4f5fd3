import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { NodeJson } from '#swarm/client/status.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { allGone, eventually, kill, MAIN, openProject, type Project } from '../../support/process/harness.ts';
import { bringUp, killEverything } from '../../support/process/submissions.ts';
import {
  ask,
  coordinatorOf,
  type Found,
  nextLife,
  runFolder,
  statusOf,
  withClient,
} from '../../support/process/swarm-view.ts';

const CRASHES = 5;

test('all processes are killed: the next "up" finds tasks, identities and state as they were', async () => {
  const project = openProject();
  const folder = await bringUp(project);
  const roster = readFileSync(folder.roster, 'utf8');
  for (const id of ['one', 'two']) expect(await addTask(project, id)).toMatchObject({ exitCode: 0 });
  await eventually('both to be completed', async () => (await countsOf(folder)).completed === 2);
  expect(await project.run(['swarm', 'pause', '--reason', 'until later'])).toMatchObject({ exitCode: 0 });
  for (const id of ['three', 'four']) expect(await addTask(project, id)).toMatchObject({ exitCode: 0 });
  const before = await jsonOf(project, ['task', 'list', '--json']);
  await killEverything(project);

  await bringUp(project);
  expect(readFileSync(folder.roster, 'utf8')).toBe(roster);
  expect(await jsonOf(project, ['task', 'list', '--json'])).toEqual(before);
  expect(await statusOf(project)).toMatchObject({ paused: 'until later' });
  await expectEqualState(folder);
  expect(await project.run(['swarm', 'resume'])).toMatchObject({ exitCode: 0 });
  await eventually('the others to be completed', async () => (await countsOf(folder)).completed === 4);
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  await allGone(project);
  expect(await project.run(['status'])).toMatchObject({ exitCode: 3 });
});

test('a swarm that a session has started ends by itself when nothing needs it', async () => {
  const project = openProject();
  const supervisor = project.start(['up', '--foreground', '--temporary', '100ms']);
  expect(await supervisor.ended).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('idle timeout reached'),
  });
  await allGone(project);
});

test('a supervisor keeps running if the process that started it exits before the first election', async () => {
  const project = openProject();
  const supervisor = spawn(process.execPath, [MAIN, 'up', '--foreground', '--agents', '1'], {
    cwd: project.folder,
    env: project.env,
    stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
  });
  const exited = once(supervisor, 'exit');
  supervisor.disconnect();
  let stdout = '';
  supervisor.stdout?.on('data', (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  await eventually('the swarm to be up', () => stdout.includes('up: '));
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  expect(await exited).toEqual([0, null]);
});

test('the script of an instance that was killed ends before another instance runs it again, or while it does', async () => {
  const project = openProject();
  const folder = await bringUp(project);
  const run = 'echo $$ $AGENT_ID >> begun; sleep 600 & wait';
  expect(await project.run(['task', 'add', 'long', '--run', run])).toMatchObject({ exitCode: 0 });
  const begun = (): string[] => project.read('begun').split('\n').slice(0, -1);
  const [script = '', id = ''] = await eventually('the script to run', () => begun()[0]?.split(' '));
  const instance = findEndpoint(folder, id as NodeId)?.pid ?? 0;
  kill(instance, 'SIGKILL');
  await eventually('it to be gone', () => !project.processes().includes(Number(script)));
  await eventually('another one', () => begun().length === 2);
});

test('"down" during tasks counts no extra attempt', async () => {
  const project = openProject();
  const folder = await bringUp(project);
  const run = 'echo $TASK_ATTEMPT >> attempts; [ -e resumed ] || sleep 600';
  for (const id of ['one', 'two'])
    expect(await project.run(['task', 'add', id, '--run', run])).toMatchObject({ exitCode: 0 });
  await eventually('both to run', () => project.read('attempts') === '1\n1\n');
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  project.write('resumed', '');
  await bringUp(project);
  await eventually('both to be completed', async () => (await countsOf(folder)).completed === 2);
  expect(project.read('attempts')).toBe('1\n1\n2\n2\n');
});

test('a script that kills its instance immediately is ended, too', async () => {
  const project = openProject();
  const folder = await bringUp(project);
  const instance = process.platform === 'linux' ? '$(ps -o ppid= -p $PPID)' : '$PPID';
  const run = `if [ -e script ]; then exit 0; fi; echo $$ > script; kill -KILL ${instance}; sleep 600 & wait`;
  expect(await project.run(['task', 'add', 'deadly', '--run', run])).toMatchObject({ exitCode: 0 });
  const script = await eventually('the script to run', () => Number(project.read('script')) || undefined);
  await eventually('it to be gone', () => !project.processes().includes(script));
  await eventually('another attempt to complete the task', async () => (await countsOf(folder)).completed === 1);
});

test('an instance that crashes five times in a minute is reported and left down; the others go on', async () => {
  const project = openProject();
  const folder = await bringUp(project);
  const coordinator = await coordinatorOf(folder);
  const id = loadRoster(folder)
    .nodes.map((node) => node.id as NodeId)
    .find((other) => other !== coordinator.id);
  await crashUntilGivenUp(folder, id as NodeId);
  const log = (): string => readFileSync(join(folder.supervisor, 'supervisor.log'), 'utf8');
  await eventually('the report', () =>
    log().includes(`instance ${id} will not be restarted: crashed ${CRASHES} times within a minute`),
  );
  expect(log().split(`instance ${id} exited (signal SIGKILL); restarting it`)).toHaveLength(CRASHES);

  expect(await addTask(project, 'one')).toMatchObject({ exitCode: 0 });
  await eventually('it to be completed', async () => (await countsOf(folder)).completed === 1);
  const isDown = ({ role }: NodeJson): boolean => role === 'down';
  const { nodes } = await statusOf(project, (status) => status.nodes.filter(isDown).length === 1);
  expect(nodes.find(isDown)?.id).toBe(id);
  // Supervisor and two instances.
  expect(project.processes()).toHaveLength(3);
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  await allGone(project);
  await bringUp(project);
  await eventually('it to be up again', () => findEndpoint(folder, id as NodeId));
});

test('a run whose only instance keeps crashing ends with exit code 3, and --resume completes it', async () => {
  const project = openProject();
  const file = project.write('tasks.yaml', "tasks:\n  - { id: a, run: 'until [ -e go ]; do sleep 0.05; done' }\n");
  const run = project.start(['run', file, '--agents', '1', '--json']);
  const folder = await runFolder(project);
  const { id } = await coordinatorOf(folder);
  await eventually('the task to start', async () => (await countsOf(folder)).running === 1);
  const [{ exitCode, stdout, stderr }] = await Promise.all([run.ended, crashUntilGivenUp(folder, id)]);
  expect({ exitCode, stdout, stderr }).toEqual({
    exitCode: 3,
    stdout: '',
    stderr: expect.stringMatching(/will not be restarted: crashed 5 times.*--resume/s),
  });
  project.write('go', '');
  await allGone(project);
  const resumed = await project.run(['run', '--resume', '--json']);
  expect(resumed).toMatchObject({ exitCode: 0, stderr: '' });
});

async function crashUntilGivenUp(folder: SwarmFolder, id: NodeId): Promise<void> {
  let former: Found | undefined;
  for (let crash = 1; crash <= CRASHES; crash += 1) {
    const current: Found = former === undefined ? await firstLife(folder, id) : await nextLife(folder, former);
    kill(current.pid, 'SIGKILL');
    former = current;
  }
}

function firstLife(folder: SwarmFolder, id: NodeId): Promise<Found> {
  return eventually(`${id} to be up`, () => {
    const endpoint = findEndpoint(folder, id);
    return endpoint === undefined ? undefined : { id, ...endpoint };
  });
}

/** At one index all nodes have one state. */
async function expectEqualState(folder: SwarmFolder): Promise<void> {
  const ids = loadRoster(folder).nodes.map(({ id }) => id);
  const states = await eventually('all nodes to have applied as much', async () => {
    const found = await Promise.all(
      ids.map((id) => withClient(folder, id, (client) => client.query({ kind: 'overview' }))),
    );
    return new Set(found.map(({ appliedIndex }) => appliedIndex)).size === 1 && found;
  });
  expect(new Set(states.map(({ stateHash }) => stateHash)).size).toBe(1);
}

function addTask(project: Project, id: string): Promise<{ readonly exitCode: number | null }> {
  return project.run(['task', 'add', id, '--run', 'echo "$TASK_ID" >>done']);
}

async function countsOf(folder: SwarmFolder): Promise<Readonly<Record<string, number>>> {
  return (await ask(folder, { kind: 'overview' })).counts;
}

async function jsonOf<T>(project: Project, args: readonly string[]): Promise<T> {
  const { exitCode, stdout, stderr } = await project.run(args);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  return JSON.parse(stdout);
}
