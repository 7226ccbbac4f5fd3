import { rmSync } from 'node:fs';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { startBoard } from '../../support/board/client.ts';
import { card, FOOT, runEntry, startScriptedServer } from '../../support/board/scripted-server.ts';
import { eventually } from '../../support/process/harness.ts';
import { openGoalSetting } from '../../support/runs/goal-setting.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();
const NARROW = { viewport: { width: 360, height: 740 } };

async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults;
  expect(violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))).toEqual([]);
  const overflowing = await page
    .locator('dialog, .goal, .head, .summary')
    .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.className));
  expect(overflowing).toEqual([]);
}

test('a goal is planned, edited, revised and started', async () => {
  const { executor, isPlanning, planner, project, repository } = openGoalSetting();
  const hold = project.write('hold', '');
  const board = await startBoard(project, [], { cwd: repository.top });
  const page = await open(board.link, NARROW);
  const dialog = page.getByRole('dialog');
  const press = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  await page.getByText('No swarm is running.').waitFor();
  await page.keyboard.press('o');
  await dialog.getByLabel('Goal', { exact: true }).fill('think forever');
  await dialog.getByText('Options').click();
  await dialog.getByLabel('Client (default').fill(executor);
  await dialog.getByLabel('Planner').fill(planner);
  await page.keyboard.press('Control+Enter');
  await dialog.getByRole('status').getByText('reading <i>the repository</i>').waitFor();
  await expectAccessible(page);
  await press('Cancel planning');
  await dialog.getByRole('alert').getByText('Planning was cancelled.').waitFor();
  await eventually('the exit of the planner', () => !isPlanning());

  await dialog.getByLabel('Goal', { exact: true }).fill('Handle <u>dates</u>');
  await press('Plan');
  await dialog.getByRole('heading', { name: 'Handle <u>dates</u>' }).waitFor();
  await dialog.getByText('docs, after parser').waitFor();
  expect(await dialog.locator('dl').textContent()).toMatch(/Setupnone .+Verifymake test /);
  await dialog.locator('summary', { hasText: 'Parse <b>dates</b>' }).click();
  await expectAccessible(page);

  await dialog.getByText('Edit the task file').click();
  const file = dialog.getByLabel('Task file');
  const text = await file.inputValue();
  const broken = text.replace('review: true', 'reviw: false');
  await file.fill(broken);
  await press('Start run');
  await dialog.getByRole('button', { name: /^Line \d+, column 1$/ }).click();
  expect(await file.evaluate((field) => Reflect.get(field, 'selectionStart'))).toBe(broken.indexOf('reviw'));
  await expectAccessible(page);
  await page.reload();
  await page.getByRole('button', { name: 'Plan a goal' }).click();
  await dialog.getByText('Edit the task file').click();
  expect(await file.inputValue()).toBe(broken);
  await file.fill(text.replace('verify: make test', 'verify: test -f Makefile'));
  await press('Check edits');
  await dialog.locator('dl').getByText('test -f Makefile').waitFor();

  await dialog.getByLabel('Describe a change').fill('add a changelog');
  await press('Revise');
  await dialog.getByText('Stage 1: 2 tasks in parallel').waitFor();
  await page.setViewportSize({ width: 1440, height: 900 });
  await expectAccessible(page);
  await file.fill((await file.inputValue()).replace('review: true', 'review: false'));
  await dialog.getByLabel('Budget').fill('lots');
  await press('Start run');
  await dialog.getByRole('alert').getByText('must be a positive number').waitFor();
  await dialog.getByLabel('Budget').fill('2.5');
  await press('Start run');
  // The scripted agent reports no costs.
  await dialog.getByRole('alert').getByText('cannot measure the budget').waitFor();
  await dialog.getByLabel('Budget').fill('');
  await press('Start run');
  const head = page.getByRole('region', { name: 'Run', exact: true });
  await head.getByRole('heading', { name: 'Handle <u>dates</u>' }).waitFor();
  await page.locator('[data-column="at-work"] [data-task="changelog"]').waitFor();
  await page.locator('[data-column="ready"] [data-task="docs"]').click();
  await page.getByRole('tabpanel').getByText('Handle <u>dates</u>').waitFor();
  await page.getByRole('tabpanel').getByText('docs.txt').waitFor();
  await expectAccessible(page);
  rmSync(hold);
  await eventually('the end of the run', () => project.processes().every((pid) => pid === board.command.pid));
  board.command.signal('SIGINT');
  expect(await board.command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});

test('a message is pending until the agent receives it', async () => {
  const { executor, project, repository } = openGoalSetting();
  const hold = project.write('hold', '');
  const board = await startBoard(project, [], { cwd: repository.top });
  const tasks = [{ id: 'parser', prompt: 'Write a parser.' }];
  await board.ask('/api/runs', { tasks, executor, agents: 1, workspace: 'worktree' });
  const page = await open(board.link, { ...NARROW, colorScheme: 'dark' });
  await page.getByRole('navigation', { name: 'Columns' }).getByRole('button', { name: 'Running' }).click();
  await page.locator('[data-task="parser"]', { hasText: /^Write a parserworking/ }).click();
  await page.getByLabel('Message to the agent').fill('STOP, <b>wrong</b> file');
  await page.getByLabel('Interrupt the running tool').check();
  await page.keyboard.press('Control+Enter');
  await page.getByText(/pending; .*after its current turn.*cannot be interrupted/).waitFor();
  await page.getByRole('tab', { name: 'Task' }).click();
  const message = page.getByRole('listitem').filter({ hasText: 'STOP, <b>wrong</b> file' });
  await message.getByText('interrupt · pending').waitFor();
  await expectAccessible(page);

  rmSync(hold);
  await message.getByText('delivered at').waitFor();
  await page.locator('[data-column="done"] [data-task="parser"]').waitFor({ state: 'attached' });
  expect(repository.git('show', `${repository.merges().result}:parser.txt`)).toContain('STOP, ');
});

const TESTER = `const criteria = [{ id: 'parses', status: 'unmet', evidence: 'It printed <b>NaN</b>.' }];
console.log('VERDICT ' + process.env.RAFT_REVIEW_ID + ': ' + JSON.stringify({ criteria, findings: [{ summary: 'Leap years', evidence: 'ran it', kind: 'older-fault', severity: 'high' }] }));`;

test('questions survive a reload, edited criteria reach the run, and an unmet result lands once it is accepted', async () => {
  const { executor, planner, project, repository } = openGoalSetting();
  const board = await startBoard(project, [], { cwd: repository.top });
  const page = await open(board.link);
  // The page starts the default number of instances, and one is enough.
  await page.route('**/api/runs', (route) =>
    route.continue({ postData: { ...route.request().postDataJSON(), agents: 1 } }),
  );
  const dialog = page.getByRole('dialog');
  const press = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  await page.getByRole('button', { name: 'Plan a goal' }).click();
  await dialog.getByLabel('Goal', { exact: true }).fill('be curious');
  await dialog.getByText('Options').click();
  await dialog.getByLabel('Client (default').fill(executor);
  await dialog.getByLabel('Planner').fill(planner);
  await press('Plan');
  await dialog.getByRole('button', { name: 'Skip questions' }).waitFor();
  await press('Cancel planning');
  await press('Plan');
  await dialog.getByLabel('Which <b>format</b>?').waitFor();
  await page.keyboard.type('ISO 8601');
  await page.reload();
  await dialog.getByRole('button', { name: 'Send answers' }).waitFor();
  await expectAccessible(page);
  await page.keyboard.press('Control+Enter');
  await dialog.getByRole('heading', { name: 'Dates' }).waitFor();
  expect(project.read('planner-message')).toContain('ISO 8601');

  await dialog.getByText('Edit the task file').click();
  const file = dialog.getByLabel('Task file');
  const plan = parse((await file.inputValue()).replace('It parses.', 'It parses weeks.'));
  const tester = { executor: `exec: node ${project.write('tester.mjs', TESTER)}` };
  await file.fill(JSON.stringify({ ...plan, tester, planner: false, review: false, into: 'main' }));
  await press('Check edits');
  await dialog.getByRole('listitem').getByText('It parses weeks.').waitFor();
  await dialog.getByRole('listitem').getByText('Times are in UTC.').waitFor();
  await expectAccessible(page);
  await press('Start run');
  const head = page.getByRole('region', { name: 'Run', exact: true });
  await head.getByText('Goal not met: 0 of 1').waitFor();
  await head.getByText(/^\d+ assumptions?$/).click();
  await head.getByText('Times are in UTC.').waitFor();
  expect(await head.textContent()).toMatch(/^Dates.*Unmet parses: It parses weeks.*<b>NaN<\/b>.*Leap years.*in UTC/);
  const check = page.locator('[data-task="check"]');
  expect(await check.getByRole('group').getByRole('button').allTextContents()).toEqual([
    'Accept the result',
    'Answer',
    'Retry',
    'Drop',
    'Add a task',
  ]);
  await page.locator('#card-check').click();
  await page.getByRole('tabpanel').getByRole('listitem').getByText('It printed <b>NaN</b>.').waitFor();
  await page.setViewportSize(NARROW.viewport);
  await expectAccessible(page);
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.keyboard.press('a');
  await press('Accept the result');
  await head.getByText('Landed on main').waitFor();
  await head.getByText('Goal accepted by').waitFor();
  await check.getByText('Goal not met', { exact: true }).waitFor();
  expect(await page.getByRole('tab', { name: 'Changes' }).or(page.locator('#follow-up, #revert')).count()).toBe(0);
});

test('a long report fits a phone, landing warns of an open goal, and a summary marks its code', async () => {
  const report = [
    { key: 'defects', heading: 'concerns', items: [{ label: 'coder', text: '`--utc` is ignored.' }] },
  ] as const;
  const server = await startScriptedServer([card('parser', { column: 'done', state: 'completed', choices: [] })], {
    parser: { result: 'Added `parse`:\n```js\nparse("<b>")\n```', report },
  });
  onTestFinished(server.stop);
  const items = (['met', 'unmet', 'blocked', 'met', 'met', 'met', 'met', 'met'] as const).map((status, at) => ({
    status,
    label: `format-${at}`,
    text: '`dates --parse` prints each date of its input in the zone of the user. '.repeat(3),
    evidence: `It printed:\n${'2026'.repeat(40)}`,
  }));
  const goal = {
    headline: 'goal not met: 6 of 8 criteria met',
    sections: [{ key: 'criteria', heading: 'criteria', items }, ...report],
  } as const;
  const runs = [runEntry('dates', { state: 'finished', goalStatus: 'unmet', actions: ['land'] })];
  server.tell({ type: 'foot', foot: { ...FOOT, runId: 'dates', ended: 'ended', runs, goal } });
  const page = await open(server.url, NARROW);
  await page.getByText('Goal not met', { exact: true }).waitFor();
  await expectAccessible(page);
  expect(await page.locator('.goal .status').first().textContent()).toBe('Unmet');
  await page.getByRole('region', { name: 'Report' }).press('End');
  await expect.poll(() => page.locator('.goal').evaluate((box) => box.scrollTop)).toBeGreaterThan(0);
  await page.getByRole('button', { name: 'Land run' }).click();
  await page.getByRole('dialog').getByRole('alert').getByText('6 of 8').waitFor();
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
  await page.locator('#card-parser').click();
  await page.getByRole('tabpanel').getByRole('heading', { name: 'Concerns' }).waitFor();
  expect(await page.locator('.texts :is(code, pre)').allTextContents()).toEqual(['parse', 'parse("<b>")', '--utc']);
});

test('a plan names the checks of CI, and starts on a failing base only when that is confirmed', async () => {
  const { executor, planner, project, repository } = openGoalSetting();
  repository.commit({
    'package.json': JSON.stringify({ scripts: { test: 'test -e missing', lint: 'true' } }),
    '.github/workflows/ci.yml': 'on: push\njobs: { a: { steps: [{ run: npm run lint }] } }',
  });
  const page = await open((await startBoard(project, [], { cwd: repository.top })).link);
  const dialog = page.getByRole('dialog');
  const press = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  await page.getByRole('button', { name: 'Plan a goal' }).first().click();
  await dialog.getByLabel('Goal', { exact: true }).fill('Handle dates');
  await dialog.getByText('Options').click();
  await dialog.getByLabel('Client (default').fill(executor);
  await dialog.getByLabel('Planner').fill(planner);
  await press('Plan');
  await dialog.getByText('verify also gets those of these that pass on your last commit: npm run lint').waitFor();
  await press('Start run');
  await dialog.getByRole('alert').getByText('fails its checks').waitFor();
  await expectAccessible(page);
  await press('Start run anyway');
  await page.getByText('Started: ').waitFor();
});
