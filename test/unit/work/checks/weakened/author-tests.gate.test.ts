import { expect, test } from 'vitest';
import { findRemovedAuthorTests } from '#work/checks/weakened/author-tests.ts';
import { TestRepository } from '../../../../support/worktree/repository.ts';

const OLD = "test('old', () => {\n  assert(parse(1));\n});\n";
const OWN = "test('own', () => {\n  check(format, 'zero');\n});\n";

function authored() {
  const repository = TestRepository.withFiles({ 'a.test.js': OLD });
  const head = () => repository.git('rev-parse', 'HEAD');
  const start = head();
  repository.commit({ 'a.test.js': OLD + OWN, 'test/cli.sh': 'run 1\nrun 2\n' });
  const authorCommit = head();
  const place = { repository: repository.top, root: '', run: 'r1' };
  return { repository, start, find: () => findRemovedAuthorTests(place, { start, authorCommit, commit: head() }) };
}

test.each<{ why: string; files: Record<string, string>; hold?: string }>([
  { why: 'removing a test', files: { 'a.test.js': OLD }, hold: '"own" is removed' },
  { why: 'skipping it', files: { 'a.test.js': OLD + OWN.replace('test', 'test.skip') }, hold: '"own" is now skipped' },
  { why: 'shortening a script', files: { 'test/cli.sh': 'run 1\n' }, hold: 'lines of tests are removed' },
  { why: 'moving a test', files: { 'a.test.js': OLD, 'b.test.js': OWN } },
  { why: 'correcting it', files: { 'a.test.js': OLD + OWN.replace('zero', 'one') } },
  { why: 'losing an older one, as by a merge', files: { 'a.test.js': OWN } },
])('the hold for $why: $hold', async ({ files, hold }) => {
  const { find, repository } = authored();
  repository.commit(files);
  expect((await find()).texts).toEqual(hold ? [expect.stringContaining(hold)] : []);
});

test('the lines of a squashed commit, which may have a secret, are not quoted', async () => {
  const { find, repository, start } = authored();
  repository.git('reset', '--soft', start);
  repository.commit({ 'a.test.js': OLD });
  expect(await find()).toEqual({ texts: [expect.any(String)] });
});
