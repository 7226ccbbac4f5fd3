import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { failingAssertions } from '#work/checks/failure-excerpts.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const failed = (output: string) => ({ reason: '"npm test" failed: exit code 1', output });

test.each(['tap', 'spec'])('compares real output of node --test with the %s reporter', (reporter) => {
  const { folder } = new TestRepository();
  const run = (checkout: string, tests: Readonly<Record<string, boolean>>) => {
    const cases = Object.entries(tests).map(([name, passes]) => `test('${name}', () => ok(${passes}));`);
    const imports = ["import { test } from 'node:test';", "import { ok } from 'node:assert';"];
    write(folder, { [`${checkout}/a.mjs`]: [...imports, ...cases].join('\n') });
    const args = ['--test', `--test-reporter=${reporter}`, 'a.mjs'];
    return failed(spawnSync(process.execPath, args, { cwd: join(folder, checkout), encoding: 'utf8' }).stdout);
  };
  const base = run('merge+', { one: false, two: false, three: true });
  expect(failingAssertions(base.output)).toMatch(/two.*expected: true/s);
  expect(failingAssertions(base.output)).not.toMatch(/(?:ok 3 -|✔) three|^ +at .*:\d+\)$/m);
  expect(failsAlike(base, run('merge2--raft', { 'reports an error': true, one: true, two: false }))).toBe(true);
  expect(failsAlike(base, run('merge3--raft', { one: true, two: false, three: false }))).toBe(false);
});
