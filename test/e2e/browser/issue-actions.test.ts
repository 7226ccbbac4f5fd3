import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { confirmAction, LATER_RUN, openAction, rowOf } from '../../support/board/issue-actions.ts';
import { ISSUES, openNight } from '../../support/board/night.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

test('an issue is reverted without the other of its task, and a question is answered once and for all', async () => {
  // The task of #11 and #12 has the id of the latter, which the row must not mistake for the issue.
  const issues = ISSUES.map((issue) => (issue.task === 'prices' ? { ...issue, task: 'item-12' } : issue));
  const night = await openNight(issues.filter(({ number }) => number <= 13));
  const { forge, project, repository } = night;
  await night.start().ended;
  const { link } = await night.startBoard();
  const page = await open(link);

  expect(await openAction(page, 'Follow up #11')).toContain('No tester checks the new work.');
  await page.getByRole('button', { name: 'Close' }).click();

  const revert = await openAction(page, 'Revert #12');
  expect(revert).toMatch(/This reverts #12 \(1 commit\).*It keeps #11\..*starts a new run.*it lands on main\./s);
  await confirmAction(page);
  await rowOf(page, '#12').getByText('Reverted').waitFor(LATER_RUN);
  expect(repository.git('ls-tree', '--name-only', 'main:src')).toBe('item-11.mjs');

  // A page whose address names no run opens on the night, although the revert is newer.
  await rowOf(await open(link), '#13').waitFor();

  const hold = project.write('hold-item-13-follow-up', '');
  expect(await openAction(page, 'Answer #13')).toMatch(
    /What should wrapping cost\?.*A tester checks.*it lands on main\./s,
  );
  await confirmAction(page, 'Charge 2.');
  await rowOf(page, '#13').getByText('In progress').waitFor();
  expect(await page.getByRole('button', { name: 'Answer #13' }).count()).toBe(0);
  rmSync(hold);
  await rowOf(page, '#13').getByText('Followed up').waitFor(LATER_RUN);
  expect(await rowOf(page, '#13').innerText()).toContain('Done');
  expect(project.read('prompt-item-13-follow-up')).toContain('Charge 2.');
  expect(repository.git('ls-tree', '--name-only', 'main:src')).toBe('item-11.mjs\nitem-13.mjs');
  expect(await forge.runs()).toHaveLength(3);

  const next = await project.run(['plan', '--label', 'ready', '--executor', 'exec: false']);
  expect(next.stderr).toMatch(/skipped: \S*#13 has landed on main/);
}, 400_000);
