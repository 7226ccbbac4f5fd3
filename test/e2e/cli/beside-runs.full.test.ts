import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import type { RunJson } from '#domain/run/run.ts';
import { createSwarm } from '#surfaces/api/create-swarm.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import { keeperOf } from '#swarm/hosting/background-swarm.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import {
  allGone,
  type Command,
  eventually,
  json,
  ok,
  openProject,
  type Project,
} from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { standingFolder, taskIn } from '../../support/process/swarm-view.ts';

/** A command that records each of its starts in the file `name`, and ends once the file `until` exists. */
const waiting = (name: string, until: string): string => `echo >>${name}; until [ -e ${until} ]; do sleep 0.1; done`;

function planOf(project: Project, name: string, tasks: Readonly<Record<string, string>>): string[] {
  const file = project.write(
    `${name}.json`,
    JSON.stringify({ tasks: Object.entries(tasks).map(([id, run]) => ({ id, run })) }),
  );
  return ['run', file, '--agents', '1'];
}

/** A run that lasts until the file `name.end` exists. */
async function slowRun(project: Project, name: string): Promise<Command> {
  const run = project.start(planOf(project, name, { slow: waiting(name, `${name}.end`) }));
  await eventually(`run ${name} to work`, () => project.read(name) !== '');
  return run;
}

async function statesOf(project: Project): Promise<readonly string[]> {
  return (await json<RunJson[]>(project, ['runs', 'list'])).map(({ id, state }) => `${id.split('-')[0]} ${state}`);
}

test('up joins a run and takes the swarm over, and down stops no run', async () => {
  const project = openProject();
  const folder = standingFolder(project);
  const first = await slowRun(project, 'first');
  expect(await project.run(['down'])).toMatchObject({
    exitCode: 3,
    stderr: expect.stringMatching(/run (first-\S+) continues; .* "raft-manager stop \1"/),
  });
  expect(await project.run(['up', '--port', '7101'])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--port cannot change while a run uses'),
  });
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['task', 'add', 'own', '--run', waiting('own', 'own.end')]);
  await eventually('the task to start', () => project.read('own') !== '');

  project.write('first.end', '');
  expect(await first.ended).toMatchObject({ exitCode: 0 });
  await eventually('up to supervise', () => supervisorOf(folder) === keeperOf(folder));
  await ok(project, ['task', 'add', 'later', '--run', 'true']);
  expect(await taskIn(project, 'later', 'completed')).toMatchObject({ agent: 'raft-manager-1' });
  project.write('own.end', '');
  await taskIn(project, 'own', 'completed');
  expect(project.read('own')).toBe('\n');
  await eventually('the stand-in to leave', () => readdirSync(folder.crews).length === 0);

  const second = await slowRun(project, 'second');
  expect(await ok(project, ['down'])).toMatch(/^down: .*\nrun second-\S+ continues/);
  project.write('second.end', '');
  expect(await second.ended).toMatchObject({ exitCode: 0 });
  await allGone(project);
});

test('an agent helps a run, and a session gets a temporary swarm that outlasts it', async () => {
  const project = openProject();
  const folder = standingFolder(project);
  const run = project.start(planOf(project, 'pair', { a: waiting('a', 'end'), b: waiting('b', 'end') }));
  await eventually('the first task', () => project.read('a') !== '');
  const agent = project.start(['agent', DEFAULT_AGENT, '--name', 'helper']);
  await eventually('the agent to take the second task', () => project.read('b') !== '');
  const session = await connectMcp(project);
  await eventually('a temporary swarm', () => existsSync(folder.temporary));
  project.write('end', '');
  expect(await run.ended).toMatchObject({ exitCode: 0 });
  await session.call('task_submit', { key: 'k', tasks: [{ id: 'later', run: 'true' }] });
  await taskIn(project, 'later', 'completed');
  expect(existsSync(folder.implicit)).toBe(false);
  agent.signal('SIGTERM');
  await Promise.all([agent.ended, session.close()]);
  await ok(project, ['down']);
  await allGone(project);
});

test('after runs, restore keeps them, and up gives their swarm another shape', async () => {
  const [project, other] = [openProject(), openProject()];
  const folder = standingFolder(project);
  const backup = join(other.folder, 'swarm.backup');
  await ok(project, planOf(project, 'done', { a: 'true' }));
  expect(await project.run(planOf(project, 'open', { a: 'test -e fixed' }))).toMatchObject({ exitCode: 1 });
  expect(await project.run(['doctor'])).toMatchObject({ exitCode: 0 });

  await ok(other, planOf(other, 'theirs', { a: 'true' }));
  await ok(other, ['security', 'init']);
  const occupant = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void occupant.close());
  await once(occupant, 'listening');
  const { port } = occupant.address() as AddressInfo;
  expect(await other.run(['up', '--agents', '1', '--port', String(port)])).toMatchObject({ exitCode: 2 });
  await ok(other, ['up', '--agents', '1', '--max-turns', '3']);
  const theirs = standingFolder(other);
  expect([isSecured(theirs), existsSync(theirs.implicit), loadRoster(theirs).maxTurns]).toEqual([true, false, 3]);
  await ok(other, ['backup', backup]);
  await ok(other, ['down']);

  await ok(project, ['restore', backup]);
  expect(existsSync(folder.implicit)).toBe(false);
  project.write('fixed', '');
  await ok(project, ['run', '--resume']);
  expect(await statesOf(project)).toEqual(['theirs finished', 'open finished', 'done finished']);
  await Promise.all([allGone(project), allGone(other)]);
});

test('createSwarm replaces the instances of a run, and keeps its history', async () => {
  const project = openProject();
  await ok(project, planOf(project, 'done', { a: 'true' }));
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', project.env.RAFT_MANAGER_TRUST_DIR);
  onTestFinished(() => void vi.unstubAllEnvs());
  const swarm = await createSwarm({ dir: project.state, instances: 2 });
  expect(swarm.instances).toHaveLength(2);
  expect(await swarm.client.query({ kind: 'runs' })).toMatchObject([{ state: 'finished' }]);
  await swarm.stop();
});
