// Also runs with bash as sh: see .ci/bash-as-sh.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installCopyingWrappers } from '#work/worktree/isolation/package-managers.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';

test.each([
  { why: 'an installation copies', args: ['add', 'a b'], gets: /^--config\S+clone-or-copy\n.*\nadd\na b\n$/ },
  { why: 'another command stays first', args: ['view', '*'], gets: /^view\n\*\n$/ },
])('the wrapper of pnpm finds the real one, and $why', ({ args, gets }) => {
  const system = ownFolder();
  writeFileSync(join(system, 'pnpm'), '#!/bin/sh\nprintf "%s\\n" "$@"\n', { mode: 0o700 });
  const wrappers = installCopyingWrappers(join(ownFolder(), "it's [a] *"), { PATH: system });
  const env = { PATH: [...wrappers, system].join(':') };
  expect(execFileSync('pnpm', args, { env, encoding: 'utf8' })).toMatch(gets);
});
