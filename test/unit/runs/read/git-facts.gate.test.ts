import { expect, test } from 'vitest';
import { sortCheckScripts } from '#runs/config/detect/node-scripts.ts';
import { readCommitFacts } from '#runs/read/git-facts.ts';
import { startedRun, write } from '../../../support/worktree/repository.ts';

test('the marks and the changed tests of commits are read from git, also below the merge of a task', async () => {
  const repository = await startedRun({ 'a.test.js': 'is(1);\n', 'a.js': 'one\n' });
  const commit = (message: string, files: Record<string, string>): string => {
    write(repository.top, files);
    repository.git('commit', '--all', '--message', message);
    return repository.git('rev-parse', 'HEAD');
  };
  const marked = commit('feat(a)!: count to two', { 'a.test.js': 'is(2);\n', 'a.js': 'two\n' });
  const plain = commit('fix: say "wow!: yes"\n\nNo BREAKING CHANGE: here.', { 'a.test.js': 'is(2);\nis(9);\n' });
  repository.git('checkout', '--detach');
  commit('feat!: three\n\nBREAKING CHANGE: two is\ngone\nRaft-Task: r/a', { 'a.test.js': 'is(3);\nis(9);\n' });
  const last = commit('docs: explain', { 'a.js': 'three\n' });
  repository.git('checkout', '--detach', plain);
  repository.git('merge', '--no-ff', '--message', 'Merge task a: Three', last);

  const facts = await readCommitFacts(repository.place, { head: 'HEAD', ids: [marked, plain, last, 'f'.repeat(40)] });
  const replaced = (before: string, after: string) => [{ kind: 'replaced', file: 'a.test.js', before, after }];
  expect(facts.size).toBe(3);
  expect([marked, plain, last].map((id) => facts.get(id))).toMatchObject([
    { count: 1, breaking: ['count to two'], testChanges: replaced('is(1)', 'is(2)') },
    { count: 1, breaking: [], testChanges: [] },
    { count: 3, breaking: ['two is gone'], testChanges: replaced('is(2)', 'is(3)') },
  ]);
});

test.each([
  { why: 'the tests alone', verify: 'npm test', run: [], unrun: ['lint', 'build'] },
  {
    why: 'a script before the tests',
    verify: 'npm test',
    more: { pretest: 'npm run lint' },
    run: ['lint'],
    unrun: ['build'],
  },
  { why: 'the program of a script', verify: 'npx tsc && npm run lint && npm test', run: ['lint'], unrun: [] },
  { why: 'a program that may run anything', verify: 'make check', run: [], unrun: [] },
])('of the scripts that check a package, verify runs $run with $why', ({ more, run, unrun, verify }) => {
  const scripts = { lint: 'eslint .', build: 'tsc', test: 'vitest run', start: 'node .', ...more };
  expect(sortCheckScripts(JSON.stringify({ scripts }), [verify])).toEqual({ run, unrun });
});
