import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readUserSecrets } from '#work/checks/held/user-secrets.ts';
import { withReviewCheckout } from '#work/worktree/open/review-checkout.ts';
import { withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import { bash, openTask } from '../../../../support/worktree/isolation.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILE = 'CLAUDE.local.md';

test.each([
  { why: 'ignored', ignored: FILE, script: `echo more >>${FILE}` },
  { why: 'only untracked', ignored: '', script: 'git add --all' },
  { why: 'committed by the agent', ignored: FILE, script: 'git add --force . && git commit -qm all' },
])('CLAUDE.local.md is copied, and is not committed: $why', async ({ ignored, script }) => {
  const repository = await startedRun({ '.gitignore': `${ignored}\n`, 'web/a.txt': 'a\n' });
  write(repository.folder, { 'rules.md': 'top' });
  symlinkSync('../rules.md', join(repository.top, FILE));
  write(repository.top, { [`web/${FILE}`]: 'web', [`scratch/${FILE}`]: 'scratch' });
  const { path, worktree } = await openTask(repository);
  expect([read(path, FILE), read(path, 'web', FILE), existsSync(join(path, 'scratch'))]).toEqual(['top', 'web', false]);
  bash(path, `echo b >b.txt; ${script}`);
  expect(repository.git('ls-tree', '-r', await committed(worktree))).not.toContain(FILE);
  expect(read(repository.top, FILE)).toBe('top');
});

test('the planner and the reviewer get CLAUDE.local.md', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const { place } = repository;
  write(repository.top, { [FILE]: 'rule' });
  const commit = repository.git('rev-parse', 'HEAD');
  const request = {
    ...place,
    commit,
    base: commit,
    trusted: [],
    signal: new AbortController().signal,
    warn: () => undefined,
  };
  expect(await withPlanningCheckout(request, async ({ path }) => read(path, FILE))).toBe('rule');
  expect(await withReviewCheckout(place, request, async ({ checkout }) => read(checkout.path, FILE))).toBe('rule');
});

test("a copy of CLAUDE.local.md, as in an agent's earlier commit, is held back", async () => {
  const { top } = await startedRun({ 'a.txt': 'a\n' });
  const text = 'Never touch the billing tables.\n'.repeat(3);
  write(top, { [FILE]: text });
  expect((await readUserSecrets(top, undefined)).originalOf('notes.md', text)).toBe(FILE);
});
