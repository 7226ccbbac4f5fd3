import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findTestEdits, writeEarlierTree } from '#work/checks/earlier-tests/earlier-tree.ts';
import { TestRepository, write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

/** Long enough for git to detect a rename after a small edit. */
const text = (name: string): string => `${name}\n`.repeat(20);

/** Commits `before`, and then `after` in its place. Returns the edited tests, and how the earlier tree differs from `after`. */
async function restore(before: Files, after: Files, prepare?: (top: string) => void) {
  const repository = new TestRepository();
  const { folder, git, place, top } = repository;
  const start = repository.commit(before);
  git('rm', '-rq', '.');
  write(top, after);
  prepare?.(top);
  const commit = repository.commit({});
  const worktree = { place, path: top, slot: 1, record: folder, release: () => undefined };
  const edits = await findTestEdits(worktree, { start, commit });
  if (edits === undefined) return undefined;
  const tree = await writeEarlierTree(worktree, edits, 'node --test test/named.test.js');
  const diff = git('diff-tree', '-r', '--name-status', commit, tree).replaceAll('\t', ' ').split('\n');
  return { files: edits.files, diff, read: (path: string) => git('show', `${tree}:${path}`) };
}

test('added tests, unchanged moves and changes of the source are not edits', async () => {
  const before = { 'a.js': '1', 'a.test.js': text('a'), 'test/data.json': text('d') };
  const after = { 'a.js': '2', 'test/a.test.js': text('a'), 'test/a/data.json': text('d'), 'b.test.js': 'b' };
  expect(await restore(before, after)).toBeUndefined();
});

test('restores edited, deleted and disabled tests, and leaves out added ones that nothing names', async () => {
  const before = {
    'a.js': '1',
    'a.test.js': 'old',
    'b.snap': 'b',
    'test/c.test.js': text('c'),
    'test/d.test.js': text('d'),
  };
  const added = { 'test/new.test.js': 'n', 'test/named.test.js': 'm', 'test/setup.js': 's', 'src/a/tests.rs': 'r' };
  const disabled = { 'test/c.test.js.off': text('c'), 'd.txt': text('d') };
  const after = { 'a.js': '2', 'a.test.js': 'new', 'jest.config.js': '"./test/setup.js"', ...added, ...disabled };
  const restored = await restore(before, after);
  expect(restored?.files).toEqual(['a.test.js', 'b.snap', 'test/c.test.js', 'test/d.test.js']);
  expect(restored?.diff).toEqual([
    'M a.test.js',
    'A b.snap',
    'A test/c.test.js',
    'D test/c.test.js.off',
    'A test/d.test.js',
    'D test/new.test.js',
  ]);
  expect(restored?.read('a.test.js')).toBe('old');
});

test('a moved test exists once, beside its source if that has moved too', async () => {
  const before = { 'a_test.go': text('a'), 'b_test.go': text('b'), 'x/c.js': text('s'), 'x/c.test.js': text('c') };
  const after = {
    'a2_test.go': `${text('a')}1`,
    'b2_test.go': text('b'),
    'y/c.js': text('s'),
    'y/c.test.js': `${text('c')}1`,
  };
  expect((await restore(before, after))?.diff).toEqual(['D a2_test.go', 'A a_test.go', 'M y/c.test.js']);
});

test('restores tests that were replaced with a link, a directory or a file', async () => {
  const before = { 'a.test.js': 'a', 'test/data': 'b', 'tests/c.py': 'c' };
  const restored = await restore(before, { 'a.test.js': '', 'test/data/x': 'x', tests: 'y' }, (top) => {
    rmSync(join(top, 'a.test.js'));
    symlinkSync('other.js', join(top, 'a.test.js'));
  });
  expect(Object.keys(before).map((path) => restored?.read(path))).toEqual(['a', 'b', 'c']);
});

test('restores the test module of a Rust source, and keeps its new code', async () => {
  const source = (code: number, expected: number) => `const A: u8 = ${code};\n#[cfg(test)]\nmod tests { ${expected} }`;
  const restored = await restore(
    { 'src/lib.rs': source(1, 1), 'src/b.rs': source(1, 1) },
    { 'src/lib.rs': source(2, 2), 'src/b.rs': source(2, 1) },
  );
  expect(restored?.files).toEqual(['src/lib.rs']);
  expect(restored?.read('src/lib.rs')).toBe(source(2, 1));
});
