import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { promptOf, rulesFor } from '../../../src/executors/agent-cli/prompt.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';

test('an agent in a worktree knows its branch, its check, and how to end without a change', () => {
  const cwd = ownFolder();
  execFileSync('git', ['init', '--quiet', '--initial-branch=main', cwd]);
  execFileSync('git', [
    '-C',
    cwd,
    '-c',
    'user.name=a',
    '-c',
    'user.email=a@b',
    'commit',
    '--quiet',
    '--allow-empty',
    '-mx',
  ]);
  const tree = `${cwd}/linked`;
  execFileSync('git', ['-C', cwd, 'worktree', 'add', '--quiet', '-b', 'raft/one/task/roses', tree]);
  const rules = rulesFor(executionOf({ cwd: tree, worktree: { verify: 'npm test' } }));
  for (const words of [
    tree,
    'branch raft/one/task/roses',
    '"npm test"',
    'git stash',
    'NO CHANGES: ',
    'in the background',
  ]) {
    expect(rules).toContain(words);
  }
  expect(rulesFor(executionOf({ cwd }))).not.toContain('worktree');
});

test('of a long follow-up the beginning and the end are kept', () => {
  const followUp = `npm test failed:\n${'x'.repeat(1_000_000)}\n3 tests failed`;
  const prompt = promptOf(executionOf({ followUp }), { kind: 'resumed' });
  expect(prompt.length).toBeLessThan(40_000);
  expect(prompt).toMatch(
    /^follow-up: {"text":"npm test failed:\\nx.*characters are left out here.*x\\n3 tests failed"}$/m,
  );
});
