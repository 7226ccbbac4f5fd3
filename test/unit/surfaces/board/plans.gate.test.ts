import { expect, onTestFinished, test } from 'vitest';
import { serveBoard } from '#surfaces/board/main.ts';
import type { DraftedPlan, PlanMessage, PlanQuestions } from '#surfaces/board/plan-wire.ts';
import { boardClient } from '../../../support/board/client.ts';
import { jsonLines } from '../../../support/board/json-lines.ts';
import { eventually } from '../../../support/process/harness.ts';
import { openGoalSetting } from '../../../support/runs/goal-setting.ts';
import { testContext } from './context.ts';

async function openBoard() {
  const setting = openGoalSetting();
  const context = { ...testContext(), cwd: setting.repository.top, environment: process.env };
  const board = await serveBoard({ context, by: 'ann', host: '127.0.0.1', port: 0, onTrouble: expect.unreachable });
  onTestFinished(() => board.close());
  const client = boardClient(board.link);
  const last = async (body: object, path = '/api/plans'): Promise<PlanMessage> => {
    const lines = (await (await client.send(path, body)).text()).trim().split('\n');
    return JSON.parse(lines.at(-1) ?? '');
  };
  return { ...setting, ...client, board, last, clients: { executor: setting.executor, planner: setting.planner } };
}

test('a plan is drafted, checked after an edit, and revised by the same planner', async () => {
  const { ask, clients, last, repository } = await openBoard();
  const { plan } = (await last({ ...clients, goal: 'Handle dates' })) as { plan: DraftedPlan };
  expect(plan.choices.map(({ value }) => value)).toEqual([clients.executor, null, 'make test']);
  expect(plan.stages).toMatchObject([[{ id: 'parser', files: ['parser.txt'] }], [{ dependsOn: ['parser'] }]]);

  const edited = { origin: plan.origin, text: plan.text.replace('verify: make test', 'verify: make check') };
  const { choices } = await ask<DraftedPlan>('/api/plan-checks', edited);
  expect(choices).toEqual([...plan.choices.slice(0, 2), expect.objectContaining({ value: 'make check' })]);
  const broken = { text: 'tasks:\n  - id: a\n    promt: x\n' };
  const refused = {
    error: expect.stringMatching(/^plan\.yaml:3:5: /m),
    problems: expect.arrayContaining([{ line: 3, column: 5, message: expect.stringContaining('`promt`') }]),
  };
  for (const path of ['/api/plan-checks', '/api/runs']) expect(await ask(path, broken)).toMatchObject(refused);
  expect(await last({ plan: broken, revision: 'fix it' })).toMatchObject(refused);

  expect(await last({ plan: edited, revision: 'add a changelog' })).toMatchObject({
    plan: { text: expect.stringContaining('make check'), stages: [[{}, { id: 'changelog' }], [{}]] },
  });
  expect(await last({ plan: edited, revision: 'talk nonsense' })).toMatchObject({ code: 'PLANNING_FAILED' });
  expect(repository.git('status', '--porcelain')).toBe('');
});

test('invalid and unauthorized requests start no planner', async () => {
  const { board, clients, project, send } = await openBoard();
  const rows = [
    ['/api/plans', { ...clients, goal: ' ' }],
    ['/api/plans', { ...clients, goal: 'a', from: 'Makefile' }],
    ['/api/plans', { plan: { text: 'a' } }],
    ['/api/plan-checks', { text: 'a', origin: { usage: 1 } }],
    ['/api/runs', { text: 'a', tasks: [] }],
    ['/api/runs', { text: 'a', file: 'Makefile' }],
  ] as const;
  for (const [path, body] of rows) expect([body, (await send(path, body)).status]).toEqual([body, 400]);
  const stranger = boardClient(board.link.replace(/#.*/, '#wrong'));
  expect((await stranger.send('/api/plans', { ...clients, goal: 'a' })).status).toBe(401);
  expect(project.read('planner-message')).toBe('');
});

test('closing the board stops its planner, and waits until its checkout is removed', async () => {
  const { board, clients, isPlanning, repository, send } = await openBoard();
  const messages = jsonLines<PlanMessage>((await send('/api/plans', { ...clients, goal: 'think forever' })).body);
  expect((await messages.next()).value).toEqual({ type: 'progress', text: `Planning with ${clients.planner}…` });
  await eventually('the planner', isPlanning);
  await board.close();
  expect(isPlanning()).toBe(false);
  expect(repository.git('worktree', 'list').split('\n')).toHaveLength(1);
});

test('only a client that opts in gets questions, and it answers them once', async () => {
  const { clients, last, project, send } = await openBoard();
  const request = { ...clients, goal: 'be curious' };
  expect(await last(request)).toMatchObject({ type: 'plan' });
  const { id } = (await last({ ...request, ask: true })) as PlanQuestions;
  const path = `/api/plans/${id}/answers`;
  expect((await send(path, { answers: ['too few'] })).status).toBe(400);
  expect(await last({ answers: ['ISO 8601', ''] }, path)).toMatchObject({ plan: { title: 'Dates' } });
  expect(project.read('planner-message')).toContain('ISO 8601');
  expect((await send(path, { answers: ['', ''] })).status).toBe(404);
});

test('a planner that waits for answers stops when it is cancelled, or when the board closes', async () => {
  const { ask, board, clients, last, repository } = await openBoard();
  const request = { ...clients, goal: 'be curious', ask: true };
  const checkouts = () => repository.git('worktree', 'list').split('\n').length - 1;
  const { id } = (await last(request)) as PlanQuestions;
  await last(request);
  expect(checkouts()).toBe(2);
  await ask(`/api/plans/${id}/cancel`, {});
  await eventually('the removal of a checkout', () => checkouts() === 1);
  await board.close();
  expect(checkouts()).toBe(0);
});
