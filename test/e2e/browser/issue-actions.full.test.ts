import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { confirmAction, LATER_RUN, openAction, rowOf } from '../../support/board/issue-actions.ts';
import { ISSUES, openNight } from '../../support/board/night.ts';
import { ok } from '../../support/process/harness.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

const TIMEOUT_MS = 600_000;
const nightOf = (...numbers: readonly number[]) => openNight(ISSUES.filter(({ number }) => numbers.includes(number)));

test('with a pull request for each issue, every dialog names the one that changes', {
  timeout: TIMEOUT_MS,
}, async () => {
  const night = await nightOf(11, 12, 15);
  const { forge, model, project } = night;
  await night.start('--pr-per-item').ended;
  const { link } = await night.startBoard();
  const [page, other] = [await open(link), await open(link)];
  const pullOf = (issue: number) => model.pulls.findLast(({ branch }) => branch.includes(`item-${issue}`));
  const urlOf = (issue: number) => `https://${model.host}/acme/app/pull/${pullOf(issue)?.number}`;

  await page.getByRole('button', { name: 'Land run' }).click();
  await page.getByRole('dialog').getByText('This run has 2 open pull requests').waitFor();
  await page.getByRole('button', { name: 'Close' }).click();

  await openAction(other, 'Follow up #11');
  expect(await openAction(page, 'Follow up #11')).toContain(`it pushes to pull request ${urlOf(11)}.`);
  const before = model.headOf(pullOf(11));
  await confirmAction(page, 'Round down.');
  await other.getByRole('textbox').fill('Round down.');
  await other.getByRole('button', { name: 'Start follow-up' }).click();
  await other.getByText('nothing was started').waitFor();
  await rowOf(page, '#11').getByText('Followed up').waitFor(LATER_RUN);
  expect([model.headOf(pullOf(11)) === before, model.pulls.length, (await forge.runs()).length]).toEqual([false, 2, 2]);

  expect(await openAction(page, 'Revert #12')).toContain(`it closes pull request ${urlOf(12)}.`);
  await confirmAction(page);
  await rowOf(page, '#12').getByText('Reverted').waitFor(LATER_RUN);
  await expect.poll(() => [pullOf(11)?.state, pullOf(12)?.state], LATER_RUN).toEqual(['OPEN', 'CLOSED']);

  expect(await openAction(page, 'Try again #15')).toMatch(/has no total.*it opens a pull request against main\./s);
  await confirmAction(page, 'End with the total.');
  await rowOf(page, '#15').getByText('Followed up').waitFor(LATER_RUN);
  expect(project.read('prompt-item-15-follow-up')).toContain('End with the total.');
  expect(pullOf(15)?.state).toBe('OPEN');

  model.squash(pullOf(15));
  expect(await openAction(page, 'Revert #15')).toContain('it opens a pull request against main.');
  await confirmAction(page);
  await rowOf(page, '#15').getByText('Revert pending').waitFor(LATER_RUN);
  expect(model.pulls.map(({ state }) => state).slice(2)).toEqual(['MERGED', 'OPEN']);
});

test('one pull request gets the actions on a live and an ended run, and a row shows a failure', {
  timeout: TIMEOUT_MS,
}, async () => {
  const night = await nightOf(11, 12, 13, 14);
  const { forge, model, project } = night;
  const hold = project.write('hold-tax', '');
  const command = night.start('--pr', '--agents', '2');
  const page = await open((await night.startBoard()).link);
  const listSources = () => model.git('ls-tree', '--name-only', `${model.headOf()}:src`);

  const live = await openAction(page, 'Revert #12');
  expect(live).toMatch(/is added to run .*When the run next delivers its work, it opens a pull request against main/s);
  await confirmAction(page);
  await rowOf(page, '#12').getByText('Reverted').waitFor(LATER_RUN);
  rmSync(hold);
  await command.ended;
  expect(listSources()).toBe('item-11.mjs\nitem-14.mjs');
  const url = `https://${model.host}/acme/app/pull/1`;

  const held = project.write('hold-item-13-follow-up', '');
  expect(await openAction(page, 'Answer #13')).toContain(`it pushes to pull request ${url}.`);
  await confirmAction(page, 'Charge 2.');
  await ok(project, ['runs', 'cancel', (await forge.runs())[0]?.id ?? '']);
  await rowOf(page, '#13').getByText('Follow-up failed').waitFor(LATER_RUN);
  rmSync(held);

  expect(await openAction(page, 'Follow up #11')).toContain(`it pushes to pull request ${url}.`);
  await confirmAction(page, 'Round down.');
  await rowOf(page, '#11').getByText('Followed up').waitFor(LATER_RUN);
  expect(await openAction(page, 'Revert #14')).toContain(`${url}.\n\nIts merge then no longer closes #14.`);
  await confirmAction(page);
  await expect.poll(listSources, LATER_RUN).not.toContain('item-14');
  await expect.poll(() => model.pull.body, LATER_RUN).not.toMatch(/closes \S*#14/i);
  expect(model.pulls).toHaveLength(1);

  const landing = await project.run(['land', (await forge.runs())[0]?.id ?? '', '--into', 'main']);
  expect(landing.stderr).toContain(
    `this run has 1 open pull request, which a local landing neither merges nor closes: ${url}`,
  );
});
