/** Released rules that differ by surface and operation. The rows of a table share one swarm. */
import { expect, onTestFinished, test } from 'vitest';
import { messageOf } from '#base/errors/errors.ts';
import { openRun, SwarmClient } from '#index.ts';
import type { PublicRun } from '#runs/read/public-run.ts';
import { startBoard } from '../../support/board/client.ts';
import { eventually, json, ok } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

/** A request rejects with the error message of its surface. */
async function openSurfaces() {
  const project = openRepositoryProject();
  const cwd = project.repository.top;
  await ok(project, ['up', '--agents', '1']);
  const [mcp, board] = await Promise.all([connectMcp(project, { cwd }), startBoard(project, [], { cwd })]);
  const latestRun = async (): Promise<PublicRun> => (await json<[PublicRun]>(project, ['runs', 'list']))[0];
  return {
    latestRun,
    project,
    mcp: mcp.call,
    async cli(...args: readonly string[]): Promise<unknown> {
      const { exitCode, stderr, stdout } = await project.run([...args, '--json']);
      if (exitCode !== 0) throw new Error(stderr);
      return JSON.parse(stdout);
    },
    api: (run: string) => openRun(run, { cwd, dir: project.state, onWarning: () => undefined }),
    async board(path: string, body?: object): Promise<unknown> {
      const response = await board.send(`/api/runs/${path}`, body);
      if (!response.ok) throw new Error(await response.text());
      return response.json();
    },
    /** Returns the id of the run once it has stopped. */
    async runTasks(name: string, tasks: readonly object[], ...flags: readonly string[]): Promise<string> {
      const file = project.write(`${name}.json`, JSON.stringify({ retries: 0, tasks }));
      const { stderr } = await project.run(['run', file, '--agents', '1', ...flags]);
      const run = await latestRun();
      expect(run, stderr).toMatchObject({ id: expect.stringContaining(name) });
      return run.id;
    },
  };
}

test('which task a name means', async () => {
  const { api, board, cli, mcp, project, runTasks } = await openSurfaces();
  const runCommands = (name: string, commands: Readonly<Record<string, boolean>>) =>
    runTasks(
      name,
      Object.entries(commands).map(([id, passes]) => ({ id, title: `${id} of ${name}`, run: String(passes) })),
    );
  const ended = await runCommands('ended', { everywhere: true, reused: true, old: true });
  const first = await runCommands('first', { everywhere: false, reused: true, twice: false, 'failed-once': true });
  const second = await runCommands('second', { twice: false, 'failed-once': false });
  const client = await SwarmClient.connect({ dir: project.state });
  onTestFinished(() => client.close());
  await client.settled(await client.submit([{ id: 'everywhere', title: 'everywhere of default', run: 'true' }]));

  // The tasks are commands, so an answer or a message is rejected once its task is found.
  const requests = {
    'task show': (name: string) => cli('task', 'show', name),
    'task show --run first': (name: string) => cli('task', 'show', name, '--run', 'first'),
    'task tell': (name: string) => cli('task', 'tell', name, 'Hello.'),
    'task revert': (name: string) => cli('task', 'revert', name),
    'review answer': (name: string) => cli('review', 'answer', name, 'Hello.'),
    task_list: (taskId: string) => mcp('task_list', { taskId }),
    task_review: (taskId: string) => mcp('task_review', { taskId, action: 'answer', text: 'Hello.' }),
    'SwarmClient.task': (name: string) => client.task(name),
    'Run.answer in first': async (name: string) => (await api(first)).answer(name, 'Hello.'),
    'board of the default run': (name: string) => board(`default/tasks/${name}`),
    'board of first': (name: string) => board(`${first}/tasks/${name}`),
  };
  const ambiguous = (id: string): string => `task ${id} is ambiguous; specify one of ${second}/${id}, ${first}/${id}`;
  const readers = ['task show', 'task_list', 'SwarmClient.task'] as const;
  const writers = ['task tell', 'task revert', 'task_review'] as const;
  const rows: readonly (readonly [via: readonly (keyof typeof requests)[], name: string, response: string])[] = [
    // The default run comes first, then unfinished runs, then ended runs.
    [[...readers, 'board of the default run'], 'everywhere', 'everywhere of default'],
    [readers, 'reused', 'reused of first'],
    [writers, 'reused', `${first}/reused`],
    [readers, 'old', 'old of ended'],
    [readers, `${ended}/everywhere`, 'everywhere of ended'],
    [[...readers, ...writers, 'review answer'], 'twice', ambiguous('twice')],
    [[...readers, ...writers], 'failed-once', ambiguous('failed-once')],
    // Only `review` ignores the tasks that need no review.
    [['review answer'], 'failed-once', 'cannot answer failed-once in its current state'],
    [['review answer'], 'everywhere', 'cannot answer everywhere in its current state'],
    [['task_review'], 'everywhere', 'cannot answer everywhere: it is completed'],
    [['review answer'], 'old', 'old does not need review: no such task was found in the unfinished runs;'],
    [['task_review'], 'old', `cannot answer ${ended}/old: its run is finished`],
    // Inside a run, other runs do not count.
    [['task show --run first', 'board of first'], 'everywhere', 'everywhere of first'],
    [['Run.answer in first'], 'twice', `cannot answer ${first}/twice in its current state`],
    [['Run.answer in first'], `${second}/twice`, `task ${second}/twice is not in run ${first}`],
    [['task show --run first', 'Run.answer in first'], 'old', `task ${first}/old does not exist`],
    [['board of the default run', 'board of first'], 'old', 'does not exist'],
    // The run in a task's name is never a prefix.
    [[...readers, ...writers], 'first/twice', 'task first/twice does not exist'],
  ];
  for (const [surfaces, name, expected] of rows) {
    for (const via of surfaces) {
      const response = await requests[via](name).then((value) => JSON.stringify(value), messageOf);
      expect.soft(response, `${via}: ${name}`).toContain(expected);
    }
  }
});

test('which changes resume a stopped run', async () => {
  const { api, board, cli, latestRun, mcp, project, runTasks } = await openSurfaces();
  const agent = project.write('agent.sh', 'case $TASK_ID in fails) exit 1 ;; *) echo done ;; esac');
  const tasks = [
    { id: 'done', prompt: 'Succeed.' },
    { id: 'fails', prompt: 'Fail.' },
    { id: 'blocked', prompt: 'Wait.', dependsOn: ['fails'] },
    { id: 'untouched', run: 'false' },
    { id: 'merged', run: 'touch merged', workspace: 'worktree' },
  ];
  const run = await runTasks('plan', tasks, '--executor', `exec: bash ${agent} {promptFile}`);
  const added = { run: 'true', workspace: 'shared' } as const;
  const changes = {
    'task add': () => cli('task', 'add', '--in', run, '--run', 'true', '--workspace', 'shared', 'added'),
    'task tell': () => cli('task', 'tell', 'blocked', 'Hello.'),
    'task retry': () => cli('task', 'retry', 'fails'),
    'task follow-up': () => cli('task', 'follow-up', 'done', 'Again.'),
    'task revert': () => cli('task', 'revert', 'merged', '--no-wait'),
    'review retry': () => cli('review', 'retry', 'fails', '--detach'),
    task_submit: () => mcp('task_submit', { run, tasks: [added] }),
    task_review: () => mcp('task_review', { taskId: 'fails', action: 'retry' }),
    'Run.add': async () => (await api(run)).add([added]),
    'board add': () => board(`${run}/tasks`, added),
    'board retry': () => board(`${run}/tasks/fails/decide`, { choice: 'retry' }),
  };
  // Each row starts where the previous one ends. A stopped run with a task that could start is `interrupted`.
  const rows: readonly { from: PublicRun['state']; change: keyof typeof changes; resumes: boolean }[] = [
    { from: 'needs-review', change: 'task tell', resumes: false },
    { from: 'needs-review', change: 'task retry', resumes: true },
    { from: 'needs-review', change: 'task follow-up', resumes: true },
    { from: 'needs-review', change: 'task add', resumes: false },
    { from: 'interrupted', change: 'task tell', resumes: false },
    { from: 'interrupted', change: 'task retry', resumes: true },
    { from: 'needs-review', change: 'board add', resumes: false },
    { from: 'interrupted', change: 'task follow-up', resumes: true },
    { from: 'needs-review', change: 'board add', resumes: false },
    { from: 'interrupted', change: 'task revert', resumes: true },
    { from: 'needs-review', change: 'task_submit', resumes: false },
    { from: 'interrupted', change: 'task_review', resumes: true },
    { from: 'needs-review', change: 'Run.add', resumes: false },
    { from: 'interrupted', change: 'review retry', resumes: true },
    { from: 'needs-review', change: 'board add', resumes: false },
    { from: 'interrupted', change: 'board retry', resumes: true },
  ];
  const stopped = () =>
    eventually('the run to stop', async () => {
      const current = await latestRun();
      return current.state !== 'running' && current;
    });
  for (const row of rows) {
    const before = await stopped();
    await changes[row.change]();
    expect({ ...row, from: before.state, resumes: (await stopped()).endedAt !== before.endedAt }).toEqual(row);
  }
  // Unlike `runs resume`, none of them retries other tasks.
  expect(await cli('task', 'show', 'untouched')).toMatchObject({ state: 'failed', attempts: 1 });
});
