import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openBench } from '../../../../../support/executors/anthropic-api/tools-of.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';
import { read } from '../../../../../support/worktree/repository.ts';

function openPackage(directory: string, tools: string) {
  const root = ownFolder();
  const worktree = { verify: undefined, root };
  return openBench(tools, { cwd: join(root, directory), worktree, files: { 'a.txt': 'rose', '../lib/b.txt': 'rose' } });
}

test('paths start at the directory of the task, and reach the whole worktree', async () => {
  const { folder, use } = await openPackage('web', 'Write, Grep, Glob');
  await use('Write', { file_path: '../lib/c.txt', content: 'new' });
  expect(read(folder, '../lib/c.txt')).toBe('new');
  expect(await use('Glob', { pattern: '**/*.txt' })).toMatchObject({ text: 'a.txt' });
  expect(await use('Grep', { pattern: 'rose', path: '../lib' })).toMatchObject({ text: '../lib/b.txt' });
  expect(await use('Write', { file_path: '../../c.txt', content: '' })).toMatchObject({ kind: 'refused' });
});

test.each([
  { why: 'a rule of the agent file', directory: 'web', tools: 'Write(src/**)', path: 'src/a.ts' },
  { why: 'the protection of files that run by themselves', directory: '.github', tools: 'Write', path: 'ci.yml' },
])('the directory does not shift $why', async ({ directory, path, tools }) => {
  const { use } = await openPackage(directory, tools);
  expect(await use('Write', { file_path: path, content: '' })).toMatchObject({ kind: 'refused' });
});
