import { execFileSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { firstStrictBash, isStrict } from '#base/shell/bash.ts';
import { ignoredTests } from '#definitions/agents/ignored-tests.ts';
import { scanAgents } from '#definitions/agents/registry.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

/** How bash 3.2, which ignores `-e` at a failing `(( ))`, and later releases answer the probe. */
const [OLD, NEW] = ['echo continued', 'exit 1'];

function folderWithBash(answer: string): string {
  const folder = ownFolder();
  writeFileSync(join(folder, 'bash'), `#!/bin/sh\n${answer}\n`);
  chmodSync(join(folder, 'bash'), 0o755);
  return folder;
}

test('a bash that runs on after a failing test is passed over', () => {
  const strict = folderWithBash(NEW);
  expect(firstStrictBash([folderWithBash(OLD), ownFolder(), strict, folderWithBash(NEW)])).toBe(join(strict, 'bash'));
  expect(firstStrictBash([folderWithBash(OLD), ownFolder()])).toBeUndefined();
});

test('the installed bash is strict unless it is older than 4.1', () => {
  const version = execFileSync('bash', ['-c', 'echo "$BASH_VERSION"'], { encoding: 'utf8' });
  expect(isStrict('bash')).toBe(Number.parseFloat(version) >= 4.1);
});

test.each([
  { hook: '[[ -f package.json ]]', line: 6 },
  { hook: '  (( $(git status --short | wc -l) == 0 ))', line: 6 },
  { hook: '[[ -f package.json ]] || exit 1', line: undefined },
  { hook: 'if [[ -f package.json ]]; then echo yes; fi', line: undefined },
  { hook: 'test -f package.json', line: undefined },
])('with an old bash alone, the hook "$hook" is reported in line $line', async ({ hook, line }) => {
  const folder = folderWithBash(OLD);
  const head = ['---', 'name: checker', 'description: checks', 'hooks:', '  pre: |'];
  writeFileSync(join(folder, 'checker.md'), [...head, `    ${hook}`, '---', ''].join('\n'));
  const { agents } = await scanAgents([{ owner: 'argument', path: folder }]);
  const found = ignoredTests(agents, () => isStrict(join(folder, 'bash')));
  expect(found.map((one) => one.line)).toEqual(line === undefined ? [] : [line]);
  expect(ignoredTests(agents, () => isStrict(join(folderWithBash(NEW), 'bash')))).toEqual([]);
});
