import { expect, test } from 'vitest';
import { startBoard } from '../../support/board/client.ts';
import { backlogOf } from '../../support/runs/divided-backlog.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

test('the row of an item opens the diff of its commit, which has its repair', async () => {
  const { project, repository, run } = backlogOf();
  project.write('strict', '');
  await run();
  const board = await startBoard(project, [], { cwd: repository.top });
  const page = await open(board.link);
  await page.getByRole('button', { name: 'Diff of #2' }).click();
  const dialog = page.getByRole('dialog', { name: '#2: Wish 2' });
  await dialog.getByRole('region', { name: 'item-2.fix' }).waitFor();
  await dialog.getByRole('button', { name: 'Show 7 hidden lines' }).click();
  await dialog.getByText('item-1 new').waitFor();
  const changed = await dialog.locator('.line[data-kind] code').allTextContents();
  expect(changed).toEqual(['x', 'test 2', 'item-2 old', 'item-2 new']);
});
