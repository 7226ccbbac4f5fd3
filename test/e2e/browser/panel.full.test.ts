import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { noClient } from '#runs/config/executor-choice.ts';
import type { ConversationItem } from '#surfaces/board/task-wire.ts';
import type { Card } from '#surfaces/board/wire.ts';
import { card, type Rest, startScriptedServer } from '../../support/board/scripted-server.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

/** Opens a task on a phone with a dark theme. */
async function openTask(changed: Partial<Card>, rest: Rest): Promise<Page> {
  const server = await startScriptedServer([card('a', changed)], { a: rest });
  onTestFinished(server.stop);
  const page = await open(server.url, { colorScheme: 'dark', viewport: { width: 360, height: 740 } });
  await page.locator('[data-task="a"] .face').click();
  return page;
}

async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults;
  expect(violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))).toEqual([]);
  const boxes = page.locator('dialog, .panel, .view, .summary');
  expect(await boxes.evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).length)).toBe(0);
}

test('a running conversation is followed at its end, and older messages are loaded on request', async () => {
  const conversation = Array.from(
    { length: 210 },
    (_, n): ConversationItem => ({ n, kind: 'message', at: 0, by: 'agent', text: `step ${n}` }),
  );
  const page = await openTask({ column: 'at-work', state: 'running' }, { conversation, takesComments: true });
  const view = page.getByRole('tabpanel');
  await view.getByText('step 209').waitFor();
  const call = {
    kind: 'call',
    at: 0,
    by: 'agent',
    id: 'c',
    name: 'Bash',
    summary: 'x'.repeat(160),
    input: [],
  } as const;
  conversation.push({ n: 210, ...call }, { n: 211, kind: 'result', id: 'c', isError: true, text: 'y'.repeat(300) });
  await view.getByText('error').waitFor();
  await expect.poll(() => view.evaluate((box) => box.scrollHeight - box.scrollTop - box.clientHeight)).toBeLessThan(2);
  await view.locator('summary').press('Enter');
  await view.getByText('yyy').waitFor();
  await expectAccessible(page);
  await view.getByRole('button', { name: 'Load older messages' }).click();
  await view.getByText('step 0').waitFor();
  expect(await view.getByText(/^step/).count()).toBe(210);
});

test('a refused follow-up keeps its text, and a stray keystroke reverts nothing', async () => {
  const evidence = [{ label: 'flaky', text: 'z'.repeat(200), isNotable: true }] as const;
  const rest = { evidence, commit: 'c'.repeat(40), takesFollowUp: true, isMerged: true };
  const page = await openTask({ column: 'done', state: 'completed', choices: [] }, rest);
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Revert…' }).waitFor();
  await page.keyboard.press('4');
  await page.getByText('zzz').waitFor();
  await expectAccessible(page);
  const posted: string[] = [];
  page.on('request', (request) => request.method() === 'POST' && posted.push(request.url().replace(/.*\//, '')));
  await page.keyboard.press('u');
  await dialog.getByText('it lands on main').waitFor();
  await page.keyboard.type('ndo ');
  await page.locator('dialog').waitFor({ state: 'detached' });

  await page.keyboard.press('f');
  await dialog.getByText('it lands on main').waitFor();
  await page.keyboard.type('Also this.');
  await page.keyboard.press('Control+Enter');
  await dialog.getByRole('alert').getByText('no swarm is running').waitFor();
  await expectAccessible(page);
  await page.reload();
  await page.getByRole('button', { name: 'Follow up…' }).click();
  expect(await dialog.getByRole('textbox').inputValue()).toBe('Also this.');
  expect(posted).toEqual(['follow-up']);
});

test('the list beside the panel follows the open task', async () => {
  const server = await startScriptedServer([card('a', { column: 'merging', state: 'running' })]);
  onTestFinished(server.stop);
  const page = await open(server.url);
  await page.locator('[data-task="a"] .face').click();
  await page.locator('#panel-title').waitFor();
  server.tell({ type: 'cards', changed: [card('a', { column: 'done', state: 'completed' })], removed: [] });
  await page.locator('[data-column="done"][data-current="true"] [data-task="a"]').waitFor();
});

test('without a client, the plan dialog points to its field', async () => {
  const server = await startScriptedServer([card('a')]);
  onTestFinished(server.stop);
  const page = await open(server.url);
  const { code, details, message } = noClient({ what: 'client', value: null, reason: 'none is installed' });
  const body = `${JSON.stringify({ type: 'failed', code, error: message, ...details })}\n`;
  await page.route('**/api/plans', (route) => route.fulfill({ body }));
  await page.getByRole('button', { name: 'Plan a goal' }).click();
  await page.getByLabel('Goal', { exact: true }).fill('Handle dates');
  await page.keyboard.press('Control+Enter');
  await page.getByRole('alert').getByText('enter one in "Client" under "Options"').waitFor();
  await page.locator('#plan-executor:focus').waitFor();
});
