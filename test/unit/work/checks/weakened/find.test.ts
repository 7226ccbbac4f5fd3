import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findWeakenedChecks } from '#work/checks/weakened/find.ts';
import { findChangedGuards } from '#work/checks/weakened/guards.ts';
import { compareLinkedTrees } from '#work/checks/weakened/trees.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { committed, commitWork, startedRun, write } from '../../../../support/worktree/repository.ts';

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

test('follows links to guards, and finds a changed mode or link', async () => {
  const hooks = ['a', 'b', 'c'].map((name) => ({ command: `tools/${name}.sh` }));
  const { place } = await startedRun({ 'shared/settings.json': JSON.stringify({ hooks: { Stop: [{ hooks }] } }) });
  const worktree = await openWorktree(place, 't');
  const commitAfter = (script: string): Promise<string> => {
    execFileSync('bash', ['-ec', script], { cwd: worktree.path });
    return committed(worktree);
  };
  const from = await commitAfter(
    'ln -s shared .claude; mkdir tools; cd tools; touch a.sh d e; ln -s d b.sh; ln -s e c.sh',
  );
  const to = await commitAfter('cd tools; chmod +x a.sh; echo exit >d; ln -sf /dev/null c.sh; echo 1 >f');
  const found = await findChangedGuards(await compareLinkedTrees(place, { from, to }, new Set()));
  expect(found.map(({ text }) => text.split(':')[0])).toEqual(['tools/a.sh', 'tools/b.sh', 'tools/c.sh']);
  worktree.release();
});
