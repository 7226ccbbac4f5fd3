import { execa } from 'execa';
import { expect, test } from 'vitest';
import { TestRepository } from '../../support/worktree/repository.ts';

const testOf = (name: string, expected: string): string =>
  `const { test } = require('node:test');\ntest('${name}', () => require('node:assert')(require('./${name}.js') >= ${expected}));\n`;

test('the benchmark of proofs compares each answer with the exit codes of the runner, and fails on a wrong one', async () => {
  const repository = TestRepository.withFiles({
    'fixed.js': 'module.exports = 1;\n',
    'vacuous.js': 'module.exports = 1;\n',
    'old.js': 'module.exports = 1;\n',
    'old.spec.json': '1\n',
    'old.test.js': testOf('old', "require('./old.spec.json')"),
  });
  repository.commit({ 'fixed.js': 'module.exports = 2;\n', 'fixed.test.js': testOf('fixed', '2') });
  repository.commit({ 'vacuous.js': 'module.exports = 2;\n', 'vacuous.test.js': testOf('vacuous', '1') });
  repository.commit({ 'untested.js': '\n' });
  // Only the benchmark takes this JSON file for a test, so the two disagree.
  repository.commit({ 'old.js': 'module.exports = 2;\n', 'old.spec.json': '2\n' });

  const args = ['bench/proofs.ts', '--commits', '3', repository.top, 'main', `'${process.execPath}' --test`];
  const { exitCode, stdout } = await execa(process.execPath, ['--import', 'tsx', ...args], { reject: false });
  const rows = [...stdout.matchAll(/^(\w+) +ours (\S+) +runner (\S+)/gm)].map((row) => row.slice(1).join(' '));
  const each = ['right fail-without fail-without', 'right pass-without pass-without', 'wrong absent fail-without'];
  expect({ exitCode, rows }).toEqual({ exitCode: 1, rows: [...each, ...each] });
});
