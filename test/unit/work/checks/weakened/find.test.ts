import { expect, test } from 'vitest';
import { findWeakenedChecks } from '#work/checks/weakened/find.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { commitWork, startedRun, write } from '../../../../support/worktree/repository.ts';

test('follows verify through unchanged files of its directory, in any line ending and with any file name', async () => {
  const { place } = await startedRun({
    'web/package.json': '\uFEFF{ "scripts": { "test": "sh ../check.sh" } }',
    'check.sh': 'set -e\r\ntsc\r\nnode --test\r\n',
    'web/tsconfig.json': '{ "compilerOptions": { "strict": true } }',
  });
  const worktree = await openWorktree(place, 't');
  write(worktree.path, {
    'web/tsconfig.json': '\uFEFF{\r\n"compilerOptions": { "strict": false } }',
    'web/ü "new"\n.test.js': "test.skip('later', () => {});\n",
    'binary.js': '\0',
  });
  const outcome = await commitWork(worktree, 'x');
  const commit = 'commit' in outcome ? (outcome.commit ?? '') : '';
  expect(await findWeakenedChecks(worktree, { commit, spec: { verify: 'npm test', directory: 'web' } })).toEqual([
    { about: 'tests', text: 'web/ü "new" .test.js:1: the new test "later" is skipped unconditionally.' },
    { about: 'checks', text: 'web/tsconfig.json:2: tsc: strict changed from true to false.' },
  ]);
  worktree.release();
});
