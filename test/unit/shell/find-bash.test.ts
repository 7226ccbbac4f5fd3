import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ignoredTests } from '../../../src/agents/ignored-tests.ts';
import { scanAgents } from '../../../src/agents/registry.ts';
import { firstStrictBash, isStrict } from '../../../src/shell/bash.ts';
import { ownFolder } from '../../support/shell/playground.ts';

/** Behaves as bash 3.2, which ignores `-e` at a failing `(( ))`. */
function folderWithOldBash(): string {
  const folder = ownFolder();
  writeFileSync(join(folder, 'bash'), '#!/bin/sh\necho continued\n');
  chmodSync(join(folder, 'bash'), 0o755);
  return folder;
}

test('a bash that runs on after a failing test is passed over', () => {
  const folders = (process.env.PATH ?? '').split(':');
  const usual = firstStrictBash(folders);
  expect(usual).toMatch(/\/bash$/);
  expect(firstStrictBash([folderWithOldBash(), ownFolder(), ...folders])).toBe(usual);
  expect(firstStrictBash([folderWithOldBash(), ownFolder()])).toBeUndefined();
});

test.each([
  { hook: '[[ -f package.json ]]', line: 6 },
  { hook: '  (( $(git status --short | wc -l) == 0 ))', line: 6 },
  { hook: '[[ -f package.json ]] || exit 1', line: undefined },
  { hook: 'if [[ -f package.json ]]; then echo yes; fi', line: undefined },
  { hook: 'test -f package.json', line: undefined },
])('with an old bash alone, the hook "$hook" is reported in line $line', async ({ hook, line }) => {
  const folder = folderWithOldBash();
  const head = ['---', 'name: checker', 'description: checks', 'hooks:', '  pre: |'];
  writeFileSync(join(folder, 'checker.md'), [...head, `    ${hook}`, '---', ''].join('\n'));
  const { agents } = await scanAgents([{ owner: 'argument', path: folder }]);
  const found = ignoredTests(agents, () => isStrict(join(folder, 'bash')));
  expect(found.map((one) => one.line)).toEqual(line === undefined ? [] : [line]);
  expect(ignoredTests(agents, () => isStrict('bash'))).toEqual([]);
});
