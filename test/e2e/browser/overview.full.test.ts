import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { loadPage } from '#surfaces/board/page-files.ts';
import type { Card, Foot, MergeQueue, RunEntry } from '#surfaces/board/wire.ts';
import { card, FOOT, runEntry, startScriptedServer } from '../../support/board/scripted-server.ts';
import { STATUS } from '../../support/forge/readings.ts';
import { expectAccessible, useBrowser } from './browser.ts';

const open = useBrowser();

const MARKUP = '<img src="/x.png"> \u202Eabc';
const SHOWN = '<img src="/x.png"> [U+202E]abc';

const RUN = runEntry('plan-1', { goal: MARKUP, branch: 'raft/plan-1/result', into: 'main', actions: ['cancel'] });
const PAST = runEntry('docs-0', { state: 'finished', total: 4, completed: 4, costUsd: 1.5, actions: ['land'] });
const QUEUE: MergeQueue = {
  ...{ name: 'plan-1', summary: '', problems: [], holder: 'coder-1' },
  ...{ verifying: ['tax'], waiting: ['second', 'third'], returned: ['currency'], standby: [] },
};

function footOf(run: Partial<RunEntry> = {}, more: Partial<Foot> = {}): Foot {
  const budget = { costUsd: 1.25, costIsPartial: false, tokens: 48_000, maxCostUsd: 5, maxTokens: null };
  return { ...FOOT, runId: RUN.id, runs: [{ ...RUN, ...run }, PAST], budget, queues: [QUEUE], ...more };
}

const CARDS = [
  card('money', { column: 'done', state: 'completed', branch: 'b' }),
  card('tax', { column: 'merging', state: 'running', phase: 'verifying', activity: '3 passed', dependsOn: ['money'] }),
  card('third', { column: 'merging', phase: 'queued-for-merge', since: 1 }),
  card('second', { column: 'merging', phase: 'queued-for-merge', since: 2 }),
  card('dates', {
    ...{ title: MARKUP, column: 'at-work', state: 'running', phase: 'working', dependsOn: ['money'] },
    ...{ activity: '→ Edit: /a/b.ts', activityText: `Editing ${MARKUP}` },
    diffstat: { files: 2, insertions: 14, deletions: 3 },
  }),
  card('receipt', { dependsOn: ['money', 'tax'], waitsFor: ['tax'] }),
  card('currency'),
];

async function serve(cards: readonly Card[], foot: Foot) {
  const server = await startScriptedServer(cards);
  onTestFinished(server.stop);
  server.tell({ type: 'foot', foot });
  return server;
}

const focused = (page: Page) => page.evaluate('document.activeElement?.id ?? ""');

test('the page is smaller than 172 KB, and the highlighter that a diff loads than 200 KB with all languages', () => {
  const sizes = { page: 0, highlighter: 0 };
  for (const [path, { content }] of loadPage())
    sizes[path.startsWith('/highlight') ? 'highlighter' : 'page'] += content.length;
  expect(sizes.page).toBeLessThan(172_000);
  expect(sizes.highlighter).toBeLessThan(200_000);
});

test('the header, the cards and the merge queue show the state of a run', async () => {
  const server = await serve(CARDS, footOf());
  const page = await open(server.url);
  const head = page.getByRole('region', { name: 'Run', exact: true });
  await head.getByRole('heading', { name: SHOWN }).waitFor();
  expect(await head.getByRole('definition').allTextContents()).toEqual([
    '1 of 7 completed',
    '$1.25 of $5.00',
    '48k',
    'raft/plan-1/result lands on main',
  ]);
  const textOf = (id: string) => page.locator(`[data-task="${id}"]`).textContent();
  expect(await textOf('dates')).toMatch(/Editing <img.*Working.*dates2 files \+14 −3/);
  expect(await textOf('receipt')).toMatch(/waiting for taxWaiting/);
  expect(await textOf('third')).toContain('Position 2 in the queue');
  const outline = (column: string) =>
    page
      .locator(`#list-${column} :is(h3, li)`)
      .evaluateAll((all) => all.map((one) => one.getAttribute('data-task') ?? one.textContent));
  expect(await outline('ready')).toEqual(['Ready 1', 'currency', 'Waiting for dependencies 1', 'receipt']);
  expect(await outline('merging')).toEqual(['Current batch 1', 'tax', 'Waiting 2', 'second', 'third']);
  await page.getByText('Run by coder-1. Rejected, and waiting for an agent: currency.').waitFor();
  server.tell({ type: 'foot', foot: footOf({}, { queues: [{ ...QUEUE, problems: [`base fails: ${MARKUP}`] }] }) });
  await page.getByText(`Merge queue: base fails: ${SHOWN}`).waitFor();
  await expectAccessible(page);
});

test('a stopped run is resumed with a new budget, and only a web address of a pull request is a link', async () => {
  const ended = { ended: 'the run has ended' };
  const server = await serve(CARDS, footOf({ state: 'interrupted', actions: ['resume', 'cancel'] }, ended));
  const page = await open(server.url);
  await page.getByRole('button', { name: 'Resume run' }).click();
  await page.getByLabel('Total budget in US dollars').fill('7.5');
  await page.keyboard.press('Enter');
  await page.getByText('Resumed: plan-1').waitFor();
  expect(server.asked).toEqual([{ path: '/api/runs/plan-1/resume', body: { budgetUsd: 7.5 } }]);
  await page.getByRole('button', { name: 'Resume run' }).click();
  await page.getByLabel('Total budget in US dollars').fill('');
  await page.keyboard.press('Enter');
  await page.locator('dialog').waitFor({ state: 'detached' });
  expect(server.asked.at(-1)?.body).toEqual({ budgetUsd: null });
  const showResult = (pullRequest: string, error: string | null): void =>
    server.tell({
      type: 'foot',
      foot: footOf({ state: 'finished', result: { into: null, pullRequest, error } }, ended),
    });
  showResult('javascript:alert(1)', MARKUP);
  await page.getByText(`Landing failed: ${SHOWN}`).waitFor();
  expect(await page.getByRole('link').count()).toBe(0);
  showResult('https://example.com/acme/app/pull/7', null);
  const link = page.getByRole('link', { name: 'Pull request #7' });
  expect(await link.getAttribute('href')).toBe('https://example.com/acme/app/pull/7');
});

test('a followed pull request shows its checks and comments as text, and is stopped and followed again', async () => {
  const checks = {
    counts: { 'fails-on-base': 1 },
    items: [{ name: MARKUP, state: 'fails-on-base', url: 'javascript:alert(1)' }],
  } as const;
  const comments = {
    counts: { addressed: 1 },
    items: [{ name: 'ann on a.ts:1', state: 'addressed', url: `${STATUS.url}#c` }],
  } as const;
  const follow = { ...STATUS, checks, comments };
  const finished = (run: Partial<RunEntry>) => footOf({ state: 'finished', ...run }, { ended: 'the run has ended' });
  const server = await serve(CARDS, finished({ follow, actions: ['stop'] }));
  const page = await open(server.url, { viewport: { width: 360, height: 740 } });
  const section = page.getByRole('region', { name: 'Pull request' });
  await section.waitFor();
  expect(await section.getByRole('listitem').allTextContents()).toEqual([
    `Failing on the base too ${SHOWN}`,
    'Addressed ann on a.ts:1',
  ]);
  expect(await section.getByRole('link').count()).toBe(1);
  await expectAccessible(page);
  const confirm = async (name: string): Promise<void> => {
    await page.getByRole('button', { name }).click();
    await page.locator('dialog').getByRole('button', { name }).click();
    await page.locator('dialog').waitFor({ state: 'detached' });
  };
  await confirm('Stop following');
  server.tell({
    type: 'foot',
    foot: finished({ follow: { ...follow, state: 'needs-review', reason: 'no progress' }, actions: ['follow'] }),
  });
  await section.getByText('No progress').waitFor();
  await confirm('Follow pull request');
  expect(server.asked).toEqual(['stop', 'follow'].map((action) => ({ path: `/api/runs/plan-1/${action}`, body: {} })));
});

test.each([
  { colorScheme: 'dark', width: 1280 },
  { colorScheme: 'light', width: 360 },
] as const)('the graph and the runs are used by keyboard: $colorScheme, $width px', async ({ colorScheme, width }) => {
  const server = await serve(CARDS, footOf());
  const page = await open(server.url, { colorScheme, viewport: { width, height: 740 } });
  await page.locator('[data-task="dates"]').waitFor();
  await page.keyboard.press('v');
  const graph = page.getByRole('region', { name: 'Dependency graph' });
  await graph.getByRole('button', { name: /^receipt Waiting .*Depends on money, tax$/ }).focus();
  for (const id of ['tax', 'money']) {
    await page.keyboard.press('ArrowLeft');
    await expect.poll(() => focused(page)).toBe(`card-${id}`);
  }
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'money' }).waitFor();
  await page.keyboard.press('Escape');
  await expect.poll(() => focused(page)).toBe('card-money');

  await page.keyboard.press('s');
  const past = page.getByRole('dialog').getByRole('button', { name: /^docs-0 .*not landed Finished 4 of 4 .*\$1.50/ });
  await past.waitFor();
  await expectAccessible(page);
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await expect.poll(() => page.url()).toMatch(/\?run=docs-0$/);
});

test('the graph of 2,000 tasks draws the active ones, and the filter finds the others', async () => {
  const cards = Array.from({ length: 2000 }, (_, at) => {
    const dependsOn = [at - 1, at - 7].filter((other) => other >= 0).map((other) => `task-${other}`);
    return card(`task-${at}`, { dependsOn, since: at, ...(at < 1000 && { column: 'done', state: 'completed' }) });
  });
  const page = await open((await serve(cards, FOOT)).url);
  await page.getByRole('button', { name: 'Graph' }).click();
  await page.getByText('120 of 2000 tasks').waitFor();
  expect(await page.locator('[data-task="task-1000"]').count()).toBe(1);
  expect(await page.locator('.graph *').count()).toBeLessThan(2000);
  await page.getByLabel('Filter tasks').fill('task-1500');
  await expect.poll(() => page.locator('[data-task]').count()).toBe(5);
});

test('the tasks of a finished run are rows, which keep the focus when a task is opened and closed', async () => {
  const done = Array.from({ length: 200 }, (_, at) =>
    card(`t${at}`, { column: 'done', state: 'completed', since: -at }),
  );
  const page = await open((await serve(done, footOf({ state: 'finished' }, { ended: 'ended', queues: [] }))).url);
  await page.locator('#card-t0').focus();
  expect(await page.getByRole('region', { name: /^Running/ }).count()).toBe(0);
  await expectAccessible(page);
  await page.keyboard.press('End');
  await expect.poll(() => focused(page)).toBe('card-t199');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 't199' }).waitFor();
  await page.keyboard.press('Escape');
  await expect.poll(() => focused(page)).toBe('card-t199');
  await page.locator('#card-t190').waitFor();
});

test('a project without runs asks for a goal', async () => {
  const server = await serve([], { ...FOOT, runs: [runEntry(null, { state: 'stopped' })] });
  const page = await open(server.url, { viewport: { width: 360, height: 740 } });
  await page.getByRole('textbox', { name: 'What do you want to get done?' }).fill('Handle dates');
  await expectAccessible(page);
  await page.keyboard.press('Control+Enter');
  expect(await page.getByRole('dialog').getByLabel('Goal', { exact: true }).inputValue()).toBe('Handle dates');
  await expect.poll(() => server.asked).toEqual([{ path: '/api/plans', body: { goal: 'Handle dates', ask: true } }]);
});
