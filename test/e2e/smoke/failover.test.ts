import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { eventually, kill, ok, openProject } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';
import { write } from '../../support/worktree/repository.ts';

const AGENT_FILE = '.claude/agents/builder.md';
const AGENT = `---
name: builder
description: Builds what it is given
hooks:
  pre: echo "$AGENT_ID starts $TASK_ID with fence $FENCE"
  post: echo "$AGENT_ID ends $TASK_ID, success $SUCCESS"
---
You build.
`;

const INSTANCES = ['builder-1', 'builder-2', 'builder-3'];
/** One for each instance, and two that wait. */
const IDS = ['a', 'b', 'c', 'd', 'e'];

test('three instances of an agent file record every task once, with its hooks, although the coordinator is killed', async () => {
  const project = openProject();
  const work = 'echo "$AGENT_ID $TASK_ID" >> begun; until [ -e go ]; do sleep 0.1; done; echo "built $TASK_ID"';
  write(project.folder, {
    [AGENT_FILE]: AGENT,
    'plan.json': JSON.stringify({ tasks: IDS.map((id) => ({ id, run: work })) }),
  });
  await ok(project, ['trust', AGENT_FILE]);

  const run = project.start(['run', 'plan.json', '--agent-file', AGENT_FILE, '--agents', '3', '--json', '--keep']);
  const folder = await runFolder(project);
  const taskOf = (instance: string) => new RegExp(`^${instance} (.+)$`, 'm').exec(project.read('begun'))?.[1];
  await eventually('every instance to work', () => INSTANCES.every(taskOf));
  const killed = await coordinatorOf(folder);
  const lost = taskOf(killed.id);

  // The supervisor would restart the instance in time for it to win the election.
  run.signal('SIGSTOP');
  kill(killed.pid, 'SIGKILL');
  const elected = await coordinatorOf(folder, killed);
  run.signal('SIGCONT');
  expect(elected.id).not.toBe(killed.id);
  project.write('go', '');

  const { exitCode, stderr, stdout } = await run.ended;
  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toContain(`${killed.id} exited (signal SIGKILL)`);
  const tasks: readonly TaskJson[] = JSON.parse(stdout).tasks;
  expect(tasks.map(({ id }) => id)).toEqual(IDS);
  for (const task of tasks) {
    const { agent, fence, id } = task;
    expect(task).toMatchObject({
      state: 'completed',
      output: `built ${id}\n`,
      failures: 0,
      hooks: [
        { hook: 'pre', outcome: 'succeeded', stdout: `${agent} starts ${id} with fence ${fence}\n` },
        { hook: 'post', outcome: 'succeeded', stdout: `${agent} ends ${id}, success true\n` },
      ],
    });
  }
  expect(tasks.find(({ id }) => id === lost)?.attempts).toBeGreaterThan(1);
  expectEachCompletedOnce(await readHistory(folder), IDS);
  expect(project.processes()).toEqual([]);
});
