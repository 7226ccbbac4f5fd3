import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { diffId, isRestackOf, type Range, readDiff, readRevision } from '#work/worktree/diff/review-diff.ts';
import { read, TestRepository } from '../../../../support/worktree/repository.ts';

/** Commits `a.txt` with this content on `start`. */
function change(repository: TestRepository, start: string, content: string | Buffer, mode = 0o644): Range {
  repository.git('checkout', '--quiet', '--detach', start);
  writeFileSync(join(repository.top, 'a.txt'), content);
  chmodSync(join(repository.top, 'a.txt'), mode);
  return { start, commit: repository.commit({}) };
}

test('a restack keeps the identity of a change, and moving its lines does not', async () => {
  const repository = new TestRepository();
  const { place } = repository;
  const base = repository.commit({ 'a.txt': 'one\ntwo\nthree\n' });
  const head = change(repository, base, 'zero\nONE\ntwo\nthree\n').commit;
  const reviewed = change(repository, base, 'one\ntwo\nnew\nthree\n');
  const later = [
    change(repository, head, 'zero\nONE\ntwo\nnew\nthree\n'),
    change(repository, head, 'zero\nONE\ntwo\nthree\nnew\n'),
    change(repository, base, 'new\none\ntwo\nthree\n'),
  ];
  expect(new Set(await Promise.all([reviewed, ...later].map((range) => diffId(place, range)))).size).toBe(1);
  expect(await Promise.all(later.map((range) => isRestackOf(place, reviewed, range)))).toEqual([true, false, false]);
  expect(await isRestackOf(place, { start: base, commit: '1'.repeat(40) }, reviewed)).toBe(false);
});

test('a revision on a later start leaves out the files of others', async () => {
  const repository = new TestRepository();
  const base = repository.commit({ 'a.txt': 'base\n' });
  const head = repository.commit({ 'other.txt': 'other\n' });
  const [earlier, later] = [change(repository, base, 'first\n'), change(repository, head, 'second\n')];
  const revision = (range: Range) =>
    readRevision(repository.place, { earlier: range, later, maxChars: 1_000, prefix: join(repository.folder, 'diff') });
  expect((await revision(earlier))?.files).toEqual([expect.stringContaining('-first\n+second\n')]);
  expect(await revision({ start: base, commit: '1'.repeat(40) })).toBeUndefined();
});

test('whitespace, line endings, modes and every byte change the id', async () => {
  const repository = new TestRepository();
  const base = repository.commit({ 'a.txt': 'a\n' });
  const bytes = ['b\n', ' b\n', 'b\r\n', 'b', '\xe9\n', '\xe8\n', '\0a', '\0b'].map((one) =>
    Buffer.from(one, 'latin1'),
  );
  const ranges = [...bytes.map((one) => change(repository, base, one)), change(repository, base, 'b\n', 0o755)];
  const ids = await Promise.all(ranges.map((range) => diffId(repository.place, range)));
  expect(new Set(ids).size).toBe(ranges.length);
});

test('a long file is named instead of shown, and attributes of the change hide nothing', async () => {
  const repository = new TestRepository();
  const start = repository.commit({ 'a.txt': 'a\n' });
  const commit = repository.commit({ '.gitattributes': '* -diff\n', 'b.lock': 'long\n'.repeat(200), 'ç.js': 'code\n' });
  repository.git('checkout', '--quiet', start);
  const file = join(repository.folder, 'diff');
  expect(await readDiff(repository.place, { start, commit }, { file, maxChars: 2_000, prefix: file })).toEqual({
    files: [expect.stringContaining('+* -diff'), expect.stringMatching(/^diff --git a\/ç.js .*\+code\n$/s)],
    omitted: ['part 1: diff --git a/b.lock b/b.lock'],
    parts: { prefix: file, count: 1 },
  });
  expect(read(file)).toContain('+long\n'.repeat(200));
  const none = await readDiff(repository.place, { start, commit }, { file, maxChars: 2_000, paths: [], prefix: file });
  expect(none.files).toEqual([]);
});

test('lock files come last and are omitted first, and terminal sequences stay visible', async () => {
  const repository = new TestRepository();
  const start = repository.commit({ 'a.txt': 'a\n' });
  const text = `\x1b[8m${'x'.repeat(600)}\n`;
  const commit = repository.commit({ 'Cargo.lock': text, 'a/yarn.lock': text, 'z.js': text });
  const file = join(repository.folder, 'diff');
  expect(await readDiff(repository.place, { start, commit }, { file, maxChars: 2_000, prefix: file })).toMatchObject({
    files: [expect.stringMatching(/z\.js.*\+\\u001b\[8m/s), expect.stringContaining('Cargo.lock')],
    omitted: [expect.stringContaining('yarn.lock')],
  });
});

test('the excerpt and the parts have every line of a large diff once, within the limits of one read', async () => {
  const repository = new TestRepository();
  const start = repository.commit({ 'a.txt': 'a\n' });
  const lines = (text: string) => Array.from({ length: 4_000 }, (_, at) => `${at}${text}\n`).join('');
  const wide = `${'😀'.repeat(30_000)}\n${'x'.repeat(899)}\n`;
  const commit = repository.commit({ 'a.txt': 'b\n', narrow: lines(''), usual: lines('語'.repeat(30)), wide });
  const file = join(repository.folder, 'diff');
  const excerpt = await readDiff(repository.place, { start, commit }, { file, maxChars: 2_000, prefix: file });
  const parts = Array.from({ length: excerpt.parts.count }, (_, at) => read(`${file}-${at + 1}.txt`));
  expect([...excerpt.files, ...parts].join('').replaceAll('\\\n', '')).toBe(read(file));
  for (const part of parts) {
    expect(Buffer.byteLength(part)).toBeLessThan(40_000);
    expect(part.split('\n').length).toBeLessThan(2_000);
    expect(part).not.toMatch(/^.{2000}/m);
  }
  expect(excerpt.omitted[1]).toBe(
    `part ${parts.findIndex((part) => part.includes('a/usual')) + 1}: diff --git a/usual b/usual`,
  );
});
