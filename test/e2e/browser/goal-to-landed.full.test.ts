import { join } from 'node:path';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { startBoard } from '../../support/board/client.ts';
import { writeScriptedCoder } from '../../support/board/scripted-coder.ts';
import { eventually, PATIENCE_MS } from '../../support/process/harness.ts';
import { openGoalSetting } from '../../support/runs/goal-setting.ts';
import { installGh } from '../../support/runs/install-gh.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

test('a goal is planned, answered, reviewed, followed up, landed and partly reverted in the browser', async () => {
  const job = await openJob();
  const first = await startPlan(job);
  await addTaskWhileAnotherRunStarts(job, first);
  await resumeAndAnswer(job, first);
  await inspectParser(job);
  const second = await followUp(job, first);
  await land(job, second);
  await revert(job);
  await reopenReverted(job);
  job.board.command.signal('SIGINT');
  expect(await job.board.command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});

type Job = Awaited<ReturnType<typeof openJob>>;

async function openJob() {
  const { planner, project, repository } = openGoalSetting();
  repository.commit({ 'base.test.js': "require('node:test')('the base holds', () => {});\n" });
  const origin = join(repository.folder, 'origin.git');
  repository.git('clone', '--quiet', '--bare', '.', origin);
  repository.git('remote', 'add', 'origin', origin);
  installGh(project);
  project.env.RAFT_MANAGER_CLAUDE = writeScriptedCoder(project.folder);
  const board = await startBoard(project, [], { cwd: repository.top });
  const page = await open(board.link);
  page.setDefaultTimeout(PATIENCE_MS);
  // The page starts the default number of instances, and one is enough.
  await page.route('**/api/runs', (route) =>
    route.continue({ postData: { ...route.request().postDataJSON(), agents: 1 } }),
  );
  await page.getByText('No swarm is running.').waitFor();
  const files = (ref: string) => repository.git('ls-tree', '--name-only', ref).split('\n');
  return { board, files, origin, page, planner, project, repository, ...controlsOf(page) };
}

function controlsOf(page: Page) {
  const dialog = page.getByRole('dialog');
  const press = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  const card = (column: string, id: string) => page.locator(`[data-column="${column}"] [data-task^="${id}"]`);
  return {
    card,
    dialog,
    press,
    view: page.getByRole('tabpanel'),
    tab: (name: string) => page.getByRole('tab', { name }).click(),
    /** Resolves to the id of the displayed run, once that starts with `name` and has this state. */
    shown: async (name: string, state: string) =>
      (await page.locator(`[data-run^="${name}"][data-state="${state}"]`).getAttribute('data-run')) ?? '',
    async confirm(name: string): Promise<void> {
      await page.getByRole('region', { name: 'Run', exact: true }).getByRole('button', { name }).click();
      await press(name);
    },
    async expectAccessible(): Promise<void> {
      await page.evaluate(axe.source);
      expect(((await page.evaluate('axe.run()')) as axe.AxeResults).violations).toEqual([]);
    },
  };
}

async function startPlan({ card, dialog, page, planner, press, shown }: Job): Promise<string> {
  await page.keyboard.press('o');
  await dialog.getByLabel('Goal', { exact: true }).fill('Handle dates');
  await dialog.getByText('Options').click();
  await dialog.getByLabel('Client (default').fill('claude-code');
  await dialog.getByLabel('Planner').fill(planner);
  await press('Plan');
  await dialog.getByText('Edit the task file').click();
  const file = dialog.getByLabel('Task file');
  await file.fill((await file.inputValue()).replace('verify: make test', 'verify: node --test'));
  await press('Start run');
  await card('needs-you', 'parser').getByText('Which date format?').waitFor();
  return shown('plan', 'needs-review');
}

async function addTaskWhileAnotherRunStarts(job: Job, first: string): Promise<void> {
  const { board, card, confirm, dialog, expectAccessible, page, press, project, shown } = job;
  // The page stays with its run while a dialog is open.
  await page.getByRole('button', { name: 'Add task' }).click();
  const held = [{ id: 'held', run: `until [ -e ${project.folder}/never ]; do sleep 0.05; done` }];
  const other = (await board.ask<RunJson>('/api/runs', { name: 'other', tasks: held, agents: 1 })).id;
  await eventually('the run in the address', () => page.url().endsWith(`?run=${first}`));
  await dialog.getByLabel('Title', { exact: true }).fill('Add notes');
  expect(await dialog.getByLabel('Verify').inputValue()).toBe('node --test');
  await dialog.getByLabel('Shared checkout').check();
  await dialog.getByText('The agent will edit your checkout').waitFor();
  await dialog.getByLabel('Separate worktree').check();
  await dialog.getByLabel('Setup').fill('true');
  await dialog.getByLabel('Shell command').check();
  await dialog.getByLabel('Command', { exact: true }).fill('echo 1 > notes.txt');
  await press('Add');
  await card('ready', 'add-notes').waitFor();

  await page.getByRole('button', { name: 'All runs' }).click();
  await dialog.getByRole('button', { name: other }).click();
  await card('at-work', 'held').waitFor();
  await page.getByRole('button', { name: 'Add task' }).click();
  await dialog.getByLabel('Title', { exact: true }).fill('Needs a model');
  await press('Add');
  await page.getByRole('alert').getByText('no worker executes prompts').waitFor();
  await expectAccessible();
  expect(await page.title()).toBe('(1) project');
  await confirm('Cancel run');
  await shown(other, 'cancelled');
  await card('done', 'held').waitFor();
  const banner = page.getByRole('region', { name: 'Tasks in other runs need review' });
  await banner.getByRole('button', { name: first }).click();
}

async function resumeAndAnswer({ card, confirm, page, shown, view }: Job, first: string): Promise<void> {
  await shown(first, 'interrupted');
  await confirm('Resume run');
  await card('done', 'add-notes').getByText('1 file +1 −0').waitFor();
  await card('needs-you', 'parser').getByText('attempt 2').waitFor();
  await shown(first, 'needs-review');
  await card('needs-you', 'parser').getByRole('button', { name: 'Answer' }).click();
  await view.getByText('QUESTION: Which date format?').first().waitFor();
  await page.getByLabel('Your answer to the agent').fill('ISO 8601, <i>only</i>');
  await page.getByRole('button', { name: 'Send answer' }).click();
  await view.getByText('Empty input is rejected now.').waitFor();
  await shown(first, 'finished');
}

/** After a reload, everything comes from the log and the transcript. */
async function inspectParser({ expectAccessible, page, repository, tab, view }: Job): Promise<void> {
  await page.reload();
  await view.locator('.bubble').getByText('ISO 8601, <i>only</i>').waitFor();
  const read = view.locator('details', { hasText: 'Read Makefile' }).first();
  expect(await read.textContent()).not.toContain('@true');
  await read.locator('summary').click();
  await read.getByText('@true').waitFor();
  expect(await view.textContent()).not.toMatch(/the base holds|\.worktrees/);
  await expectAccessible();

  await tab('Changes');
  // The reviewer named line 2, before the agent inserted a line.
  const finding = view.locator('.line:has-text("return new Date") + .finding');
  await finding.getByText('An empty string is <b>no</b> date.').waitFor();
  await view.getByRole('note').filter({ hasText: 'README.md' }).getByText('Mention the format.').waitFor();

  await tab('Evidence');
  await view.getByText('1 passed (before: 1 passed)').waitFor();
  await view.locator('details').getByText('the base holds').waitFor();
  await view.getByText(/^approved \w{12} .*: Correct\.$/).waitFor();
  const commit = await view.locator('dt:text-is("commit") + dd').textContent();
  expect(repository.git('show', `${commit}:parser.js`)).toContain('empty date');
}

async function followUp(job: Job, first: string): Promise<string> {
  const { dialog, files, page, press, shown, view } = job;
  await page.getByRole('button', { name: 'Revert…' }).click();
  await dialog.getByText(/are not reverted: .*docs \(completed\)/).waitFor();
  await press('Close');
  await page.getByRole('button', { name: 'Follow up…' }).click();
  await dialog.getByText(`starts a new run that continues the result of ${first}`).waitFor();
  await dialog.getByLabel('What should the agent do next?').fill('Also parse times.');
  await press('Start follow-up');
  await view.getByText('Write parser-follow-up.txt').waitFor();
  const second = await shown('parser-follow-up', 'finished');
  expect(files('main')).toEqual(['Makefile', 'base.test.js']);
  return second;
}

const KEPT = ['Makefile', 'base.test.js', 'docs.txt', 'notes.txt', 'parser.js'];

async function land({ confirm, dialog, files, origin, page, press, repository }: Job, run: string): Promise<void> {
  await confirm('Open pull request');
  await page.getByRole('link', { name: 'Pull request #1' }).waitFor();
  expect(repository.in(origin, 'ls-tree', '--name-only', `raft/${run}/result`)).toContain('notes.txt');
  await page.getByRole('button', { name: 'Land run' }).click();
  await dialog.getByLabel('Target branch').fill('no..branch');
  await press('Land run');
  await dialog.getByRole('alert').getByText('no..branch').waitFor();
  await dialog.getByLabel('Target branch').fill('');
  await press('Land run');
  await page.getByText('Landed on main', { exact: true }).waitFor();
  expect(files('main')).toEqual([...KEPT, 'parser-follow-up.txt'].sort());
}

async function revert({ dialog, files, page, press, repository, shown }: Job): Promise<void> {
  await page.getByRole('button', { name: 'Revert…' }).click();
  await dialog.getByText('When the run finishes, it lands on main.').waitFor();
  await press('Revert task');
  await shown('revert-parser-follow-up', 'finished');
  await page.locator('#panel-title', { hasText: 'Revert' }).waitFor();
  await page.getByText('Landed on main', { exact: true }).waitFor();
  expect(files('main')).toEqual(KEPT);
  expect(repository.git('status', '--porcelain')).toBe('');
}

async function reopenReverted({ card, dialog, page }: Job): Promise<void> {
  await page
    .locator('.run-head')
    .getByRole('heading', { name: /^Revert: / })
    .waitFor();
  await page.getByText('Critical path').click();
  await page.getByText(/ through revert-parser-follow-up/).waitFor();
  await page.getByRole('button', { name: 'All runs' }).click();
  await dialog.getByText('Follow-up: Also parse times.').click();
  await card('done', 'parser-follow-up').locator('.face').click();
  await page.locator('.summary').getByText('Reverted').waitFor();
  await page.getByRole('tab', { name: 'Task' }).click();
  await page.locator('.record dt', { hasText: 'Commit' }).waitFor();
  expect(await page.locator('.record dt', { hasText: /Priority|Branch/ }).count()).toBe(0);
  expect(await page.getByRole('button', { name: 'Revert…' }).count()).toBe(0);
}
