import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { ownFolder } from '../../support/shell/playground.ts';

test('a run warns about text that is cut at "#", and again when it is resumed', async () => {
  const project = openRepositoryProject();
  const path = join(ownFolder(), 'plan.yaml');
  writeFileSync(path, 'tasks:\n- id: a\n  title: Fix #12\n  run: test $TASK_ATTEMPT = 2\n  retries: 0\n');
  for (const args of [[path, '--agents', '1'], ['--resume']]) {
    expect((await project.run(['run', ...args])).stderr).toContain('plan.yaml:3:14: `#` starts a YAML comment');
  }
});
