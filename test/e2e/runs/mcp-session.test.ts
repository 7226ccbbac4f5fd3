import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { withClient } from '#swarm/client/client.ts';
import { execute } from '#swarm/client/task-requests.ts';
import { eventually, MAIN, ok, openProject } from '../../support/process/harness.ts';
import { connectMcp, type McpClient, type Taken } from '../../support/process/mcp-client.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

interface Shown {
  readonly run: string;
  readonly state: string;
  readonly cursor: number;
  readonly next: string;
  readonly tasks: readonly { readonly taskId: string; readonly state: string; readonly reason: string }[];
}

/** Waits from event to event, as a model does. */
async function untilStopped(session: McpClient, from: Pick<Shown, 'cursor' | 'run'>): Promise<Shown> {
  const shown = await session.call<Shown>('run_status', { run: from.run, after: from.cursor });
  return shown.state === 'running' ? untilStopped(session, shown) : shown;
}

test("a session's run obeys the swarm's pause and budget, and its tasks cannot accept their work", async () => {
  const repository = new TestRepository();
  const project = openProject();
  const cli = `"${process.execPath}" "${MAIN}"`;
  const attempts = ['review approve session', 'task approve session', 'runs land "$RAFT_MANAGER_RUN"'];
  const record = attempts.map((args) => `${cli} ${args} 2>> "${project.folder}/rejected" || true`).join('; ');
  const tasks = [
    { id: 'session', run: 'true', envFrom: ['AI_AGENT'], retries: 0 },
    { id: 'inside', run: `${record}; echo done > inside.txt` },
  ];
  repository.commit({ 'plan.json': JSON.stringify({ workspace: 'worktree', tasks }) });
  await ok({ run: (args) => project.run(args, { cwd: repository.top }) }, ['up', '--agents', '1', '--budget-usd', '5']);
  const session = await connectMcp(project, { cwd: repository.top, environment: { AI_AGENT: 'a-session' } });

  const stopped = await untilStopped(session, await session.call('run_start', { file: 'plan.json', agents: 1 }));
  const { run } = stopped;
  expect(stopped).toMatchObject({
    state: 'needs-review',
    next: expect.stringContaining(`task_review with taskId "${run}/session"`),
    tasks: [{ reason: expect.stringContaining('AI_AGENT is not set') }, { state: 'completed' }],
  });
  expect(project.read('rejected').match(/a task of run \S+ cannot \w+/g)).toEqual(
    ['approve', 'approve', 'land'].map((action) => `a task of run ${run} cannot ${action}`),
  );
  const { contents } = await session.client.readResource({ uri: `swarm://tasks/${run}/inside` });
  expect(contents).toMatchObject([{ text: expect.stringContaining('"merged":true') }]);

  const drop = { taskId: `${run}/session`, action: 'drop' };
  await ok(project, ['swarm', 'pause']);
  expect(await session.text('run_update', { run, action: 'resume' })).toMatch(/^PAUSED/);
  expect(await session.text('task_review', drop)).toMatch(/^PAUSED/);
  await ok(project, ['swarm', 'resume']);

  await session.call('task_submit', { tasks: [{ id: 'costly', prompt: 'Spend.' }] });
  await withClient(
    { folder: swarmFolder(join(project.state, 'swarm')), name: 'test', version: 'test' },
    async (client) => {
      const claimant = { id: 'spender', capabilities: [] };
      const { fence, taskId } = await execute(client, { kind: 'claim', requestId: 'r', claimant, taskId: 'costly' });
      const usage = { ...NO_USAGE, costMicros: 5_000_000 };
      await execute(client, { kind: 'complete', taskId, fence, usage, output: '', hooks: [] });
    },
  );
  expect(await session.text('run_update', { run, action: 'resume' })).toMatch(
    /^BUDGET_EXHAUSTED.*\$5.00 are spent in the swarm/,
  );
  expect(await session.text('run_start', { file: 'plan.json' })).toMatch(/^BUDGET_EXHAUSTED/);
});

test('a session that joins the swarm of a run names its tasks in full, and keeps its own tasks apart', async () => {
  const project = openProject();
  const tasks = [
    { id: 'busy', run: 'touch started; until [ -e go ]; do sleep 0.05; done', priority: 'high' },
    { id: 'spare', run: 'true' },
  ];
  const run = project.start(['run', project.write('plan.json', JSON.stringify({ tasks })), '--agents', '1']);
  await eventually('the first task', () => existsSync(join(project.folder, 'started')));
  const session = await connectMcp(project);
  const submitted = await session.call('task_submit', { tasks: [{ id: 'mine', prompt: 'Later.' }] });
  expect(submitted).toMatchObject({ taskIds: ['mine'] });
  const { runs } = await session.call<{ runs: readonly Shown[] }>('run_status');
  const taskId = `${runs[0]?.run}/spare`;
  const { task } = await session.call<Taken>('task_next', { taskId });
  expect(await session.call('task_list', { taskId })).toMatchObject({ tasks: [{ taskId, state: 'running' }] });
  await session.call('task_update', { taskId: task?.taskId, fence: task?.fence, action: 'complete' });
  project.write('go', '');
  expect(await run.ended).toMatchObject({ exitCode: 0 });
  expect(await session.call('task_list', { state: ['queued'] })).toMatchObject({ tasks: [{ taskId: 'mine' }] });
});

test('attachments reach every agent of a goal, and only a met goal lands, with the verification of its commit', async () => {
  const repository = new TestRepository('project', { 'README.md': 'Greeter' });
  const project = openProject();
  const agent = project.write(
    'agent.sh',
    `out=${project.folder}
    case $TASK_ID in
      check*) cp "$1" $out/tester; [ -e fixed.txt ] && status=met || status=unmet
        echo "VERDICT $RAFT_REVIEW_ID: {\\"criteria\\": [{\\"id\\": \\"c1\\", \\"status\\": \\"$status\\", \\"evidence\\": \\"ran it\\"}]}" ;;
      replan*) cp "$1" $out/planner; echo '{"summary": "Ask the user.", "tasks": []}' ;;
      *) if [ -n "$RAFT_REVIEW_ID" ]; then
           cp "$1" $out/reviewer; echo "VERDICT $RAFT_REVIEW_ID: {\\"verdict\\": \\"approve\\", \\"summary\\": \\"Fine.\\"}"
         else cp "$1" $out/$TASK_ID; echo hello > $TASK_ID.txt; echo Wrote it.; fi ;;
    esac`,
  );
  write(repository.top, { 'spec.md': `${'A requirement.\n'.repeat(3_000)}Be polite.`, 'hint.md': 'Be brief.' });
  const session = await connectMcp(project, {
    args: ['--executor', `exec: bash ${agent} {promptFile}`],
    cwd: repository.top,
  });
  const tasks = [{ id: 'greet', prompt: 'Greet.', attachments: ['hint.md'], review: true }];
  const goal = { title: 'Greeting', criteria: ['It greets.'], assumptions: ['English'], attachments: ['spec.md'] };
  const verify = 'test -d .';
  const parked = await untilStopped(session, await session.call('run_start', { ...goal, tasks, verify, agents: 1 }));
  const { run } = parked;
  expect(parked).toMatchObject({ state: 'needs-review', goal: { title: 'Greeting', status: 'unmet' } });
  expect(parked.tasks).toContainEqual(expect.objectContaining({ summary: 'Wrote it.', commit: expect.any(String) }));
  expect(await session.text('run_land', { run })).toMatch(/^GOAL_UNMET.*raft-manager land/);

  write(repository.top, { 'spec.md': 'Edited.' });
  await session.call('task_submit', { run, tasks: [{ id: 'fixed', prompt: 'Fix.', attachments: ['hint.md'] }] });
  const finished = await untilStopped(session, await session.call('run_update', { run, action: 'resume' }));
  expect(finished).toMatchObject({ state: 'finished', goal: { status: 'met' } });
  for (const name of ['greet', 'reviewer', 'fixed']) expect(project.read(name), name).toMatch(/Be brief.*Be polite/s);
  for (const name of ['tester', 'planner']) expect(project.read(name), name).toContain('Be polite.');

  for (const name of ['spec.md', 'hint.md']) rmSync(join(repository.top, name));
  repository.commit({ 'later.txt': 'The target has moved.' });
  const landed = await session.call('run_land', { run });
  expect(landed).toMatchObject({
    commit: repository.git('rev-parse', 'HEAD'),
    verification: { passed: true, command: verify },
  });
  expect(repository.git('ls-files', 'spec.md', 'hint.md')).toBe('');
});

test("a session's tasks inherit the second pass of a run, and it cannot remove that", async () => {
  const repository = new TestRepository('project', { 'README.md': 'Greeter' });
  const project = openProject();
  const task = { id: 'greet', prompt: 'Greet.' };
  const writePlan = (keys: object): void =>
    write(repository.top, { 'plan.json': JSON.stringify({ workspace: 'worktree', tasks: [task], ...keys }) });
  writePlan({ secondPass: true });
  const args = ['--executor', 'exec: echo "QUESTION: Whom?"'];
  const session = await connectMcp(project, { args, cwd: repository.top });
  const { run } = await untilStopped(session, await session.call('run_start', { file: 'plan.json', agents: 1 }));

  const refusal = /^BAD_INPUT.*overrides `secondPass` of the run/;
  for (const keys of [{}, { secondPass: true, tasks: [{ ...task, secondPass: false }] }]) {
    writePlan(keys);
    expect(await session.text('run_update', { run, action: 'resume' })).toMatch(refusal);
  }
  for (const keys of [{ secondPass: false }, { workspace: 'shared' }])
    expect(await session.text('task_submit', { run, tasks: [{ prompt: 'Wave.', ...keys }] })).toMatch(refusal);
  const added = await session.call('task_submit', { run, tasks: [{ id: 'wave', prompt: 'Wave.' }] });
  expect(added).toMatchObject({ taskIds: [`${run}/wave`] });
});
