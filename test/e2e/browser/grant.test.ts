import { chmodSync } from 'node:fs';
import axe from 'axe-core';
import { expect, test } from 'vitest';
import type { TaskJson } from '../../../src/tasks/task.ts';
import { startBoard } from '../../support/board/client.ts';
import { openProject, PATIENCE_MS } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/workspace/repository.ts';
import { useBrowser } from './browser.ts';

const open = useBrowser();

const NEEDED = `echo '<img src=x>\u202E'\n${'make all; '.repeat(200)}end`;
const SHOWN = `$'echo \\'<img src=x>\\u202e\\'\\n${'make all; '.repeat(200)}end'`;

/** Stands in for Claude Code: it is denied three commands until its prompt says that one is allowed. */
const CLIENT = `#!${process.execPath}
const fs = require('node:fs');
const isAllowed = fs.readFileSync(0, 'utf8').includes('The user has allowed');
const denied = isAllowed ? [] : ${JSON.stringify([NEEDED, 'rm -r src', 'git push'])};
if (isAllowed) fs.writeFileSync(process.env.TASK_ID, 'made');
const permission_denials = denied.map((command) => ({ tool_name: 'Bash', tool_use_id: command, tool_input: { command } }));
console.log(JSON.stringify({ type: 'assistant', message: { id: 'm', content: [] } }));
console.log(JSON.stringify({ type: 'user', tool_result_meta: [{ id: 'git push', refused_by: 'rule' }] }));
const result = isAllowed ? 'made' : 'BLOCKED: not permitted';
console.log(JSON.stringify({ type: 'result', subtype: 'success', num_turns: 1, result, permission_denials }));
`;

test('a user reads the denied commands in full and allows one for the run, which resumes both tasks', async () => {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  const client = project.write('client.cjs', CLIENT);
  chmodSync(client, 0o755);
  project.env.RAFT_MANAGER_CLAUDE = client;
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

  await page.getByText('the run has ended: 2 completed').waitFor({ timeout: PATIENCE_MS });
  const shown = JSON.parse((await cli('runs', 'show', '--json')).stdout) as { tasks: TaskJson[] };
  expect(shown).toMatchObject({ run: { grantedCommands: [NEEDED] }, tasks: [{ merged: true }, { merged: true }] });
  board.command.signal('SIGINT');
  expect(await board.command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});
