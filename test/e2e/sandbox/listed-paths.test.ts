/** `sandboxPaths`, from the task in the log to the commands of its worker and of the merge queue. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownFolder } from '../../support/shell/playground.ts';
import { write } from '../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../../unit/work/attempt/worktree-swarm.ts';

const edit: Script = ({ cwd }) => {
  write(cwd, { 'a.txt': 'a' });
  return 'done';
};

test.each(['auto', 'strict'] as const)('under %s, listed paths are writable, even missing ones', async (sandbox) => {
  const HOME = ownFolder();
  write(HOME, { '.shoprc': '', '.gitconfig': '[user]\nname = Test\nemail = test@example.com\n' });
  const swarm = new WorktreeSwarm({
    environment: { HOME },
    setup: 'echo ran >~/.shop/cache/setup',
    verify: 'echo ran >~/.shoprc; echo ran >"$(git rev-parse --git-common-dir)/../reports/verify"; ! touch ~/.other',
  });
  const sandboxPaths = ['~/.shop/cache', '~/.shoprc', 'reports', '~/.netrc', '.env'];
  const { t } = await swarm.work({ t: edit }, { t: { sandbox, sandboxPaths, retries: 0 } });
  expect(t).toMatchObject({ merged: true, verified: true });
  const { top } = swarm.repository;
  const written = [join(HOME, '.shop/cache/setup'), join(HOME, '.shoprc'), join(top, 'reports/verify')];
  expect(written.map((path) => readFileSync(path, 'utf8'))).toEqual(['ran\n', 'ran\n', 'ran\n']);
  expect([join(HOME, '.netrc'), join(top, '.env')].filter(existsSync)).toEqual([]);
});
