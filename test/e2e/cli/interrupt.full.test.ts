import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  allGone,
  type Command,
  eventually,
  MAIN,
  ok,
  openProject,
  type Project,
} from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { idsOf } from '../../support/process/members.ts';
import { bringUp } from '../../support/process/submissions.ts';
import { runFolder } from '../../support/process/swarm-view.ts';

const IDS = ['one', 'two', 'three', 'four', 'five', 'six'];

/** Tasks that say when they begin, wait until the test writes `go`, and say when they end. */
function waitingTasks(project: Project): string {
  const script = 'echo "$TASK_ID" >>begun; while [ ! -e go ]; do sleep 0.05; done; echo "$TASK_ID" >>ended';
  const tasks = IDS.map((id) => `  - { id: ${id}, run: '${script}' }`);
  return project.write('waiting.yaml', `tasks:\n${tasks.join('\n')}\n`);
}

/** Starts a run and waits until each of its three instances is in the middle of a task. */
async function startBusyRun(project: Project): Promise<Command> {
  const run = project.start(['run', waitingTasks(project)]);
  await eventually('three tasks to be at work', () => linesOf(project, 'begun').length === 3);
  return run;
}

async function expectResumeToComplete(project: Project): Promise<void> {
  const folder = await runFolder(project);
  project.write('go', '');
  const { exitCode, stdout, stderr } = await project.run(['run', '--resume', '--json', '--keep']);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  expect(JSON.parse(stdout).summary).toMatchObject({ completed: IDS.length, failed: 0, cancelled: 0 });
  expectEachCompletedOnce(await readHistory(folder), IDS);
  expect(linesOf(project, 'ended').sort()).toEqual([...IDS].sort());
}

function linesOf(project: Project, name: string): string[] {
  return project.read(name).split('\n').slice(0, -1);
}

test('Ctrl-C hands back what does not come to an end', async () => {
  const project = openProject();
  const run = await startBusyRun(project);
  run.signal('SIGINT');
  const { exitCode } = await run.ended;
  expect(exitCode).toBe(1);
  expect(project.processes()).toEqual([]);
  await expectResumeToComplete(project);
});

test('Ctrl-C twice ends everything at once, the processes of tasks included', async () => {
  const project = openProject();
  const run = await startBusyRun(project);
  run.signal('SIGINT');
  await eventually('the run to take note', () => run.stdout().includes('stopping'));
  run.signal('SIGINT');
  const { exitCode, stderr } = await run.ended;
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringContaining('raft-manager runs resume ') });
  await allGone(project);
  expect(linesOf(project, 'ended')).toEqual([]);
  await expectResumeToComplete(project);
});

test('instances follow a supervisor that was killed', async () => {
  const project = openProject();
  const run = await startBusyRun(project);
  run.signal('SIGKILL');
  await run.ended;
  await allGone(project);
  expect(linesOf(project, 'ended')).toEqual([]);
  const folder = await runFolder(project);
  for (const id of idsOf(folder)) expect(readFileSync(folder.nodeLog(id), 'utf8')).not.toContain('ERR_IPC');
  await expectResumeToComplete(project);
});

test('an instance stops if its supervisor exited while it was starting', async () => {
  const project = openProject();
  const folder = await bringUp(project, 1);
  await ok(project, ['down']);
  const instance = spawn(process.execPath, [MAIN, 'node', '--swarm', folder.root, '--id', 'raft-manager-1'], {
    cwd: project.folder,
    env: project.env,
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  instance.disconnect();
  expect(await once(instance, 'exit')).toEqual([0, null]);
});

test('a run completes its tasks when the program that reads its output has ended', () => {
  const project = openProject();
  project.write('plan.yaml', "tasks:\n  - { id: one, run: 'sleep 0.2; echo done >>made' }\n");
  const pipe = `"${process.execPath}" "${MAIN}" run plan.yaml --agents 1 | head -c 1 >/dev/null; exit "\${PIPESTATUS[0]}"`;
  const { status } = spawnSync('bash', ['-c', pipe], { cwd: project.folder, env: project.env });
  expect({ status, made: project.read('made') }).toEqual({ status: 0, made: 'done\n' });
});

test('"task watch" ends when no node is left that could tell of the task', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['task', 'add', 'waits', '--prompt', 'x', '--requires', 'nothing-has-this']);
  const watch = project.start(['task', 'watch']);
  let added = 0;
  await eventually('the watch to tell of a task', async () => {
    // It reports only what happens after it has connected.
    added += 1;
    await ok(project, ['task', 'add', `seen-${added}`, '--run', 'true']);
    return watch.stdout().includes('seen');
  });
  const [watched] = await Promise.all([watch.ended, ok(project, ['down'])]);
  expect(watched).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('raft-manager:') });
});
