import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { copyEarlierFiles } from '#work/attempt/reviewer/earlier-files.ts';
import { read, TestRepository, write } from '../../../../support/worktree/repository.ts';

test('copies changed, moved and deleted text files, and no link, binary, client file or restricted file', async () => {
  const repository = new TestRepository();
  const { folder: home, place, top } = repository;
  const texts = { 'src/ç a.js': 'é\r\n'.repeat(2_000), deleted: 'no line ending', moved: 'moved\n', empty: '' };
  const others = ['src/CLAUDE.md', 'config/prod.yml', 'private/plan', 'hidden', '.env.local'];
  const all = (text: string) => Object.fromEntries(others.map((path) => [path, text]));
  symlinkSync('same', join(top, 'link'));
  const start = repository.commit({ ...texts, ...all('old\n'), binary: '\0', same: 'same\n' });
  repository.git('rm', '--quiet', 'deleted', 'link');
  repository.git('mv', 'moved', 'there');
  const commit = repository.commit({ ...all('new\n'), 'src/ç a.js': '', empty: 'x', binary: '\0\0', added: 'x' });
  write(top, {
    '.claude/settings.json': '{"permissions": {"deny": ["Read(./config/prod.yml)"]}}',
    '.geminiignore': '/hidden\n',
    'agent.md': '---\nname: reviewer\ndescription: reviews\ndisallowedTools: Read(/private/**)\n---\nReview.\n',
  });
  const folder = join(home, 'before');
  const rules = { agentFiles: [join(top, 'agent.md')], cwd: top, environment: { HOME: home } };
  const copyFor = (executor: string) => copyEarlierFiles(place, { start, commit }, { ...rules, executor, folder });
  write(home, { '.codex/config.toml/unreadable': '' });
  expect([await copyFor('acp: agent'), await copyFor('codex'), await copyFor('claude-code')]).toEqual([0, 0, 4]);
  expect(readdirSync(folder, { recursive: true }).toSorted()).toEqual(
    ['.rgignore', 'src', ...Object.keys(texts)].toSorted(),
  );
  for (const [path, text] of Object.entries(texts)) expect(read(join(folder, path))).toBe(text);
});
