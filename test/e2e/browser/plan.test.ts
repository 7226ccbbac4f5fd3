import { rmSync } from 'node:fs';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { startBoard } from '../../support/board/client.ts';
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
    .locator('dialog, .head, .summary')
    .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.className));
  expect(overflowing).toEqual([]);
}

test('a goal is planned, edited, revised and started', async () => {
  const { executor, isPlanning, planner, project, repository } = openGoalSetting();
  project.write('hold', '');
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
  const head = page.getByRole('region', { name: 'Run', exact: true });
  await head.getByRole('heading', { name: 'Handle <u>dates</u>' }).waitFor();
  await head.getByText('$0.00 of $2.50').waitFor();
  // The scripted agent reports no costs, so the budget parks its tasks and the run stops.
  await page.locator('[data-column="needs-you"] [data-task="changelog"]').waitFor();
  await eventually('the end of the run', () => project.processes().every((pid) => pid === board.command.pid));
  await page.locator('[data-column="ready"] [data-task="docs"]').click();
  await page.getByRole('tabpanel').getByText('Handle <u>dates</u>').waitFor();
  await page.getByRole('tabpanel').getByText('docs.txt').waitFor();
  await expectAccessible(page);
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
