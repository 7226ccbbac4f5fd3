import axe from 'axe-core';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { startBoard } from '../../support/board/client.ts';
import { writeDeniedClient } from '../../support/executors/agent-cli/denied-client.ts';
import { openProject, PATIENCE_MS } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

const NEEDED = `echo '<img src=x>\u202E'\n${'make all; '.repeat(200)}end`;
const SHOWN = `$'echo \\'<img src=x>\\u202e\\'\\n${'make all; '.repeat(200)}end'`;

test('a user reads the denied commands in full and allows one for the run, which resumes both tasks', async () => {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  project.env.RAFT_MANAGER_CLAUDE = writeDeniedClient(project.folder, [NEEDED, 'rm -r src', 'git push']);
  const tasks = ['one', 'two'].map((id) => ({ id, prompt: `Make ${id}.` }));
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify: 'true', tasks }));
  const cli = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  await cli('run', plan, '--executor', 'claude-code', '--agents', '1');
  // The reason names only one of the commands, so the user may not have seen the others.
  const unseen = await cli('review', 'grant', 'one');
  expect(unseen).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('or use --all') });
  const board = await startBoard(project, [], { cwd: repository.top });
  const page = await open(board.link);

  await page.locator('[data-column="needs-you"] [data-task="one"]').waitFor();
  await page.locator('[data-column="needs-you"]').getByRole('button', { name: 'Grant…' }).first().click();
  const form = page.getByRole('group', { name: 'Denied commands' });
  await form.getByText('Cannot be granted: a deny rule').waitFor();
  expect(await form.locator('code').allTextContents()).toEqual([SHOWN, 'rm -r src', 'git push']);
  expect(await form.evaluate((box) => box.scrollWidth <= box.clientWidth)).toBe(true);
  expect(await form.getByRole('checkbox', { name: 'git push' }).isDisabled()).toBe(true);
  await page.evaluate(axe.source);
  expect(((await page.evaluate('axe.run(".panel")')) as axe.AxeResults).violations).toEqual([]);
  await form.getByRole('checkbox', { name: 'rm -r src' }).uncheck();
  await form.getByRole('button', { name: 'Allow for this run' }).click();

  await page.locator('[data-state="finished"]', { hasText: '2 of 2 completed' }).waitFor({ timeout: PATIENCE_MS });
  const shown = JSON.parse((await cli('runs', 'show', '--json')).stdout) as { tasks: TaskJson[] };
  expect(shown).toMatchObject({ run: { grantedCommands: [NEEDED] }, tasks: [{ merged: true }, { merged: true }] });
  board.command.signal('SIGINT');
  expect(await board.command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});
