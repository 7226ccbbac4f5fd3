import { expect, test } from 'vitest';
import type { Review } from '#domain/task/evidence.ts';
import { changesIn } from '#surfaces/board/changes.ts';
import { findingsOn } from '#surfaces/board/findings.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test('a finding follows its line, and is kept if the diff does not have that line', async () => {
  const repository = new TestRepository();
  const base = repository.commit({ 'other.js': 'unchanged\n' });
  const reviewed = repository.commit({ 'a.js': 'moved();\nfixed();\n}\n' });
  const current = repository.commit({ 'a.js': 'added();\nmoved();\nbetter();\n}\n' });
  const { files } = changesIn(base, `${repository.git('diff', base, current)}\n`);
  const rows = [
    { why: 'the line has moved', file: './a.js', line: 1, at: 2, quote: 'moved();' },
    { why: 'the line has changed', file: 'a.js', line: 2, at: null, quote: 'fixed();' },
    { why: 'a bracket identifies no line', file: 'a.js', line: 3, at: null, quote: '}' },
    { why: 'the line never existed', file: 'a.js', line: 99, at: null, quote: null },
    { why: 'it is about a whole file', file: 'a.js', at: null, quote: null },
    { why: 'the file is not in the diff', file: 'other.js', line: 1, at: null, quote: 'unchanged' },
    { why: 'the file is outside the repository', file: '../.gitconfig', line: 1, at: null, quote: null },
  ];
  const review = (commit: string, comments: readonly object[]) => ({ commit, comments, agent: 'r' }) as Review;
  const gone = 'f'.repeat(40);
  const reviews = [
    review(
      reviewed,
      rows.map(({ file, line, why }) => ({ file, line, text: why })),
    ),
    review(gone, [{ file: 'a.js', line: 1, text: 'an earlier commit is gone' }]),
    review(gone, [{ file: 'a.js', line: 1, text: 'the latest commit is gone' }]),
  ];
  const diff = { files, repository: repository.top, signal: new AbortController().signal };
  const findings = await findingsOn(diff, reviews, reviews.at(-1));
  expect(findings).toMatchObject([
    ...rows.map(({ at, quote, why }) => ({ text: why, at, quote, isLatest: false })),
    { at: null, isLatest: false },
    { at: 1, isLatest: true },
  ]);
});
