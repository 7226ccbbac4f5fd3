import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { afterEach, describe, expect, test } from 'vitest';
import type { Changes, OutputLine } from '#surfaces/board/task-wire.ts';
import { card, FOOT, type Rest, runEntry, startScriptedServer } from '../../support/board/scripted-server.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

let stop: (() => Promise<void>) | undefined;
afterEach(() => stop?.());

async function serve(cards: Parameters<typeof startScriptedServer>[0], rests?: Readonly<Record<string, Rest>>) {
  const server = await startScriptedServer(cards, rests);
  stop = server.stop;
  return server;
}

const MARKUP = '<img src="/x.png" onerror="document.title=1"><script>1</script> \u202Eabc &amp;';
const SHOWN = '<img src="/x.png" onerror="document.title=1"><script>1</script> [U+202E]abc &amp;';

const CHANGES: Changes = {
  base: 'abc',
  isCut: false,
  files: [
    {
      path: 'src/login.ts',
      was: null,
      added: 1,
      removed: 1,
      omitted: null,
      hunks: [
        {
          header: '@@ -1,2 +1,2 @@',
          lines: [
            { kind: ' ', from: 1, to: 1, text: 'const a = 1;' },
            { kind: '-', from: 2, to: null, text: 'const b = 2;' },
            { kind: '+', from: null, to: 2, text: MARKUP },
          ],
        },
      ],
    },
  ],
};

const FINDING = {
  path: 'src/login.ts',
  line: 1,
  at: 1,
  quote: null,
  text: 'Why?',
  reviewer: 'r',
  commit: 'abc',
  isLatest: true,
};

const question = card('login', {
  title: 'Fix the login',
  column: 'needs-you',
  state: 'parked',
  reason: 'Which browsers?',
  agent: 'coder-1',
  attempt: 1,
  branch: 'raft/run/task/login',
  choices: ['approve', 'answer', 'retry', 'cancel'],
});

const lines = (from: number, to: number): OutputLine[] =>
  Array.from({ length: to - from }, (_, at) => ({ n: from + at, kind: 'text', text: `line ${from + at}` }));

/** The card of a task on the board. */
const cardOf = (page: Page, id: string) => page.locator(`[data-task="${id}"]`);
const focused = (page: Page) => page.evaluate('document.activeElement?.id ?? ""');

test('text of users and models is shown as text, wherever it stands', async () => {
  const odd = card('odd', { ...question, id: 'odd', title: MARKUP, reason: MARKUP, agent: MARKUP, branch: MARKUP });
  const server = await serve([odd], {
    odd: {
      prompt: MARKUP,
      run: MARKUP,
      result: MARKUP,
      folder: MARKUP,
      continueCommand: MARKUP,
      evidence: [
        { label: 'question', text: MARKUP },
        { label: 'verify', text: MARKUP, isCode: true },
      ],
      notes: [{ at: 0, by: MARKUP, text: MARKUP, isAnswer: false }],
      history: [{ at: 0, index: 1, text: MARKUP }],
      output: [{ n: 0, kind: 'tool', text: MARKUP }],
      conversation: [
        { n: 0, kind: 'message', at: 0, by: 'agent', text: MARKUP },
        { n: 1, kind: 'user', at: 0, name: MARKUP, text: MARKUP },
        { n: 2, kind: 'call', at: 0, by: 'agent', id: 'c', name: MARKUP, summary: MARKUP, input: [] },
      ],
      checks: [{ attempt: 1, at: 0, title: MARKUP, text: MARKUP }],
      changed: {
        ...CHANGES,
        review: { verdict: 'escalate', summary: MARKUP, commit: 'abc' },
        findings: [{ ...FINDING, path: MARKUP, at: null, quote: MARKUP, text: MARKUP, reviewer: MARKUP }],
      },
    },
  });
  const page = await open(server.url);
  await cardOf(page, 'odd').getByText(SHOWN).first().waitFor();
  for (const { times, view } of [
    { view: 'Task', times: 9 },
    { view: 'Conversation', times: 5 },
    { view: 'Evidence', times: 4 },
    { view: 'Output', times: 1 },
    { view: 'Changes', times: 6 },
  ]) {
    if (view === 'Task') await cardOf(page, 'odd').locator('.face').click();
    await page.getByRole('tab', { name: view }).click();
    await expect.poll(() => page.getByRole('tabpanel').getByText(SHOWN).count()).toBe(times);
  }
  expect(await page.locator('body :is(img, script)').count()).toBe(0);
});

describe('the link', () => {
  test('is not shown with its token, and the open task outlasts a reload', async () => {
    const server = await serve([question]);
    const page = await open(server.url);
    await cardOf(page, 'login').locator('.face').click();
    await page.getByRole('tab', { name: 'Output' }).click();
    await expect.poll(() => page.url()).toMatch(/:\d+\/#\/login\/output$/);
    await page.reload();
    await page.getByRole('heading', { name: 'Fix the login' }).waitFor();
    expect(await page.getByRole('tab', { name: 'Output' }).getAttribute('aria-selected')).toBe('true');
    await page.goBack();
    await page.locator('.panel').waitFor({ state: 'detached' });
  });

  test.each([
    { why: 'no token', hash: '' },
    { why: 'the token of another board', hash: '#another' },
  ])('is asked for by a page that has $why', async ({ hash }) => {
    const { url } = await serve([question]);
    const page = await open(url.replace(/#.*/, hash));
    await page.getByRole('heading', { name: 'Access link required' }).waitFor();
  });
});

describe('the keyboard', () => {
  test('approves the version of the diff on the screen, even if the card is newer', async () => {
    const parked = card('login', { ...question, branch: 'login', choices: ['approve'], version: 9 });
    const server = await serve([parked], { login: { changed: { ...CHANGES, version: 7 } } });
    const page = await open(server.url);
    await cardOf(page, 'login').locator('.face').click();
    await page.locator('.changes .total').waitFor();
    await page.keyboard.press('a');
    await expect.poll(() => server.asked.map(({ body }) => body)).toEqual([{ choice: 'approve', version: 7 }]);
  });

  test('is enough to find a task, answer it, and cancel another one', async () => {
    const server = await serve([question, card('docs', { title: 'Write the docs' })], { login: { prompt: 'Do it.' } });
    const page = await open(server.url);
    await cardOf(page, 'login').waitFor();
    await page.keyboard.press('j');
    await expect.poll(() => focused(page)).toBe('card-login');
    await page.keyboard.press('n');
    await expect.poll(() => focused(page)).toBe('reply');
    await page.keyboard.type('all of them, c a r');
    await page.keyboard.press('Control+Enter');
    // Beside the panel there is room for one column.
    await page.locator('[data-column="at-work"] [data-task="login"]').waitFor({ state: 'attached' });
    await expect.poll(() => focused(page)).toBe('panel');
    await page.keyboard.press('Escape');
    await page.locator('.panel').waitFor({ state: 'detached' });
    await expect.poll(() => focused(page)).toBe('card-login');
    await cardOf(page, 'docs').locator('.face').focus();
    await page.keyboard.press('c');
    await page.getByRole('button', { name: 'Cancel task' }).waitFor();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.locator('[data-column="done"] [data-task="docs"]').waitFor();
    expect(server.asked).toEqual([
      { path: '/api/runs/default/tasks/login/decide', body: { choice: 'answer', text: 'all of them, c a r' } },
      { path: '/api/runs/default/tasks/docs/decide', body: { choice: 'cancel' } },
    ]);
  });

  test('leads to the field for an agent at work, and cancels nothing when the person types without looking', async () => {
    const atWork = card('login', { column: 'at-work', state: 'running', agent: 'coder-1' });
    const server = await serve([atWork], { login: { takesComments: true } });
    const page = await open(server.url);
    await cardOf(page, 'login').locator('.face').click();
    await page.getByLabel('Message to the agent').waitFor();
    await page.keyboard.press('n');
    await expect.poll(() => focused(page)).toBe('reply');
    await page.keyboard.type('Use the new one.');
    await page.keyboard.press('Control+Enter');
    await expect.poll(() => focused(page)).toBe('panel');
    await page.keyboard.press('c');
    await page.getByRole('dialog').waitFor();
    await page.keyboard.type('ancel ');
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(server.asked).toEqual([
      { path: '/api/runs/default/tasks/login/tell', body: { text: 'Use the new one.', interrupt: false } },
    ]);
  });

  test('decides nothing while the person types, nor when the task changes meanwhile', async () => {
    const server = await serve([question, card('other', { ...question, id: 'other' })]);
    const page = await open(server.url);
    await cardOf(page, 'login').waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('arcpt?');
    expect(await page.locator('#filter').inputValue()).toBe('arcpt?');
    await page.keyboard.press('Escape');
    await cardOf(page, 'login').getByRole('button', { name: 'Answer' }).click();
    await page.locator('#reply').pressSequentially('a');
    server.tell({ type: 'cards', changed: [{ ...question, column: 'at-work', choices: ['cancel'] }], removed: [] });
    await page.getByText('Your draft has been kept').waitFor();
    await page.keyboard.type('rc');
    expect(await page.locator('#reply').inputValue()).toBe('arc');
    expect(server.asked).toEqual([]);
  });

  test('goes through thousands of tasks, of which few are drawn', async () => {
    const server = await serve(
      Array.from({ length: 2000 }, (_, at) => card(`task-${at}`, { title: `Number ${at}`, since: at })),
    );
    const page = await open(server.url);
    await cardOf(page, 'task-0').locator('.face').focus();
    await page.keyboard.press('End');
    await expect.poll(() => focused(page)).toBe('card-task-1999');
    await page.keyboard.press('k');
    await expect.poll(() => focused(page)).toBe('card-task-1998');
    expect(await page.locator('[data-task]').count()).toBeLessThan(40);
  });
});

describe('nothing is decided', () => {
  const retryOf = (page: Page, id: string) => cardOf(page, id).getByRole('button', { name: 'Retry' });

  test('by the second click of a double click', async () => {
    const server = await serve([question]);
    const page = await open(server.url);
    await retryOf(page, 'login').hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await cardOf(page, 'login').getByRole('button', { name: 'Approve' }).click();
    await page.getByText('Approved: Fix the login').waitFor();
    expect(server.asked.map(({ body }) => body)).toEqual([{ choice: 'approve' }]);
  });

  test('by a key that is still held', async () => {
    const server = await serve([question]);
    const page = await open(server.url);
    await cardOf(page, 'login').waitFor();
    await page.keyboard.down('Enter');
    await retryOf(page, 'login').focus();
    await page.keyboard.down('Enter');
    await page.keyboard.up('Enter');
    await page.keyboard.press('a');
    await page.getByText('Approved: Fix the login').waitFor();
    expect(server.asked.map(({ body }) => body)).toEqual([{ choice: 'approve' }]);
  });

  test('by a click on a button that an update has just moved under the pointer', async () => {
    const server = await serve([question, { ...question, id: 'other', since: Date.now() }]);
    const page = await open(server.url);
    await page.clock.install();
    await retryOf(page, 'login').hover();
    await page.clock.pauseAt(Date.now() + 60_000);
    server.tell({ type: 'cards', changed: [], removed: ['login'] });
    await expect.poll(() => page.clock.runFor(100).then(() => cardOf(page, 'login').count())).toBe(0);
    await page.mouse.down();
    await page.mouse.up();
    await page.clock.resume();
    await cardOf(page, 'other').getByRole('button', { name: 'Approve' }).click();
    await page.getByText('Approved: Fix the login').waitFor();
    expect(server.asked.map(({ body }) => body)).toEqual([{ choice: 'approve' }]);
  });
});

test('a stopped run with a question shows no progress, and leads to the task, which can be dropped', async () => {
  const server = await serve([question]);
  const runs = [runEntry('a', { state: 'needs-review', actions: ['resume', 'cancel'] })];
  server.tell({ type: 'foot', foot: { ...ENDED, runs } });
  const page = await open(server.url);
  await page.getByRole('button', { name: 'Review tasks' }).click();
  await page.getByRole('heading', { name: 'Fix the login' }).waitFor();
  expect(await page.locator('.run-actions .primary').allTextContents()).toEqual(['Review tasks']);
  const bar = page.locator('[data-figure="Progress"] .bar span');
  expect(await bar.evaluateAll((all) => all.map((one) => one.clientWidth))).toEqual([0]);
  await page.keyboard.press('d');
  await page.getByRole('button', { name: 'Drop task' }).click();
  await page.getByText('Dropped: Fix the login').waitFor();
});

test('a click opens a card that is partly hidden', async () => {
  const { url } = await serve(Array.from({ length: 10 }, (_, at) => ({ ...question, id: `t${at}` })));
  const page = await open(url);
  await cardOf(page, 't9').waitFor();
  // Only the last pixels of the card are visible, and scrolling it into view would move them from under the pointer.
  const face = await page.locator('#card-t0').boundingBox();
  const { height = 0, x = 0, y = 0 } = face ?? {};
  await page.locator('#list-needs-you').evaluate((list, by) => list.scrollBy(0, by), height - 20);
  await page.mouse.move(x + 20, y + 10);
  await page.mouse.down();
  expect((await page.locator('#card-t0').boundingBox())?.y).toBeLessThan(y);
  await page.mouse.up();
  await expect.poll(() => cardOf(page, 't0').getAttribute('data-open')).toBe('true');
});

test('a lost connection is said, and what happened meanwhile is shown after it', async () => {
  const server = await serve([question]);
  const page = await open(server.url);
  await cardOf(page, 'login').waitFor();
  await server.stop();
  await page.getByText('Disconnected for').waitFor();
  server.tell({ type: 'cards', changed: [{ ...question, column: 'done', state: 'completed' }], removed: [] });
  await server.restart();
  await page.locator('[data-column="done"] [data-task="login"]').waitFor();
  await page.getByText('Disconnected for').waitFor({ state: 'detached' });
});

const ENDED = { ...FOOT, runId: 'a', runs: [runEntry('a', { state: 'interrupted' })], ended: 'the run has ended' };

test('the end of a run and a pause are shown', async () => {
  const server = await serve([question]);
  const page = await open(server.url);
  await page.getByRole('button', { name: 'Pause' }).click();
  await page.getByText('Scheduling is paused: paused by you').waitFor();
  await page.getByRole('button', { name: 'Resume' }).click();
  await page.getByText('Scheduling is paused').waitFor({ state: 'detached' });
  server.tell({ type: 'foot', foot: ENDED });
  await page.getByText('The run was interrupted').waitFor();
});

test('a late response does not replace a newer state', async () => {
  const server = await serve([question]);
  const page = await open(server.url);
  const ended = page.getByText('The run was interrupted');
  await page.route('**/api/runs/default/swarm', async (route) => {
    const response = await route.fetch();
    server.tell({ type: 'foot', foot: ENDED });
    await ended.waitFor();
    await route.fulfill({ response });
  });
  await page.getByRole('button', { name: 'Pause' }).click();
  await page.getByText('Paused: running tasks will finish').waitFor();
  expect(await ended.count()).toBe(1);
});

test('a task that fails verify says so, and suggests an answer', async () => {
  const server = await serve([{ ...question, code: 'VERIFY_FAILED', reason: '"make" failed: exit code 1' }]);
  const page = await open(server.url);
  await cardOf(page, 'login').locator('.face').click();
  await page.getByRole('tabpanel').getByText('"make" failed: exit code 1').waitFor();
  const panel = page.locator('.panel');
  await panel.getByText('Approve only verifies again').waitFor();
  expect(await panel.locator('[data-choice]').allTextContents()).toEqual(['Answer', 'Approve', 'Retry', 'Drop']);
  expect(await panel.locator('[data-suggested="true"]').allTextContents()).toEqual(['Answer']);
});

test('a refusal is told in the words of the server', async () => {
  const server = await serve([question]);
  const page = await open(server.url);
  await cardOf(page, 'login').waitFor();
  server.forget('login');
  await cardOf(page, 'login').getByRole('button', { name: 'Approve' }).click();
  await page.getByRole('alert').getByText('Request failed: task login does not exist').waitFor();
});

test('a task is added, and its priority raised', async () => {
  const server = await serve([question]);
  const page = await open(server.url);
  await page.getByRole('button', { name: 'Add task' }).click();
  await page.getByLabel('Title', { exact: true }).fill('Measure the start');
  await page.getByLabel('Depends on').fill('nobody');
  await page.getByRole('button', { name: 'Add', exact: true }).click();
  await page.getByText('Unknown task: nobody.').waitFor();
  await page.getByLabel('Depends on').fill('login');
  await page.getByRole('button', { name: 'Add', exact: true }).click();
  await page.getByRole('button', { name: /^Measure the start/ }).click();
  await page.getByLabel('Priority', { exact: true }).selectOption('high');
  await page.locator('[data-column="ready"] [data-priority="high"]').first().waitFor();
  expect(server.asked.map(({ body }) => body)).toEqual([
    { title: 'Measure the start', prompt: 'Measure the start', priority: 'medium', dependsOn: ['login'] },
    { priority: 'high' },
  ]);
});

test('output is followed at its end, and older lines come when they are asked for', async () => {
  const server = await serve([question], { login: { output: lines(0, 700) } });
  const page = await open(server.url);
  await cardOf(page, 'login').locator('.face').click();
  await page.getByRole('tab', { name: 'Output' }).click();
  const visible = async (text: string): Promise<void> => {
    const isInside = () =>
      page.getByText(text, { exact: true }).evaluateAll((all) =>
        all.some((one) => {
          const [line, box] = [one, one.closest('.view')].map((element) => element?.getBoundingClientRect());
          return line.top >= box.top - 1 && line.bottom <= box.bottom + 1;
        }),
      );
    await expect.poll(isInside).toBe(true);
  };
  await visible('line 699');
  server.write('login', lines(700, 900));
  await visible('line 899');
  await page.getByRole('tabpanel').focus();
  await page.keyboard.press('Home');
  await expect.poll(() => page.getByRole('tabpanel').evaluate((view) => view.scrollTop)).toBe(0);
  await page.getByRole('button', { name: 'Load older lines' }).click();
  await page.getByText('line 0', { exact: true }).waitFor();
  await visible('line 200');
  await page.getByRole('button', { name: 'Jump to latest' }).click();
  await visible('line 899');
});

describe('people with a screen reader, or who need contrast, find no fault', () => {
  const rests = { login: { prompt: 'Do it.', changed: CHANGES, takesComments: true, output: lines(0, 5) } };
  const look = async (page: Page): Promise<void> => {
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults;
    expect(violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))).toEqual([]);
  };

  test.each([
    { colorScheme: 'light', width: 1440 },
    { colorScheme: 'dark', width: 360 },
  ] as const)('$colorScheme, $width px', async ({ colorScheme, width }) => {
    const others = (['ready', 'at-work', 'merging', 'done'] as const).map((column) =>
      card(column, { column, agent: 'coder-1', attempt: 2, state: column === 'done' ? 'failed' : 'running' }),
    );
    const server = await serve([question, ...others], rests);
    const page = await open(server.url, { colorScheme, viewport: { width, height: 800 } });
    await cardOf(page, 'login').waitFor();
    await look(page);
    await cardOf(page, 'login').locator('.face').click();
    for (const name of ['Task', 'Output', 'Changes']) {
      await page.getByRole('tab', { name }).click();
      await page
        .getByRole('tabpanel')
        .getByText({ Task: 'Do it.', Output: 'line 4', Changes: 'const a' }[name] ?? '')
        .waitFor();
      await look(page);
    }
    await page.keyboard.press('Escape');
    for (const key of ['t', 'o', '?']) {
      await page.keyboard.press(key);
      await page.getByRole('dialog').waitFor();
      await look(page);
      await page.keyboard.press('Escape');
      await page.locator('dialog').waitFor({ state: 'detached' });
    }
  });
});
