import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { eventually, kill, openProject, type Project, ROOT } from './harness.ts';
import { expectEachCompletedOnce, readHistory } from './history.ts';
import { ask, coordinatorOf, nextLife, runFolder, withClient } from './swarm-view.ts';

const FAN_OUT = join(ROOT, 'examples/fan-out.yaml');
const BLOCKS = Array.from({ length: 200 }, (_, at) => `block-${String(at + 1).padStart(3, '0')}`);

/** One for each of the three instances, and some that wait. */
const HELD = Array.from({ length: 5 }, (_, at) => `held-${at + 1}`);

/** The line of a task that holds the run open after all `others`, until the test writes the file `go`. */
function lastTask(others: readonly string[]): string {
  return `  - { id: last, run: 'until [ -e go ]; do sleep 0.05; done', dependsOn: [${others.join(', ')}] }`;
}

/** Lines that the tasks of `fan-out.yaml` have left so far: task, fence, instance. */
function ledgerOf(project: Project): readonly string[] {
  const [swarm = ''] = readdirSync(join(project.state, 'runs'));
  return project
    .read(join('.raft-manager/work', swarm, 'ledger'))
    .split('\n')
    .slice(0, -1);
}

/**
 * Kills the coordinator's process when `fan-out.yaml` is `after` executions old, and expects the
 * same result as without the loss: every task completed once, under a new coordinator, the killed one back.
 */
export async function killCoordinatorOfFanOut(after: number): Promise<void> {
  const project = openProject();
  const file = project.write('fan-out.yaml', `${readFileSync(FAN_OUT, 'utf8')}${lastTask(BLOCKS)}\n`);
  const run = project.start(['run', file, '--json', '--keep']);
  const folder = await runFolder(project);
  await eventually(`${after} executions`, () => ledgerOf(project).length >= after);
  const killed = await coordinatorOf(folder);
  kill(killed.pid, 'SIGKILL');
  await coordinatorOf(folder, killed);
  const returned = await nextLife(folder, killed);
  await eventually(`${killed.id} to register again`, async () => {
    const { lines } = await ask(folder, { kind: 'log', from: 1, limit: 10_000 });
    return lines.some(({ command }) => JSON.stringify(command).includes(returned.life));
  });
  project.write('go', '');

  const { exitCode, stdout, stderr } = await run.ended;
  expect({ exitCode, stderr }).toEqual({
    exitCode: 0,
    stderr: expect.stringContaining(`${killed.id} exited (signal SIGKILL)`),
  });
  const report = JSON.parse(stdout);
  expect(report.summary).toMatchObject({ completed: BLOCKS.length + 1, failed: 0, cancelled: 0 });
  expect(report.elections).toBeGreaterThanOrEqual(2);
  expect(returned.pid).not.toBe(killed.pid);
  expect(project.processes()).toEqual([]);

  const history = await readHistory(folder);
  expectEachCompletedOnce(history, [...BLOCKS, 'last']);
  expect(history.commands).toContainEqual(
    expect.objectContaining({ kind: 'register', instanceId: killed.id, life: returned.life }),
  );
  expectLedgerMatches(ledgerOf(project), report.tasks.slice(0, BLOCKS.length));
}

/** At-least-once execution, each under a fence of its own; the recorded one is among them. */
function expectLedgerMatches(
  ledger: readonly string[],
  tasks: readonly { readonly id: string; readonly fence: number; readonly agent: string }[],
): void {
  expect(new Set(ledger).size).toBe(ledger.length);
  for (const { id, fence, agent } of tasks) expect(ledger).toContain(`${id} ${fence} ${agent}`);
}

/**
 * Stops the coordinator's process while it works on a task itself, until another instance has finished that
 * task, and lets it go on. Expects a completion with its fence to be rejected, and all else as after a kill.
 */
export async function pauseCoordinator(): Promise<void> {
  const project = openProject();
  const script = 'echo "$TASK_ID $FENCE $AGENT_ID" >>begun; until [ -e go-on ]; do sleep 0.05; done';
  const tasks = HELD.map((id) => `  - { id: ${id}, run: '${script}' }`);
  const file = project.write('held.yaml', `tasks:\n${[...tasks, lastTask(HELD)].join('\n')}\n`);
  const run = project.start(['run', file, '--json', '--keep', '--lease', '2s']);
  const folder = await runFolder(project);
  const paused = await coordinatorOf(folder);
  const { taskId, fence } = await eventually('the coordinator to begin a task', () =>
    begunBy(project, paused.id).at(-1),
  );
  kill(paused.pid, 'SIGSTOP');
  // Its script comes to its end, and it cannot say so.
  project.write('go-on', '');
  const successor = await coordinatorOf(folder, paused);
  // Its lease runs out long before the swarm would take it for gone and give its work back.
  await withClient(folder, successor.id, (client) =>
    eventually(`${taskId} to be completed by another instance`, async () => {
      const task = await client.query({ kind: 'task', id: taskId });
      return task?.state === 'completed' && task.fence !== fence;
    }),
  );
  kill(paused.pid, 'SIGCONT');
  // It sends no completion if it notices the lost lease before the exit of its script, so the test sends one through it.
  await withClient(folder, paused.id, async (client) => {
    const late = client.execute({ kind: 'complete', taskId, fence, output: '', hooks: [] });
    await expect(late).rejects.toMatchObject({ code: 'STALE_FENCE' });
  });
  project.write('go', '');

  const { exitCode, stdout, stderr } = await run.ended;
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  expect(JSON.parse(stdout).summary).toMatchObject({ completed: HELD.length + 1, failed: 0, cancelled: 0 });
  expect(project.processes()).toEqual([]);
  const history = await readHistory(folder);
  expectEachCompletedOnce(history, [...HELD, 'last']);
  const lease = { taskId: `${JSON.parse(stdout).run}/${taskId}`, fence };
  expect(history.commands).toContainEqual(expect.objectContaining({ kind: 'expire', ...lease }));
  expect(history.refusals).toContainEqual({
    code: 'STALE_FENCE',
    command: expect.objectContaining({ kind: 'complete', taskId, fence }),
  });
}

function begunBy(project: Project, instance: string): { readonly taskId: string; readonly fence: number }[] {
  return project
    .read('begun')
    .split('\n')
    .filter((line) => line.endsWith(` ${instance}`))
    .map((line) => {
      const [taskId = '', fence = ''] = line.split(' ');
      return { taskId, fence: Number(fence) };
    });
}
