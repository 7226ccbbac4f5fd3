import { chmodSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findResolvedDocuments } from '#work/checks/documentation.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { startedRun, write } from '../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

interface Row {
  readonly why: string;
  /** The file that both sides change. */
  readonly file?: string;
  /** Further files of the base, of the task, of the other side and of the resolution. */
  readonly base?: Files;
  readonly ours?: Files;
  readonly theirs?: Files;
  readonly writes?: Files;
  readonly edit?: (path: string) => void;
  readonly commands?: string;
  readonly found?: readonly string[];
}

test.each<Row>([
  { why: 'a document', found: ['NEWS.md'] },
  { why: 'a further document', writes: { 'docs/ü b.rst': 'new\n' }, found: ['NEWS.md', 'docs/ü b.rst'] },
  {
    why: 'a document beside code that git has merged',
    theirs: { 'a.js': '1\n2\n3\n4\ntheirs\n' },
    writes: { 'a.js': 'ours\n2\n3\n4\ntheirs\n' },
    found: ['NEWS.md'],
  },
  { why: 'a document that is only mentioned', base: { 'AGENTS.md': 'Edit NEWS.md.' }, found: ['NEWS.md'] },
  { why: 'no conflict', theirs: { 'NEWS.md': 'base\n' } },
  { why: 'a conflict in code', file: 'b.js' },
  { why: 'further code', writes: { 'a.js': 'other\n' } },
  { why: "the loss of the other side's code", theirs: { 'a.js': '1\n2\n3\n4\ntheirs\n' } },
  ...['test/fixtures/page.md', 'page.mdx', 'requirements.txt', 'pkg/claude.md', '.github/copilot-instructions.md'].map(
    (file) => ({ why: file, file }),
  ),
  { why: "a plugin's agent", file: 'plugin/agents/coder.md' },
  { why: 'an imported document', base: { 'CLAUDE.md': '@NEWS.md\n' } },
  {
    why: 'a dropped edit of an imported document',
    base: { 'CLAUDE.md': '@NEWS.md\n' },
    writes: { 'NEWS.md': 'theirs\n' },
  },
  { why: 'a document that a test names', base: { 'a.test.js': "read('../NEWS.md')" } },
  { why: 'a document that Rust includes', base: { 'src/lib.rs': '#![doc = include_str!("../NEWS.md")]' } },
  { why: 'a document that Go embeds', base: { 'mail.go': '//go:embed NEWS.md' } },
  { why: 'a document that a test script runs', base: { 'package.json': '{\n"test": "run NEWS.md"\n}' } },
  { why: 'a document that is packaged', base: { 'package.json': '{"files": ["NEWS.md"]}' }, found: ['NEWS.md'] },
  {
    why: 'a document that a changed test no longer names',
    base: { 'a.test.js': "read('NEWS.md')" },
    ours: { 'a.test.js': 'nothing()' },
  },
  { why: "the coders' guidelines", file: 'CONTRIBUTING.md' },
  { why: 'a document that verify selects', commands: 'check *.md' },
  { why: 'a doctest', writes: { 'NEWS.md': '>>> 1 + 1\n2\n' } },
  { why: 'a mode', edit: (path) => chmodSync(path, 0o755) },
  {
    why: 'a link',
    edit(path) {
      rmSync(path);
      symlinkSync('a.js', path);
    },
  },
])('a resolution with $why', async (row) => {
  const { base, commands = 'npm test', edit, file = 'NEWS.md', found, theirs, writes } = row;
  const repository = await startedRun({ [file]: 'base\n', 'a.js': '1\n2\n3\n4\n5\n', ...base });
  const worktree = await openWorktree(repository.place, 'a');
  onTestFinished(() => worktree.release());
  const git = (...args: readonly string[]) => repository.in(worktree.path, ...args);
  const change = (start: string, files: Files, finish?: Row['edit']) => {
    git('reset', '--quiet', '--hard', start);
    write(worktree.path, files);
    finish?.(join(worktree.path, file));
    git('add', '--all');
    git('commit', '--quiet', '--message', 'work');
    return { start, commit: git('rev-parse', 'HEAD') };
  };
  const ours = { 'a.js': 'ours\n2\n3\n4\n5\n', ...row.ours };
  const earlier = change(git('rev-parse', 'HEAD'), { ...ours, [file]: 'ours\n' });
  const head = change(earlier.start, { [file]: 'theirs\n', 'other.js': 'code\n', ...theirs }).commit;
  const later = change(head, { ...ours, [file]: 'both\n', ...writes }, edit);
  expect(await findResolvedDocuments(worktree, { commands, earlier, later })).toEqual(found);
  expect([git('status', '--porcelain'), git('rev-parse', 'HEAD')]).toEqual(['', later.commit]);
});
