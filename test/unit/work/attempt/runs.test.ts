import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { startInstance } from '#compose/instance.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { completeClaim } from '#runs/act/claim.ts';
import { execute } from '#swarm/client/task-requests.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { createCrew } from '#swarm/hosting/crew.ts';
import type { Execution } from '#work/executors/port.ts';
import {
  openPlayground,
  type Playground,
  recorded,
  type SmallSwarm,
  startSwarm,
} from '../../../support/claude-code/playground.ts';

/** A run with the one task `t`. Its name is also its key. */
async function startRun({ client }: SmallSwarm, name: string): Promise<void> {
  await client.execute({ kind: 'start-run', key: name, name, taken: [], plan: { settings: '{}' } });
  await execute(client, { kind: 'submit', key: name, tasks: [{ id: `${name}/t`, prompt: 'work' } as TaskSpec] });
}

/** Adds a worker for the run, as its host does. Resolves with the attempt at `t`, which lasts until the test ends. */
async function attemptIn({ project }: Playground, runKey: string): Promise<Execution> {
  const swarm = standingSwarm(project);
  const roster = loadRoster(swarm);
  const id = `${runKey}-worker` as NodeId;
  const folder = createCrew(swarm, runKey, { ...roster, nodes: roster.nodes.map((node) => ({ ...node, id })) });
  let begin: (execution: Execution) => void = () => undefined;
  const begun = new Promise<Execution>((resolve) => {
    begin = resolve;
  });
  const work = async (execution: Execution) => {
    begin(execution);
    await new Promise((resolve) => execution.signal.addEventListener('abort', resolve));
    return { outcome: 'cancelled', exitCode: undefined, reason: undefined, output: '', durationMs: 0 } as const;
  };
  const ignore = (): void => undefined;
  const running = await startInstance({
    folder,
    id,
    runKey,
    version: 'test',
    executor: { name: 'waiting', refuse: () => undefined, execute: work },
    onTrouble: ignore,
    onRoleChanged: ignore,
    onStopped: ignore,
  });
  onTestFinished(async () => {
    await running.instance.drain();
    await running.stop('at-once');
  });
  return begun;
}

test('agents see the tasks of their own run, and the reservations of all runs and sessions', async () => {
  const play = openPlayground();
  const swarm = await startSwarm(play);
  const { client } = swarm;
  await startRun(swarm, 'one');
  await startRun(swarm, 'two');
  const one = await attemptIn(play, 'one');
  const two = await attemptIn(play, 'two');
  expect(one).toMatchObject({ taskId: 't', environment: { TASK_ID: 't', RAFT_MANAGER_RUN: 'one' } });

  const subtask = { id: 'sub', prompt: 'more', dependsOn: ['t'] };
  expect(await one.swarm.submit([subtask], 'same key')).toEqual(['sub']);
  expect(await two.swarm.task('sub')).toBeUndefined();
  expect((await two.swarm.status()).counts).toMatchObject({ running: 1, queued: 0 });
  expect(await two.swarm.submit([subtask], 'same key')).toEqual(['sub']);
  expect(await one.swarm.task('sub')).toMatchObject({ id: 'sub', runId: 'one', dependsOn: ['t'] });
  expect((await client.query({ kind: 'tasks' })).map(({ id }) => id)).toEqual(['one/t', 'two/t', 'one/sub', 'two/sub']);

  const file = join(play.folder, 'src/a.ts');
  const edit = recorded('PreToolUse', { tool_name: 'Edit', tool_input: { file_path: file } });
  const reservation = await one.swarm.reserve(['src/**'], 'exclusive');
  await expect(two.swarm.reserve(['src/a.ts'], 'exclusive')).rejects.toMatchObject({ code: 'RESERVED' });
  expect(await two.swarm.reservationsAround(file, play.folder)).toMatchObject([
    { names: ['src/a.ts'], reservations: [{ holder: one.instanceId }] },
  ]);
  expect((await play.hook(edit)).said).toMatchObject({ hookSpecificOutput: { permissionDecision: 'deny' } });
  await one.swarm.release(reservation);
  expect((await play.hook(edit)).said).toBeUndefined();

  await client.execute({ kind: 'reserve', reservationId: 'r', holder: 'claude-1', paths: ['src'], mode: 'exclusive' });
  await expect(two.swarm.reserve(['src/a.ts'], 'exclusive')).rejects.toThrow('by claude-1');
});

test('a claim by a bare id stays usable when another run adds a task with that id', async () => {
  const play = openPlayground();
  const swarm = await startSwarm(play);
  const { client } = swarm;
  await startRun(swarm, 'one');
  const brief = { kind: 'brief', holders: [], capabilities: [], since: null } as const;
  expect((await client.query(brief)).ready).toBeNull();
  expect((await client.query({ ...brief, runId: 'one' })).ready).toMatchObject({ id: 'one/t' });
  const claimant = { id: 'ann', capabilities: [] };
  const { fence } = await client.execute({ kind: 'claim', requestId: 'r', claimant, taskId: 't' });
  await startRun(swarm, 'two');
  const claim = { taskId: 't', fence };
  expect(await client.execute({ kind: 'renew', tasks: [claim], reservations: [] })).toMatchObject({ stale: [] });
  await completeClaim({ swarm: client, folder: standingSwarm(play.project), environment: {} }, claim, { output: '' });
  expect(await client.query({ kind: 'tasks' })).toMatchObject([{ state: 'completed' }, { state: 'queued' }]);
});
