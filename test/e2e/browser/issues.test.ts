import { rmSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import type { Foot, RunEntry } from '#surfaces/board/wire.ts';
import type { ReportRow } from '#views/report-row.ts';
import { ISSUES, openNight } from '../../support/board/night.ts';
import { card, FOOT, runEntry, startScriptedServer } from '../../support/board/scripted-server.ts';
import { expectAccessible, useBrowser } from './browser.ts';

const open = useBrowser();

const LAPTOP = { width: 1366, height: 768 };
const SITE = 'https://github.com/acme/app';
const LONG = 'The total is right for every cart that I have tried. '.repeat(12);
const QUESTION =
  'What should wrapping cost? The issue leaves that to you. I recommend 200 cents, as `fees.js` has it for cards.';

const done = (number: number, more: Partial<ReportRow> = {}): ReportRow => ({
  ...{ label: `#${number}`, text: `Wish ${number}, whose title is longer than its column is wide` },
  ...{ outcome: { state: 'done', text: 'done' }, evidence: `${LONG}\nTests fail without the change` },
  ...{ issueUrl: `${SITE}/issues/${number}`, pullRequest: `${SITE}/pull/${number + 1000}`, tasks: ['prices'] },
  commits: { run: 'night', list: [{ commit: `${number}`.padEnd(40, 'c0ffee'), task: 'prices' }] },
  ...more,
});

const WAITING: readonly ReportRow[] = [
  { label: '#1', text: 'Wrapping', outcome: { state: 'open', text: 'open' }, evidence: QUESTION, needsUser: true },
  {
    ...{ label: '#2', text: '<img src="/x.png"> \u202Eabc', outcome: { state: 'pending', text: 'waits for task tax' } },
    ...{ waitReason: 'tax (parked): Which rate?', tasks: ['tax'], needsUser: true, issueUrl: 'javascript:alert(1)' },
  },
];

/** A backlog that has ended, of which the first two issues need the user. */
function backlogOf(total: number, run: Partial<RunEntry> = {}, rows?: readonly ReportRow[]): Foot {
  const items = rows ?? Array.from({ length: total - 2 }, (_, at) => done(at + 3));
  const night = runEntry('night', {
    ...{ state: 'finished', title: 'Issues of the shop', branch: 'raft/night/result', actions: ['land'] },
    ...{ total: 7, completed: 7, issues: { done: total - 2, total }, ...run },
  });
  const goal: Foot['goal'] = {
    headline: `${total - 2} of ${total} done`,
    sections: [
      { key: 'open-items', heading: 'items that need you', items: WAITING },
      { key: 'items', heading: 'items', items },
      { key: 'evidence', heading: 'evidence', items: [{ text: 'verified 7 tasks' }] },
    ],
    message: [{ heading: 'Security', items: [{ text: 'The coupon is logged.' }] }],
  };
  return { ...FOOT, runId: 'night', runs: [night, runEntry('docs')], goal, ended: 'the run has ended' };
}

async function serve(foot: Foot) {
  const server = await startScriptedServer([card('prices'), card('tax', { column: 'needs-you', state: 'parked' })]);
  onTestFinished(server.stop);
  server.tell({ type: 'foot', foot });
  return server;
}

const rowOf = (page: Page, name: string) => page.locator(`tr[data-item="${name}"]`);
const listNames = (page: Page) => page.getByRole('rowheader').allTextContents();
const isInView = (page: Page, name: string) =>
  rowOf(page, name).evaluate((row) => {
    const [own, box] = [row, row.closest('.issues')].map((one) => one.getBoundingClientRect());
    return own.top >= box.top && own.bottom <= box.bottom;
  });

test('the board of a night has its issues while it works, and their outcomes and pull requests at its end', async () => {
  const night = await openNight(ISSUES.filter(({ number }) => [13, 14].includes(number)));
  const hold = night.project.write('hold-tax', '');
  const command = night.start('--pr-per-item');
  const page = await open((await night.startBoard()).link);
  await rowOf(page, '#14').getByText('Task tax: working').waitFor({ timeout: 120_000 });
  rmSync(hold);
  await command.ended;
  const site = `https://${night.model.host}/acme/app`;
  const linkOf = (name: string) => rowOf(page, '#14').getByRole('link', { name }).getAttribute('href');
  expect([await linkOf('#14'), await linkOf('Pull request #1')]).toEqual([`${site}/issues/14`, `${site}/pull/1`]);
  expect(await listNames(page)).toEqual(['#13', '#14']);
  expect(await rowOf(page, '#13').innerText()).toMatch(/Gift wrapping\s+Open\s+What should wrapping cost\?/);
  expect(await rowOf(page, '#14').innerText()).toMatch(/Sales tax\s+Done\s+2500 cents with 8% tax are 2700\./);
  await page.getByText('1 of 2 issues done, 1 needs you').waitFor();
  expect(await page.title()).toMatch(/^\(1\) /);
});

test('ten issues fit a laptop below the head of their run, and the rest opens on demand', async () => {
  const rows = Array.from({ length: 8 }, (_, at) =>
    done(at + 3, { findingCount: 1, notes: ['[defect, low] Off by 1'] }),
  );
  const page = await open((await serve(backlogOf(10, {}, rows))).url, { viewport: LAPTOP });
  await page.getByText('8 of 10 issues done, 2 need you').waitFor();
  expect([await isInView(page, '#1'), await isInView(page, '#10')]).toEqual([true, true]);
  const isCut = (name: string) =>
    rowOf(page, name)
      .locator('.text')
      .evaluate((text) => text.scrollHeight > text.clientHeight);
  expect([await isCut('#1'), await isCut('#3')]).toEqual([false, true]);
  await rowOf(page, '#3').getByText('1 finding').click();
  await rowOf(page, '#3').getByText('Off by 1').waitFor();
  expect(await isCut('#3')).toBe(false);

  await page.locator('summary', { hasText: 'Summary Security' }).click();
  await page.getByText('The coupon is logged.').waitFor();
  await page.locator('summary', { hasText: 'Report' }).click();
  await page.getByText('verified 7 tasks').waitFor();
  expect(await page.getByText('Wrapping', { exact: true }).count()).toBe(1);
  await page.getByRole('button', { name: 'All runs' }).click();
  await page.getByRole('button', { name: /^Issues of the shop.*8 of 10 issues done/ }).waitFor();
});

test.each([
  { why: 'one pull request has all work', run: {}, links: [`${SITE}/pull/7`] },
  { why: 'the pull request is that of another issue', run: { itemPullRequests: 1 }, links: [] },
])('an issue without a pull request of its own links to that of its run, or not: $why', async ({ links, run }) => {
  const result = { into: null, pullRequest: `${SITE}/pull/7`, error: null };
  const page = await open((await serve(backlogOf(3, { result, ...run }, [done(3, { pullRequest: undefined })]))).url);
  await rowOf(page, '#3').waitFor();
  expect(await page.locator('.issue-pull a').evaluateAll((all) => all.map(({ href }) => href))).toEqual(links);
});

test.each([
  { why: 'a laptop', viewport: LAPTOP, colorScheme: 'light' },
  { why: 'a dark phone', viewport: { width: 360, height: 740 }, colorScheme: 'dark' },
] as const)('the issues are accessible on $why, and their texts stay text', async ({ colorScheme, viewport }) => {
  const page = await open((await serve(backlogOf(10))).url, { colorScheme, viewport });
  await rowOf(page, '#2').getByText('<img src="/x.png"> [U+202E]abc').waitFor();
  expect(await rowOf(page, '#2').getByRole('link').count()).toBe(0);
  await rowOf(page, '#2').getByText('Which rate?').click();
  await expectAccessible(page);
});

test('the keyboard moves through 200 issues, filters them, and opens the task for which one waits', async () => {
  const page = await open((await serve(backlogOf(200))).url, { viewport: LAPTOP });
  const focused = () => page.evaluate('document.activeElement.id');
  await rowOf(page, '#200').waitFor();
  await page.keyboard.press('End');
  expect([await focused(), await isInView(page, '#1')]).toEqual(['issue-#200', false]);
  for (const key of ['Home', 'j', 'j', 'k', 'Enter', 'Tab', 'Enter']) await page.keyboard.press(key);
  await page.getByRole('heading', { name: 'tax' }).waitFor();
  await expect.poll(focused).toBe('panel');
  await page.keyboard.press('Escape');
  await expect.poll(focused).toBe('issue-#2');
  await page.getByLabel('Filter issues').fill('#150');
  await expect.poll(() => listNames(page)).toEqual(['#150']);
});

test('Back and Forward show the run, the view and the task that the address names', async () => {
  const server = await serve(backlogOf(3));
  const page = await open(server.url);
  const shown = async () => [
    page.url().replace(/.*?:\d+\//, ''),
    ...(await page.locator('.run-name h2, .displays [aria-pressed=true], .panel h2').allTextContents()),
  ];
  const issues = ['', 'Issues of the shop', 'Issues'];
  const task = ['?run=night&view=columns#/tax/about', 'Issues of the shop', 'Tasks1 to review', 'tax'];
  const other = ['?run=docs', 'docs', 'Columns'];
  await expect.poll(shown).toEqual(issues);
  await page.getByRole('button', { name: 'Tasks' }).click();
  await page.locator('[data-task="tax"] .face').click();
  await page.getByRole('button', { name: 'All runs' }).click();
  await page.getByRole('button', { name: /^docs/ }).click();
  await expect.poll(shown).toEqual(other);
  await page.goBack();
  await expect.poll(shown).toEqual(task);
  await page.reload();
  await expect.poll(shown).toEqual(task);

  // A dialog belongs to the run in which it was opened.
  await page.getByRole('button', { name: 'Land run' }).click();
  await page.goForward();
  await expect.poll(shown).toEqual(other);
  expect(await page.getByRole('dialog').count()).toBe(0);
  await page.evaluate('history.go(-3)');
  await expect.poll(shown).toEqual(issues);
});

test('one Back returns from the follow-up of an issue to its row', async () => {
  const latest = { kind: 'follow-up', state: 'done', runId: 'docs', taskId: 'tax' } as const;
  const foot = backlogOf(3, {}, [done(3, { item: 'wish' })]);
  const page = await open((await serve({ ...foot, itemOffers: [{ id: 'wish', actions: [], latest }] })).url);
  await page.getByRole('button', { name: 'Followed up' }).click();
  await page.waitForURL(/\?run=docs#\/tax\/about$/);
  await page.goBack();
  expect(page.url()).toMatch(/\?run=night$/);
  await rowOf(page, '#3').waitFor();
});

test('the Close button of a long diff is in view', async () => {
  const list = Array.from({ length: 30 }, (_, at) => ({ commit: `${at}`.padEnd(40, 'c0ffee'), task: 'prices' }));
  const server = await serve(backlogOf(3, {}, [done(3, { commits: { run: 'night', list } })]));
  const page = await open(server.url, { viewport: LAPTOP });
  await page.getByRole('button', { name: /^Diff of #3/ }).click();
  await page.getByRole('dialog').evaluate((dialog) => dialog.scrollTo(0, 0));
  expect(await page.getByRole('dialog').evaluate((dialog) => dialog.scrollHeight)).toBeGreaterThan(LAPTOP.height);
  const box = await page.getByRole('button', { name: 'Close' }).boundingBox();
  expect(box && box.y + box.height).toBeLessThan(LAPTOP.height);
});

test('the board says that it is loading until the server has answered', async () => {
  const page = await open((await serve(backlogOf(3))).url);
  await rowOf(page, '#3').waitFor();
  const held = Promise.withResolvers<void>();
  await page.route('**/api/board', (route) => held.promise.then(() => route.continue()));
  await page.reload();
  await page.getByRole('heading', { name: 'Loading…' }).waitFor();
  held.resolve();
  await page.getByRole('heading', { name: 'webshop' }).waitFor();
});
