import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('a task starts in the checkout that was prepared while its dependency worked, and no spare is left', async () => {
  const { git, place, top } = TestRepository.withFiles({ 'same.txt': '' });
  const project = openProject();
  const identity = `node -p 'fs.statSync(process.argv[1]).ctimeMs'`;
  const record = `'${top}'/.git/raft-manager/spares/*/1`;
  // A released lock is an empty file.
  const untilSpare = `until test -e ${record}/checkout.json && ! grep -q . ${record}/lock-*; do sleep 0.05; done`;

  const run = `${untilSpare}; ${identity} ../spare=*/same.txt >a.spare`;
  const tasks = [
    { id: 'a', run },
    { id: 'b', run: `${identity} same.txt >b.own`, dependsOn: ['a'] },
  ];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify: 'true', tasks }));
  expect(await project.run(['run', plan, '--agents', '1', '--into', 'main'], { cwd: top })).toMatchObject({
    exitCode: 0,
  });
  expect(git('show', 'main:b.own')).toBe(git('show', 'main:a.spare'));
  expect(existsSync(place.root)).toBe(false);
});
